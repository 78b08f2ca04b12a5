// The commands of `skiff compose`.
//
// Threads: the main one; every command blocks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/commands.h"
#include "cli/compose/project.h"

namespace skiff::cli::compose {

struct Options {
  ProjectOptions project;
  bool detach = false;                // up
  bool build = false;                 // up
  bool remove_orphans = false;        // up, down
  std::string data_dir;               // up
  std::string timeout = "5m";         // up, down
  bool volumes = false;               // down
  bool follow = false;                // logs
  int64_t tail = -1;                  // logs
  std::vector<std::string> services;  // logs
};

absl::Status Up(const Common& common, const Options& options);
absl::Status Down(const Common& common, const Options& options);
absl::Status Ps(const Common& common, const Options& options);
absl::Status Logs(const Common& common, const Options& options);
// Needs no cluster.
absl::Status PrintManifests(const Common& common, const Options& options);

}  // namespace skiff::cli::compose
