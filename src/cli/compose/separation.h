// Separates the networks of the loaded services from those of the services that stay in the cluster
// beside them: the services of other files, and of profiles that are not enabled.
//
// Threads: one at a time; SeparateStayingServices blocks.
#pragma once

#include <set>
#include <vector>

#include "cli/compose/conversion.h"
#include "cli/compose/deployed_project.h"

namespace skiff::cli::compose {

// For ConvertOptions::deployed_networks, which gives the loaded services their policies.
std::set<NetworkLabels> NetworksOfWorkloads(const std::vector<api::JsonValue>& workloads);

// Gives a NetworkPolicy to each of the `staying` workloads that has none and shares no network with
// some wanted service. Their pods keep running. Call it before the wanted services start.
absl::Status SeparateStayingServices(const std::vector<api::JsonValue>& staying,
                                     const Conversion& wanted, DeployedProject* deployed);

}  // namespace skiff::cli::compose
