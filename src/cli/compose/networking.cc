// The ports, DNS names and networks of a Compose service.
#include <arpa/inet.h>

#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "api/int_or_string.h"
#include "api/pod_isolation.h"
#include "cli/compose/networks.h"
#include "cli/compose/parts.h"

namespace skiff::cli::compose {
namespace {

struct Port {
  std::string protocol;
  int target = 0;
  int published = 0;  // 0: any free port.
  std::string host_ip;
  auto operator<=>(const Port&) const = default;
};

// Of "80" or "80-89". An empty text gives no ports.
std::vector<int> PortRange(const Field& field, const std::string& text) {
  constexpr int kLastPort = 65535;
  const std::vector<std::string> ends = absl::StrSplit(text, absl::MaxSplits('-', 1));
  int first = 0;
  int last = 0;
  std::vector<int> out;
  if (absl::SimpleAtoi(ends.front(), &first) && absl::SimpleAtoi(ends.back(), &last) &&
      first <= last && last <= kLastPort) {
    constexpr size_t kPortCost = 2;
    if (!field.Spend(kPortCost * static_cast<size_t>(last - first + 1), 0)) return out;
    for (int port = first; port <= last; ++port) out.push_back(port);
  } else if (!text.empty()) {
    field.Fail(absl::StrCat("\"", text, "\" is not a port or a range of ports"));
  }
  return out;
}

// Removes the text after the last `separator`, with it, or else all of the text.
std::string TakeLast(std::string* text, char separator) {
  const size_t at = text->rfind(separator);
  std::string out = text->substr(at + 1);
  text->resize(at == std::string::npos ? 0 : at);
  return out;
}

void AddPorts(const Field& item, std::set<Port>* ports) {
  std::string host_ip = item.is_mapping() ? item["host_ip"].Text() : item.Text();
  std::string protocol = item.is_mapping() ? item["protocol"].Text("tcp") : "tcp";
  if (!item.is_mapping() && absl::StrContains(host_ip, '/')) protocol = TakeLast(&host_ip, '/');
  const std::vector<int> targets =
      PortRange(item, item.is_mapping() ? item["target"].Text() : TakeLast(&host_ip, ':'));
  const std::vector<int> published =
      PortRange(item, item.is_mapping() ? item["published"].Text() : TakeLast(&host_ip, ':'));
  absl::AsciiStrToUpper(&protocol);
  if (protocol != "TCP" && protocol != "UDP") return item.Fail("the protocol must be tcp or udp");
  if (targets.empty() || targets[0] == 0) return item.Fail("the container's port is missing");
  if (targets.size() > 1 && !published.empty() && published.size() != targets.size()) {
    return item.Fail("the two ranges differ in size");
  }
  if (host_ip.size() > 64) return item.Fail("the host's address is not valid");
  if (absl::StrContains(host_ip, ':')) return item.Warn("IPv6 is not supported; it is ignored");
  if (in_addr parsed{}; !host_ip.empty() && inet_pton(AF_INET, host_ip.c_str(), &parsed) != 1) {
    return item.Fail(absl::StrCat("\"", host_ip, "\" is not an IP address"));
  }
  if (targets.size() == 1 && published.size() > 1) item.Note("the first port of the range is used");
  for (size_t i = 0; i < targets.size(); ++i) {
    ports->insert({protocol, targets[i], published.empty() ? 0 : published[i],
                   host_ip == "0.0.0.0" ? "" : host_ip});
  }
}

corev1::Service ServiceFor(const std::string& service, const Context& context) {
  corev1::Service out;
  for (const auto& [key, value] : context.Labels(service)) {
    (*out.mutable_spec()->mutable_selector())[key] = value;
  }
  return out;
}

// Returns the ports that can be reached from outside.
std::set<Port> PublishPorts(const Field& service, bool replicated, bool internal,
                            const Context& context, corev1::Container* container,
                            std::vector<api::JsonValue>* objects) {
  const std::string name = DnsLabelOf(service.key());
  std::set<Port> ports;
  std::set<Port> exposed;
  for (const Field& item : service["ports"].Items()) AddPorts(item, &ports);
  if (internal && !ports.empty()) {
    service["ports"].Warn("a service that is only on internal networks publishes no ports");
    ports.clear();
  }
  for (const Field& item : service["expose"].Items()) AddPorts(item, &exposed);
  const auto declare = [container](const Port& port) {
    corev1::ContainerPort* out = container->add_ports();
    out->set_container_port(port.target);
    out->set_protocol(port.protocol);
    return out;
  };
  std::map<std::string, corev1::Service> by_type;
  for (const Port& port : ports) {
    exposed.erase({port.protocol, port.target});
    if (port.published != 0 && !replicated) {
      declare(port)->set_host_port(port.published);
      if (!port.host_ip.empty()) container->mutable_ports()->rbegin()->set_host_ip(port.host_ip);
      continue;
    }
    // A Service listens on every address, which would expose more than the file asks for.
    if (!port.host_ip.empty()) {
      service["ports"].Fail("a host address needs a fixed published port and a single replica");
    }
    const char* const type = port.published != 0 ? "LoadBalancer" : "NodePort";
    corev1::Service& object = by_type.try_emplace(type, ServiceFor(name, context)).first->second;
    object.mutable_spec()->set_type(type);
    corev1::ServicePort* out = object.mutable_spec()->add_ports();
    out->set_port(port.published != 0 ? port.published : port.target);
    out->set_name(absl::StrCat(absl::AsciiStrToLower(port.protocol), "-", out->port()));
    out->set_protocol(port.protocol);
    *out->mutable_target_port() = api::IntValue(port.target);
  }
  for (const Port& port : exposed) declare(port);
  for (auto& [type, object] : by_type) {
    const char* const suffix = type == "NodePort" ? "-ports" : "-published";
    objects->push_back(context.Manifest(name + suffix, name, &object));
  }
  return ports;
}

// A headless Service resolves to the pods themselves, so that every port works.
void AddNames(const Field& service, const Context& context, std::vector<api::JsonValue>* objects) {
  const std::string own = DnsLabelOf(service.key());
  std::set<std::string> names = {own};
  const auto add = [&](const Field& field, const std::string& name) {
    if (name.empty()) return;
    const std::string label = *names.insert(DnsLabelOf(name)).first;
    if (label != own && context.service_names.contains(label) && !context.services.contains(name)) {
      return field.Note(
          absl::StrCat("\"", name, "\" is ignored: another service has the name ", label));
    }
    if (absl::EqualsIgnoreCase(label, name)) return;
    field.Note(
        absl::StrCat("\"", name, "\" is not a DNS label; other services find it as ", label));
  };
  add(service, service.key());
  for (const char* key : {"container_name", "hostname"}) add(service[key], service[key].Text());
  for (const Field& network : service["networks"].Entries()) {
    for (const Field& alias : network["aliases"].Items()) add(alias, alias.Text());
  }
  for (auto [link, end] = context.links.equal_range(service.key()); link != end; ++link) {
    add(link->second, link->second.Text().substr(service.key().size() + 1));
  }
  for (const std::string& name : names) {
    if (name != own && context.service_names.contains(name)) continue;
    if (!service.Spend(0, 0)) return;
    corev1::Service object = ServiceFor(own, context);
    object.mutable_spec()->set_cluster_ip("None");
    object.mutable_spec()->set_publish_not_ready_addresses(true);
    objects->push_back(context.Manifest(name, own, &object));
  }
}

void AddExtraHosts(const Field& hosts, corev1::PodTemplateSpec* pod) {
  std::vector<std::string> gateways;
  for (const Field& item : hosts.Items()) {
    const std::vector<std::string> parts =
        absl::StrSplit(item.Text(), absl::MaxSplits(absl::ByAnyChar("=:"), 1));
    if (parts.size() != 2) return item.Fail("expected NAME=ADDRESS");
    if (parts[1] == "host-gateway") {
      gateways.push_back(parts[0]);
      continue;
    }
    for (const absl::string_view address : absl::StrSplit(parts[1], ',')) {
      if (!item.Spend(1, parts[0].size())) return;
      corev1::HostAlias* alias = pod->mutable_spec()->add_host_aliases();
      alias->add_hostnames(parts[0]);
      alias->set_ip(std::string(absl::StripSuffix(absl::StripPrefix(address, "["), "]")));
    }
  }
  if (gateways.empty()) return;
  SetAnnotation(api::kHostGatewayAnnotation, absl::StrJoin(gateways, ","), pod);
}

void AddDnsConfig(const Field& service, corev1::PodSpec* spec) {
  for (const Field& server : service["dns"].Items()) {
    // Kubernetes allows three, and cluster DNS, which has the names of the services, is the first.
    if (spec->dns_config().nameservers_size() < 2) {
      spec->mutable_dns_config()->add_nameservers(server.Text());
    }
    service["dns"].Note("the first two servers are asked only when cluster DNS does not answer");
  }
  for (const Field& domain : service["dns_search"].Items()) {
    if (domain.Text() != ".") spec->mutable_dns_config()->add_searches(domain.Text());
  }
  for (const Field& item : service["dns_opt"].Items()) {
    const std::vector<std::string> parts = absl::StrSplit(item.Text(), absl::MaxSplits(':', 1));
    corev1::PodDNSConfigOption* option = spec->mutable_dns_config()->add_options();
    option->set_name(parts[0]);
    if (parts.size() > 1) option->set_value(parts[1]);
  }
}

}  // namespace

std::vector<api::JsonValue> ConvertNetworking(const Field& service, bool replicated,
                                              const Context& context, Networks* networks,
                                              corev1::PodTemplateSpec* pod) {
  std::vector<api::JsonValue> objects;
  corev1::PodSpec* spec = pod->mutable_spec();
  const std::string name = DnsLabelOf(service.key());
  const std::string mode = service["network_mode"].Text();
  AddExtraHosts(service["extra_hosts"], pod);
  if (mode != "host" && !service["hostname"].Text().empty()) {
    spec->set_hostname(DnsLabelOf(service["hostname"].Text()));
  }
  if (mode == "none") {
    SetAnnotation(api::kPodNetworkAnnotation, api::kNoNetwork, pod);
    return objects;
  }
  AddNames(service, context, &objects);
  AddDnsConfig(service, spec);
  if (mode == "host") {
    spec->set_host_network(true);
    spec->set_dns_policy("ClusterFirstWithHostNet");
    return objects;
  }
  if (!mode.empty() && mode != "bridge" && mode != "default") {
    service["network_mode"].Fail("only none, host and bridge are supported");
  }
  SetAnnotation(api::kKeepAddressAnnotation, name, pod);
  const std::set<Port> published = PublishPorts(service, replicated, networks->IsInternal(service),
                                                context, spec->mutable_containers(0), &objects);
  if (std::optional<networkingv1::NetworkPolicy> policy = networks->Join(service, pod)) {
    for (const Port& port : published) OpenPort(port.protocol, port.target, &*policy);
    objects.push_back(context.Manifest(name, name, &*policy));
    // A node that cannot enforce the policy then rejects the pod.
    SetAnnotation(api::kStrictAnnotation, "true", pod);
  }
  return objects;
}

}  // namespace skiff::cli::compose
