// Publishes the containers' logs under the names that log shippers read:
//
//   pods/NAMESPACE_POD_UID                          -> the pod's log directory
//   containers/POD_NAMESPACE_CONTAINER-ID.log       -> pods/NAMESPACE_POD_UID/CONTAINER/ATTEMPT.log
//
// The files stay in the node's state directory, so this also works for the shims of older versions.
// The links are written in batches, beside the start of a pod. A node with a private log directory
// (host_paths.h) writes none until a pod mounts that directory.
//
// Threads: the node's event loop. Links are written on the pool.
#pragma once

#include <map>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

class LogLinks {
 public:
  LogLinks(const NodeContext& node, WorkPool* pool) : node_(node), pool_(pool) {}

  // Call when the node knows all of its pods. Also removes the links of pods that are gone.
  void Start();
  // Call whenever the pod may have changed.
  void Update(const std::string& uid, const PodRecord& pod);

 private:
  // Targets by path below the log directory. An empty target means that the link is removed.
  using Links = std::map<std::string, std::string>;
  struct ContainerLink {
    std::string container;
    int attempt = 0;
  };
  struct PodLinks {
    std::string name;                                 // In pods/.
    std::map<std::string, ContainerLink> containers;  // By the path of the link.
  };

  void PublishAll();
  void AddContainer(const PodRecord& pod, const ContainerLink& link, absl::string_view id,
                    PodLinks* links);
  void ScheduleWrite();
  void Write();
  void OnWritten(const absl::Status& status);

  const NodeContext& node_;
  WorkPool* const pool_;
  std::map<std::string, PodLinks> published_;  // By pod uid; includes what is pending.
  Links pending_;
  bool started_ = false;
  bool active_ = false;
  bool complete_ = false;  // `pending_` has every link, so that all others are to be removed.
  bool writing_ = false;   // A write is scheduled or under way.
  bool failing_ = false;
};

}  // namespace skiff::node
