// Compares the planned sets with a direct reading of random NetworkPolicies.
#include "network/policy/policy_sets.h"

#include <netinet/in.h>

#include <catch2/catch.hpp>
#include <deque>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/ipv4.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "network/policy/connection_check.h"

namespace skiff::network {
namespace {

constexpr Subnet kOwn{0x0a010000, 24};
constexpr Subnet kOther{0x0a010100, 24};
constexpr uint16_t kPorts[] = {1, 15, 16, 80, 255, 256, 4095, 4096, 65535};
constexpr const char* kCidrs[] = {"0.0.0.0/0",   "0.0.0.0/1",         "10.0.0.0/7",
                                  "10.1.0.0/23", "10.1.0.0/30",       "10.1.1.2/31",
                                  "10.1.1.3/32", "255.255.255.254/31"};

struct Packet {
  uint32_t peer;
  uint8_t protocol;
  uint16_t port;
};

class RandomCluster {
 public:
  // With `ipv6`, the addresses are the last 2^32 of IPv6, which makes any overflow visible.
  RandomCluster(int seed, bool ipv6) : random_(seed) {
    node_.ipv6 = ipv6;
    node_.pods = IntervalOf(kOwn);
    inputs_.pod_subnets = {IntervalOf(kOwn), IntervalOf(kOther)};
    for (const char* name : {"x", "y"}) {
      auto name_space = std::make_unique<corev1::Namespace>();
      name_space->mutable_metadata()->set_name(name);
      (*name_space->mutable_metadata()->mutable_labels())["k"] = name;
      inputs_.namespaces.push_back(api::Object::Make(std::move(name_space)));
    }
    for (uint32_t i = 0; i < 8; ++i) AddPod((i < 4 ? kOwn : kOther).base + 2 + i % 4);
    for (size_t i = Draw(6); i > 0; --i) AddPolicy();
    elements_ = PlanPolicySets(inputs_, node_);
  }

  // What the rules of the table do with the elements.
  bool Planned(uint32_t local, bool egress, const Packet& packet) const {
    const auto group =
        Find(egress ? PolicySet::kEgressGroups : PolicySet::kIngressGroups, 0, KeyOf(local));
    if (group.value() == kOpenGroup) return true;
    const auto ports = Find(PolicySet::kPeers, *group, KeyOf(packet.peer));
    return ports && (*ports == kAllPortsClass ||
                     Find(PolicySet::kPorts, *ports, PortKey(packet.protocol, packet.port)));
  }

  bool Specified(uint32_t local, bool egress, const Packet& packet) const {
    const corev1::Pod& pod = *pods_.at(local);
    bool isolated = false;
    for (const api::ObjectPtr& policy : policies_) {
      const auto& spec = policy->As<networkingv1::NetworkPolicy>().spec();
      if (policy->meta().namespace_() != pod.metadata().namespace_() ||
          spec.policy_types(0) != (egress ? "Egress" : "Ingress") ||
          !Matches(spec.pod_selector(), pod.metadata().labels().at("k"))) {
        continue;
      }
      isolated = true;
      const uint32_t target = egress ? packet.peer : local;
      const auto allows = [&](const auto& peers, const auto& ports) {
        return AnyOrEmpty(peers, [&](auto& peer) { return IsPeer(peer, pod, packet.peer); }) &&
               AnyOrEmpty(ports, [&](auto& port) { return IsPort(port, target, packet); });
      };
      if (egress ? allows(spec.egress(0).to(), spec.egress(0).ports())
                 : allows(spec.ingress(0).from(), spec.ingress(0).ports())) {
        return true;
      }
    }
    return !isolated;
  }

  // For a connection from one pod of the node to a pod of either node.
  bool Checked(uint32_t client, const Packet& packet) const {
    const auto ip = [this](uint32_t address) {
      return node_.ipv6 ? *Ip::Parse(Ipv6Of(address)) : Ip::V4(address);
    };
    const PolicyVerdict verdict = ConnectionCheck(inputs_, node_)
                                      .Check({.client = ip(client),
                                              .protocol = packet.protocol,
                                              .port = packet.port,
                                              .address = ip(packet.peer)});
    REQUIRE(verdict != PolicyVerdict::kUnknown);
    return verdict == PolicyVerdict::kAllowed;
  }
  bool HasPodAt(uint32_t address) const { return pods_.contains(address); }

  Packet DrawPacket() {
    constexpr uint32_t kOutside[] = {0, 0x09ffffff, 0x0bffffff, 0x0c000000, 0x80000000, ~0U};
    constexpr uint8_t kProtocols[] = {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP};
    const auto inside = static_cast<uint32_t>(Pick({kOwn, kOther}).base + 2 + Draw(5));
    return {Draw(4) == 0 ? Pick(kOutside) : inside, Pick(kProtocols), Pick(kPorts)};
  }

