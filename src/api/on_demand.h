// Pods on demand: the first container runs only when its pod's annotations ask for it, and keeps
// its files and its log from one run to the next. The Docker Engine API is built on them.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "api/types.h"

namespace skiff::api {

// How many runs have been requested. Run N is the attempt N - 1 of the container.
inline constexpr char kRunsAnnotation[] = "skiff.dev/runs";
// "SERIAL RUN SIGNAL": sends the signal to that run, once for each higher serial number.
inline constexpr char kSignalAnnotation[] = "skiff.dev/signal";
// The pod condition whose message is a ProcessReport.
inline constexpr char kProcessCondition[] = "skiff.dev/Process";
// An ephemeral container with such a name has the root file system and the mounts of the first
// container. It starts only while that does not run, and is killed before the next run.
inline constexpr char kFilesContainerPrefix[] = "files-";

// These two apply to the containers of any pod.
// "NAME=SOFT:HARD,...", with names such as nofile, and -1 for no limit. A container does not start
// if a hard limit is above the node's own.
inline constexpr char kUlimitsAnnotation[] = "skiff.dev/ulimits";
// "BYTES FILES": lowers the size of a log file and the number of files. 0 keeps the node's.
// "none": the output is not stored.
inline constexpr char kLogLimitsAnnotation[] = "skiff.dev/log-limits";

bool IsOnDemand(const corev1::Pod& pod);
// Whether `container` is the first container of a pod on demand.
bool RunsOnDemand(const corev1::Pod& pod, absl::string_view container);
bool IsFilesContainer(const corev1::Pod& pod, absl::string_view container);
// A malformed number counts as 0.
int RequestedRuns(const corev1::Pod& pod);

struct SignalRequest {
  int64_t serial = 0;
  int run = 0;
  int signal = 0;
};
std::string FormatSignalRequest(const SignalRequest& request);
// All zero if the annotation is missing or malformed.
SignalRequest SignalRequestOf(const corev1::Pod& pod);

// What a container status lacks. Its times have whole seconds only.
struct ProcessReport {
  int run = 0;  // The run that the next three describe.
  int64_t pid = 0;
  absl::Time started_at = absl::UnixEpoch();
  absl::Time finished_at = absl::UnixEpoch();
  int64_t signal_serial = 0;  // Of the last request that the kubelet has handled.
};
std::string FormatProcessReport(const ProcessReport& report);
// Nothing if no kubelet that knows pods on demand has written the status.
std::optional<ProcessReport> ProcessReportOf(const corev1::Pod& pod);

}  // namespace skiff::api
