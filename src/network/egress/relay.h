// Accepts the connections that the table sends to the relay port, and limits their number.
//
// Threads: the loop's. Destroy it before the loop stops.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "network/egress/relayed_connection.h"
#include "network/sockets/acceptor.h"

namespace skiff::network::egress {

class Relay {
 public:
  // The arguments outlive it.
  Relay(UvExecutor* loop, FilteredPods* pods, dns::Forwarder* forwarder)
      : context_{loop, pods, forwarder, &pipes_} {}

  absl::Status Listen(UniqueFd bound);
  void Start();
  // Resets the pod's connections that its rules no longer allow, and all if it has no address.
  void Recheck(const FilteredPod& pod);

 private:
  void OnConnection(UniqueFd socket, const Ip& peer);

  PipePool pipes_;
  const RelayContext context_;
  std::vector<std::unique_ptr<Acceptor>> acceptors_;
  std::map<uint64_t, std::unique_ptr<RelayedConnection>> connections_;
  uint64_t next_id_ = 0;
};

}  // namespace skiff::network::egress
