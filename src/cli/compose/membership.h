// Which of a project's objects in the cluster belong to the files that were loaded. Several Compose
// files may share a project, and a command on one must leave the objects of the others alone.
//
// Threads: any; pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "cli/compose/field.h"
#include "cli/compose/project.h"

namespace skiff::cli::compose {

// The items and keys are names of objects.
struct Membership {
  std::set<std::string> enabled;                 // Services.
  std::set<std::string> disabled;                // Services whose profiles are not enabled.
  std::map<std::string, std::string> own_names;  // The enabled services' names in the files.
  // The claims that an enabled service mounts, unless they are external, with VolumeNameOf each.
  std::map<std::string, std::string> volumes;
  // Those of the claims whose names may stand for another volume, as db-data does for db_data.
  std::set<std::string> ambiguous;
  std::set<std::string> external;  // As "KIND/NAME". The project may have made them earlier.

  bool IsOrphan(const std::string& service) const {
    return !enabled.contains(service) && !disabled.contains(service);
  }
};

// The name that Docker would give a volume: its `name`, or else PROJECT_KEY.
std::string VolumeNameOf(const Field& definition, const Project& project);

// Unlike the conversion, this needs none of the files and variables that the services refer to.
absl::StatusOr<Membership> MembershipOf(const Project& project);

}  // namespace skiff::cli::compose
