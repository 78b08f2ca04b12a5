#include "controllers/node/node_ipam.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/cluster_network.h"
#include "api/node_network.h"
#include "api/validation/addresses.h"
#include "base/ipv4.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

constexpr char kIpamNamespace[] = "kube-system";
constexpr char kIpamRecord[] = "skiff-pod-network";
constexpr char kRangeKey[] = "clusterCIDR";
constexpr char kLastLeaseKey[] = "lastLease";
constexpr int kNodeSubnetLength = 24;
constexpr int kNodeIpv6SubnetLength = 64;
constexpr char kFallbackPodRange[] = "10.244.0.0/16";

std::string EntryOf(const google::protobuf::Map<std::string, std::string>& map, const char* key) {
  const auto found = map.find(key);
  return found == map.end() ? "" : found->second;
}

const std::string& PodCidrOf(const api::Object& node) {
  return node.As<corev1::Node>().spec().pod_cidr();
}

bool InPodNetwork(const api::Object& node) {
  return node.meta().labels().count(api::kPodNetworkLabel) != 0;
}

std::string PreferredSubnets(const api::Object& node) {
  return EntryOf(node.meta().annotations(), api::kPreferredPodCidrAnnotation);
}

// Returns the well-formed CIDRs of a comma-separated list.
std::vector<api::IpNetwork> ParseCidrList(absl::string_view text) {
  std::vector<api::IpNetwork> out;
  for (const absl::string_view one : absl::StrSplit(text, ',')) {
    const auto network = api::IpNetwork::ParseLoosely(one);
    if (network && network->is_masked) out.push_back(*network);
  }
  return out;
}

// Without an option, the range is the /16 around the subnet of the first node.
std::string InitialRanges(const std::vector<api::ObjectPtr>& nodes, const std::string& configured) {
  if (!ParseCidrList(configured).empty()) return configured;
  for (const bool leased : {true, false}) {
    for (const api::ObjectPtr& node : nodes) {
      const auto subnet = Subnet::Parse(leased ? PodCidrOf(*node) : PreferredSubnets(*node));
      if (InPodNetwork(*node) && subnet.ok()) {
        return Subnet{subnet->base & 0xffff0000, 16}.ToString();
      }
    }
  }
  return kFallbackPodRange;
}

// The node subnets of one family's pod range. They are leased in a cycle, so that a freed one is
// reused as late as possible.
class NodeSubnetPool {
 public:
  // `last` lists the subnets of the latest lease.
  NodeSubnetPool(const api::IpNetwork& range, const std::vector<api::ObjectPtr>& nodes,
                 absl::string_view last)
      : range_(range), length_(range.address.is_v4 ? kNodeSubnetLength : kNodeIpv6SubnetLength) {
    if (range.prefix <= length_) count_ = uint64_t{1} << std::min(length_ - range.prefix, 32);
    for (const api::ObjectPtr& node : nodes) {
      const corev1::NodeSpec& spec = node->As<corev1::Node>().spec();
      const std::string all =
          spec.pod_cidrs().empty() ? spec.pod_cidr() : absl::StrJoin(spec.pod_cidrs(), ",");
      for (const api::IpNetwork& subnet : ParseCidrList(all)) taken_.push_back(subnet);
    }
    for (const api::IpNetwork& subnet : ParseCidrList(last)) {
      if (range_.Contains(subnet.address)) next_ = IndexOf(subnet) + 1;
    }
  }

  // Takes a subnet of the list `preferred` if one is free, and otherwise the next free one.
  std::optional<api::IpNetwork> Lease(absl::string_view preferred) {
    if (count_ == 0) return std::nullopt;
    for (const api::IpNetwork& subnet : ParseCidrList(preferred)) {
      if (subnet.prefix == length_ && range_.Contains(subnet.address) && Take(subnet))
        return subnet;
    }
    // The limit bounds the search when a hand-written podCIDR covers much of an IPv6 range.
    for (uint64_t i = 0; i < std::min<uint64_t>(count_, 1 << 16); ++i) {
      const api::IpNetwork subnet = At((next_ + i) % count_);
      if (Take(subnet)) return subnet;
    }
    return std::nullopt;
  }

  std::string ExhaustedMessage() const {
    return absl::StrCat("Every /", length_, " of the pod range ", range_.ToString(),
                        " is leased; delete a Node to free its subnet");
  }

 private:
  // The index of the last byte of a node subnet's prefix.
  size_t LastPrefixByte() const { return range_.address.is_v4 ? 14 : 7; }

  api::IpNetwork At(uint64_t index) const {
    api::IpNetwork subnet = range_;
    subnet.prefix = length_;
    for (size_t i = 0; i < 4; ++i) {
      subnet.address.bytes[LastPrefixByte() - i] |= static_cast<uint8_t>(index >> (8 * i));
    }
    return subnet;
  }

