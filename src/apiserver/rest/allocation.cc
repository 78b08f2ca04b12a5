// Server's allocations: cluster IPs and node ports that no service has.
#include <algorithm>
#include <optional>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "apiserver/rest/claim_index.h"
#include "apiserver/rest/planner.h"
#include "apiserver/rest/server.h"
#include "apiserver/rest/service_network.h"

namespace skiff::apiserver {
namespace {

// Handed out but perhaps not written yet: more than can be on their way at once, and few enough
// that most of either range stays free for those that come and go.
constexpr size_t kRemembered = 512;
// Enough that services which are made at the same time seldom meet in one.
constexpr uint32_t kClaimLeases = 16;
constexpr char kClaimLeasePrefix[] = "service-claims-";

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

}  // namespace

absl::StatusOr<std::string> Server::AllocateClusterIp(const store::Snapshot& snapshot, bool ipv6) {
  const std::vector<api::IpNetwork> networks = ServiceNetworks(snapshot, network_.service_cidr);
  std::optional<std::string> found;
  claims_->Read(snapshot, [&](ClaimIndex::IsTaken is_taken) {
    MutexLock lock(&mutex_);
    const auto is_taken_or_recent = [&, &recent = recent_ips_](const std::string& ip) {
      return is_taken(ip) || absl::c_linear_search(recent, ip);
    };
    for (const api::IpNetwork& network : networks) {
      if (network.address.is_v4 == ipv6) continue;
      std::string ip = DrawAddress(snapshot, network, is_taken_or_recent, &rng_);
      if (ip.empty()) continue;
      Remember(ip, &recent_ips_);
      found = std::move(ip);
      return;
    }
    found = ReuseOldest(&recent_ips_, [&](const std::string& ip) {
      return absl::StrContains(ip, ':') == ipv6 && !is_taken(ip) && !IsReserved(snapshot, ip) &&
             IsServiceAddress(snapshot, network_.service_cidr, *api::IpAddress::ParseLoosely(ip));
    });
  });
  if (found) return *std::move(found);
  return absl::ResourceExhaustedError(
      "every address for services is taken: add a network to them with a ServiceCIDR");
}

absl::StatusOr<int32_t> Server::AllocateNodePort(const store::Snapshot& snapshot) {
  std::optional<int32_t> found;
  claims_->Read(snapshot, [&](ClaimIndex::IsTaken is_taken) {
    const auto is_free = [&](int32_t port) { return !is_taken(absl::StrCat(port)); };
    MutexLock lock(&mutex_);
    const int32_t count = network_.last_node_port - network_.first_node_port + 1;
    const auto start = static_cast<int32_t>(rng_.Below(count));
    for (int32_t i = 0; i < count; ++i) {
      const int32_t port = network_.first_node_port + (start + i) % count;
      if (!is_free(port) || absl::c_linear_search(recent_ports_, port)) continue;
      Remember(port, &recent_ports_);
      found = port;
      return;
    }
    found = ReuseOldest(&recent_ports_, is_free);
  });
  if (found) return *found;
  return absl::ResourceExhaustedError(
      absl::StrCat("every node port of ", network_.NodePortRange(), " is taken"));
}

bool IsClaimLease(absl::string_view key) {
  static const auto* const kPrefix = new std::string(
      store::Key(api::ResourceOf<coordinationv1::Lease>(), "kube-system", kClaimLeasePrefix));
  return absl::StartsWith(key, *kPrefix);
}

// Two services that are planned at the same time, by one member or two, must not be stored with one
// address or port: whoever claims it changes the same lease, and the second is planned anew
// (docs/decisions/service-ip-allocation.md).
void Planner::GuardClaims(const google::protobuf::Message& now,
                          const google::protobuf::Message* old) {
  if (now.GetDescriptor() != corev1::Service::descriptor()) return;
  std::set<std::string> before;
  if (old != nullptr) before = ClaimsOf(static_cast<const corev1::Service&>(*old));
  std::set<uint32_t> leases;
  for (const std::string& claim : ClaimsOf(static_cast<const corev1::Service&>(now))) {
    uint32_t hash = 0;
    for (const char c : claim) hash = hash * 31 + static_cast<unsigned char>(c);
    if (!before.contains(claim)) leases.insert(hash % kClaimLeases);
  }
  for (const uint32_t number : leases) {
    const std::string name = absl::StrCat(kClaimLeasePrefix, number);
    const std::string key =
        store::Key(api::ResourceOf<coordinationv1::Lease>(), "kube-system", name);
    const api::ObjectPtr found = Find(key);
    auto lease = found != nullptr ? found->CopyAs<coordinationv1::Lease>()
                                  : std::make_unique<coordinationv1::Lease>();
    if (found == nullptr) {
      lease->mutable_metadata()->set_name(name);
      lease->mutable_metadata()->set_namespace_("kube-system");
      lease->mutable_metadata()->set_uid(env_.new_uid());
      *lease->mutable_metadata()->mutable_creation_timestamp() = api::MakeTime(env_.now);
    }
    lease->mutable_spec()->set_lease_transitions(lease->spec().lease_transitions() + 1);
    Put(key, found, std::move(lease));
    outcomes_.pop_back();  // Nobody asked for it.
  }
}

}  // namespace skiff::apiserver
