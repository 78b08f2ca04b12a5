// The ways in which a container is asked or told something: httpGet, tcpSocket, grpc and exec, as
// probes and as lifecycle hooks have them.
//
// Threads: any; calls block, at most for the time that they are given.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/types.h"
#include "base/clock.h"
#include "node/pods/pod_copies.h"
#include "runtime/runtime.h"

namespace skiff::node {

// Asks once. OK: success, with what is to be said of it all the same, if anything. The message of a
// failure is what kubelet's would be; kUnimplemented: this node cannot ask in that way;
// kFailedPrecondition: the command could not be run.
absl::StatusOr<std::string> RunProbe(const corev1::Probe& probe, const HandlerTarget& target);

// Runs a postStart or preStop hook, except `sleep`, which takes no thread: see SleepOf.
absl::Status RunHook(const corev1::LifecycleHandler& hook, const HandlerTarget& target,
                     absl::Duration timeout);

// How long a hook sleeps; zero if it is none that sleeps.
absl::Duration SleepOf(const corev1::LifecycleHandler& hook);

// Sends the container its stop signal: lifecycle.stopSignal if `stop_signal` names one, else the
// image's StopSignal, else SIGTERM.
absl::Status SendStopSignal(runtime::Runtime* runtime, const std::string& pod_uid,
                            const std::string& container, const std::string& stop_signal = "");

}  // namespace skiff::node
