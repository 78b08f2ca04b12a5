// The inputs that all Jobs of a map get. A file of up to 32 MiB is kept in memory, a tree of that
// size is read for each Job, and anything larger becomes an upload.
//
// Threads: one at a time. The calls block, and all get the same cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

class SharedInputs {
 public:
  // Takes the files and the standard input of `run`. Errors are as for Cluster::UploadFile. Where
  // the cluster or the user's role allows no uploads, every Job reads a path again.
  absl::Status Take(Cluster* cluster, RunOptions run);
  // Gives `run` those inputs that it does not have itself, and renews the TTL of the uploads.
  void AddTo(Cluster* cluster, RunOptions* run);
  // Deletes the uploads. The TTL deletes those that are left.
  void Clear(Cluster* cluster);

 private:
  absl::StatusOr<Input> Share(Cluster* cluster, Input input, const UploadOptions& options);
  absl::StatusOr<Input> ShareStream(Cluster* cluster, const ReadCallback& read,
                                    const UploadOptions& options);
  absl::StatusOr<Input> Store(Cluster* cluster, const Input& input, const UploadOptions& options);

  std::map<std::string, Input> inputs_;
  std::optional<Input> stdin_;
  std::vector<Upload> uploads_;
  absl::Time renewed_;
};

}  // namespace skiff::sdk
