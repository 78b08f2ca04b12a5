// Reads what a container needs to know about Services: their variables, and the address of cluster
// DNS. For a pod's first container, the requests run while its sandbox is created.
//
// Threads: the node's event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

class ServiceLookup {
 public:
  using Done = std::function<void(absl::StatusOr<Variables>)>;

  explicit ServiceLookup(const NodeContext& node) : node_(node) {}

  // Begins the requests for the pod's next Fetch, which uses them unless they are old or failed.
  void Prefetch(const std::string& uid);
  // `done` may be called at once, and is not called once the node is gone.
  void Fetch(const std::string& uid, Done done);
  void Forget(const std::string& uid) { ahead_.erase(uid); }
  // The last known ClusterIP of kube-dns, or "".
  const std::string& dns_ip() const { return dns_ip_; }

 private:
  struct Prefetched {
    absl::Duration began;  // By the monotonic clock.
    std::optional<absl::StatusOr<Variables>> result;
    Done waiter;
  };

  void Request(const std::string& uid, Done done);
  void RequestVariables(const corev1::Pod& pod, Done done);
  void RequestDnsAddress(std::function<void(const absl::Status&)> done);

  const NodeContext& node_;
  std::map<std::string, std::shared_ptr<Prefetched>> ahead_;  // By pod UID.
  std::string dns_ip_;
};

}  // namespace skiff::node
