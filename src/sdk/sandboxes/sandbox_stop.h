// Stops and resumes a sandbox, by replacing its pod with the one of stopped_pod.h.
//
// The old pod must be deleted before the new one can have its name. For that moment a Secret, the
// journal, holds the new pod and keeps its blob. If the client dies then, the next one that misses
// or lists the sandbox creates the pod. Each attempt first changes the old pod and then deletes
// exactly that version, so the journals of earlier attempts are void and can be deleted.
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

// Asks the API server whether it would admit the pod that is to replace `pod`.
absl::Status CheckStoppedPodIsAdmitted(Cluster& cluster, const corev1::Pod& pod);

// Puts a resumed sandbox that has not run (UnrestoredBlobOf) back behind the gate, unless it starts
// meanwhile.
absl::Status UndoResume(Cluster& cluster, const corev1::Pod& pod);

// Stores the changes that arrive on `changes` (kSandboxChangesWord), and replaces `pod` unless the
// session `halt` has ended meanwhile.
absl::Status StoreAndStopSandbox(Cluster& cluster, const corev1::Pod& pod, SessionStream changes,
                                 const SessionStream& halt);

// As Sandbox::Resume. Returns the running pod.
absl::StatusOr<corev1::Pod> ResumeSandbox(Cluster& cluster, const ObjectRef& ref,
                                          const std::string& id, absl::Duration timeout);

// Creates the pods that the namespace's journals hold and that are missing. It does nothing for a
// user who may not list Secrets. kFailedPrecondition: the pod `name` cannot be created.
absl::Status FinishInterruptedStops(Cluster& cluster, const std::string& name_space,
                                    const std::string& name = "");

// Deletes the journals of a sandbox whose pod was deleted, so that none brings it back. A stop that
// is under way gets a moment to create its pod, which the caller must then delete too.
absl::Status DiscardStopJournals(Cluster& cluster, const ObjectRef& ref, const std::string& id);

}  // namespace skiff::sdk
