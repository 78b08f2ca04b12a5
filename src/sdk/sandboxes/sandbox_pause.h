// Pauses and resumes a sandbox through the annotations of base/pod_pause.h.
//
// Threads: any but the cluster's loops. The calls that take a cluster block; the others are pure.
#pragma once

#include "absl/status/status.h"
#include "sdk/sandboxes/sandbox_pod.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

bool HasIdleTimeout(const corev1::Pod& pod);
// Whether the kubelet reports the pod as frozen, and whether that is for being idle.
bool IsPausedPod(const corev1::Pod& pod);
bool IsPausedForIdling(const corev1::Pod& pod);
// Whether a user has paused or stopped the sandbox, so that only Resume may start it again.
bool IsHeldByUser(const corev1::Pod& pod);

// As Sandbox::Pause, for a running pod. A failure leaves the pod unpaused.
absl::Status PauseSandboxPod(Cluster& cluster, const corev1::Pod& pod);
// Withdraws a user's pause or stop, and waits until the kubelet has thawed the pod.
absl::Status UnpauseSandboxPod(Cluster& cluster, const corev1::Pod& pod);
// Asks the kubelet to thaw a pod that is idle, and does not wait.
absl::Status RequestIdleWake(Cluster& cluster, const corev1::Pod& pod);
// Sets kLifetimeAnnotation, so that a stop for being idle does not undo Sandbox::SetLifetime.
absl::Status RecordLifetime(Cluster& cluster, const corev1::Pod& pod, absl::Duration lifetime);
// Sets or removes kStoppedByUserAnnotation, if the pod has an idle timeout.
absl::Status MarkStoppedByUser(Cluster& cluster, const corev1::Pod& pod, bool stopped);

}  // namespace skiff::sdk
