// Moves a running worker's node to the machine's new address when the old one disappears.
//
// The worker claims the address that now reaches the server, and then moves its network, its node
// agent and its kubelet server there. Pods keep running. While it has no address that the server
// grants, its Node has none and is not Ready. That frees the old address, so two workers can swap.
//
// Threads: any. It works on a thread of its own, for which the destructor waits.
#pragma once

#include <memory>
#include <string>

#include "base/log.h"
#include "base/mutex.h"
#include "network/address_watch.h"
#include "worker/nodes/local_nodes.h"
#include "worker/remote/server_link.h"

namespace skiff::worker {

class AddressFollower {
 public:
  // `link` and `nodes` outlive Stop. A `fixed` address was chosen by the user, so the node waits
  // for it to return and takes no other.
  AddressFollower(ServerLink* link, LocalNodes* nodes, bool fixed, Logger logger);

  absl::Status Start();
  void Stop() { watch_.reset(); }

  // The node's address, or the last one that it had.
  std::string address() const;

 private:
  // Returns whether the node is served at an address that the machine has.
  bool Check();
  absl::StatusOr<std::string> Candidate() const;
  absl::Status MoveTo(const std::string& address);
  void Report(const std::string& problem);

  ServerLink* const link_;
  LocalNodes* const nodes_;
  const bool fixed_;
  const Logger logger_;
  mutable Mutex mutex_;
  std::string address_ ABSL_GUARDED_BY(mutex_);
  // On the watch's thread.
  std::string candidate_;  // Of the last check; empty if there was none.
  std::string problem_;    // The last one that was logged.
  bool suspended_ =
      false;               // The node agent is cut off, so that it does not report the old address.
  bool released_ = false;  // The server has removed the address from the Node.
  std::unique_ptr<network::AddressWatch> watch_;
};

}  // namespace skiff::worker
