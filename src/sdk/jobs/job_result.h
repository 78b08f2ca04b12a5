// What a finished job tells: its terminal condition and how its containers ended.
#pragma once

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/job_failure.h"
#include "sdk/objects/objects.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

using client::kCancelledAnnotation;

// Returns the result of a Job that has ended or was deleted. kNotFound: the Job never ended.
absl::StatusOr<JobResult> ResultOfLastState(Objects& objects, const api::ObjectPtr& job);

absl::Status DeletedBeforeItEnded(const std::string& name);

inline ObjectRef RefOfJob(const api::Object& job) {
  return {"jobs.batch", job.meta().namespace_(), job.meta().name()};
}

}  // namespace skiff::sdk
