#include "network/egress/relay.h"

#include <sys/resource.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/status.h"

namespace skiff::network::egress {
namespace {

constexpr size_t kMostRelayedPerPod = 256;

// A connection has two sockets. Half of the descriptors stay for others.
size_t MostRelayedConnections() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  return std::clamp<size_t>(files.rlim_cur / 4, 16, 8192);
}

// Returns where the client has connected before DNAT.
std::optional<Endpoint> OriginalDestination(int socket, IpFamily family) {
  constexpr int kOriginalDestination = 80;  // SO_ORIGINAL_DST and IP6T_SO_ORIGINAL_DST
  const bool ipv6 = family == IpFamily::kIpv6;
  sockaddr_storage name{};
  socklen_t size = ipv6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  if (getsockopt(socket, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, kOriginalDestination, &name, &size) !=
      0) {
    return std::nullopt;
  }
  return Endpoint::Of(name);
}

}  // namespace

absl::Status Relay::Listen(UniqueFd bound) {
  SKIFF_ASSIGN_OR_RETURN(
      std::unique_ptr<Acceptor> acceptor,
      Acceptor::Open(std::move(bound), context_.loop, std::bind_front(&Relay::OnConnection, this)));
  acceptors_.push_back(std::move(acceptor));
  return absl::OkStatus();
}

void Relay::Start() {
  for (const auto& acceptor : acceptors_) acceptor->Start();
}

void Relay::OnConnection(UniqueFd socket, const Ip& peer) {
  const FilteredPodPtr pod = context_.pods->PodAt(peer);
  const std::optional<Endpoint> destination = OriginalDestination(socket.get(), peer.family());
  if (pod == nullptr || !destination) return ResetOnClose(socket.get());
  const size_t most = MostRelayedConnections();
  // A pod gets at most half of what the other pods have left.
  const size_t left = most - std::min(most, connections_.size());
  if (pod->relayed_connections >= std::min(kMostRelayedPerPod, left)) {
    context_.pods->Refuse(pod, "limit", destination->address.WithPort(destination->port));
    return ResetOnClose(socket.get());
  }
  const uint64_t id = next_id_++;
  auto connection = std::make_unique<RelayedConnection>(context_, pod, *destination,
                                                        [this, id] { connections_.erase(id); });
  if (connection->Start(std::move(socket)).ok()) connections_[id] = std::move(connection);
}

void Relay::Recheck(const FilteredPod& pod) {
  if (pod.relayed_connections == 0) return;
  std::erase_if(connections_, [&pod](const auto& entry) {
    return entry.second->pod().get() == &pod && (pod.number == 0 || !entry.second->IsAllowed());
  });
}

}  // namespace skiff::network::egress
