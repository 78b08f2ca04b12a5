#include "network/proxy/port_routes.h"

#include <netinet/in.h>

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/load_balancer.h"
#include "api/node_published_ports.h"
#include "api/validation/addresses.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::network {
namespace {

// Returns nothing unless `text` is an address of the node's family.
std::optional<Ip> ParseInFamily(absl::string_view text, const NodeLayout& node) {
  const std::optional<Ip> address = Ip::Parse(text);
  return address && address->family() == node.family() ? address : std::nullopt;
}

std::optional<Ip> ClusterIpInFamily(const corev1::ServiceSpec& spec, const NodeLayout& node) {
  for (const std::string& text : spec.cluster_ips()) {
    if (const std::optional<Ip> address = ParseInFamily(text, node)) return address;
  }
  return ParseInFamily(spec.cluster_ip(), node);
}

std::optional<Ip> PodIpInFamily(const corev1::PodStatus& status, const NodeLayout& node) {
  for (const corev1::PodIP& entry : status.pod_ips()) {
    if (const std::optional<Ip> address = ParseInFamily(entry.ip(), node)) return address;
  }
  return ParseInFamily(status.pod_ip(), node);
}

// Ready endpoints, or if there are none, those that still serve while they terminate (KEP-1669).
class UsableEndpoints {
 public:
  void Add(const Backend& backend, const discoveryv1::EndpointConditions& conditions) {
    if (!conditions.has_ready() || conditions.ready()) {
      ready_.insert(backend);
    } else if (conditions.terminating() && (!conditions.has_serving() || conditions.serving())) {
      terminating_.insert(backend);
    }
  }
  std::vector<Backend> Backends() const {
    const std::set<Backend>& chosen = ready_.empty() ? terminating_ : ready_;
    return {chosen.begin(), chosen.end()};
  }

