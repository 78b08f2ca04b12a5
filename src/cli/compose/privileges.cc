// The user, capabilities, namespaces and security options of a Compose service. A key that would
// confine the container further is honoured or is an error.
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "cli/compose/parts.h"

namespace skiff::cli::compose {
namespace {

corev1::SecurityContext* SecurityOf(corev1::PodTemplateSpec* pod) {
  return pod->mutable_spec()->mutable_containers(0)->mutable_security_context();
}

// Nothing for a name that the node must look up in the image.
std::optional<int32_t> NumericId(const Field& field, absl::string_view text) {
  int32_t id = 0;
  if (text == "root" || (absl::SimpleAtoi(text, &id) && id >= 0)) return id;
  if (text.find_first_not_of("+-0123456789") == absl::string_view::npos ||
      text.find_first_of(":, \t\n") != absl::string_view::npos) {
    field.Fail("expected a name, or a number from 0 to 2147483647");
  }
  return std::nullopt;
}

void ConvertUser(const Field& field, corev1::PodTemplateSpec* pod) {
  const std::string text(absl::StripSuffix(field.Text(), ":"));
  if (text.empty()) return;
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits(':', 1));
  // Docker takes ":GROUP" for root with that group.
  const std::optional<int32_t> user = parts.first.empty() ? 0 : NumericId(field, parts.first);
  const int32_t group = parts.second.empty() ? -1 : NumericId(field, parts.second).value_or(-1);
  if (user) SecurityOf(pod)->set_run_as_user(*user);
  if (group >= 0) SecurityOf(pod)->set_run_as_group(group);
  if (!user || (group < 0 && !parts.second.empty())) {
    SetAnnotation(
        api::kUserAnnotation,
        absl::StrCat(user ? absl::StrCat(*user) : parts.first, parts.second.empty() ? "" : ":",
                     group >= 0 ? absl::StrCat(group) : parts.second),
        pod);
  }
  // A node that does not know the annotation then refuses to run the container as root.
  if (!user) SecurityOf(pod)->set_run_as_non_root(true);
}

void ConvertGroups(const Field& groups, corev1::PodTemplateSpec* pod) {
  std::vector<std::string> names;
  for (const Field& group : groups.Items()) {
    if (const std::optional<int32_t> id = NumericId(group, group.Text())) {
      pod->mutable_spec()->mutable_security_context()->add_supplemental_groups(*id);
    } else {
      names.push_back(group.Text());
    }
  }
  if (!names.empty()) SetAnnotation(api::kGroupsAnnotation, absl::StrJoin(names, ","), pod);
}

void ConvertSecurityOption(const Field& option, bool privileged, corev1::PodTemplateSpec* pod) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(option.Text(), absl::MaxSplits(absl::ByAnyChar(":="), 1));
  const auto& [name, value] = parts;
  if (bool on = true;
      name == "no-new-privileges" && (value.empty() || absl::SimpleAtob(value, &on))) {
    if (on && privileged) return option.Fail("it cannot be combined with `privileged`");
    if (on) SecurityOf(pod)->set_allow_privilege_escalation(false);
  } else if (name == "seccomp" && value == "unconfined") {
    SecurityOf(pod)->mutable_seccomp_profile()->set_type("Unconfined");
  } else if (name == "systempaths" || name == "writable-cgroups") {
    option.Warn("it is not supported, and is ignored");
  } else if (!(name == "apparmor" && value == "unconfined") &&
             !(name == "label" && value == "disable") &&
             !(name == "seccomp" && value == "builtin")) {
    option.Fail("Skiff cannot apply this option; remove it to run the service without it");
  }
}

// Fails unless the key is absent or has one of the values, which are all that Skiff can honour.
std::string OneOf(const Field& field, const std::set<std::string>& values) {
  std::string text = field.Text();
  if (!text.empty() && !values.contains(text)) {
    field.Fail(absl::StrCat("\"", text, "\" is not supported, only ", absl::StrJoin(values, ", ")));
  }
  return text;
}

void ConvertNamespaces(const Field& service, corev1::PodSpec* spec) {
  if (OneOf(service["pid"], {"host"}) == "host") spec->set_host_pid(true);
  if (OneOf(service["ipc"], {"host", "private", "shareable"}) == "host") spec->set_host_ipc(true);
  // The pod's shim is then process 1, and reaps orphans as an init process does.
  if (service["init"].Bool() && !spec->host_pid()) spec->set_share_process_namespace(true);
  OneOf(service["userns_mode"], {"host"});
  OneOf(service["isolation"], {"default", "process"});
  if (OneOf(service["cgroup"], {"host", "private"}) == "host") {
    service["cgroup"].Warn("the container gets its own cgroup namespace");
  }
  if (OneOf(service["runtime"], {"crun", "nvidia", "runc"}) == "nvidia") {
    service["runtime"].Warn("the container gets no GPU");
  }
}

// Most files raise ulimits, and Skiff's own then apply. These values lower what Docker gives.
bool IsLoweredUlimit(const std::string& name, const Field& limit) {
  constexpr int64_t kUsualCount = 1024;
  int64_t hard = 0;
  if (!absl::SimpleAtoi((limit.is_mapping() ? limit["hard"] : limit).Text(), &hard) || hard < 0) {
    return false;
  }
  if (name == "nproc" || name == "nofile") return hard < kUsualCount;
  return name == "as" || name == "cpu" || name == "data" || name == "fsize";
}

}  // namespace

void RejectUnenforcedLimits(const Field& service) {
  const auto reject = [](const Field& field, absl::string_view remedy) {
    field.Fail(absl::StrCat("Skiff cannot enforce this limit; ", remedy));
  };
  if (!service["cpuset"].Text().empty()) reject(service["cpuset"], "use `cpus`");
  if (!service["cgroup_parent"].Text().empty()) {
    reject(service["cgroup_parent"], "use `cpus`, `mem_limit` and `pids_limit`");
  }
  for (const char* key :
       {"device_read_bps", "device_read_iops", "device_write_bps", "device_write_iops"}) {
    const Field rates = service["blkio_config"][key];
    if (!rates.Items().empty()) reject(rates, "remove it to run the service without it");
  }
  const Field ulimits = service["ulimits"];
  for (const Field& limit : ulimits.Entries()) {
    if (!IsLoweredUlimit(limit.key(), limit)) continue;
    reject(limit, "use `pids_limit` or `mem_limit`, or call ulimit in the command");
  }
  if (ulimits) ulimits.Warn("this key is not supported, and is ignored");
}

void ConvertPrivileges(const Field& service, corev1::PodTemplateSpec* pod) {
  ConvertUser(service["user"], pod);
  ConvertGroups(service["group_add"], pod);
  ConvertNamespaces(service, pod->mutable_spec());
  const auto capability = [](const Field& name) {
    return std::string(absl::StripPrefix(absl::AsciiStrToUpper(name.Text()), "CAP_"));
  };
  const bool privileged = service["privileged"].Bool();
  if (privileged) SecurityOf(pod)->set_privileged(true);
  if (service["read_only"].Bool()) SecurityOf(pod)->set_read_only_root_filesystem(true);
  for (const Field& name : service["cap_add"].Items()) {
    SecurityOf(pod)->mutable_capabilities()->add_add(capability(name));
  }
  for (const Field& name : service["cap_drop"].Items()) {
    SecurityOf(pod)->mutable_capabilities()->add_drop(capability(name));
  }
  for (const Field& option : service["security_opt"].Items()) {
    ConvertSecurityOption(option, privileged, pod);
  }
}

}  // namespace skiff::cli::compose
