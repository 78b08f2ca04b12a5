// Server's allocations: cluster IPs and node ports that no service has.
#include <algorithm>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "apiserver/rest/server.h"
#include "apiserver/rest/service_network.h"

namespace skiff::apiserver {
namespace {

// Handed out but perhaps not written yet: more than can be on their way at once, and few enough
// that most of either range stays free for those that come and go.
constexpr size_t kRemembered = 512;

template <typename T>
void Remember(T value, std::deque<T>* recent) {
  recent->push_back(std::move(value));
  if (recent->size() > kRemembered) recent->pop_front();
}

// In a small range every free value may have been handed out recently. Returns the oldest one that
// is free again. If a write that claims it is still in flight, the planner detects the conflict.
template <typename T, typename IsFree>
std::optional<T> ReuseOldest(std::deque<T>* recent, IsFree is_free) {
  const auto found = std::find_if(recent->begin(), recent->end(), is_free);
  if (found == recent->end()) return std::nullopt;
  std::rotate(found, found + 1, recent->end());
  return recent->back();
}

void ForEachService(const store::Snapshot& snapshot,
                    absl::FunctionRef<void(const corev1::ServiceSpec&)> visit) {
  snapshot.Scan(store::Prefix(api::ResourceOf<corev1::Service>()), "",
                [&](absl::string_view, const api::ObjectPtr& object) {
                  visit(object->As<corev1::Service>().spec());
                  return true;
                });
}

}  // namespace

absl::StatusOr<std::string> Server::AllocateClusterIp(const store::Snapshot& snapshot, bool ipv6) {
  std::set<std::string> taken;
  ForEachService(snapshot, [&](const corev1::ServiceSpec& spec) {
    for (std::string& ip : ClusterIpsOf(spec)) taken.insert(std::move(ip));
  });
  MutexLock lock(&mutex_);
  std::set<std::string> unwritten;
  for (const std::string& ip : recent_ips_) {
    if (taken.insert(ip).second) unwritten.insert(ip);
  }
  for (const api::IpNetwork& network : ServiceNetworks(snapshot, network_.service_cidr)) {
    if (network.address.is_v4 == ipv6) continue;
    std::string ip = DrawAddress(snapshot, network, taken, &rng_);
    if (ip.empty()) continue;
    Remember(ip, &recent_ips_);
    return ip;
  }
  const auto reused = ReuseOldest(&recent_ips_, [&](const std::string& ip) {
    return absl::StrContains(ip, ':') == ipv6 && unwritten.contains(ip) &&
           !IsReserved(snapshot, ip) &&
           IsServiceAddress(snapshot, network_.service_cidr, *api::IpAddress::ParseLoosely(ip));
  });
  if (reused) return *reused;
  return absl::ResourceExhaustedError(
      "every address for services is taken: add a network to them with a ServiceCIDR");
}

absl::StatusOr<int32_t> Server::AllocateNodePort(const store::Snapshot& snapshot) {
  std::set<int32_t> taken;
  ForEachService(snapshot, [&](const corev1::ServiceSpec& spec) {
    for (const corev1::ServicePort& port : spec.ports()) taken.insert(port.node_port());
    taken.insert(spec.health_check_node_port());
  });
  MutexLock lock(&mutex_);
  const std::set<int32_t> recent(recent_ports_.begin(), recent_ports_.end());
  const int32_t count = network_.last_node_port - network_.first_node_port + 1;
  const auto start = static_cast<int32_t>(rng_.Below(count));
  for (int32_t i = 0; i < count; ++i) {
    const int32_t port = network_.first_node_port + (start + i) % count;
    if (taken.contains(port) || recent.contains(port)) continue;
    Remember(port, &recent_ports_);
    return port;
  }
  const auto reused =
      ReuseOldest(&recent_ports_, [&](int32_t port) { return !taken.contains(port); });
  if (reused) return *reused;
  return absl::ResourceExhaustedError(
      absl::StrCat("every node port of ", network_.NodePortRange(), " is taken"));
}

}  // namespace skiff::apiserver
