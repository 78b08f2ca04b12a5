#include "network/policy/parsed_policy.h"

#include <algorithm>

#include "k8s.io/api/networking/v1/generated.pb.h"
#include "network/policy/policy_scope.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {
namespace {

// Exceptions apply to their own block only: another block or rule may still allow them.
void AddIpBlock(const networkingv1::IPBlock& block, bool ipv6, std::vector<Interval>* blocks) {
  const std::optional<Interval> whole = ParsePolicyCidr(block.cidr(), ipv6);
  if (!whole) return;
  std::vector<Interval> holes;
  for (const std::string& text : block.except()) {
    const std::optional<Interval> hole = ParsePolicyCidr(text, ipv6);
    if (!hole) return;
    holes.push_back(*hole);
  }
  const Intervals rest = SubtractIntervals(*whole, MergeIntervals(std::move(holes)));
  blocks->insert(blocks->end(), rest.begin(), rest.end());
}

void AddPolicyPort(const networkingv1::NetworkPolicyPort& port, ParsedRule* rule) {
  const uint8_t protocol = ProtocolNumber(port.protocol());
  if (!port.has_port()) {
    rule->ports.push_back({PortKey(protocol, 0), PortKey(protocol, 65535)});
  } else if (!port.port().str_val().empty()) {
    rule->named_ports.push_back({port.protocol(), port.port().str_val()});
  } else {
    const int32_t first = port.port().int_val();
    rule->ports.push_back(
        {PortKey(protocol, first), PortKey(protocol, std::max(first, port.end_port()))});
  }
}

api::LabelSelector PeerLabels(const metav1::LabelSelector& selector) {
  return api::LabelSelector::FromProto(selector).value_or(api::LabelSelector::Nothing());
}

template <typename Peers, typename Ports>
ParsedRule ParseRule(const std::string& name_space, const Peers& peers, const Ports& ports) {
  ParsedRule rule;
  rule.name_space = name_space;
  if (peers.empty()) {
    rule.ipv4_blocks.push_back({0, LowBits(32)});
    rule.ipv6_blocks.push_back({0, LowBits(128)});
  }
  for (const networkingv1::NetworkPolicyPeer& peer : peers) {
    if (peer.has_ip_block()) {
      AddIpBlock(peer.ip_block(), /*ipv6=*/false, &rule.ipv4_blocks);
      AddIpBlock(peer.ip_block(), /*ipv6=*/true, &rule.ipv6_blocks);
      continue;
    }
    PeerSelector& selector = rule.selectors.emplace_back();
    selector.pods = PeerLabels(peer.pod_selector());
    if (peer.has_namespace_selector()) selector.namespaces = PeerLabels(peer.namespace_selector());
  }
  if (ports.empty()) rule.ports.push_back(kAllPorts);
  for (const networkingv1::NetworkPolicyPort& port : ports) AddPolicyPort(port, &rule);
  rule.ipv4_blocks = MergeIntervals(std::move(rule.ipv4_blocks));
  rule.ipv6_blocks = MergeIntervals(std::move(rule.ipv6_blocks));
  rule.ports = MergeIntervals(std::move(rule.ports));
  return rule;
}

}  // namespace

Intervals ParsedRule::PortsAt(const corev1::Pod& pod) const {
  if (named_ports.empty()) return ports;
  std::vector<Interval> found = ports;
  for (const auto* containers : {&pod.spec().init_containers(), &pod.spec().containers()}) {
    for (const corev1::Container& container : *containers) {
      for (const corev1::ContainerPort& port : container.ports()) {
        const uint8_t protocol = ProtocolNumber(port.protocol());
        const uint32_t key = PortKey(protocol, port.container_port());
        for (const NamedPort& named : named_ports) {
          if (named.name == port.name() && ProtocolNumber(named.protocol) == protocol) {
            found.push_back({key, key});
          }
        }
      }
    }
  }
  return MergeIntervals(std::move(found));
}

ParsedPolicy ParsePolicy(const api::Object& network_policy) {
  const auto& spec = network_policy.As<networkingv1::NetworkPolicy>().spec();
  ParsedPolicy policy;
  policy.name_space = network_policy.meta().namespace_();
  policy.pods = api::LabelSelector::FromProto(spec.pod_selector()).value_or(api::LabelSelector());
  for (const std::string& type : spec.policy_types()) {
    if (type == "Ingress") {
      policy.ingress.emplace();
      for (const auto& rule : spec.ingress()) {
        policy.ingress->push_back(ParseRule(policy.name_space, rule.from(), rule.ports()));
      }
    } else if (type == "Egress") {
      policy.egress.emplace();
      for (const auto& rule : spec.egress()) {
        policy.egress->push_back(ParseRule(policy.name_space, rule.to(), rule.ports()));
      }
    }
  }
  return policy;
}

}  // namespace skiff::network
