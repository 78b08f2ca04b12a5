// Publishes the ports of each container on this machine while it runs, and reports them.
//
// Threads: as Part and ContainerHooks.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "base/mutex.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/networks/network_routes.h"
#include "docker/ports/host_ports.h"
#include "docker/ports/port_relays.h"

namespace skiff::docker {

class PortPublisher final : public Part, public ContainerHooks {
 public:
  PortPublisher(const Context& context, Containers* containers, NetworkRoutes* networks);

  void Stop() override { relays_.Stop(); }

  absl::Status Configure(const Container& container, corev1::Pod* pod) override;
  void Adopt(const Container& container) override;
  absl::Status BeforeStart(const Container& container) override;
  void AfterStart(const Container& container) override;
  void AfterExit(const Container& container) override;
  void Inspect(const Container& container, Json* reply) override;
  void Summarize(const Container& container, Json* entry) override;
  std::optional<bool> Matches(const Container& container, absl::string_view filter,
                              const std::string& value) override;

 private:
  enum class Method { kServices, kRelays, kRelaysOnHostNetwork };

  absl::StatusOr<Method> ChooseMethod() const;
  absl::Status Restore(const Container& container, const std::vector<PortBinding>& bindings);
  absl::Status Publish(const Container& container, std::vector<PortBinding> wanted)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Withdraw(const Container& container) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Publishes or withdraws the ports of a started container whose networks have changed.
  absl::Status FollowNetworks(const Container& container);

  const Context& context_;
  Containers* const containers_;
  NetworkRoutes* const networks_;
  HostPorts host_ports_;
  PortRelays relays_;
  Mutex mutex_;
  // The containers that ask for ports, from BeforeStart to AfterExit.
  std::set<std::string> started_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::docker
