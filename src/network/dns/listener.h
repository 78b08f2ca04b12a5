// Receives DNS queries on one UDP socket and one TCP socket, and sends the Resolver's responses.
//
// Threads: the loop's. Destroy it before the loop stops, and together with the Forwarder, whose
// pending callbacks refer to it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "absl/status/statusor.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"
#include "network/dns/resolver.h"
#include "network/dns/sockets.h"

namespace skiff::network::dns {

class Listener {
 public:
  // Both sockets are bound, in either IP family. Nothing is read until Start.
  static absl::StatusOr<std::unique_ptr<Listener>> Open(UniqueFd udp, UniqueFd tcp,
                                                        Resolver* resolver, UvExecutor* loop);
  ~Listener();

  void Start();

 private:
  struct Batch;
  struct Connection {
    std::unique_ptr<MessageStream> stream;
    Executor::TimerId idle_timer = 0;
  };

  Listener(Resolver* resolver, UvExecutor* loop);
  void OnDatagrams();
  void OnConnection();
  void OnTcpQuery(uint64_t id, absl::string_view query);
  void RestartIdleTimer(uint64_t id);
  void Disconnect(uint64_t id);

  Resolver* const resolver_;
  UvExecutor* const loop_;
  std::unique_ptr<WatchedSocket> udp_;
  std::unique_ptr<WatchedSocket> tcp_;
  std::unique_ptr<Batch> batch_;                // Allocated by the first datagram.
  std::map<uint64_t, Connection> connections_;  // The oldest comes first.
  uint64_t next_connection_ = 0;
  Executor::TimerId accept_timer_ = 0;
};

}  // namespace skiff::network::dns
