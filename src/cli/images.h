// `skiff image`: the images of a data directory, whether or not a cluster runs over it.
//
// Threads: the main one; every command blocks.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace skiff::cli {

struct ImageOptions {
  std::string data_dir;
  std::string file;                 // load; "-" is standard input.
  std::string name;                 // load
  std::string registries;           // pull
  std::vector<std::string> images;  // pull, rm
  bool all = false;                 // prune
};

absl::Status ImageLoad(const ImageOptions& options);
absl::Status ImageList(const ImageOptions& options);
absl::Status ImagePull(const ImageOptions& options);
absl::Status ImageRemove(const ImageOptions& options);
absl::Status ImagePrune(const ImageOptions& options);

}  // namespace skiff::cli
