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

  // Calls `build` unless the alias is cached or another thread is building it.
  absl::StatusOr<std::string> BuildOnce(const ImageTask& task, const std::string& alias,
                                        absl::FunctionRef<absl::StatusOr<std::string>()> build);

  Mutex mutex_;
  CondVar finished_;
  std::map<std::string, std::shared_ptr<Flight>> flights_ ABSL_GUARDED_BY(mutex_);  // By alias.
};

}  // namespace skiff::images
