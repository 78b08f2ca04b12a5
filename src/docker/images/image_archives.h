// The endpoints that move images as tar archives. None holds an archive in memory.
//
// Threads: a handler's; load and save start one more.
#pragma once

#include "absl/status/status.h"
#include "docker/core/context.h"

namespace skiff::docker {

// POST /images/load
absl::Status ServeImageLoad(const Context& context, Exchange& exchange);
// GET /images/NAME/get and /images/get?names=NAME. A name without a tag means all of its tags.
absl::Status ServeImageSave(const Context& context, Exchange& exchange);
// POST /images/create?fromSrc=-, or a URL: a root file system becomes an image of one layer.
absl::Status ServeImageImport(const Context& context, Exchange& exchange);

}  // namespace skiff::docker
