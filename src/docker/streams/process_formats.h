// Turns a node's reports (base/container_call.h) into the replies of top and stats.
//
// Threads: any; the functions are pure.
#pragma once

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "docker/http/json.h"

namespace skiff::docker {

// Returns {"Titles", "Processes"} with the columns that ps(1) would print for `ps_args`.
// kInvalidArgument names an option or a column that is not supported.
absl::StatusOr<Json> FormatProcesses(absl::string_view report, absl::string_view ps_args,
                                     absl::Time now);

// Returns one sample of stats, without its name and ID. `previous` is the sample before, or null.
// An empty report gives the zeros of a container that does not run.
Json FormatStats(absl::string_view report, absl::Time now, const Json& previous);

}  // namespace skiff::docker