 private:
  PolicyKey KeyOf(uint32_t address) const { return (node_.ipv6 ? ~LowBits(32) : 0) | address; }
  Interval IntervalOf(const Subnet& subnet) const {
    return {KeyOf(subnet.base), KeyOf(subnet.base | ~subnet.mask())};
  }
  static std::string Ipv6Of(uint32_t address) {
    return absl::StrFormat("ffff:ffff:ffff:ffff:ffff:ffff:%x:%x", address >> 16, address & 0xffff);
  }
  static void ConvertToIpv6(std::string* cidr) {
    const Subnet subnet = *Subnet::Parse(*cidr);
    *cidr = absl::StrCat(Ipv6Of(subnet.base), "/", 96 + subnet.length);
  }
  template <typename Peers>
  static void ConvertBlocksToIpv6(Peers* peers) {
    for (networkingv1::NetworkPolicyPeer& peer : *peers) {
      if (!peer.has_ip_block()) continue;
      ConvertToIpv6(peer.mutable_ip_block()->mutable_cidr());
      for (std::string& hole : *peer.mutable_ip_block()->mutable_except()) ConvertToIpv6(&hole);
    }
  }
  size_t Draw(size_t count) { return random_() % count; }
  template <typename T, size_t N>
  T Pick(const T (&choices)[N]) {
    return choices[Draw(N)];
  }
  template <typename List, typename Test>
  static bool AnyOrEmpty(const List& list, Test test) {
    return list.empty() || std::any_of(list.begin(), list.end(), test);
  }
  static bool Matches(const metav1::LabelSelector& selector, const std::string& value) {
    return selector.match_labels().empty() || selector.match_labels().at("k") == value;
  }
  void DrawSelector(metav1::LabelSelector* selector) {
    if (Draw(3) != 0) (*selector->mutable_match_labels())["k"] = Pick({"x", "y"});
  }

  void AddPod(uint32_t address) {
    auto pod = std::make_unique<corev1::Pod>();
    pod->mutable_metadata()->set_uid(absl::StrCat(address));
    pod->mutable_metadata()->set_namespace_(Pick({"x", "y"}));
    (*pod->mutable_metadata()->mutable_labels())["k"] = Pick({"x", "y"});
    corev1::ContainerPort* port = pod->mutable_spec()->add_containers()->add_ports();
    port->set_name("named");
    port->set_protocol(Pick({"TCP", "UDP"}));
    port->set_container_port(Pick(kPorts));
    if (kOwn.Contains(address)) {
      inputs_.local_addresses[pod->metadata().uid()] = KeyOf(address);
    } else {
      pod->mutable_status()->set_pod_ip(FormatIpv4(address));
      pod->mutable_status()->add_pod_ips()->set_ip(FormatIpv4(address));
      pod->mutable_status()->add_pod_ips()->set_ip(Ipv6Of(address));
    }
    inputs_.pods.push_back(api::Object::Make(std::move(pod)));
    pods_[address] = &inputs_.pods.back()->As<corev1::Pod>();
  }

  template <typename Peers, typename Ports>
  void DrawRule(Peers* peers, Ports* ports) {
    for (size_t i = Draw(3); i > 0; --i) {
      networkingv1::NetworkPolicyPeer* peer = peers->Add();
      if (Draw(2) == 0) {
        peer->mutable_ip_block()->set_cidr(Pick(kCidrs));
        for (size_t j = Draw(3); j > 0; --j) peer->mutable_ip_block()->add_except(Pick(kCidrs));
      } else {
        DrawSelector(peer->mutable_pod_selector());
        if (Draw(2) == 0) DrawSelector(peer->mutable_namespace_selector());
      }
    }
    for (size_t i = Draw(3); i > 0; --i) {
      networkingv1::NetworkPolicyPort* port = ports->Add();
      port->set_protocol(Pick({"TCP", "UDP"}));
      const size_t form = Draw(4);
      if (form == 1) port->mutable_port()->set_str_val("named");
      if (form >= 2) port->mutable_port()->set_int_val(Pick(kPorts));
      if (form == 3) port->set_end_port(std::max<int>(port->port().int_val(), Pick(kPorts)));
    }
  }

