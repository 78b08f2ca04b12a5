#include "runtime/linux/missing_limits.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/user_namespace.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

MissingFeature MissingController(const Cgroups& cgroups, const char* feature,
                                 const char* controller) {
  if (!cgroups.usable()) {
    return {feature, "no cgroup v2 is delegated to this user", kDelegateCgroupRemedy};
  }
  if (cgroups.RootIsInhabited() &&
      absl::StrContains(ReadRecord(cgroups.V2("cgroup.controllers")), controller)) {
    return {feature, absl::StrCat("the cgroup ", cgroups.V2(""), " has processes of its own"),
            "move them into a cgroup below it before Skiff starts"};
  }
  if (Rootless()) {
    return {feature, absl::StrCat("the ", controller, " controller is not delegated to this user"),
            kDelegateControllersRemedy};
  }
  return {feature, absl::StrCat("the cgroup controller ", controller, " is not available"),
          absl::StrCat("boot with cgroup_enable=", controller,
                       ", or delegate that controller to the container that runs Skiff")};
}

}  // namespace

std::vector<MissingFeature> MissingLimits(const Cgroups& cgroups) {
  const std::vector<std::string> available = cgroups.Controllers();
  std::vector<MissingFeature> out;
  for (const auto& [feature, controller] :
       {std::pair<const char*, const char*>(kCpuLimitsFeature, "cpu"),
        {kMemoryLimitsFeature, "memory"},
        {kPidLimitsFeature, "pids"}}) {
    if (absl::c_linear_search(available, controller)) continue;
    out.push_back(MissingController(cgroups, feature, controller));
  }
  return out;
}

}  // namespace skiff::runtime
