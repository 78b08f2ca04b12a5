// Runs the command of a Dockerfile's RUN in a pod, with its mounts.
//
// Threads: any but the loop's; blocks.
#pragma once

#include <string>
#include <vector>

#include "images/container_snapshot.h"
#include "images/dockerfile/build_environment.h"
#include "skiff/images.h"

namespace skiff::images {

struct CommandPodRequest {
  std::string name_space;
  const Dockerfile& settings;
  const CommandStep& step;
  // Holds the caches, if the cluster has only this machine. Empty: each cache is a claim.
  std::string cache_dir = {};
};

// As BuildEnvironment::run_command, with the errors of RunStepInPod. The pod and the Secret that
// holds its secrets are deleted in every case.
absl::StatusOr<std::string> RunCommandInPod(const ImageTask& task, const CommandPodRequest& request,
                                            const runtime::Staging& staging,
                                            const runtime::EntryFilter& filter);

// Returns the steps that an earlier process over this store was running when it was killed, as
// "NAMESPACE.POD". Call it before any build starts.
std::vector<std::string> AbandonedCommandPods(const runtime::ImageStore& store);
// Deletes their pods and Secrets. What it cannot delete stays for the next start.
void DeleteAbandonedCommandPods(const ImageTask& task, const std::vector<std::string>& steps);

}  // namespace skiff::images
