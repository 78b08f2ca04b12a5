// The reserved names by which the files of a stopped sandbox leave a node and return to one.
#pragma once

namespace skiff {

// As the command of an exec, followed by the pod's UID: the kubelet sends the tar of what the
// container has changed, as the kFrameData of runtime/linux/head/session_protocol.h, and then
// kFrameOk with the tar's size, or kFrameFailure.
inline constexpr char kSandboxChangesWord[] = "skiff:changes";
// As the path of a sandbox's last input (client/run_data.h): such a tar, which the container's own
// layer begins with.
inline constexpr char kSandboxChangesPath[] = "/.skiff-changes";
// A pod annotation. With "true", a hostPath volume without a type must exist, and is not created.
inline constexpr char kExistingHostPathsAnnotation[] = "skiff.dev/existing-host-paths";

}  // namespace skiff