  void AddPolicy() {
    auto policy = std::make_unique<networkingv1::NetworkPolicy>();
    policy->mutable_metadata()->set_namespace_(Pick({"x", "y"}));
    networkingv1::NetworkPolicySpec* spec = policy->mutable_spec();
    DrawSelector(spec->mutable_pod_selector());
    spec->add_policy_types(Draw(2) == 0 ? "Ingress" : "Egress");
    auto* in = spec->add_ingress();
    DrawRule(in->mutable_from(), in->mutable_ports());
    auto* out = spec->add_egress();
    DrawRule(out->mutable_to(), out->mutable_ports());
    policies_.push_back(api::Object::Make(std::make_unique<networkingv1::NetworkPolicy>(*policy)));
    if (node_.ipv6) {
      ConvertBlocksToIpv6(in->mutable_from());
      ConvertBlocksToIpv6(out->mutable_to());
    }
    inputs_.policies.push_back(
        &parsed_.emplace_back(ParsePolicy(*api::Object::Make(std::move(policy)))));
  }

  bool IsPeer(const networkingv1::NetworkPolicyPeer& peer, const corev1::Pod& own,
              uint32_t address) const {
    const auto has = [&](const std::string& cidr) {
      return Subnet::Parse(cidr)->Contains(address);
    };
    if (peer.has_ip_block()) {
      const auto& holes = peer.ip_block().except();
      return has(peer.ip_block().cidr()) && std::none_of(holes.begin(), holes.end(), has);
    }
    if (!pods_.contains(address)) return false;
    const metav1::ObjectMeta& meta = pods_.at(address)->metadata();
    return Matches(peer.pod_selector(), meta.labels().at("k")) &&
           (peer.has_namespace_selector() ? Matches(peer.namespace_selector(), meta.namespace_())
                                          : meta.namespace_() == own.metadata().namespace_());
  }

  bool IsPort(const networkingv1::NetworkPolicyPort& port, uint32_t target,
              const Packet& packet) const {
    if (packet.protocol != (port.protocol() == "TCP" ? IPPROTO_TCP : IPPROTO_UDP)) return false;
    if (!port.has_port()) return true;
    const int first = port.port().int_val();
    if (first != 0) return packet.port >= first && packet.port <= std::max(first, port.end_port());
    if (!pods_.contains(target)) return false;
    const corev1::ContainerPort& named = pods_.at(target)->spec().containers(0).ports(0);
    return named.protocol() == port.protocol() && named.container_port() == packet.port;
  }

  // The blocks of one owner must not overlap.
  std::optional<uint32_t> Find(PolicySet set, uint32_t owner, PolicyKey key) const {
    std::optional<uint32_t> found;
    for (const PolicyElement& element : elements_) {
      if (element.set != set || element.owner != owner ||
          (key & ~LowBits(element.free_bits)) != element.key) {
        continue;
      }
      if (found) FAIL("two elements match one key");
      found = element.value;
    }
    return found;
  }

  std::mt19937 random_;
  PolicyScope node_;
  PolicyInputs inputs_;
  std::map<uint32_t, const corev1::Pod*> pods_;
  std::vector<api::ObjectPtr> policies_;
  std::deque<ParsedPolicy> parsed_;
  std::vector<PolicyElement> elements_;
};

TEST_CASE("the planned sets allow exactly what random policies allow") {
  std::map<bool, int> verdicts;
  for (int seed = 0; seed < 1000; ++seed) {
    RandomCluster cluster(seed, /*ipv6=*/seed % 2 == 1);
    for (uint32_t i = 0; i < 400; ++i) {
      const Packet packet = cluster.DrawPacket();
      const uint32_t local = kOwn.base + 2 + i % 4;
      const bool egress = i % 8 < 4;
      const bool allowed = cluster.Specified(local, egress, packet);
      ++verdicts[allowed];
      if (cluster.Planned(local, egress, packet) != allowed) {
        FAIL("seed " << seed << ", packet " << i << ": the policies say " << allowed);
      }
    }
  }
  CHECK(verdicts[true] > 10000);
  CHECK(verdicts[false] > 10000);
}

TEST_CASE("the check of a held connection allows exactly what random policies allow") {
  std::map<bool, int> verdicts;
  for (int seed = 0; seed < 300; ++seed) {
    RandomCluster cluster(seed, /*ipv6=*/seed % 2 == 1);
    for (uint32_t i = 0; i < 40; ++i) {
      const Packet packet = cluster.DrawPacket();
      const uint32_t client = kOwn.base + 2 + i % 4;
      if (!cluster.HasPodAt(packet.peer) || packet.peer == client) continue;
      const bool allowed =
          cluster.Specified(client, /*egress=*/true, packet) &&
          cluster.Specified(packet.peer, /*egress=*/false, {client, packet.protocol, packet.port});
      ++verdicts[allowed];
      if (cluster.Checked(client, packet) != allowed) {
        FAIL("seed " << seed << ", packet " << i << ": the policies say " << allowed);
      }
    }
  }
  CHECK(verdicts[true] > 500);
  CHECK(verdicts[false] > 500);
}

}  // namespace
}  // namespace skiff::network
