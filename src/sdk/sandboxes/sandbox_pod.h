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

// `portable` is for a Kubernetes other than Skiff: the container runs the image's `sleep`.
// kInvalidArgument: the options. kUnimplemented: they are strict, and ask such a cluster for what
// only Skiff enforces.
absl::StatusOr<std::string> ManifestOfSandbox(const SandboxOptions& options, bool portable);

// OK: the sandbox runs. kUnavailable: it is starting, and what it waits for. kNotFound: its image
// cannot be had. kInvalidArgument: the pod is not a sandbox. Else SandboxEnded.
absl::Status StateOfSandbox(const corev1::Pod& pod);

// kAborted, with the Kubernetes reason "SandboxEnded".
absl::Status SandboxEnded(const std::string& message);

}  // namespace skiff::sdk
