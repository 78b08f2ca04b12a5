#include "runtime/linux/container_script.h"

#include <glob.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/linux/capabilities.h"
#include "runtime/linux/hook_steps.h"
#include "runtime/linux/image_mounts.h"
#include "runtime/linux/input_steps.h"
#include "runtime/linux/mount_points.h"
#include "runtime/linux/mounts.h"
#include "runtime/linux/overlay.h"
#include "runtime/linux/pod_users.h"
#include "runtime/linux/session_launch.h"
#include "runtime/rootless/launch.h"
#include "runtime/rootless/mount_flags.h"
#include "runtime/sysctls.h"

namespace skiff::runtime {
namespace {

constexpr char kDefaultPath[] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

// What Kubernetes hides of /proc and /sys, or shows read-only (its procMount Default).
constexpr const char* kMasked[] = {"/proc/acpi",
                                   "/proc/asound",
                                   "/proc/interrupts",
                                   "/proc/kcore",
                                   "/proc/keys",
                                   "/proc/latency_stats",
                                   "/proc/sched_debug",
                                   "/proc/scsi",
                                   "/proc/timer_list",
                                   "/proc/timer_stats",
                                   "/sys/devices/virtual/powercap",
                                   "/sys/firmware"};
constexpr const char* kReadOnly[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                     "/proc/sysrq-trigger"};

struct DeviceNode {
  const char* path;
  unsigned major;
  unsigned minor;
};
constexpr DeviceNode kDevices[] = {{"/dev/null", 1, 3},    {"/dev/zero", 1, 5},
                                   {"/dev/full", 1, 7},    {"/dev/random", 1, 8},
                                   {"/dev/urandom", 1, 9}, {"/dev/tty", 5, 0}};

std::string Flags(unsigned long flags) { return absl::StrCat(flags); }

// The root of an overlay has the mode of its upper directory, which Skiff's umask must not narrow.
absl::Status MakeUpperDirectory(const std::string& dir) {
  const std::string upper = dir + "/upper";
  if ((mkdir(upper.c_str(), 0755) != 0 && errno != EEXIST) || chmod(upper.c_str(), 0755) != 0) {
    return ErrnoStatus(errno, upper);
  }
  return absl::OkStatus();
}

void MaskKernelPaths(Script* script) {
  for (const char* path : kMasked) script->Step({"mask", path});
  glob_t found{};
  if (glob("/sys/devices/system/cpu/cpu[0-9]*/thermal_throttle", 0, nullptr, &found) == 0) {
    for (size_t i = 0; i < found.gl_pathc; ++i) script->Step({"mask", found.gl_pathv[i]});
  }
  globfree(&found);
  for (const char* path : kReadOnly) script->Step({"readonly", path});
}

bool HasMountAt(const std::vector<PlannedMount>& mounts, absl::string_view target) {
  return std::any_of(mounts.begin(), mounts.end(),
                     [&](const PlannedMount& each) { return each.mount.target == target; });
}

void AddKernelFilesystems(const PodSpec& pod, const ContainerSpec& container,
                          const ContainerPlace& place, const std::vector<PlannedMount>& mounts,
                          Script* script) {
  for (const char* path : {"/proc", "/sys", "/dev"}) script->Step({"mkdir", path});
  const std::string safe = Flags(MS_NOSUID | MS_NODEV | MS_NOEXEC);
  const std::string kernel =
      Flags(MS_NOSUID | MS_NODEV | MS_NOEXEC | (container.privileged ? 0 : MS_RDONLY));
  script->Step({"mount", "proc", "/proc", "proc", safe, ""});
  script->Step({"mount", "sysfs", "/sys", "sysfs", kernel, ""});
  for (const Cgroups::View& view : place.cgroup_views) {
    if (view.type == "symlink") {
      script->Step({"symlink", view.data, view.target});
      continue;
    }
    script->Step({"mount", view.type, view.target, view.type, view.type == "tmpfs" ? safe : kernel,
                  view.data});
  }
  // The tmpfs that holds the mounts of several hierarchies.
  if (place.cgroup_views.size() > 1 && !container.privileged) {
    script->Step({"remount-ro", place.cgroup_views.front().target});
  }
  script->Step(
      {"mount", "tmpfs", "/dev", "tmpfs", Flags(MS_NOSUID | MS_STRICTATIME), "mode=755,size=64m"});
  for (const DeviceNode& device : kDevices) {
    script->Step({"device", device.path, absl::StrCat(makedev(device.major, device.minor))});
  }
  if (pod.user_namespace) {
    script->Step({"mkdir", "/dev/pts"}).Step({"pod-devpts"});
  } else {
    script->Step({"mount", "devpts", "/dev/pts", "devpts", Flags(MS_NOSUID | MS_NOEXEC),
                  "newinstance,ptmxmode=0666,mode=0620,gid=5"});
  }
  if (!HasMountAt(mounts, "/dev/shm")) {
    script->Step({"mount", "shm", "/dev/shm", "tmpfs", safe, "mode=1777,size=64m"});
  }
  script->Step({"mount", "mqueue", "/dev/mqueue", "mqueue", safe, ""});
  script->Step({"symlink", "pts/ptmx", "/dev/ptmx"});
  script->Step({"symlink", "/proc/self/fd", "/dev/fd"});
  script->Step({"symlink", "/proc/self/fd/0", "/dev/stdin"});
  script->Step({"symlink", "/proc/self/fd/1", "/dev/stdout"});
  script->Step({"symlink", "/proc/self/fd/2", "/dev/stderr"});
  if (access("/proc/kcore", F_OK) == 0) script->Step({"symlink", "/proc/kcore", "/dev/core"});
  for (const Device& device : container.devices) {
    script->Step({"node", device.path, absl::StrCat(device.mode), absl::StrCat(device.number),
                  absl::StrCat(device.uid), absl::StrCat(device.gid)});
  }
  if (container.privileged && place.shim_version >= 2) AddHostDevices(script);
}

void AddProcessLimits(const ContainerSpec& container, Script* script) {
  for (const ProcessLimit& limit : container.process_limits) {
    script->Step({"limit", absl::StrCat(limit.resource), absl::StrCat(limit.soft),
                  absl::StrCat(limit.hard)});
  }
}

void AddUser(const User& user, Script* script) {
  std::vector<std::string> words = {"user", absl::StrCat(user.uid), absl::StrCat(user.gid)};
  for (const int64_t group : user.groups) words.push_back(absl::StrCat(group));
  script->Step(words);
}

std::vector<std::string> Argv(const ContainerSpec& container, const Image& image) {
  // command replaces entrypoint and cmd; args alone replace cmd (Kubernetes, "Define a command").
  std::vector<std::string> argv = container.command.empty() ? image.entrypoint : container.command;
  // This is how a Dockerfile clears the entrypoint of its base image.
  if (container.command.empty() && argv.size() == 1 && argv[0].empty()) argv.clear();
  const std::vector<std::string>* rest = &container.args;
  if (rest->empty() && container.command.empty()) rest = &image.cmd;
  argv.insert(argv.end(), rest->begin(), rest->end());
  return argv;
}

// A pod on the host's network also shares the host's UTS namespace.
std::string HostnameIn(const PodSpec& pod) {
  char name[256] = "";
  return pod.host_network && gethostname(name, sizeof name - 1) == 0 ? name : pod.hostname;
}

std::string WorkingDirectory(const ContainerSpec& container, const Image& image) {
  const std::string& dir =
      container.working_dir.empty() ? image.working_dir : container.working_dir;
  return absl::StartsWith(dir, "/") ? dir : "/" + dir;
}

std::vector<std::pair<std::string, std::string>> Environment(const PodSpec& pod,
                                                             const ContainerSpec& container,
                                                             const Image& image, const User& user) {
  std::vector<std::pair<std::string, std::string>> env = {
      {"PATH", kDefaultPath}, {"HOSTNAME", HostnameIn(pod)}, {"HOME", user.home}};
  absl::flat_hash_map<std::string, size_t> places;
  for (size_t i = 0; i < env.size(); ++i) places[env[i].first] = i;
  const auto put = [&](const std::pair<std::string, std::string>& variable) {
    const auto [place, added] = places.try_emplace(variable.first, env.size());
    if (added) env.emplace_back();
    env[place->second] = variable;
  };
  if (container.tty) put({"TERM", "xterm"});
  for (const auto& variable : image.env) put(variable);
  for (const auto& variable : container.env) put(variable);
  for (auto& [name, value] : env) {
    if (name == "HOME" && value.empty()) value = user.home;
  }
  return env;
}

// A process in the pod's user namespace has no capability on the host, so it cannot enter a parent
// of the data directory that is private to another user. It starts in the pod's directory.
absl::Status OpenPodInputs(const PodSpec& pod, const ContainerSpec& container,
                           const ContainerPlace& place, Script* script) {
  if (!pod.user_namespace || container.files.dir.empty()) {
    return OpenInputs(container, place, script);
  }
  ContainerSpec nearby;
  nearby.files = container.files;
  std::error_code error;
  nearby.files.dir = std::filesystem::relative(
      container.files.dir, std::filesystem::path(place.dir).parent_path(), error);
  if (error) return ErrnoStatus(error.value(), container.files.dir);
  return OpenInputs(nearby, place, script);
}

// The steps that mount the container's file system and make it the root.
absl::Status AddRoot(const PodSpec& pod, const ContainerSpec& container,
                     const ContainerPlace& place, const ImageStore& images, const Image& image,
                     Pids pids, std::vector<PlannedMount> mounts, const Script& after_pivot,
                     const HookSteps& hooks, Script* script) {
  OpenSharedMountSources(mounts, script);
  script->Step({"slave"});
  for (const PlannedMount& each : mounts) {
    if (!Rootless() || each.mount.volume.empty()) continue;
    SKIFF_RETURN_IF_ERROR(AddRecordedMountFlags(each.mount.source, script));
  }
  script->Append(hooks.before_root.bytes());
  std::set<std::string> mapped_layers;
  std::set<std::string>* const id_mapped = pod.user_namespace ? &mapped_layers : nullptr;
  SKIFF_RETURN_IF_ERROR(AddImageMounts(images, place.dir, id_mapped, &mounts, script));
  OpenMountSources(mounts, script);
  if (pod.user_namespace) MapMountSources(mounts, script);
  if (Rootless()) OpenRootlessKernelMounts(container, pids, mounts.size(), script);
  SKIFF_RETURN_IF_ERROR(MakeUpperDirectory(place.dir));
  SKIFF_RETURN_IF_ERROR(AddOverlay(image, MountPointLayer(place.mount_points_dir, mounts),
                                   place.dir, id_mapped, script));
  script->Step({"pivot", place.dir}).Append(after_pivot.bytes());
  FillImageVolumes(mounts, container.keeps_image_volumes, script);
  if (Rootless()) {
    AttachRootlessKernelMounts(pod, container, place, mounts.size(),
                               !HasMountAt(mounts, "/dev/shm"), script);
  } else {
    AddKernelFilesystems(pod, container, place, mounts, script);
  }
  // Only a writer with the host's CAP_SYS_RESOURCE also sets the lowest value that the container
  // may choose, which would otherwise stay the shim's (proc(5)).
  if (pod.user_namespace && pids == Pids::kOwn) {
    script->Step(
        {"trywrite", "/proc/1/oom_score_adj", absl::StrCat(container.resources.oom_score_adj)});
  }
  // Volumes come last: what they hold, and where they are put, may lead any path astray.
  for (const auto& [name, value] : pod.sysctls) {
    if (!pod.user_namespace) script->Step({"write", SysctlFile(name), value});
  }
  // Without root, every pod is in a user namespace.
  const bool unmasked =
      container.privileged || (container.unmasked_proc && (pod.user_namespace || Rootless()));
  if (!unmasked) MaskKernelPaths(script);
  // Such a pod acts as the host's user, whose keyrings this file lists.
  if (unmasked && !container.privileged && Rootless()) script->Step({"mask", "/proc/keys"});
  AttachMounts(mounts, script);
  script->Append(hooks.after_mounts.bytes());
  return absl::OkStatus();
}

}  // namespace

void JoinGroups(const ContainerPlace& place, Script* script) {
  if (!place.group.empty()) script->Step({"join", place.group});
  for (const std::string& file : place.v1_tasks) script->Step({"write", file, "0"});
}

void ChooseNamespaces(const PodSpec& pod, const ContainerSpec& container, Launch* launch) {
  launch->pids = pod.host_pid                  ? Pids::kHosts
                 : pod.share_process_namespace ? Pids::kPods
                 : !container.target.empty()   ? Pids::kTargets
                                               : Pids::kOwn;
  launch->namespaces = CLONE_NEWNS | (launch->pids == Pids::kOwn ? CLONE_NEWPID : 0);
}

absl::Status AddSeccompFilter(const ContainerSpec& container, uint64_t mask,
                              SeccompFilters* filters, Script* script) {
  if (!container.seccomp_profile.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "seccompProfile.localhostProfile \"", container.seccomp_profile,
        "\": profiles from files of the node are not supported: use type RuntimeDefault, or "
        "Unconfined"));
  }
  if (!container.seccomp_unconfined && !container.privileged) {
    SKIFF_ASSIGN_OR_RETURN(const auto filter, filters->For(mask));
    script->Step({"seccomp", *filter});
  }
  return absl::OkStatus();
}

