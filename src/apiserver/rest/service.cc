// What the server does to services besides storing them: addresses and node ports.
#include <algorithm>
#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/service_port.h"
#include "api/validation/addresses.h"
#include "api/validation/field_errors.h"
#include "apiserver/rest/claim_index.h"
#include "apiserver/rest/service_families.h"
#include "apiserver/rest/service_network.h"
#include "apiserver/rest/strategy.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

using api::IsBalanced;
using api::WantsHealthPort;

bool MayHaveNodePorts(const corev1::ServiceSpec& spec) {
  return spec.type() == "NodePort" || IsBalanced(spec);
}

// Whether it gets those that it does not name.
bool WantsNodePorts(const corev1::ServiceSpec& spec) {
  return MayHaveNodePorts(spec) &&
         (!IsBalanced(spec) || !spec.has_allocate_load_balancer_node_ports() ||
          spec.allocate_load_balancer_node_ports());
}

// Ports of one number, as DNS has them over TCP and UDP, get one port of the nodes if the service
// is new.
// Allocates a node port that the Service does not use yet. The allocator offers the free ports in
// turn, but does not know the ports of a Service that is still being prepared.
absl::StatusOr<int32_t> AllocateUnusedNodePort(const Env& env, const corev1::ServiceSpec& spec) {
  for (int tries = 0; tries <= spec.ports_size() + 1; ++tries) {
    SKIFF_ASSIGN_OR_RETURN(const int32_t number, env.allocate_node_port());
    const auto has_it = [&](const corev1::ServicePort& port) { return port.node_port() == number; };
    if (number != spec.health_check_node_port() &&
        std::none_of(spec.ports().begin(), spec.ports().end(), has_it)) {
      return number;
    }
  }
  return absl::ResourceExhaustedError(
      absl::StrCat("every node port of ", env.network->NodePortRange(), " is taken"));
}

absl::Status AssignNodePorts(const Env& env, bool is_new, corev1::ServiceSpec* spec) {
  if (WantsHealthPort(*spec) && spec->health_check_node_port() == 0) {
    SKIFF_ASSIGN_OR_RETURN(const int32_t number, AllocateUnusedNodePort(env, *spec));
    spec->set_health_check_node_port(number);
  }
  if (!WantsNodePorts(*spec)) return absl::OkStatus();
  std::map<int32_t, int32_t> given;
  for (const corev1::ServicePort& port : spec->ports()) {
    if (is_new && port.node_port() != 0) given.emplace(port.port(), port.node_port());
  }
  for (corev1::ServicePort& port : *spec->mutable_ports()) {
    if (port.node_port() != 0) continue;
    int32_t& number = given[port.port()];
    if (number == 0 || !is_new) {
      SKIFF_ASSIGN_OR_RETURN(number, AllocateUnusedNodePort(env, *spec));
    }
    port.set_node_port(number);
  }
  return absl::OkStatus();
}

absl::Status AssignClusterIp(const Env& env, const std::string& name, corev1::ServiceSpec* spec) {
  if (spec->type() == "ExternalName") return absl::OkStatus();
  if (spec->cluster_ip().empty() && !spec->cluster_ips().empty()) {
    return api::Invalid(
        api::ResourceOf<corev1::Service>(), name,
        {{api::FieldError::Kind::kInvalid, "spec.clusterIPs", api::JsonOf(spec->cluster_ips()),
          "must be empty when `clusterIP` is not specified"}});
  }
  if (spec->cluster_ips().empty() && !spec->cluster_ip().empty()) {
    spec->add_cluster_ips(spec->cluster_ip());
  }
  if (spec->cluster_ip() == "None") return absl::OkStatus();
  for (int i = spec->cluster_ips_size(); i < std::min(spec->ip_families_size(), 2); ++i) {
    // Validation rejects an unknown family afterwards.
    const bool ipv6 = spec->ip_families(i) == "IPv6" || !env.network->HasIpv4();
    SKIFF_ASSIGN_OR_RETURN(const std::string ip,
                           ipv6 ? env.allocate_cluster_ipv6() : env.allocate_cluster_ip());
    spec->add_cluster_ips(ip);
    if (i == 0) spec->set_cluster_ip(ip);
  }
  return absl::OkStatus();
}

api::FieldError AddressError(const std::string& ip, absl::string_view why) {
  return {api::FieldError::Kind::kInvalid, "spec.clusterIPs", absl::StrCat("[\"", ip, "\"]"),
          absl::StrCat("failed to allocate IP ", ip, ": ", why)};
}

// The nodes' ports that a service has, by the fields that say so.
using NodePorts = std::vector<std::pair<std::string, int32_t>>;
NodePorts NodePortsOf(const corev1::ServiceSpec& spec) {
  NodePorts out;
  for (int i = 0; i < spec.ports_size(); ++i) {
    const int32_t port = spec.ports(i).node_port();
    if (port != 0) out.emplace_back(absl::StrCat("spec.ports[", i, "].nodePort"), port);
  }
  if (WantsHealthPort(spec) && spec.health_check_node_port() != 0) {
    out.emplace_back("spec.healthCheckNodePort", spec.health_check_node_port());
  }
  return out;
}

