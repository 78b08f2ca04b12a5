// Reads the status of a Job queue, for skiff::Queue and for the causes of a timeout.
//
// Threads: any but the cluster's loops; it blocks.
#pragma once

#include <string>

#include "api/json_value.h"
#include "sdk/objects/objects.h"

namespace skiff::sdk {

// Returns the result of client::ReportQueue. kNotFound: the queue is not defined, or lacks `job`.
absl::StatusOr<api::JsonValue> ReadQueueReport(Objects& objects, const std::string& name_space,
                                               const std::string& queue, const std::string& job);

}  // namespace skiff::sdk
