#include "runtime/rootless/prerequisites.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "runtime/linux/cgroup.h"
#include "runtime/linux/missing_limits.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

CheckResult CheckDelegatedCgroup() {
  const auto cgroups = Cgroups::Detect();
  const std::string name = "resource limits";
  if (!cgroups.ok() || !cgroups->usable()) {
    return {name, false,
            "no cgroup v2 is delegated to this user, so CPU and memory limits are not enforced and "
            "usage is not measured",
            kDelegateCgroupRemedy};
  }
  const std::vector<std::string> controllers = cgroups->Controllers();
  const std::string found = controllers.empty() ? "none" : absl::StrJoin(controllers, ", ");
  if (controllers.size() == 3) return {name, true, "a delegated cgroup with " + found, ""};
  return {name, false,
          "only the limits of delegated cgroup v2 controllers are enforced, which are: " + found,
          kDelegateControllersRemedy};
}

}  // namespace

std::vector<CheckResult> CheckRootlessHost() {
  std::vector<CheckResult> out;
  const auto space = OpenUserNamespace();
  if (!space.ok()) {
    out.push_back({"user namespaces", false,
                   absl::StrCat("containers cannot run, and process pods have no volumes: ",
                                space.status().message()),
                   UserNamespaceRemedy()});
  } else {
    out.push_back({"user namespaces", true, absl::StrCat("rootless as user ", geteuid()), ""});
    if (const int64_t count = (*space)->ids - 1; count > 0) {
      out.push_back({"subordinate IDs", true, absl::StrCat(count, " users and groups"), ""});
    } else {
      out.push_back({"subordinate IDs", false,
                     "the user has no subordinate IDs, so all files of a container have one owner, "
                     "and programs that change owners or switch users fail",
                     SubordinateIdsRemedy()});
    }
  }
  out.push_back(CheckDelegatedCgroup());
  return out;
}

}  // namespace skiff::runtime
