// The instruction RUN.
//
// Threads: one build's; blocks.
#pragma once

#include "images/dockerfile/parser.h"
#include "images/dockerfile/stage.h"

namespace skiff::images {

// Returns the stage's new files. The cache key has the command, its variables, user and directory,
// and the content of its bind mounts, but not the content of caches or secrets.
absl::StatusOr<RootFiles> ApplyRun(const StepScope& scope, const Instruction& instruction);

// Whether `name` is an argument such as HTTP_PROXY, which needs no ARG and is in no cache key.
bool IsProxyArgument(const std::string& name);

}  // namespace skiff::images
