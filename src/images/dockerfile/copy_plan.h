// Decides where copied files go in an image, and with which owners and modes.
//
// Threads: any; blocks on disk. Without root, call it within runtime::AsFileOwner.
#pragma once

#include <sys/types.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/image/image_store.h"
#include "sdk/images/source_tree.h"

namespace skiff::images {

struct FileOwner {
  int64_t uid = 0;
  int64_t gid = 0;
};

// Looks "USER[:GROUP]" up in the image's own /etc/passwd and /etc/group, as USER does.
absl::StatusOr<FileOwner> FindImageUser(const runtime::Image& image, const std::string& user);
// The same for --chown, where a number alone is also the group.
absl::StatusOr<FileOwner> FindCopyOwner(const runtime::Image& image, const std::string& owner);

// Applies an octal mode, or a symbolic one such as "u=rwX,go-w". kInvalidArgument.
absl::StatusOr<mode_t> ChangeMode(mode_t mode, const std::string& change);

// The entries of a new layer. The image's symbolic links to directories are followed.
class CopyPlan {
 public:
  // `owner` and `mode` replace those of the files; `mode` may be empty.
  CopyPlan(std::vector<std::string> layer_dirs, std::optional<FileOwner> owner, std::string mode)
      : layer_dirs_(std::move(layer_dirs)), owner_(owner), mode_(std::move(mode)) {}

  bool HasDirectory(const std::string& path) const;
  // Creates the missing directories of `path`, and returns its name without links.
  absl::StatusOr<std::string> AddDirectories(const std::string& path);
  // Adds files by their names below `directory`. kInvalidArgument: one would replace a directory,
  // or a directory would replace a file.
  absl::Status AddFiles(const std::string& directory, const std::vector<sdk::SourceFile>& files);
  // Adds one file as `path`, or as what a link there leads to.
  absl::Status AddFileAs(const std::string& path, sdk::SourceFile file);

  // Returns the entries, each after its parents. Those that the image has are repeated, because
  // Docker gives a parent that a layer leaves out to root.
  absl::StatusOr<std::vector<sdk::SourceFile>> Finish() &&;

 private:
  const std::vector<std::string> layer_dirs_;
  const std::optional<FileOwner> owner_;
  const std::string mode_;
  std::map<std::string, sdk::SourceFile> entries_;
};

}  // namespace skiff::images
