// The processor architecture of this program, as Kubernetes and OCI images name it.
#pragma once

namespace skiff {

#if defined(__x86_64__)
inline constexpr char kArchitecture[] = "amd64";
#elif defined(__aarch64__)
inline constexpr char kArchitecture[] = "arm64";
#else
#error "Add this architecture's GOARCH name"
#endif

}  // namespace skiff