api::FieldError PortError(const std::string& field, int32_t port, absl::string_view why) {
  return {api::FieldError::Kind::kInvalid, field, absl::StrCat(port), std::string(why)};
}

// What is claimed that `other` has already.
void AddClashes(const std::vector<std::string>& addresses, const NodePorts& ports,
                const corev1::ServiceSpec& other, std::vector<api::FieldError>* errors) {
  for (const std::string& address : ClusterIpsOf(other)) {
    if (!absl::c_linear_search(addresses, address)) continue;
    errors->push_back(AddressError(address, "provided IP is already allocated"));
  }
  if (ports.empty()) return;
  const NodePorts taken = NodePortsOf(other);
  for (const auto& [field, port] : ports) {
    if (std::any_of(taken.begin(), taken.end(),
                    [port = port](const auto& one) { return one.second == port; })) {
      errors->push_back(PortError(field, port, "provided port is already allocated"));
    }
  }
}

bool HasNodePort(const corev1::ServiceSpec& spec, int32_t number) {
  return std::any_of(spec.ports().begin(), spec.ports().end(),
                     [number](const auto& port) { return port.node_port() == number; });
}

// A service of another type takes back what only such services say as it was, unless the client has
// just said otherwise.
void DropWithType(const corev1::ServiceSpec& old, corev1::ServiceSpec* spec) {
  const auto is_outside = [](const corev1::ServiceSpec& one) {
    return MayHaveNodePorts(one) || !one.external_ips().empty();
  };
  if (is_outside(old) && !is_outside(*spec) &&
      spec->external_traffic_policy() == old.external_traffic_policy()) {
    spec->clear_external_traffic_policy();
  }
  const bool leaves_balancer = IsBalanced(old) && !IsBalanced(*spec);
  if (leaves_balancer &&
      spec->allocate_load_balancer_node_ports() == old.allocate_load_balancer_node_ports()) {
    spec->clear_allocate_load_balancer_node_ports();
  }
  if (leaves_balancer && spec->load_balancer_class() == old.load_balancer_class()) {
    spec->clear_load_balancer_class();
  }
  if (WantsHealthPort(old) && !WantsHealthPort(*spec) &&
      spec->health_check_node_port() == old.health_check_node_port()) {
    spec->clear_health_check_node_port();
  }
  const auto is_old = [&old](const corev1::ServicePort& port) {
    return port.node_port() == 0 || HasNodePort(old, port.node_port());
  };
  if (MayHaveNodePorts(old) && !MayHaveNodePorts(*spec) &&
      std::all_of(spec->ports().begin(), spec->ports().end(), is_old)) {
    for (corev1::ServicePort& port : *spec->mutable_ports()) port.clear_node_port();
  }
}

// A port keeps by its name the nodes' port that it had, if no other has taken that over.
void KeepNodePorts(const corev1::ServiceSpec& old, corev1::ServiceSpec* spec) {
  if (!WantsNodePorts(old) || !WantsNodePorts(*spec)) return;
  const corev1::ServiceSpec given = *spec;
  for (corev1::ServicePort& port : *spec->mutable_ports()) {
    for (const corev1::ServicePort& before : old.ports()) {
      if (port.node_port() == 0 && before.name() == port.name() &&
          !HasNodePort(given, before.node_port())) {
        port.set_node_port(before.node_port());
      }
    }
  }
}

// Of a service that has become another name for something: it has no address any more.
void DropAddresses(const corev1::ServiceSpec& old, corev1::ServiceSpec* spec) {
  const auto& ips = spec->cluster_ips();
  const bool same_ips =
      std::equal(ips.begin(), ips.end(), old.cluster_ips().begin(), old.cluster_ips().end());
  if (spec->cluster_ip() == old.cluster_ip() || (spec->cluster_ip().empty() && same_ips)) {
    spec->clear_cluster_ip();
    spec->clear_cluster_ips();
  }
  if (std::equal(spec->ip_families().begin(), spec->ip_families().end(), old.ip_families().begin(),
                 old.ip_families().end())) {
    spec->clear_ip_families();
  }
  if (spec->ip_family_policy() == old.ip_family_policy()) spec->clear_ip_family_policy();
}

// The first address stands in two fields; who changes one of them means both.
void KeepAddresses(const corev1::ServiceSpec& old, corev1::ServiceSpec* spec) {
  if (spec->cluster_ip().empty()) {  // A client that leaves it out means the one it has.
    spec->set_cluster_ip(old.cluster_ip());
    if (spec->cluster_ips_size() < 2) *spec->mutable_cluster_ips() = old.cluster_ips();
  } else if (spec->cluster_ip() == old.cluster_ip() && spec->cluster_ips().empty()) {
    *spec->mutable_cluster_ips() = old.cluster_ips();
  } else if (spec->cluster_ip() != old.cluster_ip() && spec->cluster_ips_size() > 0 &&
             spec->cluster_ips(0) == old.cluster_ip()) {
    spec->clear_cluster_ips();
    spec->add_cluster_ips(spec->cluster_ip());
  }
}

}  // namespace

