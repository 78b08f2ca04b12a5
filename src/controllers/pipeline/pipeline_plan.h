// What happens to a Job that takes the outputs of other Jobs, its sources (client/run_data.h).
//
// The record of a source's outputs is copied into a Secret of the waiting Job as soon as the source
// is complete. These Secrets are the only state, so a copied source may be deleted. With the last
// copy the Job is resumed or joins its queue. If a source cannot give its outputs, the Job gets the
// annotations of client/job_failure.h, and the Job controller fails it.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "controllers/plan.h"

namespace skiff::controllers {

struct PipelineSource {
  std::string name;
  std::string uid;
  bool copied = false;
  bool deleted = false;         // It is gone, being deleted, or replaced by a Job of its name.
  api::ObjectPtr ended = {};    // The Job, if it was seen to end. It may be deleted too.
  bool evidence_known = false;  // Whether `evidence` has been read since it ended.
  // Its output Secrets if it is complete, and its pods if it has failed.
  std::vector<api::ObjectPtr> evidence = {};
};

// Whether the Job has the label, has all of its own inputs, and was not cancelled or deleted.
bool AwaitsJobs(const api::Object& job);
bool IsJobComplete(const api::Object& job);
bool HasJobEnded(const api::Object& job);
// Returns the name and UID of each distinct source; nothing if the annotation is malformed.
std::vector<PipelineSource> SourcesOfJob(const api::Object& job);

Plan PlanPipeline(const api::Object& job, const std::vector<PipelineSource>& sources);

}  // namespace skiff::controllers