// In this order: the filter while it may still be installed without no_new_privs, then the bounding
// set, the user, and what capabilities are left.
absl::Status AddRights(const ContainerSpec& container, const std::optional<User>& user,
                       uint64_t mask, SeccompFilters* filters, Script* script) {
  if (!container.allow_privilege_escalation) script->Step({"nonewprivs"});
  SKIFF_RETURN_IF_ERROR(AddSeccompFilter(container, mask, filters, script));
  script->Step({"bounding", absl::StrCat(mask)});
  if (user) AddUser(*user, script);
  // execve clears these for a user other than root. Until then they must stay permitted: under
  // no_new_privs, file capabilities grant only what the caller had (capabilities(7)).
  script->Step({"caps", absl::StrCat(mask)});
  script->Step({"deathsig"});
  return absl::OkStatus();
}

void AddEnvironment(const std::vector<std::pair<std::string, std::string>>& env, Script* script) {
  for (const auto& [name, value] : env) script->Step({"env", absl::StrCat(name, "=", value)});
}

void AddArguments(const std::vector<std::string>& argv, Script* script) {
  if (IsSandboxInit(argv) || IsSandboxSession(argv)) {
    script->Step({IsSandboxInit(argv) ? "init" : "session-run", argv[1]});
    return;
  }
  for (const std::string& word : argv) script->Step({"arg", word});
  script->Step({"exec"});
}

