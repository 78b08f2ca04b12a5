#include "network/balancer/balancer_agent.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/load_balancer.h"
#include "api/service_sleep.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::network {
namespace {

// Returns the addresses of the ready endpoints, by node.
std::map<std::string, std::set<std::string>> ReadyEndpointsByNode(
    const std::vector<api::ObjectPtr>& slices, IpFamily family) {
  std::map<std::string, std::set<std::string>> ready;
  for (const api::ObjectPtr& slice : slices) {
    if (slice->As<discoveryv1::EndpointSlice>().address_type() != FamilyName(family)) continue;
    for (const auto& endpoint : slice->As<discoveryv1::EndpointSlice>().endpoints()) {
      const auto& conditions = endpoint.conditions();
      if (endpoint.addresses().empty() || (conditions.has_ready() && !conditions.ready())) continue;
      ready[endpoint.node_name()].insert(endpoint.addresses(0));
    }
  }
  return ready;
}

// Any node can hold a connection, and none would get one if all said that they have no endpoint.
bool AwaitsConnection(const corev1::Service& service, const std::vector<api::ObjectPtr>& slices,
                      IpFamily family) {
  return api::HoldsConnections(api::SleepPhaseOf(service)) &&
         ReadyEndpointsByNode(slices, family).empty();
}

bool ServiceHasFamily(const corev1::Service& service, IpFamily family) {
  const auto& families = service.spec().ip_families();
  if (families.empty()) return family == IpFamily::kIpv4;
  return std::find(families.begin(), families.end(), FamilyName(family)) != families.end();
}

}  // namespace

void BalancerAgent::UpdateAnnouncer(const std::string& key, const api::ObjectPtr& object,
                                    const corev1::Service& service,
                                    const std::vector<api::ObjectPtr>& slices) {
  if (node_->layout().primary && api::IsBalancedOn(service, api::kOnPoolAddress)) {
    AnnouncedService announced{
        object, ParseIpv4(service.status().load_balancer().ingress(0).ip()).value_or(0), {}};
    if (service.spec().external_traffic_policy() == "Local" &&
        !AwaitsConnection(service, slices, IpFamily::kIpv4)) {
      announced.nodes.emplace();
      for (const auto& [name, ready] : ReadyEndpointsByNode(slices, IpFamily::kIpv4)) {
        announced.nodes->insert(name);
      }
    }
    if (!announcer_) announcer_ = std::make_unique<Announcer>(node_, client_, loop_, events_);
    announcer_->Set(key, std::move(announced));
  } else if (announcer_ != nullptr) {
    announcer_->Remove(key);
    if (announcer_->empty()) announcer_.reset();
  }
}

std::vector<PortRoute> BalancerAgent::Update(const std::string& key, const api::ObjectPtr& object,
                                             const std::vector<api::ObjectPtr>& slices,
                                             const NodeLayout& layout) {
  const corev1::Service& service =
      object != nullptr ? object->As<corev1::Service>() : corev1::Service::default_instance();
  if (!layout.is_v6()) UpdateAnnouncer(key, object, service, slices);  // Pools are IPv4.

  const std::pair check(key, layout.family());
  const int32_t port = service.spec().health_check_node_port();
  if (port == 0 || !ServiceHasFamily(service, layout.family())) {
    health_checks_.erase(check);
    return {};
  }
  if (!health_checks_.contains(check)) {
    auto opened = HealthCheckServer::Open(*node_, layout.router(), loop_);
    if (!opened.ok()) {
      logger_.Error("cannot serve the health check of %s: %s", key, opened.status().message());
      events_->Record(
          *object, "Warning", "PortUnavailable",
          absl::StrCat("Node ", layout.node_name, " cannot serve the health check port ", port,
                       ": ", opened.status().message()));
      return {};
    }
    health_checks_[check] = *std::move(opened);
  }
  HealthCheckServer& server = *health_checks_[check];
  server.Report(service.metadata(),
                AwaitsConnection(service, slices, layout.family())
                    ? 1
                    : ReadyEndpointsByNode(slices, layout.family())[layout.node_name].size());
  return RoutesOfHealthCheck(static_cast<uint16_t>(port), {layout.router(), server.port()}, layout);
}

}  // namespace skiff::network
