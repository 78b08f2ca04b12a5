// Runs the command of one build step in a pod, and saves what it has changed.
//
// Threads: any but the loop's; blocks.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "images/container_snapshot.h"
#include "sdk/images/image_definition.h"
#include "skiff/images.h"

namespace skiff::images {

inline constexpr char kStepContainer[] = "step";
// On the pods, Secrets and claims of builds.
inline constexpr char kImageBuildLabel[] = "skiff.dev/image-build";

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

// The parts of RunStepInPod, for other kinds of steps.

// Differs between servers, whose builds do not know of each other.
std::string StepPodName(const runtime::ImageStore& store, const std::string& key);
// Returns a pod whose one container runs the command as root.
std::unique_ptr<corev1::Pod> NewStepPod(const std::string& name, const std::string& image,
                                        const sdk::StepCommand& command);
// Runs the pod, and returns what `save` makes of it after a success. `subject` begins the message
// of a failure.
using SaveStep = absl::FunctionRef<absl::StatusOr<std::string>(const corev1::Pod& pod)>;
absl::StatusOr<std::string> RunStepPod(const ImageTask& task, const std::string& name_space,
                                       std::unique_ptr<corev1::Pod> manifest,
                                       const std::string& subject, SaveStep save);

}  // namespace skiff::images
