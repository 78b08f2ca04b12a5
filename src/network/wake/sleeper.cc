#include "network/wake/sleeper.h"

#include <algorithm>
#include <set>
#include <utility>

#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::network {

Sleeper Sleeper::Of(api::ObjectPtr service, const std::vector<api::ObjectPtr>& all_slices) {
  Sleeper out;
  out.phase = api::SleepPhaseOf(service->As<corev1::Service>());
  out.settings = api::SleepSettingsOf(service->meta()).value_or(api::SleepSettings());
  const uint64_t stale = out.phase == api::SleepPhase::kWaking
                             ? api::SleepState::Of(service->meta()).stale_slices_revision
                             : 0;
  for (const api::ObjectPtr& slice : all_slices) {
    if (out.phase == api::SleepPhase::kAsleep) break;
    if (slice->revision() > stale) out.slices.push_back(slice);
  }
  out.object = std::move(service);
  return out;
}

std::vector<Backend> Sleeper::Backends(const corev1::ServicePort& port, const NodeLayout& node,
                                       bool only_local) const {
  if (phase == api::SleepPhase::kIdle) return {};
  std::set<Backend> found;
  for (const api::ObjectPtr& one : slices) {
    const auto& slice = one->As<discoveryv1::EndpointSlice>();
    const auto target = std::ranges::find_if(slice.ports(), [&](const auto& each) {
      return each.name() == port.name() && each.protocol() == port.protocol() && each.port() > 0;
    });
    if (target == slice.ports().end()) continue;
    for (const discoveryv1::Endpoint& endpoint : slice.endpoints()) {
      const auto& state = endpoint.conditions();
      if (endpoint.addresses().empty() || (state.has_ready() && !state.ready()) ||
          state.terminating() || (only_local && endpoint.node_name() != node.node_name)) {
        continue;
      }
      const std::optional<Ip> address = Ip::Parse(endpoint.addresses(0));
      if (!address || address->family() != node.family()) continue;
      found.insert({*address, static_cast<uint16_t>(target->port())});
    }
  }
  return {found.begin(), found.end()};
}

bool Sleeper::HasEndpointAt(const Ip& address) const {
  return std::ranges::any_of(slices, [&](const api::ObjectPtr& slice) {
    return std::ranges::any_of(
        slice->As<discoveryv1::EndpointSlice>().endpoints(), [&](const auto& endpoint) {
          return !endpoint.addresses().empty() && Ip::Parse(endpoint.addresses(0)) == address;
        });
  });
}

}  // namespace skiff::network
