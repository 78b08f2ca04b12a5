// Passes a container's limits to its shim (head/run_limits.h).
//
// Threads: any; the orders block until the shim has answered.
#pragma once

#include <string>

#include "runtime/runtime.h"

namespace skiff::runtime {

// Return the last two words of the order "start".
std::string LimitsWord(const ContainerSpec& container, const std::string& image_stop_signal);
std::string DeadlineWord(absl::Time deadline);

// As Runtime::StopThroughShim and Runtime::SetPodDeadline, for the pod in `dir`.
absl::Status OrderStop(const std::string& dir, const std::string& container, StopCause cause,
                       absl::Duration grace);
absl::Status OrderDeadline(const std::string& dir, absl::Time deadline);

}  // namespace skiff::runtime
