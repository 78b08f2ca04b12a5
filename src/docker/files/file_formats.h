// Turns a node's answers about files (base/container_call.h) into those of the Engine API, and
// derives the configuration of a committed image.
//
// Threads: any; the functions are pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "docker/http/json.h"

namespace skiff::docker {

// Returns the object that the header X-Docker-Container-Path-Stat encodes. kDataLoss.
absl::StatusOr<Json> FormatPathStat(absl::string_view path, absl::string_view answer);

// Returns the reply of GET /containers/{name}/changes, sorted by path.
Json FormatChanges(absl::string_view answer);

// Returns the container's Config with the settings of the request's body, and then with the
// Dockerfile instructions of `changes`. kInvalidArgument.
absl::StatusOr<Json> CommittedConfig(Json config, const Json& body,
                                     const std::vector<std::string>& changes);

}  // namespace skiff::docker
