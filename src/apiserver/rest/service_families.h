// Defaults and checks a Service's ipFamilyPolicy and ipFamilies against the cluster's IP families.
//
// Threads: any.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "api/cluster_network.h"
#include "api/types.h"

namespace skiff::apiserver {

// Afterwards `spec` names each family in which the Service needs a ClusterIP. An update to
// SingleStack drops the second family and its address. `old` is null for a new Service.
// kInvalidArgument: the fields contradict each other, or the cluster lacks a family.
absl::Status SettleServiceFamilies(const api::ClusterNetwork& network,
                                   const corev1::ServiceSpec* old, const std::string& name,
                                   corev1::ServiceSpec* spec);

}  // namespace skiff::apiserver