absl::Status CheckServiceClaims(const Env& env, const corev1::Service& service,
                                const corev1::ServiceSpec& had) {
  const corev1::ServiceSpec& spec = service.spec();
  std::vector<api::FieldError> errors;
  // Validation rejects any node port of a ClusterIP Service.
  NodePorts ports = spec.type() == "ClusterIP" ? NodePorts() : NodePortsOf(spec);
  const NodePorts old_ports = NodePortsOf(had);
  std::erase_if(ports, [&](const auto& one) {
    return std::any_of(old_ports.begin(), old_ports.end(),
                       [&](const auto& old) { return old.second == one.second; });
  });
  std::vector<std::string> addresses = ClusterIpsOf(spec);
  for (const std::string& kept : ClusterIpsOf(had)) std::erase(addresses, kept);
  for (const std::string& address : addresses) {
    if (!IsServiceAddress(*env.snapshot, env.network->service_cidr,
                          *api::IpAddress::ParseLoosely(address))) {
      errors.push_back(
          AddressError(address, "the provided network does not match the current range"));
    } else if (IsReserved(*env.snapshot, address)) {
      errors.push_back(AddressError(address, "provided IP is already allocated"));
    }
  }
  for (const auto& [field, port] : ports) {
    if (port < env.network->first_node_port || port > env.network->last_node_port) {
      errors.push_back(PortError(field, port,
                                 "provided port is not in the valid range. The range of valid "
                                 "ports is " +
                                     env.network->NodePortRange()));
    }
  }
  if (addresses.empty() && ports.empty()) return absl::OkStatus();
  std::vector<std::string> claims = addresses;
  for (const auto& [field, port] : ports) claims.push_back(absl::StrCat(port));
  for (const api::Object* other : env.claims->Holders(*env.snapshot, claims)) {
    if (other->meta().uid() == service.metadata().uid()) continue;
    AddClashes(addresses, ports, other->As<corev1::Service>().spec(), &errors);
  }
  if (errors.empty()) return absl::OkStatus();
  return api::Invalid(api::ResourceOf<corev1::Service>(), service.metadata().name(), errors);
}

std::set<std::string> ClaimsOf(const corev1::Service& service) {
  std::set<std::string> claims;
  for (const std::string& ip : ClusterIpsOf(service.spec())) claims.insert(ip);
  for (const auto& [field, port] : NodePortsOf(service.spec())) claims.insert(absl::StrCat(port));
  return claims;
}

absl::Status FinishServiceCreate(const Env& env, corev1::Service* service) {
  service->mutable_status()->mutable_load_balancer();
  if (service->spec().type() == "ExternalName") {
    service->mutable_spec()->clear_internal_traffic_policy();
  }
  SKIFF_RETURN_IF_ERROR(SettleServiceFamilies(*env.network, nullptr, service->metadata().name(),
                                              service->mutable_spec()));
  SKIFF_RETURN_IF_ERROR(CheckServiceClaims(env, *service, {}));
  SKIFF_RETURN_IF_ERROR(AssignClusterIp(env, service->metadata().name(), service->mutable_spec()));
  return AssignNodePorts(env, /*is_new=*/true, service->mutable_spec());
}

absl::Status PrepareServiceUpdate(const Env& env, const corev1::Service& old,
                                  corev1::Service* service) {
  corev1::ServiceSpec* spec = service->mutable_spec();
  if (!IsBalanced(*spec)) service->mutable_status()->mutable_load_balancer()->Clear();
  if (spec->type() == "ExternalName") {
    spec->clear_internal_traffic_policy();
    if (old.spec().type() != "ExternalName") DropAddresses(old.spec(), spec);
    DropWithType(old.spec(), spec);
    return absl::OkStatus();
  }
  if (old.spec().type() != "ExternalName") KeepAddresses(old.spec(), spec);
  if (WantsHealthPort(*spec) && spec->health_check_node_port() == 0) {
    spec->set_health_check_node_port(old.spec().health_check_node_port());
  }
  KeepNodePorts(old.spec(), spec);
  DropWithType(old.spec(), spec);
  SKIFF_RETURN_IF_ERROR(
      SettleServiceFamilies(*env.network, &old.spec(), service->metadata().name(), spec));
  SKIFF_RETURN_IF_ERROR(CheckServiceClaims(env, *service, old.spec()));
  SKIFF_RETURN_IF_ERROR(AssignClusterIp(env, service->metadata().name(), spec));
  return AssignNodePorts(env, /*is_new=*/false, spec);
}

}  // namespace skiff::apiserver
