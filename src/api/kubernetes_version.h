// The version of Kubernetes that Skiff reports. tools/api_tables/README.md lists the steps of a
// move to another one.
#pragma once

namespace skiff::api {

inline constexpr int kKubernetesMinor = 37;
inline constexpr char kKubernetesVersion[] = "v1.37.0";
inline constexpr char kProbeUserAgent[] = "kube-probe/1.37";
inline constexpr char kLifecycleUserAgent[] = "kube-lifecycle/1.37";

}  // namespace skiff::api
