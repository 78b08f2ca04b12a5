// Runs the command of one build step in a pod, and saves what it has changed.
//
// Threads: any but the loop's; blocks.
#pragma once

#include <string>

#include "images/container_snapshot.h"
#include "skiff/images.h"

namespace skiff::images {

struct StepPodRequest {
  std::string name_space;
  std::string name;  // A pod of that name is what a killed process has left, and is replaced.
  std::string image;
  const ImageStep& step;
  sdk::ImageNaming naming;
  std::string pip_files = {};  // An image to mount at sdk::kPipFilesDir, if any.
};

// Returns the new image's reference. The pod is deleted in every case. kFailedPrecondition: the
// command failed, with the end of its output, or its pod cannot run. kCancelled.
absl::StatusOr<std::string> RunStepInPod(const ImageTask& task, const StepPodRequest& request);

}  // namespace skiff::images
