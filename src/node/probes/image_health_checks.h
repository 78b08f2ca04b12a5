// Reads the HEALTHCHECK of running containers' images as readiness probes, for the pods that ask
// for it (api::kImageHealthCheckAnnotation).
//
// Threads: the node's event loop. The images are read on the pool.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

class ImageHealthChecks {
 public:
  ImageHealthChecks(const NodeContext& node, WorkPool* pool) : node_(node), pool_(pool) {}

  struct Check {
    bool pending = false;  // The image is being read; the pod is synced afterwards.
    std::optional<corev1::Probe> probe;
  };
  // Null if the pod does not ask for it. The result is valid until control returns to the loop.
  const Check* Find(const std::string& uid, const PodRecord& pod,
                    const runtime::ContainerState& container);
  void Forget(const std::string& uid) { checks_.erase(uid); }

 private:
  const NodeContext& node_;
  WorkPool* const pool_;
  std::map<std::string, std::map<std::string, Check>> checks_;  // By pod uid, then by image ID.
};

}  // namespace skiff::node
