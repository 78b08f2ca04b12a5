#include "docker/containers/host_config.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "api/on_demand.h"
#include "base/missing_feature.h"
#include "base/status.h"
#include "docker/containers/container_record.h"
#include "docker/http/errors.h"
#include "runtime/sysctls.h"

namespace skiff::docker {
namespace {

// The settings that ContainerHooks::Configure reads and checks.
constexpr const char* kOfHooks[] = {"Binds",           "Mounts",    "Tmpfs",       "VolumesFrom",
                                    "VolumeDriver",    "ShmSize",   "NetworkMode", "PortBindings",
                                    "PublishAllPorts", "Links",     "Dns",         "DnsOptions",
                                    "DnsSearch",       "ExtraHosts"};

const Json& Defaults() {
  static const Json& kDefaults = *new Json(*Json::Parse(R"({
    "Binds": null, "ContainerIDFile": "", "LogConfig": {"Type": "json-file", "Config": {}},
    "NetworkMode": "default", "PortBindings": {},
    "RestartPolicy": {"Name": "no", "MaximumRetryCount": 0}, "AutoRemove": false,
    "VolumeDriver": "", "VolumesFrom": null, "ConsoleSize": [0, 0], "CapAdd": null,
    "CapDrop": null, "CgroupnsMode": "private", "Dns": null, "DnsOptions": null,
    "DnsSearch": null, "ExtraHosts": null, "GroupAdd": null, "IpcMode": "private", "Cgroup": "",
    "Links": null, "OomScoreAdj": 0, "PidMode": "", "Privileged": false,
    "PublishAllPorts": false, "ReadonlyRootfs": false, "SecurityOpt": null, "UTSMode": "",
    "UsernsMode": "", "ShmSize": 67108864, "Runtime": "runc", "Isolation": "", "CpuShares": 0,
    "Memory": 0, "NanoCpus": 0, "CgroupParent": "", "BlkioWeight": 0, "CpuPeriod": 0,
    "CpuQuota": 0, "CpuRealtimePeriod": 0, "CpuRealtimeRuntime": 0, "CpusetCpus": "",
    "CpusetMems": "", "Devices": null, "DeviceCgroupRules": null, "DeviceRequests": null,
    "MemoryReservation": 0, "MemorySwap": 0, "MemorySwappiness": null, "OomKillDisable": false,
    "PidsLimit": null, "Ulimits": null, "MaskedPaths": null, "ReadonlyPaths": null,
    "Mounts": null, "Tmpfs": null, "Sysctls": null, "Init": null})"));
  return kDefaults;
}

void SetAnnotation(corev1::Pod* pod, const char* key, const std::string& value) {
  if (!value.empty()) (*pod->mutable_metadata()->mutable_annotations())[key] = value;
}

// Returns the setting, which must be empty or one of `allowed`.
std::string OneOf(Settings& host, const char* name, std::initializer_list<const char*> allowed) {
  const std::string value = host.String(name);
  if (!absl::c_linear_search(allowed, value)) {
    host.Refuse(name, absl::StrCat("it may be ", absl::StrJoin(allowed, " or ")));
  }
  return value;
}

int64_t NotNegative(Settings& host, const char* name) {
  const int64_t value = host.Int(name);
  if (value < 0) host.Invalid(name, "it is negative");
  return std::max<int64_t>(value, 0);
}

void ApplyMemory(Settings& host, corev1::ResourceRequirements* resources,
                 std::vector<std::string>* warnings) {
  constexpr int64_t kLeastMemory = 6 << 20;
  const int64_t limit = NotNegative(host, "Memory");
  const int64_t reserved = NotNegative(host, "MemoryReservation");
  if (limit > 0 && limit < kLeastMemory) host.Invalid("Memory", "the minimum limit is 6MB");
  if (limit > 0 && reserved > limit) host.Invalid("MemoryReservation", "it is above Memory");
  if (limit > 0) (*resources->mutable_limits())["memory"].set_string(absl::StrCat(limit));
  // Without a request, the scheduler would reserve the whole limit.
  if (limit > 0 || reserved > 0) {
    (*resources->mutable_requests())["memory"].set_string(absl::StrCat(reserved));
  }
  const int64_t with_swap = host.Int("MemorySwap");
  if (with_swap > 0 && (limit == 0 || with_swap < limit)) {
    host.Invalid("MemorySwap", "it needs Memory, and must not be less");
  }
  if (limit > 0 && (with_swap < 0 || with_swap > limit)) {
    warnings->push_back("MemorySwap: a container with a memory limit gets no swap in Skiff");
  }
  if (host.OptionalInt("MemorySwappiness").value_or(-1) != -1 && limit == 0) {
    host.Invalid("MemorySwappiness", "Skiff cannot set it; with Memory, a container has no swap");
  }
}

void ApplyCpu(Settings& host, corev1::ResourceRequirements* resources) {
  constexpr int64_t kDefaultPeriod = 100'000;
  constexpr int64_t kMostShares = 262'144;
  const int64_t nanos = NotNegative(host, "NanoCpus");
  const int64_t quota = std::min<int64_t>(host.Int("CpuQuota"), INT64_MAX / 1000);
  const int64_t period = NotNegative(host, "CpuPeriod");
  if (nanos > 0 && quota > 0) host.Invalid("NanoCpus", "it conflicts with CpuQuota");
  int64_t limit = 0;  // Thousandths of a CPU.
  if (nanos > 0) limit = std::max<int64_t>(nanos / 1'000'000, 1);
  if (quota > 0)
    limit = std::max<int64_t>(quota * 1000 / (period > 0 ? period : kDefaultPeriod), 1);
  // There is always a request: a pod without one could not be given limits later.
  int64_t request =
      std::clamp<int64_t>(NotNegative(host, "CpuShares"), 2, kMostShares) * 1000 / 1024;
  if (limit > 0) {
    (*resources->mutable_limits())["cpu"].set_string(absl::StrCat(limit, "m"));
    request = std::min(request, limit);
  }
  (*resources->mutable_requests())["cpu"].set_string(absl::StrCat(request, "m"));
}

void ApplyProcessLimits(Settings& host, corev1::Pod* pod) {
  if (const int64_t pids = host.Int("PidsLimit"); pids > 0) {
    if (pids < 4) host.Invalid("PidsLimit", "the minimum is 4, as Skiff's own processes may count");
    SetAnnotation(pod, api::kPidsLimitAnnotation, absl::StrCat(pids));
  }
  std::vector<std::string> ulimits;
  for (Settings& limit : host.Objects("Ulimits")) {
    ulimits.push_back(
        absl::StrCat(limit.String("Name"), "=", limit.Int("Soft"), ":", limit.Int("Hard")));
  }
  SetAnnotation(pod, api::kUlimitsAnnotation, absl::StrJoin(ulimits, ","));
}

void ApplySecurityOptions(Settings& host, corev1::SecurityContext* security) {
  for (const std::string& given : host.Strings("SecurityOpt")) {
    const std::string option = absl::StrReplaceAll(given, {{":", "="}});
    if (option == "no-new-privileges" || option == "no-new-privileges=true") {
      if (security->privileged()) host.Refuse("SecurityOpt", "no-new-privileges with Privileged");
      security->set_allow_privilege_escalation(false);
    } else if (option == "seccomp=unconfined") {
      security->mutable_seccomp_profile()->set_type("Unconfined");
    } else if (option != "no-new-privileges=false" && option != "seccomp=builtin" &&
               option != "apparmor=unconfined" && option != "label=disable") {
      host.Refuse("SecurityOpt", absl::StrCat("the option ", given.substr(0, 40)));
    }
  }
  for (const char* name : {"MaskedPaths", "ReadonlyPaths"}) {
    if (host.Has(name)) host.Invalid(name, "Skiff cannot change these paths; use Privileged");
  }
}

void ApplyPrivileges(Settings& host, corev1::Pod* pod) {
  corev1::SecurityContext* security =
      pod->mutable_spec()->mutable_containers(0)->mutable_security_context();
  if (host.Bool("Privileged")) security->set_privileged(true);
  if (host.Bool("ReadonlyRootfs")) security->set_read_only_root_filesystem(true);
  const auto capability = [](const std::string& name) {
    return std::string(absl::StripPrefix(absl::AsciiStrToUpper(name), "CAP_"));
  };
  for (const std::string& name : host.Strings("CapAdd")) {
    security->mutable_capabilities()->add_add(capability(name));
  }
  for (const std::string& name : host.Strings("CapDrop")) {
    security->mutable_capabilities()->add_drop(capability(name));
  }
  ApplySecurityOptions(host, security);
  std::vector<std::string> group_names;
  for (const std::string& group : host.Strings("GroupAdd")) {
    if (int64_t id = 0; absl::SimpleAtoi(group, &id)) {
      pod->mutable_spec()->mutable_security_context()->add_supplemental_groups(id);
    } else {
      group_names.push_back(group);
    }
  }
  SetAnnotation(pod, api::kGroupsAnnotation, absl::StrJoin(group_names, ","));
}

void ApplyNamespaces(Settings& host, corev1::PodSpec* spec) {
  if (OneOf(host, "PidMode", {"host"}) == "host") spec->set_host_pid(true);
  if (OneOf(host, "IpcMode", {"private", "shareable", "host"}) == "host") spec->set_host_ipc(true);
  OneOf(host, "UTSMode", {"host"});  // FinishContainerPod checks it.
  OneOf(host, "UsernsMode", {"host"});
  OneOf(host, "CgroupnsMode", {"private"});
  OneOf(host, "Isolation", {"default"});
  OneOf(host, "Runtime", {kDefaultRuntime});
  // The pod's own first process then reaps orphans, and the command gets signals as usual.
  if (host.Bool("Init") && !spec->host_pid()) spec->set_share_process_namespace(true);
  const bool host_network = host.String("NetworkMode") == "host";
  for (const auto& [name, value] : host.Map("Sysctls")) {
    const absl::Status allowed = runtime::CheckSysctl(name, value, host_network, spec->host_ipc());
    if (!allowed.ok()) host.Invalid("Sysctls", allowed.message());
    corev1::Sysctl* sysctl = spec->mutable_security_context()->add_sysctls();
    sysctl->set_name(name);
    sysctl->set_value(value);
  }
}

// Parses "10m" and the like. Returns 0 if the text is malformed.
int64_t ParseLogSize(const std::string& given) {
  const std::string lower = absl::AsciiStrToLower(given);
  absl::string_view text = absl::StripSuffix(lower, "b");
  double unit = 1;
  if (absl::ConsumeSuffix(&text, "k")) unit = 1e3;
  if (absl::ConsumeSuffix(&text, "m")) unit = 1e6;
  if (absl::ConsumeSuffix(&text, "g")) unit = 1e9;
  double number = 0;
  const bool valid = absl::SimpleAtod(text, &number) && number > 0 && number * unit < 1e18;
  return valid ? static_cast<int64_t>(number * unit) : 0;
}

absl::Status ApplyLogConfig(Settings log, corev1::Pod* pod) {
  const std::string driver = log.String("Type");
  if (driver == "none") {
    SetAnnotation(pod, api::kLogLimitsAnnotation, "none");
    return absl::OkStatus();
  }
  if (!driver.empty() && driver != "json-file" && driver != "local") {
    return absl::InvalidArgumentError(
        absl::StrCat("logger: no log driver named '", driver, "' is registered"));
  }
  Settings options = log.Object("Config");
  const std::string size = options.String("max-size");
  const std::string count = options.String("max-file");
  int64_t bytes = ParseLogSize(size);
  int files = 1;
  if (!size.empty() && bytes == 0) options.Invalid("max-size", size);
  if (!count.empty() && (!absl::SimpleAtoi(count, &files) || files < 1)) {
    options.Invalid("max-file", count);
  }
  if (bytes == 0) return absl::OkStatus();
  if (files == 1) bytes = (bytes + 1) / 2;  // A node keeps at least two files.
  SetAnnotation(pod, api::kLogLimitsAnnotation, absl::StrCat(bytes, " ", std::max(files, 2)));
  return absl::OkStatus();
}

void CheckRestartPolicy(Settings& host) {
  Settings policy = host.Object("RestartPolicy");
  const std::string name = OneOf(policy, "Name", {"no", "always", "unless-stopped", "on-failure"});
  if (NotNegative(policy, "MaximumRetryCount") > 0 && name != "on-failure") {
    policy.Invalid("MaximumRetryCount", "it can only be used with the policy on-failure");
  }
  if (host.Bool("AutoRemove") && !name.empty() && name != "no") {
    host.Invalid("AutoRemove", "it conflicts with a restart policy");
  }
}

// Gives the members of `object` the spelling that they have in `known`, and drops null ones.
Json Respell(const Json& object, const Json& known) {
  Json out = Json::Object();
  for (const auto& [name, value] : object.entries()) {
    if (value.is_null()) continue;
    const auto found =
        absl::c_find_if(known.entries(), [&, &name = name](const Json::Entry& entry) {
          return absl::EqualsIgnoreCase(entry.first, name);
        });
    if (found == known.entries().end()) {
      out.Member(name) = value;
    } else {
      const bool is_nested = value.is_object() && !found->second.entries().empty();
      out.Member(found->first) = is_nested ? Respell(value, found->second) : value;
    }
  }
  return out;
}

Json WithDefaults(const Json& object, const Json& defaults) {
  Json out = defaults;
  for (const auto& [name, value] : object.entries()) {
    Json& member = out.Member(name);
    if (value.is_object() && !member.entries().empty()) {
      member = WithDefaults(value, member);
    } else if (member.is_null() || !IsZeroValue(value) || value.is_object()) {
      member = value;
    }
  }
  return out;
}

}  // namespace

absl::StatusOr<Json> CanonicalHostConfig(const Json& given) {
  if (!given.is_null() && !given.is_object()) {
    return absl::InvalidArgumentError("invalid HostConfig: expected an object");
  }
  return Respell(given, Defaults());
}

Json FullHostConfig(const Json& host_config) { return WithDefaults(host_config, Defaults()); }

absl::Status ApplyHostConfig(const Json& host_config, corev1::Pod* pod,
                             std::vector<std::string>* warnings) {
  const Json request = JsonObject({{"HostConfig", host_config}});
  Settings body(request);
  Settings host = body.Object("HostConfig");
  for (const char* name : kOfHooks) host.Raw(name);
  host.String("ContainerIDFile");  // The client writes that file.
  host.Raw("ConsoleSize");         // It is applied when the container starts.
  corev1::ResourceRequirements* resources =
      pod->mutable_spec()->mutable_containers(0)->mutable_resources();
  ApplyMemory(host, resources, warnings);
  ApplyCpu(host, resources);
  ApplyProcessLimits(host, pod);
  ApplyPrivileges(host, pod);
  ApplyNamespaces(host, pod->mutable_spec());
  CheckRestartPolicy(host);
  SKIFF_RETURN_IF_ERROR(ApplyLogConfig(host.Object("LogConfig"), pod));
  return body.Finish();
}

absl::Status CheckHostLimitations(const Json& host_config,
                                  const std::vector<HostLimitation>& limitations,
                                  std::vector<std::string>* warnings) {
  constexpr std::pair<const char*, const char*> kNeeds[] = {{"Memory", kMemoryLimitsFeature},
                                                            {"NanoCpus", kCpuLimitsFeature},
                                                            {"CpuQuota", kCpuLimitsFeature},
                                                            {"CpuShares", kCpuLimitsFeature},
                                                            {"PidsLimit", kPidLimitsFeature}};
  for (const HostLimitation& limitation : limitations) {
    const std::string why = absl::StrCat(limitation.detail, "; to fix it: ", limitation.remedy);
    for (const auto& [setting, feature] : kNeeds) {
      if (limitation.feature == feature && IntOf(host_config, setting) > 0) {
        return Unsupported(absl::StrCat("HostConfig.", setting), why);
      }
    }
    // As with Docker without root, the privileges hold within the user namespace.
    if (limitation.feature == kPrivilegedFeature && MemberOf(host_config, "Privileged").boolean()) {
      warnings->push_back("Privileged: " + why);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Json> UpdateHostConfig(const Json& host_config, const Json& request) {
  Settings changes(request);
  Json out = host_config;
  for (const char* name : {"Memory", "MemoryReservation", "MemorySwap", "NanoCpus", "CpuQuota",
                           "CpuPeriod", "CpuShares"}) {
    if (const int64_t value = changes.Int(name); value != 0) out.Member(name) = ToJson(value);
  }
  if (IntOf(out, "CpuQuota") < 0 && IntOf(host_config, "CpuQuota") > 0) {
    changes.Invalid("CpuQuota", "Skiff cannot remove a limit; raise it instead");
  }
  const std::optional<int64_t> pids = changes.OptionalInt("PidsLimit");
  if (pids && std::max<int64_t>(*pids, 0) != std::max<int64_t>(IntOf(out, "PidsLimit"), 0)) {
    changes.Invalid("PidsLimit", "Skiff cannot change it after the container is created");
  }
  Settings policy = changes.Object("RestartPolicy");
  const int64_t retries = policy.Int("MaximumRetryCount");
  if (const std::string name = policy.String("Name"); !name.empty()) {
    out.Member("RestartPolicy") = JsonObject({{"Name", name}, {"MaximumRetryCount", retries}});
  }
  SKIFF_RETURN_IF_ERROR(changes.Finish());
  return out;
}

}  // namespace skiff::docker
