#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/service_port.h"
#include "api/validation/addresses.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"

namespace skiff::api {
namespace {

constexpr absl::string_view kOnlyBalanced = "may only be used when `type` is 'LoadBalancer'";

std::string ClusterIp(const corev1::ServiceSpec& spec) {
  return spec.cluster_ips_size() > 0 ? spec.cluster_ips(0) : spec.cluster_ip();
}

bool IsHeadless(const corev1::ServiceSpec& spec) { return ClusterIp(spec) == "None"; }

bool IsExternalName(const corev1::Service& service) {
  return service.spec().type() == "ExternalName";
}

void CheckPort(const corev1::ServicePort& port, bool needs_name, std::set<absl::string_view>* names,
               const Path& path, ErrorList* errors) {
  if (!port.name().empty()) {
    errors->InvalidEach(path / "name", port.name(), CheckDns1123Label(port.name()));
    if (!names->insert(port.name()).second) errors->Duplicate(path / "name", port.name());
  } else if (needs_name) {
    errors->Required(path / "name");
  }
  errors->InvalidEach(path / "port", port.port(), CheckPortNumber(port.port()));
  errors->OneOfRequired(path / "protocol", port.protocol(), {"SCTP", "TCP", "UDP"});
  CheckPort(port.target_port(), path / "targetPort", errors);
  if (port.has_app_protocol()) {
    errors->InvalidEach(path / "appProtocol", port.app_protocol(),
                        CheckQualifiedName(port.app_protocol()));
  }
}

void CheckPorts(const corev1::ServiceSpec& spec, ErrorList* errors) {
  const Path ports("spec.ports");
  std::set<absl::string_view> names;
  std::set<std::pair<absl::string_view, int32_t>> places;
  std::set<std::pair<absl::string_view, int32_t>> node_places;
  for (int i = 0; i < spec.ports_size(); ++i) {
    const corev1::ServicePort& port = spec.ports(i);
    CheckPort(port, spec.ports_size() > 1, &names, ports[i], errors);
    if (port.node_port() != 0) {
      const Path at = ports[i] / "nodePort";
      if (spec.type() == "ClusterIP") {
        errors->Forbidden(at, "may not be used when `type` is 'ClusterIP'");
      }
      if (!node_places.insert({port.protocol(), port.node_port()}).second) {
        errors->Duplicate(at, port.node_port());
      }
    }
    if (places.insert({port.protocol(), port.port()}).second) continue;
    errors->Duplicate(ports[i],
                      RawJson{absl::StrCat("{\"Name\":\"\",\"Protocol\":", JsonOf(port.protocol()),
                                           ",\"AppProtocol\":null,\"Port\":", port.port(),
                                           ",\"TargetPort\":0,\"NodePort\":0}")});
  }
}

void CheckFamilies(const corev1::ServiceSpec& spec, ErrorList* errors) {
  const Path path("spec.ipFamilies");
  std::set<absl::string_view> seen;
  for (int i = 0; i < spec.ip_families_size(); ++i) {
    errors->OneOf(path[i], spec.ip_families(i), {"IPv4", "IPv6"});
    if (!seen.insert(spec.ip_families(i)).second) errors->Duplicate(path[i], spec.ip_families(i));
  }
  if (!spec.has_ip_family_policy()) return;
  errors->OneOf(Path("spec.ipFamilyPolicy"), spec.ip_family_policy(),
                {"PreferDualStack", "RequireDualStack", "SingleStack"});
}

void CheckAddresses(const corev1::ServiceSpec& spec, ErrorList* errors) {
  const Path ips("spec.clusterIPs");
  if (spec.cluster_ip().empty()) {
    if (!spec.cluster_ips().empty()) {
      errors->Invalid(ips, spec.cluster_ips(), "must be empty when `clusterIP` is not specified");
    }
  } else if (spec.cluster_ips().empty()) {
    errors->Required(ips);
  } else if (spec.cluster_ips(0) != spec.cluster_ip()) {
    errors->Invalid(ips, spec.cluster_ips(), "first value must match `clusterIP`");
  }
  CheckFamilies(spec, errors);
  for (int i = 0; i < spec.cluster_ips_size(); ++i) {
    const std::string& ip = spec.cluster_ips(i);
    if (i > 0 || ip != "None") {
      errors->InvalidEach(ips[i], ip, CheckIpLoosely(ip));
    } else if (spec.cluster_ips_size() > 1) {
      errors->Invalid(ips, spec.cluster_ips(), "'None' must be the first and only value");
    }
  }
  if (spec.cluster_ips_size() > 2) {
    errors->Invalid(ips, spec.cluster_ips(), "may only hold up to 2 values");
  }
}

void CheckExternalAddresses(const corev1::ServiceSpec& spec, ErrorList* errors) {
  for (int i = 0; i < spec.external_ips_size(); ++i) {
    const std::string& ip = spec.external_ips(i);
    const Path at = Path("spec.externalIPs")[i];
    const Sentences faults = CheckIpLoosely(ip);
    errors->InvalidEach(at, ip, faults.empty() ? CheckEndpointIp(ip) : faults);
  }
}

void CheckAffinityOf(const corev1::ServiceSpec& spec, ErrorList* errors) {
  errors->OneOfRequired(Path("spec.sessionAffinity"), spec.session_affinity(),
                        {"ClientIP", "None"});
  if (spec.session_affinity() != "ClientIP") return;
  constexpr int32_t kDay = 86400;
  const int32_t seconds = spec.session_affinity_config().client_ip().timeout_seconds();
  if (seconds <= 0 || seconds > kDay) {
    errors->Invalid(Path("spec.sessionAffinityConfig.clientIP.timeoutSeconds"), seconds,
                    "must be greater than 0 and less than 86400");
  }
}

// What only a load balancer can do.
void CheckBalancer(const corev1::ServiceSpec& spec, ErrorList* errors) {
  const bool balanced = IsBalanced(spec);
  const Path ranges("spec.LoadBalancerSourceRanges");
  if (!spec.load_balancer_source_ranges().empty() && !balanced) {
    errors->Forbidden(ranges, kOnlyBalanced);
  }
  for (int i = 0; i < spec.load_balancer_source_ranges_size(); ++i) {
    const absl::string_view range = absl::StripAsciiWhitespace(spec.load_balancer_source_ranges(i));
    errors->InvalidEach(ranges[i], range, CheckNetworkLoosely(range));
  }
  if (spec.has_allocate_load_balancer_node_ports() && !balanced) {
    errors->Forbidden(Path("spec.allocateLoadBalancerNodePorts"), kOnlyBalanced);
  }
  if (!spec.has_load_balancer_class()) return;
  const Path path("spec.loadBalancerClass");
  if (balanced) {
    errors->InvalidEach(path, spec.load_balancer_class(),
                        CheckQualifiedName(spec.load_balancer_class()));
  } else {
    errors->Forbidden(path, kOnlyBalanced);
  }
}

// Before there was a field for it, an annotation said from where the balancer may be reached.
void CheckAnnotationsOf(const corev1::Service& service, ErrorList* errors) {
  const Labels& annotations = service.metadata().annotations();
  const Path path("metadata.annotations");
  constexpr char kRanges[] = "service.beta.kubernetes.io/load-balancer-source-ranges";
  const auto ranges = annotations.find(kRanges);
  if (ranges != annotations.end() && service.spec().load_balancer_source_ranges().empty()) {
    if (!IsBalanced(service.spec())) errors->Forbidden(path.Key(kRanges), kOnlyBalanced);
    for (absl::string_view range : absl::StrSplit(ranges->second, ',', absl::SkipWhitespace())) {
      range = absl::StripAsciiWhitespace(range);
      errors->InvalidEach(path.Key(kRanges), range, CheckNetworkLoosely(range));
    }
  }
  constexpr char kMode[] = "service.kubernetes.io/topology-mode";
  constexpr char kHints[] = "service.kubernetes.io/topology-aware-hints";
  const auto mode = annotations.find(kMode);
  const auto hints = annotations.find(kHints);
  if (mode != annotations.end() && hints != annotations.end() && mode->second != hints->second) {
    errors->Invalid(path.Key(kMode), mode->second,
                    absl::StrCat("must match annotations[", kHints, "] when both are specified"));
  }
}

void CheckHealthPort(const corev1::ServiceSpec& spec, ErrorList* errors) {
  const Path path("spec.healthCheckNodePort");
  const int32_t port = spec.health_check_node_port();
  if (WantsHealthPort(spec)) {
    if (port == 0) {
      errors->Required(path);
    } else {
      errors->InvalidEach(path, port, CheckPortNumber(port));
    }
  } else if (port != 0) {
    errors->Invalid(path, port,
                    "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is "
                    "'Local'");
  }
}

void CheckTraffic(const corev1::ServiceSpec& spec, ErrorList* errors) {
  const Path external("spec.externalTrafficPolicy");
  const std::string& policy = spec.external_traffic_policy();
  const bool outside = spec.type() == "NodePort" || IsBalanced(spec) ||
                       (spec.type() == "ClusterIP" && !spec.external_ips().empty());
  if (outside) {
    errors->OneOfRequired(external, policy, {"Cluster", "Local"});
  } else if (!policy.empty()) {
    errors->Invalid(external, policy, "may only be set for externally-accessible services");
  }
  CheckHealthPort(spec, errors);
  if (spec.has_internal_traffic_policy()) {
    errors->OneOf(Path("spec.internalTrafficPolicy"), spec.internal_traffic_policy(),
                  {"Cluster", "Local"});
  }
  if (spec.has_traffic_distribution()) {
    errors->OneOf(Path("spec.trafficDistribution"), spec.traffic_distribution(),
                  {"PreferClose", "PreferSameZone", "PreferSameNode"});
  }
}

// Of a service that is only another name for something.
void CheckExternalName(const corev1::ServiceSpec& spec, ErrorList* errors) {
  constexpr absl::string_view kNone = "may not be set for ExternalName services";
  if (!ClusterIp(spec).empty()) errors->Forbidden(Path("spec.clusterIPs"), kNone);
  if (!spec.ip_families().empty()) errors->Forbidden(Path("spec.ipFamilies"), kNone);
  if (spec.has_ip_family_policy()) errors->Forbidden(Path("spec.ipFamilyPolicy"), kNone);
  const absl::string_view name = absl::StripSuffix(spec.external_name(), ".");
  if (name.empty()) {
    errors->Required(Path("spec.externalName"));
  } else {
    errors->InvalidEach(Path("spec.externalName"), name, CheckDns1123Subdomain(name));
  }
}

}  // namespace

void CheckService(const corev1::Service& service, ErrorList* errors) {
  const corev1::ServiceSpec& spec = service.spec();
  CheckAnnotationsOf(service, errors);
  if (IsExternalName(service)) {
    CheckExternalName(spec, errors);
  } else {
    // A malformed address leaves it unknown whether the Service is headless.
    const bool needs_ports =
        spec.cluster_ips().empty() || CheckIpLoosely(spec.cluster_ips(0)).empty();
    if (spec.ports().empty() && !IsHeadless(spec) && needs_ports) {
      errors->Required(Path("spec.ports"));
    }
    if (IsHeadless(spec) && (IsBalanced(spec) || spec.type() == "NodePort")) {
      errors->Invalid(Path("spec.clusterIPs")[0], ClusterIp(spec),
                      absl::StrCat("may not be set to 'None' for ", spec.type(), " services"));
    }
    CheckAddresses(spec, errors);
  }
  CheckPorts(spec, errors);
  CheckLabels(spec.selector(), Path("spec.selector"), errors);
  CheckAffinityOf(spec, errors);
  CheckExternalAddresses(spec, errors);
  errors->OneOfRequired(Path("spec.type"), spec.type(),
                        {"ClusterIP", "ExternalName", "LoadBalancer", "NodePort"});
  CheckBalancer(spec, errors);
  CheckTraffic(spec, errors);
}

void CheckServiceUpdate(const corev1::Service& now, const corev1::Service& old, ErrorList* errors) {
  CheckService(now, errors);
  const corev1::ServiceSpec& after = now.spec();
  const corev1::ServiceSpec& before = old.spec();
  if (IsBalanced(after) && IsBalanced(before) &&
      (after.has_load_balancer_class() != before.has_load_balancer_class() ||
       after.load_balancer_class() != before.load_balancer_class())) {
    errors->Invalid(Path("spec.loadBalancerClass"), after.load_balancer_class(),
                    "may not change once set");
  }
  if (WantsHealthPort(after) && WantsHealthPort(before) &&
      after.health_check_node_port() != before.health_check_node_port()) {
    errors->Forbidden(Path("spec.healthCheckNodePort"), kImmutable);
  }
  if (IsExternalName(now) || IsExternalName(old)) return;
  if (before.cluster_ips_size() == 2 && after.cluster_ips_size() == 2 &&
      before.cluster_ips(1) != after.cluster_ips(1)) {
    errors->Invalid(Path("spec.clusterIPs")[1], after.cluster_ips(), "may not change once set");
  }
  const std::string ip = ClusterIp(before);
  const Path ips = Path("spec.clusterIPs")[0];
  if (ip.empty() || ip == ClusterIp(after)) return;
  errors->Invalid(
      ips, after.cluster_ips(),
      ClusterIp(after).empty() ? "primary clusterIP can not be unset" : "may not change once set");
}

void CheckServiceStatus(const corev1::Service& now, const corev1::Service&, ErrorList* errors) {
  const Path path("status.loadBalancer.ingress");
  const auto& places = now.status().load_balancer().ingress();
  if (!IsBalanced(now.spec()) && !places.empty()) {
    return errors->Forbidden(path, "may only be used when `spec.type` is 'LoadBalancer'");
  }
  for (int i = 0; i < places.size(); ++i) {
    CheckBalancerPlace(places[i].ip(), places[i].hostname(), path[i], errors);
    const Path mode = path[i] / "ipMode";
    if (!places[i].has_ip_mode()) {
      if (!places[i].ip().empty()) errors->Required(mode, "must be specified when `ip` is set");
    } else if (places[i].ip().empty()) {
      errors->Forbidden(mode, "may not be specified when `ip` is not set");
    } else {
      errors->OneOf(mode, places[i].ip_mode(), {"Proxy", "VIP"});
    }
  }
}

}  // namespace skiff::api
