// Explains which resource limits a host does not enforce.
//
// Threads: any; reads a few files.
#pragma once

#include <vector>

#include "base/missing_feature.h"
#include "runtime/linux/cgroup.h"

namespace skiff::runtime {

// `cgroups` has been prepared.
std::vector<MissingFeature> MissingLimits(const Cgroups& cgroups);

inline constexpr char kDelegateCgroupRemedy[] =
    "start Skiff with `systemd-run --user --scope -p Delegate=yes`, or from a unit with "
    "Delegate=yes";
inline constexpr char kDelegateControllersRemedy[] =
    "put `Delegate=cpu memory pids` under [Service] in "
    "/etc/systemd/system/user@.service.d/delegate.conf, and log in again";

}  // namespace skiff::runtime
