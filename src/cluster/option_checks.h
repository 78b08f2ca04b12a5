// Validation of ClusterOptions before anything is opened.
#pragma once

#include "absl/status/status.h"
#include "skiff/cluster.h"

namespace skiff::cluster {

// Returns an error that names the first invalid option or combination of options.
absl::Status CheckOptions(const ClusterOptions& options);

}  // namespace skiff::cluster
