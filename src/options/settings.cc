#include "options/settings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "options/values.h"

namespace skiff::options {
namespace {

// What `name` means among the built-in runtimes and the options' own, of which it comes first.
absl::StatusOr<RuntimeKind> ChooseRuntime(const std::string& name,
                                          std::vector<CustomRuntime>* own) {
  if (name == "linux") return RuntimeKind::kLinux;
  if (name == "process") return RuntimeKind::kProcess;
  if (name == "fake") return RuntimeKind::kFake;
  std::string known = "linux, process, fake";
  for (auto it = own->begin(); it != own->end(); ++it) {
    if (it->name == name) {
      std::rotate(own->begin(), it, it + 1);
      return RuntimeKind::kCustom;
    }
    absl::StrAppend(&known, ", ", it->name);
  }
  return absl::InvalidArgumentError(
      absl::StrCat("option runtime: \"", name, "\" is not one of ", known));
}

absl::Status CheckAllApply(const Settings& settings, Roles roles, const char* what) {
  for (const Option* option : settings.set_by_name) {
    if ((option->roles & roles) != 0) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("option ", option->name, ": it does not apply to ", what));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ClusterOptions> ClusterOptionsOf(const Settings& settings) {
  SKIFF_RETURN_IF_ERROR(CheckAllApply(settings, kCluster, "a cluster"));
  if (settings.clock != "real" && settings.clock != "virtual") {
    return absl::InvalidArgumentError(
        absl::StrCat("option clock: \"", settings.clock, "\" is not one of real, virtual"));
  }
  ClusterOptions out = settings.options;
  out.clock = settings.clock == "virtual" ? ClockKind::kVirtual : ClockKind::kReal;
  SKIFF_ASSIGN_OR_RETURN(out.runtime, ChooseRuntime(settings.runtime, &out.extensions.runtimes));
  return out;
}

absl::StatusOr<WorkerOptions> WorkerOptionsOf(const Settings& settings) {
  SKIFF_RETURN_IF_ERROR(CheckAllApply(settings, kWorker, "a worker"));
  WorkerOptions out = settings.worker;
  if (out.certificate_lifetime < absl::ZeroDuration() ||
      out.certificate_lifetime == absl::InfiniteDuration()) {
    return absl::InvalidArgumentError(
        "option certificate_lifetime: it must not be negative or infinite");
  }
  for (const Option* option : OptionsFor(kWorker)) {
    if (const auto copy = option->field.copy_to_worker) copy(settings.options, &out);
  }
  out.log = settings.options.log;
  std::vector<CustomRuntime> none;
  SKIFF_ASSIGN_OR_RETURN(out.runtime, ChooseRuntime(settings.runtime, &none));
  return out;
}

}  // namespace skiff::options
