// How a container is stored in its pod, and how its state follows from the pod's status.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "docker/containers/container.h"

namespace skiff::docker {

// The ContainerRecord, as JSON.
inline constexpr char kRecordAnnotation[] = "docker.skiff.dev/record";
// The number of the last run that a request has stopped. No restart policy applies to it.
inline constexpr char kStoppedRunAnnotation[] = "docker.skiff.dev/stopped-run";
// Container::restart_count.
inline constexpr char kRestartsAnnotation[] = "docker.skiff.dev/restarts";

std::string EncodeRecord(const ContainerRecord& record);
// kInvalidArgument: the text is not a record.
absl::StatusOr<ContainerRecord> DecodeRecord(absl::string_view text);
// Sets the members that repeat parts of `config` and `host_config`.
void SummarizeSettings(ContainerRecord* record);

// Returns the name without a leading slash. kInvalidArgument: Docker does not allow it.
absl::StatusOr<std::string> CleanContainerName(absl::string_view name);

// Updates the state of `container` from its `object`. The numbers of runs never decrease.
void ReadState(Container* container);
// The same, once the pod has been deleted.
void ReadStateOfDeletedPod(Container* container);

// "no", "always", "unless-stopped" or "on-failure".
std::string RestartPolicyOf(const ContainerRecord& record);
// Returns the pause before a restart by policy, given the pause before the run that has ended.
absl::Duration NextRestartDelay(absl::Duration previous, absl::Duration run_time);

// The signal and the time that stop the container. A negative StopTimeout is infinite.
int StopSignalOf(const ContainerRecord& record);
absl::Duration StopTimeoutOf(const ContainerRecord& record);

// The entrypoint, followed by the command.
std::vector<std::string> CommandOf(const ContainerRecord& record);

// Lenient readers for the JSON of a record, which was validated when it was made.
const api::JsonValue& MemberOf(const api::JsonValue& object, absl::string_view name);
int64_t IntOf(const api::JsonValue& object, absl::string_view name);
std::vector<std::string> StringsOf(const api::JsonValue& object, absl::string_view name);

}  // namespace skiff::docker