absl::StatusOr<Launch> LinuxLaunch(const PodSpec& pod, const ContainerSpec& container,
                                   const ContainerPlace& place, const ImageStore& images) {
  if (!container.devices.empty() && place.shim_version < 2) {
    return absl::InvalidArgumentError(
        "the pod was started by a version of Skiff that cannot add devices: recreate the pod");
  }
  SKIFF_ASSIGN_OR_RETURN(Image image, images.Find(container.image));
  SKIFF_ASSIGN_OR_RETURN(const User user, ResolveUser(container, image));
  Launch launch;
  launch.image_id = image.id;
  launch.repository_digest = image.repository_digest;
  launch.user = user;
  launch.stop_signal = image.stop_signal;
  ChooseNamespaces(pod, container, &launch);
  SKIFF_RETURN_IF_ERROR(RecordImageNameForPool(container, images, image, place.dir));
  Script& script = launch.script;
  script.Step(
      {"trywrite", "/proc/self/oom_score_adj", absl::StrCat(container.resources.oom_score_adj)});
  JoinGroups(place, &script);
  script.Step({"unshare", absl::StrCat(CLONE_NEWCGROUP)});
  SKIFF_ASSIGN_OR_RETURN(std::vector<PlannedMount> mounts,
                         PlanMounts(pod, container, image, place.dir, place.shim_version >= 2));
  const std::string cwd = WorkingDirectory(container, image);
  SKIFF_RETURN_IF_ERROR(KeepFilesOutOfMounts(container, cwd, &mounts));
  SKIFF_RETURN_IF_ERROR(OpenPodInputs(pod, container, place, &script));
  if (pod.user_namespace) {
    SKIFF_RETURN_IF_ERROR(CheckPodUser(user));
    JoinGroups(place, &launch.root_script);
    launch.root_script.Step({"unshare", absl::StrCat(CLONE_NEWCGROUP)});
    EnterPodRoot(pod, &script);
  }
  Script inputs;
  SKIFF_ASSIGN_OR_RETURN(const auto layers, LayerImageInputs(container, place, cwd, user, &image));
  SKIFF_RETURN_IF_ERROR(PlaceImageInputs(container, place, cwd, user, layers, &inputs));
  SKIFF_ASSIGN_OR_RETURN(const HookSteps hooks, HookSteps::Prepare(pod, container, place));
  SKIFF_RETURN_IF_ERROR(
      AddRoot(pod, container, place, images, image, launch.pids, mounts,
              pod.user_namespace ? MakeMappedWorkingDir(container, place, cwd, user) : inputs,
              hooks, pod.user_namespace ? &launch.root_script : &script));
  // In a user namespace, the container's own process writes them, with the pod's IDs.
  if (pod.user_namespace) script.Append(inputs.bytes());
  script.Step({"cwd", cwd});
  if (container.read_only_root) script.Step({"remount-ro", "/"});
  if (container.tty) script.Step({"terminal"});
  if (container.tty && place.shim_version >= 2 && !HasMountAt(mounts, "/dev")) {
    script.Step({"console"});
  }
  launch.program.Step({"cwd", cwd});
  AddProcessLimits(container, &launch.program);
  SKIFF_ASSIGN_OR_RETURN(const uint64_t mask, container.privileged
                                                  ? BoundingSet()
                                                  : CapabilityMask(container.add_capabilities,
                                                                   container.drop_capabilities));
  SKIFF_RETURN_IF_ERROR(Rootless()
                            ? AddRootlessRights(container, user, mask, place, &launch.program)
                            : AddRights(container, user, mask, place.filters, &launch.program));
  AddEnvironment(Environment(pod, container, image, user), &launch.program);
  script.Append(launch.program.bytes()).Append(hooks.before_exec.bytes());
  AddArguments(Argv(container, image), &script);
  return launch;
}

}  // namespace skiff::runtime
