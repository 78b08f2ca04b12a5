// What a machine has in place of root: a user namespace, a network, and a report of the features
// that are off.
//
// Threads: as Machine.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/missing_feature.h"
#include "client/client.h"
#include "runtime/host_check.h"
#include "runtime/rootless/id_mapping.h"
#include "worker/rootless_network.h"

namespace skiff::worker {

// What `skiff check` reports for an ordinary user. Only the first result is required.
std::vector<runtime::CheckResult> CheckRootless();

class RootlessHost {
 public:
  // Adopts the pod network in `data_dir`, or creates one if `want_network` is set and the host
  // allows it.
  RootlessHost(const std::string& data_dir, bool want_network, bool ipv6);

  // Null if the host allows no user namespaces.
  const std::shared_ptr<const runtime::UserNamespace>& user_namespace() const { return user_; }

  // Null if pods use the host's network.
  RootlessNetwork* network() const { return network_.get(); }

  // Returns what pods cannot have without root on this host, apart from resource limits.
  std::vector<MissingFeature> MissingFeatures() const;

  // Logs each feature that is off with its fix, and records it as a Warning event of the node.
  // `loop` gets the API server's responses.
  void ReportLimits(const std::string& node_name, client::Client* client, Executor* loop,
                    const Logger& logger) const;

 private:
  std::shared_ptr<const runtime::UserNamespace> user_;
  std::unique_ptr<RootlessNetwork> network_;
  runtime::CheckResult network_check_;
};

}  // namespace skiff::worker
