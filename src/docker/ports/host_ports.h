// Chooses the ports of this machine that containers get, and remembers who has which.
//
// Threads: any.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "docker/ports/port_bindings.h"

namespace skiff::docker {

class HostPorts {
 public:
  // Gives the container a free port for each binding, or none at all. Returns the bindings with
  // their ports. The error has the words "port is already allocated" or "address already in use",
  // for which clients retry.
  absl::StatusOr<std::vector<PortBinding>> Allocate(const std::string& id,
                                                    std::vector<PortBinding> bindings);
  // Records the ports that the container had when the daemon started.
  void Restore(const std::string& id, std::vector<PortBinding> bindings);
  void Release(const std::string& id);
  std::vector<PortBinding> Of(const std::string& id) const;

 private:
  bool IsAllocated(const PortBinding& binding) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Choose(PortBinding* binding) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable Mutex mutex_;
  std::map<std::string, std::vector<PortBinding>> by_container_ ABSL_GUARDED_BY(mutex_);
};

// Whether a socket of any program has the binding's host port.
bool IsHostPortInUse(const PortBinding& binding);

}  // namespace skiff::docker
