// Builds image definitions in this server's store.
//
// The base and each step give one image. Its cache key is a hash of the previous key, the step and
// the digest of its files; the first key is that of the base's ID or files. The key is an alias of
// the image in the store, so the cache needs no state of its own and goes with the images. Keys are
// scoped to a namespace, because whoever can exec into a step's pod decides its result.
//
// Threads: any but the loop's, also several at once; Build blocks.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "base/mutex.h"
#include "images/container_snapshot.h"
#include "sdk/images/build_context.h"
#include "sdk/images/image_inputs.h"

namespace skiff::images {

class ImageBuilder {
 public:
  // `definition` has been checked. Returns the reference, or "" if a step that is not cached needs
  // content that `inputs` lacks.
  absl::StatusOr<std::string> Build(const ImageTask& task, const ImageDefinition& definition,
                                    const std::string& name_space, sdk::BuildInputs* inputs);

 private:
  struct Flight;

  absl::StatusOr<std::string> BuildFromDockerfile(const ImageTask& task,
                                                  const ImageDefinition& definition,
                                                  const Dockerfile& settings,
                                                  const std::string& name_space,
                                                  sdk::BuildInputs* inputs);
  // Calls `build` unless another thread is building the alias. Without `takes_result`, it waits for
  // that thread and then calls `build`.
  absl::StatusOr<std::string> BuildOnce(const ImageTask& task, const std::string& alias,
                                        absl::FunctionRef<absl::StatusOr<std::string>()> build,
                                        bool takes_result = true);

  sdk::FileDigests digests_;
  Mutex mutex_;
  CondVar finished_;
  std::map<std::string, std::shared_ptr<Flight>> flights_ ABSL_GUARDED_BY(mutex_);  // By alias.
};

// Opens the context on this machine, or unpacks the one that was uploaded.
absl::StatusOr<sdk::BuildContext> OpenContextOf(const ImageTask& task, const Dockerfile& settings,
                                                sdk::BuildInputs* inputs);

}  // namespace skiff::images
