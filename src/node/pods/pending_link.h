// Connects a pod to the network on a thread of its own, while the caller prepares the files and
// cgroups of the pod's first container. The container must not start before Wait has succeeded.
//
// Threads: one, which may block.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "base/thread.h"
#include "network/pod_network.h"
#include "runtime/runtime.h"

namespace skiff::node {

class PendingLink {
 public:
  // Does nothing if `network` is null. `*result` is final after Wait or the destructor.
  PendingLink(network::PodNetwork* network, runtime::Runtime* runtime, const std::string& pod_uid,
              absl::Status* result)
      : result_(result) {
    if (network == nullptr) return;
    Executor::Task attach = [network, runtime, pod_uid, result] {
      // A PID that was read earlier may be another process's by now.
      const absl::StatusOr<runtime::PodState> pod = runtime->State(pod_uid);
      *result = !pod.ok()     ? pod.status()
                : !pod->alive ? absl::UnavailableError("the pod's shim has exited")
                              : network->Attach(pod_uid, pod->head_pid).status();
    };
    thread_ = TaskThread::Start(&attach).value_or(nullptr);
    if (thread_ == nullptr) std::move(attach)();
  }

  // The error is kUnavailable, so that it does not count as a failure of the container.
  absl::Status Wait() {
    thread_.reset();
    return result_->ok() ? absl::OkStatus() : absl::UnavailableError(result_->message());
  }

 private:
  const absl::Status* const result_;
  std::unique_ptr<TaskThread> thread_;
};

}  // namespace skiff::node
