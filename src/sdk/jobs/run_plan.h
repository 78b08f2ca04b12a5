// Turns RunOptions into the API requests that submit the Job. Every language uses this plan, for an
// embedded cluster and for a connected one.
//
// The Job must exist before it can own the Secrets with its inputs. It is therefore created
// suspended, and started by a patch once they are stored. If the client dies in between, the same
// request under the same name completes the upload; otherwise the Job controller fails the Job.
//
// Threads: any.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/run_data.h"
#include "k8s.io/api/core/v1/generated.pb.h"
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

// The inputs of a Job, by how they travel (job_inputs.h). Paths are as the caller gave them.
struct PlannedInputs {
  std::map<std::string, absl::string_view> files;  // In Secrets, as `stdin_data` is.
  std::optional<absl::string_view> stdin_data;
  std::vector<client::DataInput> data;
  std::vector<std::string> packed_paths;  // The files in a blob of the kind kFiles.
  bool stores_results = false;            // As client::kRunDataAnnotation asks for.
};

// kInvalidArgument: an option is wrong, or the inputs are too large. kUnimplemented: the target
// cannot provide an option.
absl::StatusOr<RunPlan> PlanRun(const RunOptions& options, RunTarget target,
                                const PlannedInputs& inputs);
// The same with `files` and `stdin_data` in Secrets, as every release understands.
absl::StatusOr<RunPlan> PlanRun(const RunOptions& options, RunTarget target);

// Removes "." and repeated slashes. A final slash stays, and the working directory itself is ".".
absl::StatusOr<std::string> CleanRunPath(absl::string_view what, const std::string& path);

// Adds RunOptions::volumes to a pod, and mounts them in its first container. kInvalidArgument.
absl::Status AddRunVolumes(const std::map<std::string, std::string>& volumes, corev1::PodSpec* pod);

inline constexpr char kBadRunPrefix[] = "cannot run a Job: ";

template <typename... Parts>
absl::Status BadRun(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(kBadRunPrefix, parts...));
}

// The error for inputs that do not fit the Secrets. `why` they must is optional.
absl::Status InputsTooLarge(RunTarget target, absl::string_view why = "");

}  // namespace skiff::sdk
