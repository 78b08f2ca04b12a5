// The Service and the Deployment of skiff::Serve, and what their state means.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "api/object.h"
#include "skiff/serve.h"

namespace skiff::sdk {

// The label of both objects and of the pods. Its value is the name.
inline constexpr char kServedLabel[] = "skiff.dev/served";

// kInvalidArgument.
absl::Status CheckServeOptions(const ServeOptions& options);
// `options` has a name.
std::string ServiceOfServe(const ServeOptions& options);
absl::StatusOr<std::string> DeploymentOfServe(const ServeOptions& options,
                                              const std::string& service_uid);

// Whether the current template's pods listen, or the workload sleeps.
bool IsServedDeploymentUp(const api::Object& deployment);
// Returns an error if the pod will not start without a change.
absl::Status CheckServedPod(const corev1::Pod& pod);

}  // namespace skiff::sdk
