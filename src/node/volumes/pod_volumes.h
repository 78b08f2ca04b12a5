// Fetches the objects that pods refer to, and keeps ConfigMap, Secret, downward API and projected
// volumes up to date while their pods run.
//
// Threads: the node's event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/pods/node_context.h"
#include "node/volumes/token_cache.h"

namespace skiff::node {

class PodCertificates;

class PodVolumes {
 public:
  // `pool` generates the keys of pod certificates.
  PodVolumes(const NodeContext& node, WorkPool* pool) : node_(node), pool_(pool), tokens_(node) {}

  // An object that does not exist is null in the result. Any other error fails the whole call.
  void FetchReferences(const api::ObjectPtr& pod, std::vector<std::string> names,
                       std::function<void(absl::StatusOr<References>)> done);

  // Watches the objects in the pod's volumes, with one watch for each object.
  void Follow(const std::string& uid, const PodRecord& pod);
  // Must not be called from the handler of such a watch, because it may destroy the watch.
  void Unfollow(const std::string& uid);
  // Rewrites the volumes of a pod that is not busy.
  void Refresh(const std::string& uid);

  void Forget(const std::string& uid);
  void Stop();

 private:
  // A ConfigMap, a Secret or all ClusterTrustBundles, and the uids of the pods that mount it.
  struct Followed {
    std::unique_ptr<client::Informer> informer;
    std::set<std::string> pods;
  };

  const NodeContext& node_;
  WorkPool* const pool_;
  TokenCache tokens_;
  std::shared_ptr<PodCertificates> certificates_;  // Null until a pod needs a certificate.
  std::map<std::string, Followed> followed_;       // By "NAMESPACE/configmaps/NAME".
  std::set<std::string> awaiting_retry_;           // The pods whose last refresh failed.
};

}  // namespace skiff::node
