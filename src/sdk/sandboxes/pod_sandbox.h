// Sandbox for one sandbox's pod, over any way to reach it: in this process, over HTTPS, or through
// a host program's callbacks. Each call opens a session of its own.
//
// Threads: as Sandbox.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "base/unique_fd.h"
#include "sdk/objects/objects.h"
#include "sdk/sandboxes/sandbox_pod.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

// The calls block, and any thread may make them.
class SandboxLink {
 public:
  virtual ~SandboxLink() = default;
  // Returns a stream socket with a new session in the pod.
  virtual absl::StatusOr<UniqueFd> OpenSession() = 0;
  // Returns the pod that has the sandbox's name now.
  virtual absl::StatusOr<corev1::Pod> GetPod() = 0;
  // As Sandbox::Snapshot and Sandbox::Terminate.
  virtual absl::StatusOr<std::string> SaveImage(const std::string& name) = 0;
  virtual absl::Status DeletePod() = 0;
  // Returns whether sessions serve only foreground commands (plain_session.h).
  virtual bool IsPlain() const { return false; }

  // Returns a stream socket on which the pod's changed files arrive (kSandboxChangesWord).
  virtual absl::StatusOr<UniqueFd> OpenChanges() { return NoCluster(); }
  // Calls `call` with the cluster, which has the rights of the handle's user.
  virtual absl::Status WithCluster(absl::FunctionRef<absl::Status(Cluster&)> /*call*/) {
    return NoCluster();
  }
  // Opens sessions in this running pod of the same sandbox from now on. Returns whether they were
  // opened in another so far.
  virtual bool Follow(const corev1::Pod& /*pod*/) { return false; }

 private:
  static absl::Status NoCluster() {
    return absl::UnimplementedError("this handle has no access to its sandbox's cluster");
  }
};

std::unique_ptr<Sandbox> MakePodSandbox(const corev1::Pod& pod, std::shared_ptr<SandboxLink> link);

// For a result of MakePodSandbox: opens a session, and gives it an open one for its next call.
absl::StatusOr<UniqueFd> OpenSessionOf(Sandbox& sandbox);
void GiveSessionTo(Sandbox& sandbox, UniqueFd session);
// For the same: stops the sandbox if it is still paused for being idle, and else does nothing.
absl::Status StopIfIdle(Sandbox& sandbox);

// Waits while the sandbox is starting, and returns its pod once it runs or if it is stopped.
// `cluster` has the caller's rights, and `objects` ends the wait when the cluster closes.
absl::StatusOr<api::ObjectPtr> AwaitSandbox(Cluster& cluster, Objects& objects,
                                            const ObjectRef& ref, absl::Duration timeout);

// Creates a sandbox's pod through `objects`, and returns what `cluster` finds under its name. A
// failure deletes the pod. `portable` is as in ManifestOfSandbox.
absl::StatusOr<std::unique_ptr<Sandbox>> StartSandbox(Cluster* cluster, Objects& objects,
                                                      const SandboxOptions& options,
                                                      bool portable = false);

}  // namespace skiff::sdk
