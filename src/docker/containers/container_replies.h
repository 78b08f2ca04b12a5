// The JSON that describes a container in the replies of inspect and list, before hooks add its
// networks and mounts; and the filters of list that need no hook.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "docker/containers/container.h"
#include "docker/http/filters.h"
#include "docker/http/json.h"

namespace skiff::docker {

Json InspectReply(const Container& container);
Json ListEntry(const Container& container, absl::Time now);

// "Up 3 seconds (healthy)", "Exited (0) 2 minutes ago"
std::string DescribeStatus(const Container& container, absl::Time now);

// kInvalidArgument: a value of "status", "health" or "exited" is unknown.
absl::Status CheckListFilters(const Filters& filters);
// Evaluates "id", "name", "label", "status", "health" and "exited".
bool MatchesListFilters(const Container& container, const Filters& filters);

}  // namespace skiff::docker
