#include "runtime/rootless/launch.h"

#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/linux/input_steps.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_watch.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr unsigned long kRootlessMountFlags = MS_NOSUID | MS_NODEV | MS_NOEXEC;

// The device files of a container, which are bind mounts of the host's: source and target.
std::vector<std::pair<std::string, std::string>> BoundDevices(const ContainerSpec& container) {
  std::vector<std::pair<std::string, std::string>> out;
  for (const char* name : {"null", "zero", "full", "random", "urandom", "tty"}) {
    const std::string path = absl::StrCat("/dev/", name);
    if (access(path.c_str(), F_OK) == 0) out.emplace_back(path, path);
  }
  for (const Device& device : container.devices) {
    out.emplace_back(device.host_path.empty() ? device.path : device.host_path, device.path);
  }
  return out;
}

absl::Status AddProcessNamespaces(const PodSpec& pod, const ContainerSpec& container,
                                  const ContainerPlace& place, Launch* launch) {
  if (place.mapped_ids > 0) {
    ChooseNamespaces(pod, container, launch);
    launch->script.Step({"slave"});
    if (pod.no_network) MaskHostResolvers(&launch->script);
    SKIFF_RETURN_IF_ERROR(AddHostMounts(container, &launch->script));
    if (launch->pids != Pids::kHosts) launch->script.Step({"try-proc"});
    return absl::OkStatus();
  }
  launch->pids = Pids::kHosts;
  for (const Mount& mount : container.mounts) {
    if (mount.optional || mount.target == container.termination_message_path) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot mount a volume at ", mount.target,
        ": this host does not allow user namespaces; to allow them: ", UserNamespaceRemedy()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status DescribeRootlessPlace(const std::string& pod_dir, const ContainerSpec& container,
                                   const std::map<std::string, std::string>& process_env,
                                   ContainerPlace* place) {
  if (!container.target.empty()) {
    // The shim could not return to the host's PID namespace afterwards.
    return absl::InvalidArgumentError(
        "targetContainerName needs root: leave it out, or give the pod shareProcessNamespace");
  }
  place->process_env = process_env;
  // The pod may be older than this process, and have another mapping than new pods get.
  const int64_t shim = LivingHead(pod_dir);
  struct stat own {};
  struct stat theirs {};
  SKIFF_ASSIGN_OR_RETURN(const auto space, UserNamespaceOf(shim));
  const bool has_namespace = stat("/proc/self/ns/user", &own) == 0 &&
                             fstat(space->fd.get(), &theirs) == 0 && own.st_ino != theirs.st_ino;
  place->mapped_ids = has_namespace ? space->ids : 0;
  return absl::OkStatus();
}

bool IsChildOfShim(int process, const std::string& pod_dir) {
  return absl::StrContains(ReadRecord(absl::StrCat("/proc/self/fd/", process, "/status")),
                           absl::StrCat("\nPPid:\t", LivingHead(pod_dir), "\n"));
}

void OpenRootlessKernelMounts(const ContainerSpec& container, Pids pids, size_t first_slot,
                              Script* script) {
  size_t slot = first_slot;
  if (pids != Pids::kHosts) {
    script->Step({"mount", "proc", "/proc", "proc", absl::StrCat(kRootlessMountFlags), ""});
  }
  script->Step({"tree", absl::StrCat(slot++), "/proc", "1"});
  script->Step({"tree", absl::StrCat(slot++), "/sys", "1"});
  for (const auto& [source, target] : BoundDevices(container)) {
    script->Step({"tree", absl::StrCat(slot++), source, "1"});
  }
}

void AttachRootlessKernelMounts(const PodSpec& pod, const ContainerSpec& container,
                                const ContainerPlace& place, size_t first_slot, bool with_shm,
                                Script* script) {
  const std::string safe = absl::StrCat(kRootlessMountFlags);
  size_t slot = first_slot;
  for (const char* path : {"/proc", "/sys", "/dev"}) script->Step({"mkdir", path});
  script->Step({"attach", absl::StrCat(slot++), "/proc", "0", "0"});
  script->Step({"attach", absl::StrCat(slot++), "/sys", "1", "0"});
  if (!place.group.empty()) {
    // On pure cgroup v2 the host's /sys has cgroup2 there already, and the kernel refuses to mount
    // a file system directly on top of itself.
    script->Step({"mount", "tmpfs", "/sys/fs/cgroup", "tmpfs", safe, "mode=755,size=4k"});
    script->Step({"mount", "cgroup2", "/sys/fs/cgroup", "cgroup2",
                  absl::StrCat(kRootlessMountFlags | MS_RDONLY), ""});
  }
  script->Step({"mount", "tmpfs", "/dev", "tmpfs", absl::StrCat(MS_NOSUID), "mode=755,size=64m"});
  for (const auto& [source, target] : BoundDevices(container)) {
    script->Step({"attach", absl::StrCat(slot++), target, "0", "0"});
  }
  script->Step(
      {"mount", "devpts", "/dev/pts", "devpts", absl::StrCat(MS_NOSUID | MS_NOEXEC),
       absl::StrCat("newinstance,ptmxmode=0666,mode=0620", place.mapped_ids > 5 ? ",gid=5" : "")});
  if (with_shm) script->Step({"mount", "shm", "/dev/shm", "tmpfs", safe, "mode=1777,size=64m"});
  if (!pod.host_ipc) script->Step({"mount", "mqueue", "/dev/mqueue", "mqueue", safe, ""});
  script->Step({"symlink", "pts/ptmx", "/dev/ptmx"});
  script->Step({"symlink", "/proc/self/fd", "/dev/fd"});
  script->Step({"symlink", "/proc/self/fd/0", "/dev/stdin"});
  script->Step({"symlink", "/proc/self/fd/1", "/dev/stdout"});
  script->Step({"symlink", "/proc/self/fd/2", "/dev/stderr"});
}

absl::Status AddRootlessRights(const ContainerSpec& container, const User& user, uint64_t mask,
                               const ContainerPlace& place, Script* script) {
  if (place.mapped_ids == 1) {
    if (user.uid != 0 || user.gid != 0) {
      script->Step({"only-user", absl::StrCat(user.uid), absl::StrCat(user.gid)});
    }
    return AddRights(container, std::nullopt, mask, place.filters, script);
  }
  int64_t highest = std::max(user.uid, user.gid);
  for (const int64_t group : user.groups) highest = std::max(highest, group);
  if (highest >= place.mapped_ids) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the container's user or group ID ", highest, " is beyond the ", place.mapped_ids - 1,
        " subordinate IDs of the user who runs Skiff: choose a lower ID, or widen the ranges in "
        "/etc/subuid and /etc/subgid"));
  }
  return AddRights(container, user, mask, place.filters, script);
}

