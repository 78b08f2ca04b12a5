// Reads the value of RUN --mount.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "images/dockerfile/expansion.h"

namespace skiff::images {

// With the defaults of its type filled in.
struct RunMount {
  std::string type = "bind";  // Or cache, secret, ssh, tmpfs.
  std::string target;         // May be relative. Empty for ssh, and for a secret that has `env`.
  std::string source;
  std::string from;
  std::string id;
  std::string env;
  bool read_only = false;
  bool required = false;
  bool exclusive = false;  // Of a cache: one step at a time uses it.
  bool has_owner = false;  // A uid or gid other than 0 was given.
  int mode = 0400;
  int64_t size_bytes = 0;
};

// kInvalidArgument: an option is unknown, malformed or missing. kUnimplemented: a cache has `from`.
absl::StatusOr<RunMount> ParseRunMount(const std::string& text, const Expander& expander);

}  // namespace skiff::images
