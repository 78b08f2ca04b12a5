// Builds the target stage of a Dockerfile, and only the stages that it needs.
//
// Threads: any but an event loop's, also several at once; blocks.
#pragma once

#include <string>

#include "images/dockerfile/build_environment.h"
#include "sdk/images/build_context.h"
#include "skiff/images.h"

namespace skiff::images {

// `settings` has been checked. Returns the image's first tag, or a name in the namespace's
// repository "build". The error of an instruction begins with "FILE:LINE: ". kInvalidArgument: the
// file is malformed. kUnimplemented: it needs what Skiff lacks. kNotFound: a source or an image.
// kFailedPrecondition: a command or a download failed. kCancelled.
absl::StatusOr<std::string> BuildDockerfile(const BuildEnvironment& environment,
                                            const Dockerfile& settings,
                                            const sdk::BuildContext& context);

// Reports the errors that need no build: those of the syntax, the stages and the target.
absl::Status CheckDockerfile(const Dockerfile& settings, const sdk::BuildContext& context);

}  // namespace skiff::images
