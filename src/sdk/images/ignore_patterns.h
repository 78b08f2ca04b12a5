// The patterns of a .dockerignore file, and of COPY --exclude.
//
// A pattern is a path from the root. "*", "?" and "[a-z]" match within one name, and "**" matches
// any number of directories. A pattern that matches a directory matches all below it. The last
// pattern that matches decides, and one that begins with "!" keeps the file.
//
// Threads: a plain value.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff::sdk {

class IgnorePatterns {
 public:
  // kInvalidArgument, after "NAME:LINE: ": a pattern is malformed.
  static absl::StatusOr<IgnorePatterns> Parse(absl::string_view text, absl::string_view name);
  absl::Status Add(absl::string_view pattern);

  // `path` is relative and normal: "src/main.c".
  bool Ignores(absl::string_view path) const;
  // Whether a "!" pattern may keep something below the directory.
  bool MayKeepBelow(absl::string_view directory) const;

 private:
  struct Pattern {
    std::vector<std::string> tokens;  // "**/", "**", "*", "?", "[...]", or "=" and literal text.
    bool keeps = false;
  };
  std::vector<Pattern> patterns_;
};

}  // namespace skiff::sdk
