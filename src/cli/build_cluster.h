// The private cluster in which `skiff image build` runs the commands of a Dockerfile.
//
// It opens at the first command, whether or not another cluster runs over the data directory, and
// shares that directory's image store. Its own files are in images/builders/N. If the process is
// killed, the next build that runs a command removes its pods and files.
//
// Threads: one at a time; blocks.
#pragma once

#include <memory>
#include <string>

#include "base/unique_fd.h"
#include "images/dockerfile/build_environment.h"
#include "skiff/cluster.h"

namespace skiff::cli {

class BuildCluster {
 public:
  // Both outlive it.
  BuildCluster(const images::BuildEnvironment& environment, const Dockerfile& settings)
      : environment_(environment), settings_(settings) {}
  ~BuildCluster();

  // Idempotent. The errors are those of Cluster::Open.
  absl::Status Open();
  // After Open: as BuildEnvironment::run_command.
  absl::StatusOr<std::string> Run(const images::CommandStep& step, const runtime::Staging& staging,
                                  const runtime::EntryFilter& filter);

  // The first step of Open: takes a directory, and removes what killed builds have left.
  absl::Status ChooseDirectory();

 private:
  const images::BuildEnvironment& environment_;
  const Dockerfile& settings_;
  std::string directory_;
  UniqueFd lock_;
  std::unique_ptr<Cluster> cluster_;
};

// The directory of a store that holds the content of RUN --mount=type=cache.
std::string CacheMountsDirectory(const runtime::ImageStore& store);

}  // namespace skiff::cli
