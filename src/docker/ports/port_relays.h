// Publishes TCP ports from this process, for a node that cannot publish any, as without root.
//
// Threads: any of the daemon's. Each port has a thread, and so has each connection.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "base/mutex.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/ports/port_bindings.h"
#include "sdk/sandboxes/session_relay.h"
#include "skiff/sandbox.h"

namespace skiff::docker {

class PortRelays {
 public:
  PortRelays(const Context& context, Containers* containers)
      : context_(context), containers_(containers) {}

  // `shares_host_network`: the container binds its ports on this machine, so a port that is
  // published under its own number needs no relay. kUnavailable after Stop.
  absl::Status Open(const std::string& id, const std::vector<PortBinding>& bindings,
                    bool shares_host_network);
  // Also ends the container's connections.
  void Close(const std::string& id);
  void Stop();

 private:
  using Listeners = std::vector<std::unique_ptr<PortForward>>;

  absl::StatusOr<UniqueFd> Connect(const std::string& id, uint16_t port, client::PortSide side);

  const Context& context_;
  Containers* const containers_;
  sdk::SessionRelay streams_;
  Mutex mutex_;
  std::map<std::string, Listeners> by_container_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace skiff::docker
