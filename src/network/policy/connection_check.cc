#include "network/policy/connection_check.h"

#include <algorithm>

namespace skiff::network {
namespace {

// Whether the address is one that a pod of that subnet may have; see node_layout.h.
bool IsPodAddressIn(const Interval& subnet, PolicyKey address, bool ipv6) {
  const PolicyKey returning = ipv6 ? std::min(subnet.last, subnet.first + 255) : subnet.last;
  return address >= subnet.first + kFirstPodNumber && address < returning;
}

template <typename Matches>
bool PoliciesAllow(const PolicyInputs& inputs, const corev1::Pod& pod, bool egress,
                   const Matches& matches) {
  bool isolated = false;
  for (const ParsedPolicy* policy : inputs.policies) {
    const auto& rules = egress ? policy->egress : policy->ingress;
    if (!rules || policy->name_space != pod.metadata().namespace_() ||
        !policy->pods.Matches(pod.metadata().labels())) {
      continue;
    }
    if (std::ranges::any_of(*rules, matches)) return true;
    isolated = true;
  }
  return !isolated;
}

}  // namespace

const corev1::Pod* ConnectionCheck::PodAt(PolicyKey address) const {
  const auto found = std::ranges::lower_bound(peers_.pods(), address, {}, &AddressedPod::address);
  return found != peers_.pods().end() && found->address == address ? found->pod : nullptr;
}

bool ConnectionCheck::AllowsEgress(const corev1::Pod& client, const corev1::Pod* server,
                                   const std::vector<Interval>& addresses,
                                   uint32_t port_key) const {
  return PoliciesAllow(inputs_, client, /*egress=*/true, [&](const ParsedRule& rule) {
    bool is_peer = server != nullptr && peers_.Selects(rule, *server);
    for (const Interval& block : rule.blocks(node_.ipv6)) {
      for (const Interval& range : addresses) {
        is_peer |= block.first <= range.last && range.first <= block.last;
      }
    }
    return is_peer &&
           IntervalsContain(server != nullptr ? rule.PortsAt(*server) : rule.ports, port_key);
  });
}

bool ConnectionCheck::AllowsIngress(PolicyKey source, const corev1::Pod& server,
                                    uint32_t port_key) {
  return PoliciesAllow(inputs_, server, /*egress=*/false, [&](const ParsedRule& rule) {
    return IntervalsContain(peers_.Sources(rule), source) &&
           IntervalsContain(rule.PortsAt(server), port_key);
  });
}

PolicyVerdict ConnectionCheck::Check(const PolicyQuery& query) {
  using enum PolicyVerdict;
  const auto source = static_cast<PolicyKey>(query.client.value());
  const auto address = static_cast<PolicyKey>(query.address.value());
  const uint32_t port_key = PortKey(query.protocol, query.port);
  const corev1::Pod* server = query.future_pod;
  std::vector<Interval> addresses = inputs_.pod_subnets;
  addresses.push_back(node_.pods);
  bool may_be_local = true;
  bool may_be_remote = !query.only_local && std::ranges::any_of(addresses, [&](const auto& one) {
    return one != node_.pods;
  });
  if (server == nullptr) {
    if (source == address) return kAllowed;
    server = PodAt(address);
    if (server == nullptr && std::ranges::any_of(addresses, [&](const Interval& subnet) {
          return IsPodAddressIn(subnet, address, node_.ipv6);
        })) {
      return kUnknown;
    }
    addresses = {{address, address}};
    may_be_local = IsPodAddressIn(node_.pods, address, node_.ipv6);
    may_be_remote = !may_be_local;
  }
  const bool from_pod = IsPodAddressIn(node_.pods, source, node_.ipv6);
  if (from_pod) {
    const corev1::Pod* client = PodAt(source);
    if (client == nullptr) return kUnknown;
    if (!AllowsEgress(*client, server, addresses, port_key)) return kDenied;
  }
  if (server == nullptr) return kAllowed;
  if (may_be_local && (query.from_node || AllowsIngress(source, *server, port_key))) {
    return kAllowed;
  }
  // Another node sees a client that is not a pod at this node's router address.
  return may_be_remote && AllowsIngress(from_pod ? source : node_.router(), *server, port_key)
             ? kAllowed
             : kDenied;
}

}  // namespace skiff::network
