// The pod of a sandbox: its manifest, and what its status means.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "api/types.h"
#include "k8s.io/api/core/v1/generated.pb.h"
#include "skiff/sandbox.h"

namespace skiff::sdk {

inline constexpr char kSandboxLabel[] = "skiff.dev/sandbox";
inline constexpr char kSandboxContainer[] = "main";
// Stopping replaces a sandbox's pod. The later pods have the UID of the first in this annotation,
inline constexpr char kSandboxIdAnnotation[] = "skiff.dev/sandbox-id";
// and the image as the caller named it in this one.
inline constexpr char kSandboxImageAnnotation[] = "skiff.dev/sandbox-image";
// With "true", the caller chose the node, and the sandbox resumes only there.
inline constexpr char kSandboxPinnedAnnotation[] = "skiff.dev/sandbox-pinned";
// The scheduling gate of a stopped sandbox's pod.
inline constexpr char kSandboxStoppedGate[] = "skiff.dev/sandbox-stopped";
// activeDeadlineSeconds cannot grow, so a sandbox with a lifetime has the largest, which keeps it
// in the quota scope Terminating. The sandbox's first process enforces the lifetime.
inline constexpr int64_t kNoSandboxDeadline = INT32_MAX;

// Returns what identifies the sandbox across its pods.
const std::string& SandboxIdOf(const metav1::ObjectMeta& pod);

// `portable` is for a Kubernetes other than Skiff: the container runs the image's `sleep`.
// kInvalidArgument: the options. kUnimplemented: they are strict, and ask such a cluster for what
// only Skiff enforces.
absl::StatusOr<std::string> ManifestOfSandbox(const SandboxOptions& options, bool portable);

// OK: the sandbox runs. kUnavailable: it is starting, and what it waits for. kNotFound: its image
// cannot be had. kInvalidArgument: the pod is not a sandbox. Else SandboxEnded, or kAborted
// with the reason "SandboxStopped".
absl::Status StateOfSandbox(const corev1::Pod& pod);

bool IsStoppedSandbox(const corev1::Pod& pod);
SandboxInfo InfoOfSandbox(const corev1::Pod& pod);

// kAborted, with the Kubernetes reason "SandboxEnded".
absl::Status SandboxEnded(const std::string& message);

}  // namespace skiff::sdk
