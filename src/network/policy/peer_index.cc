#include "network/policy/peer_index.h"

#include <algorithm>

namespace skiff::network {
namespace {

constexpr char kNginxNamespace[] = "ingress-nginx";

// The pods and the namespace that the built-in servers match as.
struct BuiltinPeers {
  BuiltinPeers() {
    dns.mutable_metadata()->set_namespace_("kube-system");
    (*dns.mutable_metadata()->mutable_labels())["k8s-app"] = "kube-dns";
    corev1::Container* container = dns.mutable_spec()->add_containers();
    for (const auto& [name, protocol] : {std::pair("dns", "UDP"), std::pair("dns-tcp", "TCP")}) {
      corev1::ContainerPort* port = container->add_ports();
      port->set_name(name);
      port->set_protocol(protocol);
      port->set_container_port(53);
    }

    nginx_namespace["app.kubernetes.io/name"] = kNginxNamespace;
    nginx_namespace["app.kubernetes.io/instance"] = kNginxNamespace;
    *proxy.mutable_metadata()->mutable_labels() = nginx_namespace;
    (*proxy.mutable_metadata()->mutable_labels())["app.kubernetes.io/component"] = "controller";
    nginx_proxy = proxy;
    nginx_proxy.mutable_metadata()->set_namespace_(kNginxNamespace);
    proxy.mutable_metadata()->set_namespace_("kube-system");
    (*proxy.mutable_metadata()->mutable_labels())["k8s-app"] = "skiff-ingress";
    nginx_namespace["kubernetes.io/metadata.name"] = kNginxNamespace;
    nginx_namespace["name"] = kNginxNamespace;
  }

  static const BuiltinPeers& Get() {
    static const auto* const kPeers = new BuiltinPeers;
    return *kPeers;
  }

  corev1::Pod dns;
  corev1::Pod proxy;
  corev1::Pod nginx_proxy;
  api::LabelSelector::Labels nginx_namespace;
};

PolicyKey HostKeyOfSubnet(const Interval& pod_subnet) { return pod_subnet.first + 1; }

// Returns 0 for a pod that is finished or uses its host's network. `subnets` is sorted.
PolicyKey PublishedPodAddress(const corev1::Pod& pod, const std::vector<Interval>& subnets,
                              bool ipv6) {
  const std::string& phase = pod.status().phase();
  if (pod.spec().host_network() || phase == "Succeeded" || phase == "Failed") return 0;
  PolicyKey address = ParsePolicyAddress(pod.status().pod_ip(), ipv6).value_or(0);
  if (address == 0 && pod.status().pod_ips_size() > 1) {
    address = ParsePolicyAddress(pod.status().pod_ips(1).ip(), ipv6).value_or(0);
  }
  const auto after =
      std::upper_bound(subnets.begin(), subnets.end(), Interval{address, LowBits(128)});
  if (after == subnets.begin()) return 0;
  const Interval& subnet = *std::prev(after);
  return address <= subnet.last && address > HostKeyOfSubnet(subnet) ? address : 0;
}

}  // namespace

PeerIndex::PeerIndex(const PolicyInputs& inputs, const PolicyScope& node)
    : inputs_(inputs), node_(node) {
  std::vector<Interval> others = inputs.pod_subnets;
  std::erase(others, node.pods);
  std::sort(others.begin(), others.end());
  std::map<PolicyKey, const corev1::Pod*> by_address;
  for (const api::ObjectPtr& object : inputs.pods) {
    const auto& pod = object->As<corev1::Pod>();
    const auto local = inputs.local_addresses.find(object->meta().uid());
    const PolicyKey address = local != inputs.local_addresses.end()
                                  ? local->second
                                  : PublishedPodAddress(pod, others, node.ipv6);
    if (address == 0) continue;
    // A pod that is being deleted may still show an address that another pod has now.
    const corev1::Pod*& holder = by_address[address];
    if (holder == nullptr || holder->metadata().has_deletion_timestamp()) holder = &pod;
  }
  for (const auto& [address, pod] : by_address) {
    pods_.push_back({address, pod});
    by_namespace_[pod->metadata().namespace_()].push_back(pods_.back());
  }
  for (const api::ObjectPtr& name_space : inputs.namespaces) {
    namespace_labels_[name_space->meta().name()] = &name_space->meta().labels();
  }
  namespace_labels_.emplace(kNginxNamespace, &BuiltinPeers::Get().nginx_namespace);
}

bool PeerIndex::Selects(const ParsedRule& rule, const corev1::Pod& pod) const {
  const metav1::ObjectMeta& meta = pod.metadata();
  return std::any_of(rule.selectors.begin(), rule.selectors.end(), [&](const PeerSelector& peer) {
    if (!peer.pods.Matches(meta.labels())) return false;
    if (!peer.namespaces) return meta.namespace_() == rule.name_space;
    const auto labels = namespace_labels_.find(meta.namespace_());
    return labels != namespace_labels_.end() && peer.namespaces->Matches(*labels->second);
  });
}

const Intervals& PeerIndex::Resolve(const ParsedRule& rule, bool sources) {
  const auto [entry, added] = resolved_.try_emplace(&rule);
  if (!added) return entry->second;
  std::vector<Interval> found = rule.blocks(node_.ipv6);
  for (const PeerSelector& peer : rule.selectors) {
    const auto add_pods_of = [&](const std::string& name_space) {
      for (const AddressedPod& one : by_namespace_[name_space]) {
        if (!peer.pods.Matches(one.pod->metadata().labels())) continue;
        found.push_back({one.address, one.address});
      }
    };
    if (!peer.namespaces) {
      add_pods_of(rule.name_space);
      continue;
    }
    for (const auto& [name, labels] : namespace_labels_) {
      if (peer.namespaces->Matches(*labels)) add_pods_of(name);
    }
  }
  // The proxy is no destination: that would open every port of the hosts.
  const BuiltinPeers& builtin = BuiltinPeers::Get();
  if (sources && inputs_.ingress_proxy &&
      (Selects(rule, builtin.proxy) || Selects(rule, builtin.nginx_proxy))) {
    for (const Interval& subnet : inputs_.pod_subnets) {
      found.push_back({HostKeyOfSubnet(subnet), HostKeyOfSubnet(subnet)});
    }
  }
  entry->second = MergeIntervals(std::move(found));
  return entry->second;
}

Intervals PeerIndex::DnsPorts(const ParsedRule& rule) const {
  const corev1::Pod& dns = BuiltinPeers::Get().dns;
  const Intervals& blocks = rule.blocks(node_.ipv6);
  const bool matches = Selects(rule, dns) || IntervalsContain(blocks, node_.router()) ||
                       IntervalsContain(blocks, node_.dns_service_address());
  return matches ? rule.PortsAt(dns) : Intervals();
}

}  // namespace skiff::network
