// Variables that a container finds in a file of a volume, where another one has left them
// (fileKeyRef). A line is NAME='value'; the value may go on over lines, and # begins a comment.
//
// Threads: any; ReadVariable blocks on the disk.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::node {

// Empty if there is none of that name. kInvalidArgument: which line before it is none, and why.
absl::StatusOr<std::string> FindVariable(absl::string_view text, absl::string_view name);

// The same of the file at `path` in the volume whose directory that is. Other errors: it cannot be
// read.
absl::StatusOr<std::string> ReadVariable(const std::string& volume, const std::string& path,
                                         absl::string_view name);

}  // namespace skiff::node
