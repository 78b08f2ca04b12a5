// The registry credentials that `docker login` has stored for the user who runs the command.
//
// Threads: the main one; blocks while a credential helper runs.
#pragma once

#include <vector>

#include "worker/nodes/images.h"

namespace skiff::cli {

// Reads config.json in $DOCKER_CONFIG or ~/.docker, and asks the credential helper that it names
// for the image's registry. A damaged file or a failing helper is a warning on standard error,
// because a public image needs neither.
std::vector<runtime::RegistryCredential> DockerLoginsFor(const ImageReference& image);

}  // namespace skiff::cli
