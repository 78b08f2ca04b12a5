// The manifests of Cluster::Run and Cluster::StartJob.
//
// Threads: any; pure functions.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

// Returns the Job for the options up to `annotations`; PlanRun adds the others. `simulated`
// tells whether pods without a runtime class are.
absl::StatusOr<std::string> ManifestOfRun(const RunOptions& options, bool simulated);

// Returns the manifest with the defaults that Cluster::StartJob describes. What is not one
// well-formed Job is returned as it is, for Create to report.
std::string WithJobDefaults(const std::string& manifest, RuntimeKind runtime, ClockKind clock);

}  // namespace skiff::sdk
