// The Pod Security Standards of Kubernetes v1.37, as they were in each version before it: what a
// pod may not do.
//
//   const SecurityStandard standard{SecurityLevel::kBaseline};
//   Violations found = FindViolations(standard, pod.metadata(), pod.spec());
//   if (!found.empty()) … "violates PodSecurity \"baseline:latest\": " + DetailsOf(found)
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "api/types.h"

namespace skiff::apiserver {

enum class SecurityLevel { kPrivileged, kBaseline, kRestricted };  // Each asks for more.

struct SecurityStandard {
  static constexpr int kLatest = -1;
  SecurityLevel level = SecurityLevel::kPrivileged;
  int minor = kLatest;  // Of Kubernetes 1.x, whose standards these are.

  std::string ToString() const;  // "restricted:v1.24"
  friend bool operator==(const SecurityStandard&, const SecurityStandard&) = default;
};

struct Violation {
  std::string reason;  // "hostPort"
  std::string detail;  // `container "web" uses hostPort 80`
};
using Violations = std::vector<Violation>;

Violations FindViolations(const SecurityStandard& standard, const metav1::ObjectMeta& meta,
                          const corev1::PodSpec& spec);

// "privileged, hostPort" and `privileged (container "web" must …), hostPort (…)`.
std::string ReasonsOf(const Violations& violations);
std::string DetailsOf(const Violations& violations);

}  // namespace skiff::apiserver
