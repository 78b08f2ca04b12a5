#include "network/policy/policy_sets.h"

#include <netinet/in.h>

#include <algorithm>
#include <set>

#include "base/fnv1a.h"

namespace skiff::network {
namespace {

constexpr uint32_t kDnsPortKeys[] = {PortKey(IPPROTO_UDP, 53), PortKey(IPPROTO_TCP, 53)};
constexpr uint32_t kApiPortKey = PortKey(IPPROTO_TCP, 443);
// Policies that were written for other clusters name the port that the API server itself has there.
constexpr uint32_t kUsualApiServerPortKey = PortKey(IPPROTO_TCP, 6443);

// A rule that applies to a pod, with the ports that it allows for all of its peers.
using AppliedRule = std::pair<const ParsedRule*, Intervals>;

// Where some ports begin or cease to be allowed, going up the address space.
struct GrantEdge {
  PolicyKey address = 0;
  bool opens = false;
  const Intervals* ports = nullptr;
};

class PolicyPlanner {
 public:
  PolicyPlanner(const PolicyInputs& inputs, const PolicyScope& node)
      : node_(node), peers_(inputs, node) {
    for (const ParsedPolicy* policy : inputs.policies) {
      policies_[policy->name_space].push_back(policy);
    }
  }

  std::vector<PolicyElement> Plan() && {
    for (const AddressedPod& local : peers_.pods()) {
      if (local.address < node_.pods.first || local.address > node_.pods.last) continue;
      elements_.push_back({PolicySet::kHairpin, 0, 0, local.address});
      for (const PolicySet set : {PolicySet::kIngressGroups, PolicySet::kEgressGroups}) {
        const uint32_t group = GroupOf(local, set == PolicySet::kEgressGroups);
        elements_.push_back({set, 0, 0, local.address, group});
      }
    }
    std::sort(elements_.begin(), elements_.end());
    return std::move(elements_);
  }

 private:
  uint32_t GroupOf(const AddressedPod& local, bool egress) {
    bool isolated = false;
    std::vector<AppliedRule> applied;
    for (const ParsedPolicy* policy : policies_[local.pod->metadata().namespace_()]) {
      const auto& rules = egress ? policy->egress : policy->ingress;
      if (!rules || !policy->pods.Matches(local.pod->metadata().labels())) continue;
      isolated = true;
      // A port name means the port of the connection's destination.
      for (const ParsedRule& rule : *rules) {
        applied.emplace_back(&rule, egress ? rule.ports : rule.PortsAt(*local.pod));
      }
    }
    if (!isolated) return kOpenGroup;
    // A group is numbered after its first pod.
    const uint32_t number =
        static_cast<uint32_t>(local.address - node_.pods.first) * 2 + (egress ? 1 : 0);
    const auto [group, added] = groups_.try_emplace(std::move(applied), number);
    if (added) AddPeers(number, group->first, egress);
    if (added && egress) AddBuiltins(number, group->first);
    return group->second;
  }

  std::vector<GrantEdge> EdgesOf(const std::vector<AppliedRule>& rules, bool egress) {
    std::vector<GrantEdge> edges;
    const auto grant = [&](Interval addresses, const Intervals* ports) {
      if (ports->empty()) return;
      edges.push_back({addresses.first, true, ports});
      if (addresses.last != LowBits(128)) edges.push_back({addresses.last + 1, false, ports});
    };
    for (const auto& [rule, ports] : rules) {
      const Intervals& addresses = egress ? peers_.Destinations(*rule) : peers_.Sources(*rule);
      const Intervals* const shared = Intern(ports);
      for (const Interval& interval : addresses) grant(interval, shared);
      if (!egress || rule->named_ports.empty()) continue;
      for (const AddressedPod& peer : peers_.pods()) {
        if (!IntervalsContain(addresses, peer.address)) continue;
        grant({peer.address, peer.address}, Intern(rule->PortsAt(*peer.pod)));
      }
    }
    std::sort(edges.begin(), edges.end(),
              [](const GrantEdge& a, const GrantEdge& b) { return a.address < b.address; });
    return edges;
  }

