// Stops and resumes a sandbox, by replacing its pod with the one of stopped_pod.h.
//
// The old pod must be deleted before the new one can have its name. For that moment a Secret, the
// journal, holds the new pod and keeps its blob. If the client dies then, the next one that misses
// or lists the sandbox creates the pod.
//
// Threads: any but the cluster's loops. The calls block.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "sdk/sandboxes/sandbox_pod.h"
#include "sdk/shim/session_stream.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

// Returns the current pod of the sandbox that has the ID. SandboxEnded: there is none.
absl::StatusOr<corev1::Pod> CurrentSandboxPod(Cluster& cluster, const ObjectRef& ref,
                                              const std::string& id);

// Stores the changes that arrive on `changes` (kSandboxChangesWord), and replaces `pod`.
absl::Status StoreAndStopSandbox(Cluster& cluster, const corev1::Pod& pod, SessionStream changes);

// As Sandbox::Resume. Returns the running pod.
absl::StatusOr<corev1::Pod> ResumeSandbox(Cluster& cluster, const ObjectRef& ref,
                                          const std::string& id, absl::Duration timeout);

// Creates the pods that the namespace's journals hold and that are missing. It does nothing for a
// user who may not list Secrets.
void FinishInterruptedStops(Cluster& cluster, const std::string& name_space);

}  // namespace skiff::sdk