absl::StatusOr<Launch> RootlessProcessLaunch(const PodSpec& pod, const ContainerSpec& container,
                                             const ContainerPlace& place) {
  Launch launch;
  launch.user.uid = geteuid();
  launch.user.gid = getegid();
  if (container.uid && *container.uid != launch.user.uid) {
    return absl::InvalidArgumentError(absl::StrCat(
        "runAsUser ", *container.uid, ": without root, containers of runtimeClassName process run ",
        "as the user who runs Skiff (", launch.user.uid, "); remove runAsUser"));
  }
  const std::string work = place.dir + "/work";
  if (mkdir(work.c_str(), 0700) != 0 && errno != EEXIST) return ErrnoStatus(errno, work);
  JoinGroups(place, &launch.script);
  SKIFF_RETURN_IF_ERROR(OpenInputs(container, place, &launch.script));
  SKIFF_RETURN_IF_ERROR(AddProcessNamespaces(pod, container, place, &launch));
  if (container.tty) launch.script.Step({"terminal"});

  // execve clears the capabilities of the user namespace, since the user is not its root.
  Script& program = launch.program;
  program.Step({"cd", container.working_dir.empty() ? work : container.working_dir});
  program.Step({"nonewprivs"});
  SKIFF_RETURN_IF_ERROR(AddSeccompFilter(container, /*mask=*/0, place.filters, &program));
  program.Step({"deathsig"});
  std::map<std::string, std::string> env = place.process_env;
  env.try_emplace("HOME", work);
  env.try_emplace("PATH", "/usr/local/bin:/usr/bin:/bin");
  if (container.tty) env["TERM"] = "xterm";
  for (const auto& [name, value] : container.env) env[name] = value;
  AddEnvironment({env.begin(), env.end()}, &program);
  launch.script.Append(program.bytes());
  SKIFF_RETURN_IF_ERROR(PlaceProcessInputs(container, work, &launch.script));
  std::vector<std::string> argv = container.command;
  argv.insert(argv.end(), container.args.begin(), container.args.end());
  AddArguments(argv, &launch.script);
  return launch;
}

std::map<std::string, std::string> InheritedEnvironment() {
  std::map<std::string, std::string> out;
  for (const char* name : {"PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "TZ", "TMPDIR",
                           "VIRTUAL_ENV", "CONDA_PREFIX", "PYTHONPATH", "LD_LIBRARY_PATH"}) {
    if (const char* value = std::getenv(name); value != nullptr) out[name] = value;
  }
  return out;
}

}  // namespace skiff::runtime
