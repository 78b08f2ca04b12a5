// The daemon's networks. It reads their policies at the first use, and creates no policy until a
// container needs isolation.
//
// Threads: any of the daemon's; calls block.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/ip_address.h"
#include "base/mutex.h"
#include "docker/core/context.h"
#include "docker/networks/network.h"

namespace skiff::docker {

class NetworkStore {
 public:
  explicit NetworkStore(const Context& context) : context_(context) {}

  // Looks up an ID, a name or a unique prefix of an ID. kNotFound: "network NAME not found".
  absl::StatusOr<Network> Find(const std::string& name_or_id);
  // Sorted by name.
  absl::StatusOr<std::vector<Network>> List();
  // Gives the network its ID. kAlreadyExists: the name is in use.
  absl::StatusOr<Network> Create(Network network);
  absl::Status Remove(const Network& network);
  // Creates the base policy and that of "bridge", unless they exist.
  absl::Status Isolate();
  // Creates the policies that a user-defined network needs again, if somebody has deleted them.
  absl::Status Repair(const Network& network);

  // The pod subnets of the local node, one for each family. Empty if it has none.
  std::vector<IpPrefix> LocalSubnets() const;

 private:
  absl::Status Load() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Context& context_;
  Mutex mutex_;
  std::map<std::string, Network> by_name_ ABSL_GUARDED_BY(mutex_);  // Empty until Load.
};

}  // namespace skiff::docker