  uint64_t IndexOf(const api::IpNetwork& subnet) const {
    uint64_t index = 0;
    for (size_t i = 0; i < 4; ++i) {
      index |= uint64_t{subnet.address.bytes[LastPrefixByte() - i]} << (8 * i);
    }
    return index & (count_ - 1);
  }

  bool Take(const api::IpNetwork& subnet) {
    const auto overlaps = [&](const api::IpNetwork& other) {
      return other.Contains(subnet.address) || subnet.Contains(other.address);
    };
    if (std::any_of(taken_.begin(), taken_.end(), overlaps)) return false;
    taken_.push_back(subnet);
    next_ = IndexOf(subnet) + 1;
    return true;
  }

  api::IpNetwork range_;
  int length_;
  uint64_t count_ = 0;
  uint64_t next_ = 0;
  std::vector<api::IpNetwork> taken_;
};

class NodeIpamController final : public Reconciler {
 public:
  explicit NodeIpamController(const ControllerContext& context)
      : nodes_(context.informers->Of<corev1::Node>()),
        maps_(context.informers->Of<corev1::ConfigMap>()),
        service_ranges_(context.informers->Of<networkingv1::ServiceCIDR>()) {
    nodes_.AddHandler(
        [this, runner = context.runner](const api::ObjectPtr&, const api::ObjectPtr& now) {
          if (now != nullptr && InPodNetwork(*now) && PodCidrOf(*now).empty()) waiting_ = true;
          if (waiting_) runner->Enqueue(kIpamRecord);
        });
  }

  Plan Reconcile(const std::string& /*key*/) override {
    const api::ObjectPtr record = maps_.Get(absl::StrCat(kIpamNamespace, "/", kIpamRecord));
    // The last lease may be missing from the Node informer; its event enqueues the key again.
    if (record != nullptr && nodes_.revision() < record->revision()) return {};
    std::string configured;
    if (const api::ObjectPtr range = service_ranges_.Get("/kubernetes")) {
      const auto network = api::ClusterNetwork::Decode(
          EntryOf(range->meta().annotations(), api::kNetworkAnnotation));
      if (network.ok()) configured = network->cluster_cidr;
    }
    Plan plan = PlanPodCidrs(record, nodes_.In(""), configured);
    waiting_ = !plan.writes.empty() || !plan.events.empty();
    return plan;
  }

 private:
  client::Informer& nodes_;
  client::Informer& maps_;
  client::Informer& service_ranges_;
  bool waiting_ = false;  // A Node lacks a pod CIDR.
};

}  // namespace

Plan PlanPodCidrs(const api::ObjectPtr& record, const std::vector<api::ObjectPtr>& nodes,
                  const std::string& configured) {
  auto updated = record != nullptr ? record->CopyAs<corev1::ConfigMap>()
                                   : std::make_unique<corev1::ConfigMap>();
  auto& data = *updated->mutable_data();
  if (ParseCidrList(data[kRangeKey]).empty()) data[kRangeKey] = InitialRanges(nodes, configured);
  const std::string last = data[kLastLeaseKey].substr(0, data[kLastLeaseKey].find(' '));
  std::vector<NodeSubnetPool> pools;
  for (const api::IpNetwork& range : ParseCidrList(data[kRangeKey])) {
    pools.emplace_back(range, nodes, last);
  }
  Plan plan;
  for (const api::ObjectPtr& node : nodes) {
    if (!InPodNetwork(*node) || !PodCidrOf(*node).empty()) continue;
    std::vector<std::string> subnets;
    for (NodeSubnetPool& pool : pools) {
      const std::optional<api::IpNetwork> subnet = pool.Lease(PreferredSubnets(*node));
      if (!subnet) {
        plan.events.push_back({node, "Warning", "CIDRNotAvailable", pool.ExhaustedMessage()});
        break;
      }
      subnets.push_back(subnet->ToString());
    }
    if (subnets.size() < pools.size()) continue;  // podCIDRs cannot be extended later.
    auto leased = node->CopyAs<corev1::Node>();
    leased->mutable_spec()->set_pod_cidr(subnets.front());
    leased->mutable_spec()->mutable_pod_cidrs()->Assign(subnets.begin(), subnets.end());
    plan.writes.push_back(client::Write::Update(std::move(leased)));
    // With the UID, no lease leaves the ConfigMap unchanged.
    data[kLastLeaseKey] = absl::StrCat(absl::StrJoin(subnets, ","), " ", node->meta().name(), " ",
                                       node->meta().uid());
  }
  if (plan.writes.empty()) return plan;
  updated->mutable_metadata()->set_name(kIpamRecord);
  updated->mutable_metadata()->set_namespace_(kIpamNamespace);
  plan.writes.push_back(record != nullptr ? client::Write::Update(std::move(updated))
                                          : client::Write::Create(std::move(updated)));
  return plan;
}

std::unique_ptr<Reconciler> MakeNodeIpamController(const ControllerContext& context) {
  return std::make_unique<NodeIpamController>(context);
}

}  // namespace skiff::controllers
