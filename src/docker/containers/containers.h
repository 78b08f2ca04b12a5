// What the other parts of the daemon use of containers, and how they take part in their life cycle.
// ContainerEngine implements it.
//
// Threads: any of the daemon's; calls block.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "docker/containers/container.h"

namespace skiff::docker {

// The calls from Configure to AfterRemove come one at a time for a container, and may block. They
// may use Containers, except for OpenFiles and an Await for that container's start or exit.
class ContainerHooks {
 public:
  virtual ~ContainerHooks() = default;

  // Adds to the pod of a new container, which already has its name and its container. An error
  // refuses the request. If the container is not created, AfterRemove follows with a null `object`.
  virtual absl::Status Configure(const Container& /*container*/, corev1::Pod* /*pod*/) {
    return absl::OkStatus();
  }
  // The pod exists.
  virtual void AfterCreate(const Container& /*container*/) {}
  // Called for each container that the daemon finds at its start, running or not.
  virtual void Adopt(const Container& /*container*/) {}
  // Called before each run, also one of the restart policy. An error fails the start. The pod may
  // have no node and no address yet.
  virtual absl::Status BeforeStart(const Container& /*container*/) { return absl::OkStatus(); }
  // The run has begun, and may have ended already. The start request has not been answered yet.
  virtual void AfterStart(const Container& /*container*/) {}
  // Follows every BeforeStart, also if the start failed, and the Adopt of a running container. It
  // precedes the answer to a stop request, and automatic removal, which deletes the log.
  virtual void AfterExit(const Container& /*container*/) {}
  virtual void AfterRename(const Container& /*container*/, const std::string& /*old_name*/) {}
  // The container has ended, and its pod is about to be deleted. Readers of its log may finish.
  virtual void BeforeRemove(const Container& /*container*/) {}
  // The pod is gone. `remove_volumes`: the request had v=1, or the removal was automatic.
  virtual void AfterRemove(const Container& /*container*/, bool /*remove_volumes*/) {}

  // The rest may come at any time. These add members to the replies of inspect and list.
  virtual void Inspect(const Container& /*container*/, api::JsonValue* /*reply*/) {}
  virtual void Summarize(const Container& /*container*/, api::JsonValue* /*entry*/) {}
  // Evaluates one value of the list filter "network", "volume", "publish" or "expose". Returns
  // nothing for a filter of another hook.
  virtual std::optional<bool> Matches(const Container& /*container*/, absl::string_view /*filter*/,
                                      const std::string& /*value*/) {
    return std::nullopt;
  }
};

// Keeps a container from being started or removed while its files are in use.
class FilesLease {
 public:
  virtual ~FilesLease() = default;
  // A running container of the pod that has the container's root and volumes. If it is
  // kMainContainer, that may still exit at any time.
  virtual const std::string& container_name() const = 0;
};

class Containers {
 public:
  virtual ~Containers() = default;

  // Call before the daemon starts. `hooks` must live until the engine has stopped.
  virtual void AddHooks(ContainerHooks* hooks) = 0;

  // Looks up an ID, a name or a unique prefix of an ID. kNotFound: "No such container: NAME".
  virtual absl::StatusOr<ContainerPtr> Find(absl::string_view name_or_id) = 0;
  // Returns all containers, the newest first.
  virtual std::vector<ContainerPtr> List() = 0;

  // Returns the first snapshot, from the current one on, for which `done` holds, or the last one,
  // which has `removed`. Snapshots may be skipped, so compare runs_started and runs_ended. `done`
  // runs under a lock, and must not call this class. `cancelled` is polled ten times a second.
  // kNotFound: the container is unknown; kDeadlineExceeded; kCancelled; kUnavailable: the daemon
  // is stopping.
  virtual absl::StatusOr<ContainerPtr> Await(const std::string& id,
                                             absl::FunctionRef<bool(const Container&)> done,
                                             absl::Duration timeout = absl::InfiniteDuration(),
                                             const std::function<bool()>& cancelled = {}) = 0;

  // Changes the labels and annotations of the container's pod, and returns a snapshot that has the
  // change. `edit` is called again after a conflict.
  virtual absl::StatusOr<ContainerPtr> Update(
      const std::string& id, absl::FunctionRef<absl::Status(metav1::ObjectMeta*)> edit) = 0;

  // Makes the container's files accessible to sessions, in any state.
  virtual absl::StatusOr<std::unique_ptr<FilesLease>> OpenFiles(const std::string& id) = 0;

  // Publishes a container event, with the container's name, image and labels as attributes.
  virtual void Emit(const Container& container, const std::string& action,
                    std::map<std::string, std::string> attributes = {}) = 0;
};

}  // namespace skiff::docker
