// Puts containers on networks: at their creation, and by connect and disconnect.
//
// Threads: any of the daemon's; calls block.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/networks/endpoints.h"
#include "docker/networks/network_store.h"

namespace skiff::docker {

class Memberships final : public ContainerHooks {
 public:
  // The arguments outlive this.
  Memberships(const Context& context, Containers* containers, NetworkStore* networks);

  // `changed` is called after each connect and disconnect. Set it before the daemon starts.
  void OnChange(std::function<absl::Status(const Container&)> changed) {
    changed_ = std::move(changed);
  }

  absl::Status Connect(const Network& network, const Container& container, Endpoint endpoint);
  absl::Status Disconnect(const Network& network, const Container& container);
  std::vector<ContainerPtr> RunningOn(const Network& network);
  // kPermissionDenied: a container on the network is starting, running or restarting.
  absl::Status RemoveUnused(const Network& network);
  // Whether the container has an address on a network that is not internal.
  bool CanPublish(const Container& container);

  absl::Status Configure(const Container& container, corev1::Pod* pod) override;
  absl::Status BeforeStart(const Container& container) override;
  void AfterExit(const Container& container) override;
  void AfterRename(const Container& container, const std::string& old_name) override;
  void Inspect(const Container& container, Json* reply) override;
  void Summarize(const Container& container, Json* entry) override;
  std::optional<bool> Matches(const Container& container, absl::string_view filter,
                              const std::string& value) override;

 private:
  absl::Status Join(const std::string& network_name, Endpoint endpoint,
                    std::vector<Endpoint>* endpoints);
  absl::StatusOr<std::vector<Endpoint>> InitialEndpoints(const Container& container,
                                                         Settings* host);
  absl::Status LinkOnBridge(const Container& container, Endpoint* endpoint, corev1::Pod* pod);
  Json DescribeEndpoints(const Container& container);
  void Publish(const char* action, const Endpoint& endpoint, const Container& container);

  const Context& context_;
  Containers* const containers_;
  NetworkStore* const networks_;
  std::function<absl::Status(const Container&)> changed_;
  Mutex mutex_;
  std::set<std::string> started_ ABSL_GUARDED_BY(mutex_);  // From BeforeStart to AfterExit.
};

// The container's address in the family; nothing unless it runs and has one of its own.
std::optional<Ip> AddressOf(const Container& container, IpFamily family);
std::string EndpointIdOf(const std::string& network_id, const Container& container);

}  // namespace skiff::docker
