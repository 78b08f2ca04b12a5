// Reports pods, Services, Ingresses and NetworkPolicies that ask for what this host cannot provide:
// with a Warning event, a pod condition and an entry in the LimitationLog. Such a pod is rejected
// instead if it or the node is strict. On a host that lacks nothing, it watches nothing until a pod
// without its own address arrives, which no NetworkPolicy can isolate.
//
// Threads: the node's event loop.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "node/pods/node_context.h"
#include "node/status/unmet_requests.h"

namespace skiff::node {

class LimitationReporter {
 public:
  explicit LimitationReporter(const NodeContext& node) : node_(node) {}

  void Start();
  void Stop();

  // Checks a pod that is new to the node. It may set `pod.awaits_admission`; it then syncs the pod
  // once the check is complete.
  void Admit(const std::string& uid, PodRecord& pod);
  // A resize or new labels may change what the pod asks for. A pod that has started keeps running.
  void OnPodChanged(const api::Object& before, PodRecord& pod);

 private:
  using Policies = std::vector<api::ObjectPtr>;

  void Watch(const api::ResourceInfo& resource,
             std::function<std::vector<UnmetRequest>(const api::Object&)> unmet_requests);
  void WatchPolicies();
  void OnPoliciesChanged();
  // Keeps the pod from being synced for `time`, and then calls `then`.
  void Hold(const std::string& uid, absl::Duration time, std::function<void(PodRecord&)> then);
  bool IsStrict(const PodRecord& pod) const;
  bool EscapesPolicies(const PodRecord& pod) const;
  Policies CachedPolicies(const PodRecord& pod) const;
  void Check(PodRecord& pod, const Policies& policies, bool is_new);
  void Log(const api::Object& object, const UnmetRequest& request);

  const NodeContext& node_;
  std::unique_ptr<client::Informer> policies_;  // Null until it is needed.
  std::vector<std::unique_ptr<client::Informer>> informers_;
};

}  // namespace skiff::node
