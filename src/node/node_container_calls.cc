// Node's side of base/container_call.h.
#include <utility>

#include "absl/status/status.h"
#include "base/container_call.h"
#include "node/node.h"

namespace skiff::node {

void Node::OpenContainerCall(const std::string& pod_namespace, const std::string& pod_name,
                             const std::string& container, const ContainerCall& call,
                             Executor* reply_on, ProcessSink sink, ProcessStarted started) {
  loop_->Post([this, alive = alive_, pod_namespace, pod_name, container, call, reply_on,
               sink = std::move(sink), started = std::move(started)]() mutable {
    absl::StatusOr<PodPtr> pod = absl::UnavailableError("the node is stopping");
    if (*alive && running_) pod = FindByName(pod_namespace, pod_name);
    if (absl::IsNotFound(pod.status())) pod = absl::AbortedError(pod.status().message());
    if (!pod.ok()) {
      return reply_on->Post([started = std::move(started), why = pod.status()]() mutable {
        std::move(started)(std::move(why));
      });
    }
    // A call that moves files keeps its thread for as long as its client takes.
    hooks_pool_.Run([runtime = (*pod)->runtime, uid = (*pod)->object->meta().uid(), container, call,
                     running = &running_, reply_on, sink = std::move(sink),
                     started = std::move(started)]() mutable {
      runtime->OpenContainerCall(uid, container, call, running, reply_on, std::move(sink),
                                 std::move(started));
    });
  });
}

}  // namespace skiff::node
