// Serves, follows and rotates the log files of a node's containers.
//
// Threads: Stream from any; the rest on the node's event loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/uv_executor.h"
#include "client/node_api.h"
#include "node/pods/node_context.h"

namespace skiff::node {

class ContainerLogs {
 public:
  // `uv_loop` is the node's loop if that is libuv's. Without it, logs are not followed.
  ContainerLogs(const NodeContext& node, const client::Informer& pods_informer, UvExecutor* uv_loop,
                WorkPool* pool)
      : node_(node), pods_informer_(pods_informer), uv_loop_(uv_loop), pool_(pool) {}

  // As client::NodeApi::StreamLogs.
  void Stream(
      const std::string& pod_namespace, const std::string& pod_name, client::LogOptions options,
      Executor* reply_on, client::LogSink sink,
      absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<client::LogStream>>) &&> started);
  // Rotates the logs that have grown too large.
  void Rotate();
  // Ends the streams of the pod's containers that have exited, once its status says so.
  void EndFollowers(const std::string& uid, const PodRecord& pod);

 private:
  // Runs `task` on the loop once the node knows its pods, or has waited `patience` for them.
  void AfterPodList(absl::Duration patience, Executor::Task task);

  struct LogFollower {
    std::string container;
    int attempt;
    std::function<void()> ended;
    bool awaits_status = false;
  };

  const NodeContext& node_;
  const client::Informer& pods_informer_;
  UvExecutor* const uv_loop_;
  WorkPool* const pool_;
  std::map<std::string, std::vector<LogFollower>> followers_;  // By pod uid.
};

}  // namespace skiff::node
