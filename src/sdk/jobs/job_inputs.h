// Decides how each input of a Job travels, and uploads those that become blobs.
//
// Small files together stay in the Job's Secrets. Further small ones share one archive, and every
// large file, directory or stream is a blob of its own, so that equal content is stored once. Where
// the cluster has no blobs, or a node cannot fetch them, the Secrets take what fits them.
//
// Threads: one at a time; the calls block.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "blobs/lease_keeper.h"
#include "sdk/files/input_source.h"
#include "sdk/jobs/run_plan.h"
#include "sdk/waits/cluster_access.h"

namespace skiff::sdk {

class JobInputs {
 public:
  // Both outlive this object.
  JobInputs(ClusterAccess* cluster, const RunOptions& options);
  // Releases the leases of the blobs, which by then the Job names or nothing needs.
  ~JobInputs();

  // Returns the plan, with stand-ins for the blobs that Upload stores. It reads the beginning of
  // each stream, unless `only_checks` is set; Upload must not be called then.
  absl::StatusOr<RunPlan> Prepare(bool only_checks);
  bool has_uploads() const { return !own_blobs_.empty() || !packed_.empty(); }
  // Returns the final plan.
  absl::StatusOr<RunPlan> Upload();

 private:
  struct Local {
    std::optional<std::string> path;  // None: standard input.
    InputSource source;
  };

  absl::Status Add(const std::optional<std::string>& path, const Input& input, bool only_checks);
  absl::StatusOr<client::DataInput> InputOfJob(const Input& input, const std::string& path) const;
  absl::Status Distribute();
  // Returns whether all local inputs now fit the Secrets, without loss unless `last_resort` is set.
  absl::StatusOr<bool> TrySecretsOnly(bool last_resort);
  absl::StatusOr<bool> ExpandTree(const Local& tree, bool last_resort, PlannedInputs* out);
  absl::Status PutInSecrets(const Local& local, PlannedInputs* out);
  absl::Status PackSmallFiles(blobs::ArchiveWriter* writer) const;

  ClusterAccess* const cluster_;
  const RunOptions& options_;
  const std::string name_space_;
  RunTarget target_ = RunTarget::kSkiff;
  std::deque<Local> locals_;
  std::deque<std::string> contents_;  // What `planned_` refers to.
  PlannedInputs planned_;
  std::vector<std::pair<const Local*, size_t>> own_blobs_;  // With the index in `planned_.data`.
  std::vector<const Local*> packed_;                        // The last of `planned_.data`.
  std::shared_ptr<blobs::BlobStore> store_;
  std::unique_ptr<blobs::LeaseKeeper> leases_;
};

}  // namespace skiff::sdk
