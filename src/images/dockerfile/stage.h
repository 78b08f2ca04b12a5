// The state of one stage while its instructions are applied.
//
// Threads: one build's.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "images/dockerfile/expansion.h"
#include "images/dockerfile/step_cache.h"
#include "sdk/images/image_config.h"
#include "skiff/images.h"

namespace skiff::images {

struct Stage {
  sdk::ImageConfig config;
  RootFiles files;
  std::map<std::string, std::string> args;  // Those that were declared and have a value.
  bool has_own_command = false;
};

// What an instruction that adds a layer works with. Everything outlives the call.
struct StepScope {
  const BuildEnvironment& environment;
  const Dockerfile& settings;
  const sdk::SourceTree& context;
  StepCache& cache;
  const Expander& expander;
  const api::JsonValue& config;  // The member "config" of the stage's image.
  const RootFiles& files;
  // Returns the files of the stage or image that a --from names.
  std::function<absl::StatusOr<RootFiles>(const std::string& name)> files_of;
  bool* was_cached;
};

}  // namespace skiff::images
