// Turns RunOptions into the API requests that submit the Job. Every language uses this plan, for an
// embedded cluster and for a connected one.
//
// The Job must exist before it can own the Secrets with its inputs. It is therefore created
// suspended, and started by a patch once they are stored. If the client dies in between, the same
// request under the same name completes the upload; otherwise the Job controller fails the Job.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

enum class RunTarget {
  kSkiff,
  kSimulated,   // Skiff, where pods without a runtime class are simulated.
  kKubernetes,  // A cluster that does not know the annotations of `run`.
};

// These stand in RunPlan::secrets for what the API server gives the Job.
inline constexpr char kJobNamePlaceholder[] = "${JOB_NAME}";
inline constexpr char kJobUidPlaceholder[] = "${JOB_UID}";

// JSON texts, in the order of their requests.
struct RunPlan {
  std::string job;
  std::vector<std::string> secrets;
  std::string start_patch;  // A merge patch of the Job; empty if there are no Secrets.
  std::string upload_id;    // The value of kRunUploadingAnnotation, if there are Secrets.
};

// kInvalidArgument: an option is wrong, or the inputs are too large. kUnimplemented: the target
// cannot provide an option.
absl::StatusOr<RunPlan> PlanRun(const RunOptions& options, RunTarget target);

}  // namespace skiff::sdk
