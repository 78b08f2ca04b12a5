// The status of a Job queue, as the library and the HTTP API report it.
//
// Threads: any; the functions are pure.
#pragma once

#include <string>
#include <vector>

#include "api/json_value.h"
#include "client/job_queue.h"

namespace skiff::client {

// kInvalidArgument unless a queue can have this name.
absl::Status CheckQueueName(const std::string& name);
absl::Status NoSuchQueue(const std::string& name_space, const std::string& name);

// Returns a QueueStatus (docs/queue.md). `definition` is the queue's ConfigMap, and `jobs` are the
// Jobs with its label. With a `job`, the result has its position and why it waits;
// kNotFound: it is not among them.
absl::StatusOr<api::JsonValue> ReportQueue(const api::Object& definition,
                                           const std::vector<api::ObjectPtr>& jobs,
                                           const std::string& job);

}  // namespace skiff::client
