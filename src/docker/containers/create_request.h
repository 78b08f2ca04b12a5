// Turns the body of POST /containers/create into a container's record and its pod.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "docker/containers/container.h"
#include "docker/http/json.h"

namespace skiff::docker {

// Sets the settings of `record`, merged with `image_config`, the member "config" of the image's
// configuration. Its `id` must be set. kInvalidArgument names a setting that is malformed or that
// Skiff cannot honour.
absl::Status ReadCreateRequest(const Json& body, const Json& image_config, ContainerRecord* record);

// Returns the pod for a record, without networks and mounts. Fails as ReadCreateRequest does.
absl::StatusOr<corev1::Pod> MakeContainerPod(const ContainerRecord& record,
                                             std::vector<std::string>* warnings);

// Completes the pod after ContainerHooks::Configure has chosen its network.
absl::Status FinishContainerPod(const ContainerRecord& record, corev1::Pod* pod);

}  // namespace skiff::docker