 private:
  std::set<Backend> ready_;
  std::set<Backend> terminating_;
};

struct PortEndpoints {
  Balancing cluster;
  Balancing local;
};

PortEndpoints EndpointsOfPort(const corev1::ServicePort& port,
                              const std::vector<api::ObjectPtr>& slices, const NodeLayout& node) {
  UsableEndpoints cluster;
  UsableEndpoints local;
  for (const api::ObjectPtr& object : slices) {
    const auto& slice = object->As<discoveryv1::EndpointSlice>();
    const auto target =
        std::find_if(slice.ports().begin(), slice.ports().end(), [&](const auto& p) {
          return p.name() == port.name() && p.protocol() == port.protocol() && p.port() > 0;
        });
    if (slice.address_type() != FamilyName(node.family()) || target == slice.ports().end())
      continue;
    for (const discoveryv1::Endpoint& endpoint : slice.endpoints()) {
      const auto address =
          endpoint.addresses().empty() ? std::nullopt : ParseInFamily(endpoint.addresses(0), node);
      if (!address) continue;
      const Backend backend{*address, static_cast<uint16_t>(target->port())};
      cluster.Add(backend, endpoint.conditions());
      if (endpoint.node_name() == node.node_name) local.Add(backend, endpoint.conditions());
    }
  }
  PortEndpoints out{{.backends = cluster.Backends()}, {.backends = local.Backends()}};
  out.local.drop = out.local.backends.empty() && !out.cluster.backends.empty();
  return out;
}

void ApplySleepRouting(const SleepRouting& sleep, int port_index, const NodeLayout& node,
                       PortEndpoints* endpoints) {
  for (Balancing* balancing : {&endpoints->cluster, &endpoints->local}) {
    if (sleep.held_ports.contains(port_index)) {
      *balancing = {.backends = {{node.router(), kWakePort}}, .held = true};
    }
    balancing->sleeper = sleep.sleeper;
    balancing->port_index = static_cast<uint16_t>(port_index);
  }
}

// Routes for a port on all of the node's addresses. The host address is this node's alone. The
// machine's other addresses are shared with other programs, so the port is reserved first.
void AddNodeRoutes(Frontend frontend, const Balancing& internal, const Balancing& external,
                   bool on_machine, const NodeLayout& node, std::vector<PortRoute>* routes) {
  frontend.address = node.host_address();
  routes->push_back(
      {.frontend = frontend, .internal = internal, .external = external, .on_node = true});
  frontend.address = node.node_address();
  if (frontend.address != node.host_address()) {
    routes->push_back({.frontend = frontend, .internal = internal, .on_node = true});
  }
  frontend.address = Ip::Any(node.family());
  if (on_machine) {
    routes->push_back(
        {.frontend = frontend, .external = external, .reserves_port = true, .on_node = true});
  }
}

// Returns nothing if every client is admitted. A range of the other family admits none.
std::optional<std::vector<IpPrefix>> SourceRangesOf(const corev1::Service& service,
                                                    IpFamily family) {
  const auto& field = service.spec().load_balancer_source_ranges();
  std::vector<std::string> texts(field.begin(), field.end());
  const auto& annotations = service.metadata().annotations();
  const auto legacy = annotations.find("service.beta.kubernetes.io/load-balancer-source-ranges");
  if (texts.empty() && legacy != annotations.end()) {
    texts = absl::StrSplit(legacy->second, ',', absl::SkipWhitespace());
  }
  if (texts.empty()) return std::nullopt;
  std::set<IpPrefix> ranges;
  for (const std::string& text : texts) {
    const auto range = ParseApiCidr(absl::StripAsciiWhitespace(text));
    if (range && range->family() == family) ranges.insert(*range);
  }
  return std::vector<IpPrefix>(ranges.begin(), ranges.end());
}

// The routes of a port that is published at one address of the machine, or at all of them.
void AddHostPortRoutes(const Frontend& frontend, const Balancing& target, const NodeLayout& node,
                       std::vector<PortRoute>* routes) {
  if (frontend.address.IsUnspecified()) {
    return AddNodeRoutes(frontend, target, target, /*on_machine=*/true, node, routes);
  }
  routes->push_back({.frontend = frontend,
                     .external = target,
                     .reserves_port = frontend.address != node.host_address(),
                     .on_node = true});
  if (!frontend.address.IsLoopback()) routes->back().internal = target;
}

// The routes of one port of a Service of the class api::kOneNodeBalancerClass.
void AddOneNodeRoutes(const corev1::Service& service, Frontend frontend, const Balancing& target,
                      const NodeLayout& node, std::vector<PortRoute>* routes) {
  for (const corev1::LoadBalancerIngress& entry : service.status().load_balancer().ingress()) {
    const std::optional<Ip> address =
        entry.ip().empty() ? Ip::Any(node.family()) : ParseInFamily(entry.ip(), node);
    if (entry.hostname() != node.node_name || !address) continue;
    frontend.address = *address;
    for (const corev1::PortStatus& port : entry.ports()) {
      if (port.port() == frontend.port && ProtocolNumber(port.protocol()) == frontend.protocol) {
        AddHostPortRoutes(frontend, target, node, routes);
      }
    }
  }
}

// The routes of one port at the addresses in the Service's status.
void AddBalancerRoutes(const corev1::Service& service, Frontend frontend, Balancing internal,
                       Balancing external, const NodeLayout& node, std::vector<PortRoute>* routes) {
  internal.sources = external.sources = SourceRangesOf(service, node.family());
  if (service.spec().load_balancer_class() == api::kOneNodeBalancerClass) {
    return AddOneNodeRoutes(service, frontend, external, node, routes);
  }
  const auto& entries = service.status().load_balancer().ingress();
  if (api::IsBalancedOn(service, api::kOnNodeAddresses)) {
    for (const corev1::PortStatus& port : entries.Get(0).ports()) {
      if (port.port() != frontend.port || ProtocolNumber(port.protocol()) != frontend.protocol) {
        continue;
      }
      AddNodeRoutes(frontend, internal, external, node.primary, node, routes);
    }
    return;
  }
  // As in kube-proxy, this also serves the addresses of other load balancer controllers.
  for (const corev1::LoadBalancerIngress& entry : entries) {
    frontend.address = ParseInFamily(entry.ip(), node).value_or(Ip());
    if (frontend.address.IsUnspecified() || entry.ip_mode() == "Proxy") continue;
    routes->push_back({.frontend = frontend, .internal = internal});
    if (node.primary) routes->back().external = external;
  }
}

}  // namespace

uint8_t ProtocolNumber(const std::string& name) {
  if (name == "UDP") return IPPROTO_UDP;
  return name == "SCTP" ? IPPROTO_SCTP : IPPROTO_TCP;
}

std::optional<IpPrefix> ParseApiCidr(absl::string_view text) {
  const std::optional<api::IpNetwork> network = api::IpNetwork::ParseLoosely(text);
  if (!network) return std::nullopt;
  const absl::StatusOr<IpPrefix> subnet = IpPrefix::Parse(network->ToString());
  return subnet.ok() ? std::optional(*subnet) : std::nullopt;
}

bool IsPodOrServiceAddress(const Ip& address, const NodeLayout& node) {
  const IpPrefix subnet(address, node.pods.length);
  const bool of_pods =
      subnet == node.pods || (node.cluster_pods.length != 0 && node.cluster_pods.Contains(address));
  return node.services.Contains(address) || (of_pods && address != HostAddress(subnet));
}

