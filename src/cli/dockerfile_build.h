// Builds a Dockerfile into the image store of a data directory, for `skiff image build` and
// Compose. It needs no running cluster.
//
// Threads: the main one; blocks.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "skiff/images.h"
#include "worker/nodes/images.h"

namespace skiff::cli {

// `settings` has one tag. Progress goes to standard output, and SIGINT and SIGTERM cancel the
// build. If Skiff lacks a feature of the file, a base image or the right to run containers, and
// buildah, podman or docker is installed, that builds the image after a warning.
absl::StatusOr<runtime::Image> BuildIntoStore(Dockerfile settings, runtime::ImageStore* store,
                                              const std::string& registries_file);

// Reads "NAME=VALUE". A name alone takes its value from the environment, or is left out.
std::map<std::string, std::string> BuildArgumentsOf(const std::vector<std::string>& pairs);

// Reads the value of --secret: "id=ID,src=FILE", "id=ID,env=VARIABLE", or "id=ID" for either.
absl::Status AddBuildSecret(const std::string& option, Dockerfile* settings);

// Removes the cached steps and the cache mounts. Returns the number of steps.
absl::StatusOr<int> PruneBuildCache(runtime::ImageStore* store);

}  // namespace skiff::cli
