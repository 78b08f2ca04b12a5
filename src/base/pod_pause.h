// The annotations and the condition by which a pod's containers are frozen. docs/containers.md and
// docs/sandboxes.md describe them.
#pragma once

namespace skiff {

// A pod annotation. While it is "true", the kubelet keeps the pod's containers frozen.
inline constexpr char kPausedAnnotation[] = "skiff.dev/paused";
// An annotation of a sandbox's pod. The kubelet freezes it after that many seconds without a call,
inline constexpr char kIdleTimeoutAnnotation[] = "skiff.dev/idle-timeout-seconds";
// and thaws it when the value of this one changes.
inline constexpr char kResumeAnnotation[] = "skiff.dev/resume";
// A pod label. With "stop", the leader stops the sandbox once it is frozen for being idle.
inline constexpr char kIdleActionLabel[] = "skiff.dev/idle-action";
// With "true", a user has stopped a sandbox that has an idle timeout, and no call resumes it.
inline constexpr char kStoppedByUserAnnotation[] = "skiff.dev/stopped-by-user";

// The pod condition, with the two reasons for True and the three for False.
inline constexpr char kPausedCondition[] = "skiff.dev/Paused";
inline constexpr char kPauseRequested[] = "Requested";
inline constexpr char kPauseIdle[] = "Idle";
inline constexpr char kPauseOver[] = "NotPaused";
inline constexpr char kPauseUnsupported[] = "Unsupported";
inline constexpr char kPauseFailed[] = "FreezeFailed";

}  // namespace skiff
