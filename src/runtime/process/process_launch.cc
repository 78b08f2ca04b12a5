// Containers without an image: a program of this machine under the rules of a pod.
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/linux/capabilities.h"
#include "runtime/linux/container_script.h"
#include "runtime/linux/input_steps.h"
#include "runtime/linux/mount_points.h"
#include "runtime/rootless/launch.h"

namespace skiff::runtime {
namespace {

namespace fs = std::filesystem;

constexpr int64_t kNobody = 65534;
constexpr char kPath[] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

bool Exists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

// Programs such as Python open their inputs by absolute paths, but the data directory is private.
// In the container, a tmpfs therefore covers the first parent that its user cannot enter, and holds
// only the way to `work`.
void ExposeWorkDirectory(const ContainerSpec& container, const std::string& work, int64_t uid,
                         int64_t gid, Script* script) {
  if (container.files.dir.empty() || uid == 0) return;
  const std::vector<int64_t>& groups = container.supplemental_groups;
  fs::path parent;
  for (const fs::path& name : fs::path(work).parent_path()) {
    parent /= name;
    struct stat info;
    if (stat(parent.c_str(), &info) != 0) return;
    const bool in_group =
        info.st_gid == gid || std::find(groups.begin(), groups.end(), info.st_gid) != groups.end();
    if (info.st_mode & (info.st_uid == uid ? S_IXUSR : in_group ? S_IXGRP : S_IXOTH)) continue;
    const std::string slot = absl::StrCat(container.mounts.size());
    script->Step({"tree", slot, work, "0"});
    script->Step({"mount", "tmpfs", parent.string(), "tmpfs", absl::StrCat(MS_NOSUID | MS_NODEV),
                  "mode=755,size=4k"});
    script->Step({"attach", slot, work, "0", "0"});
    return;
  }
}

}  // namespace

// Onto paths that exist: what was made would stay behind on the machine. Only /dev can be given to
// a container as its own, with all that the machine's has, for the termination message's sake.
absl::Status AddHostMounts(const ContainerSpec& container, Script* script,
                           const std::string& device_layer) {
  for (size_t i = 0; i < container.mounts.size(); ++i) {
    const Mount& mount = container.mounts[i];
    const bool termination = mount.target == container.termination_message_path;
    if (Exists(mount.target)) {
      // As it is.
    } else if (mount.optional) {
      continue;
    } else if (termination && mount.target == kDefaultTerminationPath && !device_layer.empty()) {
      script->Step({"overlay-dev", device_layer});
    } else if (termination && fs::path(mount.target).parent_path() == "/dev") {
      script->Step({"own-dev"});
    } else {
      return absl::FailedPreconditionError(
          absl::StrCat(termination ? "terminationMessagePath " : "mountPath ", mount.target,
                       " does not exist on this machine, where containers of runtimeClassName "
                       "process run: use a path that does"));
    }
    if (mount.source.empty()) {
      const std::string size = mount.size_bytes > 0 ? absl::StrCat(",size=", mount.size_bytes) : "";
      script->Step({"mount", "tmpfs", mount.target, "tmpfs", absl::StrCat(MS_NOSUID | MS_NODEV),
                    absl::StrCat("mode=1777", size)});
      continue;
    }
    script->Step({"tree", absl::StrCat(i), mount.source, "1"});
    script->Step({"attach", absl::StrCat(i), mount.target, mount.read_only ? "1" : "0", "0"});
  }
  return absl::OkStatus();
}

void MaskHostResolvers(Script* script) {
  for (const char* path : {"/run/nscd/socket", "/run/systemd/resolve/io.systemd.Resolve",
                           "/run/avahi-daemon/socket"}) {
    script->Step({"mask", path});
  }
}

absl::StatusOr<Launch> ProcessLaunch(const PodSpec& pod, const ContainerSpec& container,
                                     const ContainerPlace& place) {
  if (container.command.empty() && container.args.empty()) {
    return absl::FailedPreconditionError(
        "no command specified: a container of runtimeClassName process has no image to name one");
  }
  if (Rootless()) return RootlessProcessLaunch(pod, container, place);
  const int64_t uid = container.uid.value_or(kNobody);
  const int64_t gid = container.gid.value_or(container.uid ? uid : kNobody);
  if (container.run_as_non_root && uid == 0) {
    return absl::InvalidArgumentError("container has runAsNonRoot and runAsUser 0");
  }
  // A place of its own to work in.
  const std::string work = place.dir + "/work";
  if ((mkdir(work.c_str(), 0700) != 0 && errno != EEXIST) ||
      chown(work.c_str(), static_cast<uid_t>(uid), static_cast<gid_t>(gid)) != 0) {
    return ErrnoStatus(errno, work);
  }
  Launch launch;
  ChooseNamespaces(pod, container, &launch);
  Script& script = launch.script;
  script.Step(
      {"trywrite", "/proc/self/oom_score_adj", absl::StrCat(container.resources.oom_score_adj)});
  JoinGroups(place, &script);
  script.Step({"slave"});
  if (pod.no_network) MaskHostResolvers(&script);
  User user;
  user.uid = uid;
  user.gid = gid;
  user.groups = container.supplemental_groups;
  launch.user = user;
  SKIFF_RETURN_IF_ERROR(OpenInputs(container, place, &script));
  SKIFF_ASSIGN_OR_RETURN(const auto layers,
                         LayerProcessInputs(container, place, work, user, &script));
  // An overlay costs a tenth of a copy, but it is read-only, and only root may write to /dev
  // anyway.
  const bool overlays_dev = uid != 0 && place.shim_version >= 3;
  SKIFF_RETURN_IF_ERROR(AddHostMounts(container, &script,
                                      overlays_dev ? HostDeviceLayer(place.mount_points_dir) : ""));
  ExposeWorkDirectory(container, work, uid, gid, &script);
  // The machine's /proc would show every process of the machine.
  script.Step(
      {"mount", "proc", "/proc", "proc", absl::StrCat(MS_NOSUID | MS_NODEV | MS_NOEXEC), ""});
  if (container.tty) script.Step({"terminal"});
  Script& program = launch.program;
  program.Step({"cd", container.working_dir.empty() ? work : container.working_dir});
  uint64_t mask = 0;
  if (uid == 0) {
    SKIFF_ASSIGN_OR_RETURN(mask,
                           CapabilityMask(container.add_capabilities, container.drop_capabilities));
  }
  program.Step({"nonewprivs"});  // The host has setuid programs.
  SKIFF_RETURN_IF_ERROR(AddRights(container, user, mask, place.filters, &program));
  std::vector<std::pair<std::string, std::string>> env = {{"PATH", kPath}, {"HOME", work}};
  if (container.tty) env.emplace_back("TERM", "xterm");
  // The first of two of a name would be the one that programs see.
  std::erase_if(env, [&](const auto& variable) {
    return std::any_of(container.env.begin(), container.env.end(),
                       [&](const auto& own) { return own.first == variable.first; });
  });
  env.insert(env.end(), container.env.begin(), container.env.end());
  std::vector<std::string> argv = container.command;
  argv.insert(argv.end(), container.args.begin(), container.args.end());
  AddEnvironment(env, &program);
  script.Append(program.bytes());
  SKIFF_RETURN_IF_ERROR(PlaceProcessInputs(container, work, &script, layers));
  AddArguments(argv, &script);
  return launch;
}

}  // namespace skiff::runtime
