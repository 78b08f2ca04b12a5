// The instructions that add files without running a command. Each returns the stage's new files.
//
// Threads: one build's; blocks.
#pragma once

#include <string>
#include <vector>

#include "images/dockerfile/parser.h"
#include "images/dockerfile/stage.h"

namespace skiff::images {

// COPY and ADD. The cache key has the copied content, wherever it comes from.
absl::StatusOr<RootFiles> ApplyCopy(const StepScope& scope, const Instruction& instruction);

// Creates the working directory for the stage's USER, unless it exists.
absl::StatusOr<RootFiles> CreateWorkingDirectory(const StepScope& scope);

// Adds `files` to `staging` as a layer, and returns its diff ID.
absl::StatusOr<std::string> AddLayerOf(std::vector<sdk::SourceFile> files,
                                       const runtime::Staging& staging,
                                       const BuildEnvironment& environment);

// Returns a source's name in its tree: relative, normal, and never above the root.
std::string SourceName(const std::string& source);

// Reads "true" and "false" in their usual spellings. kInvalidArgument names `what`.
absl::StatusOr<bool> ParseSwitch(absl::string_view what, const std::string& value);

}  // namespace skiff::images
