// The pod of a stopped sandbox. It has the sandbox's name, a scheduling gate that keeps it off the
// nodes, and the blob with the sandbox's changed files as its last input. Removing the gate
// therefore resumes the sandbox, and deleting the pod frees the blob.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "sdk/sandboxes/sandbox_pod.h"

namespace skiff::sdk {

// A pod annotation: the lifetime after the next resume in seconds, or 0 for none.
inline constexpr char kLifetimeAnnotation[] = "skiff.dev/sandbox-lifetime";

// kFailedPrecondition: the pod could not be replaced at once, or its files could not be restored.
absl::Status CheckSandboxCanStop(const corev1::Pod& pod);

// Returns the pod that takes the place of `pod`. `blob` is the ID of the tar of its changes.
absl::StatusOr<corev1::Pod> StoppedPodOf(const corev1::Pod& pod, const std::string& blob);

// A sandbox without the gate is stopped too if its resume has failed (IsStoppedSandbox).
bool HasStoppedGate(const corev1::Pod& pod);

// Returns the blob of a resumed sandbox whose container has never run, which therefore still has
// all the sandbox's files. Empty for any other pod.
std::string UnrestoredBlobOf(const corev1::Pod& pod);

}  // namespace skiff::sdk
