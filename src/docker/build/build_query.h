// Reads the parameters of POST /build.
//
// Threads: the request's.
#pragma once

#include "absl/status/statusor.h"
#include "docker/http/exchange.h"
#include "skiff/images.h"

namespace skiff::docker {

// The result has no context yet. kInvalidArgument names a parameter that is malformed, or that
// Skiff cannot honour.
absl::StatusOr<Dockerfile> ReadBuildQuery(const Exchange& exchange);

}  // namespace skiff::docker
