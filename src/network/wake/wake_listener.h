// The sockets to which the Service proxy sends what it has no endpoint for, in one IP family, and
// the way from there to an endpoint. The endpoint sees the same client address as it would without
// the detour.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "network/kernel/tracked_flows.h"
#include "network/node_namespace.h"
#include "network/proxy/port_routes.h"
#include "network/sockets/acceptor.h"

namespace skiff::network {

class WakeListener {
 public:
  // `flow` leads from the client to the frontend. Either `socket` is a connection, or `datagram`
  // has a UDP payload.
  using Callback =
      std::function<void(const FlowTuple& flow, UniqueFd socket, std::string datagram)>;

  // The pointers outlive the result. `netfilter` is a NETLINK_NETFILTER socket in the namespace.
  static absl::StatusOr<std::unique_ptr<WakeListener>> Open(const NodeNamespace* node,
                                                            const NodeLayout* layout,
                                                            NetlinkSocket* netfilter,
                                                            UvExecutor* loop, Callback arrived);

  // A datagram does not tell its frontend once its conntrack entry is gone, so call this before
  // the proxy deletes entries.
  void ReadDatagrams();
  // Returns a socket that is connecting to `backend` for the client of `flow`.
  absl::StatusOr<UniqueFd> Connect(const FlowTuple& flow, const Backend& backend) const;
  // Sends a datagram as if it had just arrived. The replies take the kernel's path.
  absl::Status Send(const FlowTuple& flow, const Backend& backend, absl::string_view payload) const;

 private:
  WakeListener(const NodeNamespace* node, const NodeLayout* layout, NetlinkSocket* netfilter,
               Callback arrived)
      : node_(node), layout_(layout), netfilter_(netfilter), arrived_(std::move(arrived)) {}
  void OnConnection(UniqueFd socket);
  absl::StatusOr<TrackedFlow> FlowFrom(uint8_t protocol, const sockaddr_storage& peer) const;
  Ip SourceFor(const Ip& client, const Ip& backend) const;

  const NodeNamespace* const node_;
  const NodeLayout* const layout_;
  NetlinkSocket* const netfilter_;
  const Callback arrived_;
  std::unique_ptr<Acceptor> tcp_;
  std::unique_ptr<WatchedSocket> udp_;
};

}  // namespace skiff::network