  void AddPeers(uint32_t group, const std::vector<AppliedRule>& rules, bool egress) {
    const std::vector<GrantEdge> edges = EdgesOf(rules, egress);
    std::map<const Intervals*, int> open;
    PolicyKey start = 0;
    uint32_t current = 0;  // The class from `start` on, or 0 if nothing is allowed there.
    for (size_t i = 0; i < edges.size(); ++i) {
      const GrantEdge& edge = edges[i];
      open[edge.ports] += edge.opens ? 1 : -1;
      if (open[edge.ports] == 0) open.erase(edge.ports);
      if (i + 1 < edges.size() && edges[i + 1].address == edge.address) continue;
      std::vector<Interval> ports;
      for (const auto& [part, count] : open) ports.insert(ports.end(), part->begin(), part->end());
      const uint32_t next = ClassOf(MergeIntervals(std::move(ports)));
      if (next == current) continue;
      if (current != 0) {
        AddBlocks(PolicySet::kPeers, group, {start, edge.address - 1}, current);
      }
      start = edge.address;
      current = next;
    }
    // No edge follows the last IPv6 address.
    if (current != 0) AddBlocks(PolicySet::kPeers, group, {start, LowBits(128)}, current);
  }

  void AddBuiltins(uint32_t group, const std::vector<AppliedRule>& rules) {
    std::set<uint32_t> allowed;
    for (const auto& [rule, ports] : rules) {
      const Intervals dns = peers_.DnsPorts(*rule);
      for (const uint32_t key : kDnsPortKeys) {
        if (IntervalsContain(dns, key)) allowed.insert(key);
      }
      if (IntervalsContain(rule->blocks(node_.ipv6), node_.api_service_address()) &&
          (IntervalsContain(ports, kApiPortKey) ||
           IntervalsContain(ports, kUsualApiServerPortKey))) {
        allowed.insert(kApiPortKey);
      }
    }
    for (const uint32_t key : allowed) elements_.push_back({PolicySet::kBuiltin, 0, group, key});
  }

  uint32_t ClassOf(Intervals ports) {
    if (ports.empty()) return 0;
    if (ports.front() == kAllPorts) return kAllPortsClass;
    const auto [entry, added] = classes_.try_emplace(std::move(ports), 0);
    if (!added) return entry->second;
    const Intervals& kept = entry->first;
    auto number = static_cast<uint32_t>(Fnv1a(absl::string_view(
        reinterpret_cast<const char*>(kept.data()), kept.size() * sizeof(Interval))));
    while (number <= kAllPortsClass || !class_numbers_.insert(number).second) ++number;
    for (const Interval& interval : kept) AddBlocks(PolicySet::kPorts, number, interval, 0);
    entry->second = number;
    return number;
  }

  void AddBlocks(PolicySet set, uint32_t owner, Interval interval, uint32_t value) {
    for (const AlignedBlock& block : BlocksOf(interval)) {
      elements_.push_back({set, block.free_bits, owner, block.base, value});
    }
  }

  const Intervals* Intern(const Intervals& ports) { return &*port_sets_.insert(ports).first; }

  const PolicyScope& node_;
  PeerIndex peers_;
  std::map<std::string, std::vector<const ParsedPolicy*>> policies_;  // By namespace.
  std::map<std::vector<AppliedRule>, uint32_t> groups_;
  std::set<Intervals> port_sets_;
  std::map<Intervals, uint32_t> classes_;
  std::set<uint32_t> class_numbers_;
  std::vector<PolicyElement> elements_;
};

}  // namespace

std::vector<PolicyElement> PlanPolicySets(const PolicyInputs& inputs, const PolicyScope& node) {
  return PolicyPlanner(inputs, node).Plan();
}

}  // namespace skiff::network
