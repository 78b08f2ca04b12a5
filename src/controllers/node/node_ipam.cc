#include "controllers/node/node_ipam.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "api/cluster_network.h"
#include "api/node_network.h"
#include "base/ipv4.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

constexpr char kIpamNamespace[] = "kube-system";
constexpr char kIpamRecord[] = "skiff-pod-network";
constexpr char kRangeKey[] = "clusterCIDR";
constexpr char kLastLeaseKey[] = "lastLease";
constexpr int kNodeSubnetLength = 24;
constexpr Subnet kFallbackPodRange{0x0af40000, 16};  // 10.244.0.0/16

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

absl::StatusOr<Subnet> PreferredSubnet(const api::Object& node) {
  return Subnet::Parse(EntryOf(node.meta().annotations(), api::kPreferredPodCidrAnnotation));
}

// Without an option, the range is the /16 around the subnet of the first node.
Subnet InitialRange(const std::vector<api::ObjectPtr>& nodes, const std::string& configured) {
  if (const auto given = Subnet::Parse(configured); given.ok()) return *given;
  for (const bool leased : {true, false}) {
    for (const api::ObjectPtr& node : nodes) {
      const auto subnet = leased ? Subnet::Parse(PodCidrOf(*node)) : PreferredSubnet(*node);
      if (InPodNetwork(*node) && subnet.ok()) return {subnet->base & 0xffff0000, 16};
    }
  }
  return kFallbackPodRange;
}

// Subnets are leased in a cycle, so that a freed one is reused as late as possible.
std::optional<Subnet> FreeSubnet(const Subnet& range, const std::vector<Subnet>& taken,
                                 const absl::StatusOr<Subnet>& preferred, uint32_t last) {
  const auto is_free = [&](const Subnet& subnet) {
    return range.Contains(subnet.base) &&
           std::none_of(taken.begin(), taken.end(),
                        [&](const Subnet& other) { return other.Overlaps(subnet); });
  };
  if (range.length > kNodeSubnetLength) return std::nullopt;
  if (preferred.ok() && preferred->length == kNodeSubnetLength && is_free(*preferred)) {
    return *preferred;
  }
  const uint32_t count = 1U << (kNodeSubnetLength - range.length);
  const uint32_t first = range.Contains(last) ? ((last - range.base) >> 8) + 1 : 0;
  for (uint32_t i = 0; i < count; ++i) {
    const Subnet subnet{range.base + ((first + i) % count << 8), kNodeSubnetLength};
    if (is_free(subnet)) return subnet;
  }
  return std::nullopt;
}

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
  const Subnet range = Subnet::Parse(data[kRangeKey]).value_or(InitialRange(nodes, configured));
  uint32_t last =
      ParseIpv4(data[kLastLeaseKey].substr(0, data[kLastLeaseKey].find('/'))).value_or(0);
  std::vector<Subnet> taken;
  for (const api::ObjectPtr& node : nodes) {
    if (const auto subnet = Subnet::Parse(PodCidrOf(*node)); subnet.ok()) taken.push_back(*subnet);
  }
  Plan plan;
  for (const api::ObjectPtr& node : nodes) {
    if (!InPodNetwork(*node) || !PodCidrOf(*node).empty()) continue;
    const std::optional<Subnet> subnet = FreeSubnet(range, taken, PreferredSubnet(*node), last);
    if (!subnet) {
      plan.events.push_back({node, "Warning", "CIDRNotAvailable",
                             absl::StrCat("Every /24 of the pod range ", range.ToString(),
                                          " is leased; delete a Node to free its subnet")});
      continue;
    }
    taken.push_back(*subnet);
    last = subnet->base;
    auto leased = node->CopyAs<corev1::Node>();
    leased->mutable_spec()->set_pod_cidr(subnet->ToString());
    leased->mutable_spec()->add_pod_cidrs(subnet->ToString());
    plan.writes.push_back(client::Write::Update(std::move(leased)));
    // With the UID, no lease leaves the ConfigMap unchanged.
    data[kLastLeaseKey] =
        absl::StrCat(subnet->ToString(), " ", node->meta().name(), " ", node->meta().uid());
  }
  if (plan.writes.empty()) return plan;
  data[kRangeKey] = range.ToString();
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
