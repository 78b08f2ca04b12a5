// A container's HostConfig, except for its networks, ports and mounts: limits, privileges,
// namespaces, the log and the restart policy.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/types.h"
#include "docker/http/json.h"
#include "skiff/cluster.h"

namespace skiff::docker {

// The name by which clients ask for the default runtime.
inline constexpr char kDefaultRuntime[] = "runc";

// Returns the form that is stored: names in the API's own case, and no null members.
absl::StatusOr<Json> CanonicalHostConfig(const Json& given);
// Returns the form that inspect shows, with every default.
Json FullHostConfig(const Json& host_config);

// Sets the fields and annotations of a pod that has its container. kInvalidArgument names a setting
// that is malformed or that Skiff cannot honour.
absl::Status ApplyHostConfig(const Json& host_config, corev1::Pod* pod,
                             std::vector<std::string>* warnings);

// Refuses the limits that a host with these limitations would not enforce.
absl::Status CheckHostLimitations(const Json& host_config,
                                  const std::vector<HostLimitation>& limitations,
                                  std::vector<std::string>* warnings);

// Returns `host_config` with the changes of an update request. Fails as ApplyHostConfig does.
absl::StatusOr<Json> UpdateHostConfig(const Json& host_config, const Json& request);

}  // namespace skiff::docker
