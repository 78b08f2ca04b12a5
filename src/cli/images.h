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
  std::string file;                    // load, import, save, build; "-" is a standard stream.
  std::string name;                    // load, import, build; push: the destination.
  std::string registries;              // build, pull, push
  std::vector<std::string> images;     // pull, rm, save
  std::string source;                  // push
  bool all = false;                    // list, prune
  std::vector<std::string> command;    // import
  std::string context = ".";           // build
  std::string target;                  // build
  std::vector<std::string> arguments;  // build
  std::vector<std::string> labels;     // build
  std::vector<std::string> secrets;    // build
  std::string network;                 // build
  bool no_cache = false;               // build
  bool pull = false;                   // build
  bool build_cache = false;            // prune
};

absl::Status ImageLoad(const ImageOptions& options);
absl::Status ImageImport(const ImageOptions& options);
absl::Status ImageBuild(const ImageOptions& options);
absl::Status ImageSave(const ImageOptions& options);
absl::Status ImagePush(const ImageOptions& options);
absl::Status ImageList(const ImageOptions& options);
absl::Status ImagePull(const ImageOptions& options);
absl::Status ImageRemove(const ImageOptions& options);
absl::Status ImagePrune(const ImageOptions& options);

}  // namespace skiff::cli
