// The readiness check of a pod that wakes on a connection and has no probe: the pod is ready once
// it listens on its Services' target ports. The check reads the kernel's socket tables, so the
// application sees no connection.
//
// Threads: any. The returned check blocks briefly, and runs on one thread at a time.
#pragma once

#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "api/types.h"
#include "base/clock.h"

namespace skiff::node {

// Whether a Service with an idle time selects the pod.
bool WakesOnConnection(const corev1::Pod& pod);
// Returns the container that gets the check: the first without a readiness probe. Null if none.
const corev1::Container* ContainerOfListeningCheck(const corev1::Pod& pod);

// `pid` is a process in the pod's network namespace. A Service may name a port that the pod never
// opens, so the check also passes a second after the first port, and a minute after `started_at`.
std::function<absl::Status()> MakeListeningCheck(const corev1::Pod& pod, int64_t pid,
                                                 absl::Time started_at, const Clock* clock);

}  // namespace skiff::node
