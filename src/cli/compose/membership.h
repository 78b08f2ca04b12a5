// Which of a project's objects in the cluster belong to the files that were loaded. Several Compose
// files may share a project, and a command on one must leave the objects of the others alone.
//
// Threads: any; pure.
#pragma once

#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "cli/compose/project.h"

namespace skiff::cli::compose {

// All are names of objects.
struct Membership {
  std::set<std::string> enabled;   // Services.
  std::set<std::string> disabled;  // Services whose profiles are not enabled.
  std::set<std::string> volumes;  // Those that an enabled service mounts, unless they are external.
  std::set<std::string> external;  // As "KIND/NAME". The project may have made them earlier.

  bool IsOrphan(const std::string& service) const {
    return !enabled.contains(service) && !disabled.contains(service);
  }
};

// Unlike the conversion, this needs none of the files and variables that the services refer to.
absl::StatusOr<Membership> MembershipOf(const Project& project);

}  // namespace skiff::cli::compose
