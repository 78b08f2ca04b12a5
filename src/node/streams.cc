// Node's ways into its pods: commands in their containers, connections to their ports.
#include "absl/strings/str_cat.h"
#include "api/errors.h"
#include "api/validation/addresses.h"
#include "base/sandbox_changes.h"
#include "node/containers/container_export.h"
#include "node/node.h"

namespace skiff::node {
namespace {

constexpr char kStopping[] = "the node is stopping";
// A request that comes just after a restart waits until the node has listed its pods.
constexpr absl::Duration kPodListPoll = absl::Milliseconds(10);

void Refuse(Executor* reply_on, ProcessStarted started, absl::Status why) {
  reply_on->Post([started = std::move(started), why = std::move(why)]() mutable {
    std::move(started)(std::move(why));
  });
}

// Why nothing can be run in that container, or attached to; its name, if that was left out.
absl::StatusOr<std::string> FindEnterable(const corev1::Pod& pod,
                                          const std::optional<runtime::PodState>& state,
                                          const std::string& name, bool attach) {
  const std::string& phase = pod.status().phase();
  if (phase == "Succeeded" || phase == "Failed") {
    return api::BadRequest(absl::StrCat("cannot ", attach ? "attach" : "exec into",
                                        " a container in a completed pod; current phase is ",
                                        phase));
  }
  const std::string wanted =
      name.empty() && pod.spec().containers_size() > 0 ? pod.spec().containers(0).name() : name;
  const std::string missing = absl::StrCat("container not found (\"", wanted, "\")");
  if (FindSpec(pod, wanted) == nullptr) return absl::NotFoundError(missing);
  const runtime::ContainerState* found = FindContainer(state, wanted);
  if (found == nullptr || found->phase != runtime::ContainerPhase::kRunning) {
    return api::BadRequest(missing);
  }
  return wanted;
}

}  // namespace

absl::StatusOr<Node::PodPtr> Node::FindByName(const std::string& pod_namespace,
                                              const std::string& pod_name) const {
  const api::ObjectPtr object = pods_informer_.Get(absl::StrCat(pod_namespace, "/", pod_name));
  const PodPtr pod = object == nullptr ? nullptr : Find(object->meta().uid());
  if (pod != nullptr && pod->object != nullptr && pod->runtime != nullptr) return pod;
  return absl::NotFoundError(
      absl::StrCat("pod ", pod_namespace, "/", pod_name, " is not on this node"));
}

// Whoever opens it waits for the pod. Those that have not begun when the node stops never do.
void Node::OpenStream(Executor* reply_on, ProcessStarted started,
                      absl::AnyInvocable<void(ProcessStarted) &&> open) {
  streams_pool_.Run(
      [this, reply_on, started = std::move(started), open = std::move(open)]() mutable {
        if (running_) return std::move(open)(std::move(started));
        Refuse(reply_on, std::move(started), absl::UnavailableError(kStopping));
      });
}

void Node::OpenProcess(const std::string& pod_namespace, const std::string& pod_name,
                       const std::string& container, ProcessRequest request, Executor* reply_on,
                       ProcessSink sink, ProcessStarted started) {
  loop_->Post([this, alive = alive_, pod_namespace, pod_name, container,
               request = std::move(request), reply_on, sink = std::move(sink),
               started = std::move(started)]() mutable {
    if (!*alive || !running_) {
      return Refuse(reply_on, std::move(started), absl::UnavailableError(kStopping));
    }
    if (!pods_informer_.synced() && uv_loop_ != nullptr) {
      loop_->PostAfter(
          kPodListPoll, [=, this, sink = std::move(sink), started = std::move(started)]() mutable {
            if (!*alive)
              return Refuse(reply_on, std::move(started), absl::UnavailableError(kStopping));
            OpenProcess(pod_namespace, pod_name, container, request, reply_on, std::move(sink),
                        std::move(started));
          });
      return;
    }
    const auto found = FindByName(pod_namespace, pod_name);
    if (!found.ok()) return Refuse(reply_on, std::move(started), found.status());
    const PodPtr& pod = *found;
    const auto name = FindEnterable(pod->object->As<corev1::Pod>(), pod->state, container,
                                    /*attach=*/request.command.empty());
    if (!name.ok()) return Refuse(reply_on, std::move(started), name.status());
    if (request.command.size() == 2 && request.command[0] == kSandboxChangesWord) {
      if (request.command[1] != pod->object->meta().uid()) {
        return Refuse(reply_on, std::move(started),
                      absl::NotFoundError("the pod has been replaced by another of the same name"));
      }
      return ExportContainer(pod_namespace, pod_name, *name, kExportChanges, reply_on,
                             InSessionFrames(std::move(sink)), std::move(started));
    }
    absl::Status allowed = freezer_.CheckExec(pod->object->meta().uid(), *name, request.command);
    if (!allowed.ok()) return Refuse(reply_on, std::move(started), std::move(allowed));
    freezer_.NoteCall(pod->object->meta().uid());
    OpenStream(reply_on, std::move(started),
               [runtime = pod->runtime, uid = pod->object->meta().uid(), name = *name,
                request = std::move(request), reply_on,
                sink = std::move(sink)](ProcessStarted then) mutable {
                 runtime->OpenProcess(uid, name, request, reply_on, std::move(sink),
                                      std::move(then));
               });
  });
}

void Node::OpenPort(const std::string& pod_namespace, const std::string& pod_name, uint16_t port,
                    client::PortSide side, Executor* reply_on, ProcessSink sink,
                    ProcessStarted started) {
  loop_->Post([this, alive = alive_, pod_namespace, pod_name, port, side, reply_on,
               sink = std::move(sink), started = std::move(started)]() mutable {
    if (!*alive || !running_) {
      return Refuse(reply_on, std::move(started), absl::UnavailableError(kStopping));
    }
    if (!pods_informer_.synced() && uv_loop_ != nullptr) {
      loop_->PostAfter(
          kPodListPoll, [=, this, sink = std::move(sink), started = std::move(started)]() mutable {
            if (!*alive)
              return Refuse(reply_on, std::move(started), absl::UnavailableError(kStopping));
            OpenPort(pod_namespace, pod_name, port, side, reply_on, std::move(sink),
                     std::move(started));
          });
      return;
    }
    const auto found = FindByName(pod_namespace, pod_name);
    if (!found.ok()) return Refuse(reply_on, std::move(started), found.status());
    const PodPtr& pod = *found;
    std::string address;
    if (side == client::PortSide::kAddress) {
      const bool shares = pod->object->As<corev1::Pod>().spec().host_network();
      address = shares ? options_.host_ip : pod->ip;
      // The machine's own localhost is nobody's but its own.
      if (!api::CheckEndpointIp(address).empty()) {
        return Refuse(reply_on, std::move(started), api::BadRequest("address not allowed"));
      }
    }
    OpenStream(reply_on, std::move(started),
               [runtime = pod->runtime, uid = pod->object->meta().uid(), address, port, reply_on,
                sink = std::move(sink)](ProcessStarted then) mutable {
                 runtime->OpenPort(uid, address, port, reply_on, std::move(sink), std::move(then));
               });
  });
}

}  // namespace skiff::node