std::string Frontend::ToString() const {
  const char* name = protocol == IPPROTO_UDP ? "UDP" : protocol == IPPROTO_TCP ? "TCP" : "SCTP";
  return absl::StrCat(address.WithPort(port), "/", name);
}

bool Balancing::Has(const Backend& backend) const {
  return std::binary_search(backends.begin(), backends.end(), backend);
}

std::vector<PortRoute> RoutesOfService(const corev1::Service& service,
                                       const std::vector<api::ObjectPtr>& slices,
                                       const std::optional<Backend>& builtin,
                                       const NodeLayout& node, const SleepRouting& sleep) {
  const corev1::ServiceSpec& spec = service.spec();
  const std::optional<Ip> cluster_ip = ClusterIpInFamily(spec, node);
  std::vector<PortRoute> routes;
  if (!cluster_ip ||
      service.metadata().labels().count("service.kubernetes.io/service-proxy-name") != 0) {
    return routes;
  }
  for (int index = 0; index < spec.ports_size(); ++index) {
    const corev1::ServicePort& port = spec.ports(index);
    PortEndpoints endpoints = EndpointsOfPort(port, slices, node);
    if (builtin) endpoints.cluster = endpoints.local = {.backends = {*builtin}};
    if (spec.session_affinity() == "ClientIP") {
      endpoints.cluster.affinity_seconds = endpoints.local.affinity_seconds =
          spec.session_affinity_config().client_ip().timeout_seconds();
    }
    if (sleep.sleeper != 0) ApplySleepRouting(sleep, index, node, &endpoints);
    const auto by_policy = [&](const std::string& policy) -> const Balancing& {
      return policy == "Local" ? endpoints.local : endpoints.cluster;
    };
    const Balancing& external = by_policy(spec.external_traffic_policy());
    Frontend frontend{*cluster_ip, ProtocolNumber(port.protocol()),
                      static_cast<uint16_t>(port.port())};
    routes.push_back({.frontend = frontend,
                      .internal = by_policy(spec.internal_traffic_policy()),
                      .is_cluster_ip = true});
    for (const std::string& text : spec.external_ips()) {
      frontend.address = ParseInFamily(text, node).value_or(Ip());
      if (frontend.address.IsUnspecified()) continue;
      routes.push_back({.frontend = frontend, .internal = endpoints.cluster});
      if (node.primary) routes.back().external = external;
    }
    if (spec.type() == "LoadBalancer") {
      AddBalancerRoutes(service, frontend, endpoints.cluster, external, node, &routes);
    }
    frontend.port = port.node_port();
    if (frontend.port != 0) {
      AddNodeRoutes(frontend, endpoints.cluster, external, node.primary, node, &routes);
    }
  }
  // An endpoint on the host's network may listen at the frontend itself. The host would send the
  // packets for it back to the node's namespace, in a loop.
  for (PortRoute& route : routes) {
    if (route.internal && route.internal->Has({route.frontend.address, route.frontend.port})) {
      route.external.reset();
    }
  }
  return routes;
}

std::vector<PortRoute> RoutesOfHealthCheck(uint16_t port, Backend server, const NodeLayout& node) {
  std::vector<PortRoute> routes;
  const Balancing target{.backends = {server}};
  AddNodeRoutes({Ip(), IPPROTO_TCP, port}, target, target, node.primary, node, &routes);
  return routes;
}

std::vector<PortRoute> RoutesOfPod(const corev1::Pod& pod, const NodeLayout& node) {
  std::vector<PortRoute> routes;
  const Ip address = PodIpInFamily(pod.status(), node).value_or(Ip());
  const std::string& phase = pod.status().phase();
  // A pod on the host's network binds its ports itself.
  if (!node.pods.Contains(address) || address == node.host_address() || phase == "Succeeded" ||
      phase == "Failed") {
    return routes;
  }
  for (const auto* containers : {&pod.spec().init_containers(), &pod.spec().containers()}) {
    for (const corev1::Container& container : *containers) {
      for (const corev1::ContainerPort& port : container.ports()) {
        const std::optional<Ip> host_ip =
            port.host_ip().empty() ? Ip::Any(node.family()) : ParseInFamily(port.host_ip(), node);
        if (port.host_port() == 0 || !host_ip) continue;
        const Balancing target{
            .backends = {{address, static_cast<uint16_t>(port.container_port())}}};
        const Frontend frontend{*host_ip, ProtocolNumber(port.protocol()),
                                static_cast<uint16_t>(port.host_port())};
        AddHostPortRoutes(frontend, target, node, &routes);
      }
    }
  }
  return routes;
}

}  // namespace skiff::network
