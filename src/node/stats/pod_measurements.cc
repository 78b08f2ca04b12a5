#include "node/stats/pod_measurements.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/unique_fd.h"
#include "node/pods/pod_plan.h"
#include "node/volumes/timed_syscall.h"
#include "runtime/file_tree.h"
#include "runtime/linux/cgroup.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kClaimStatTimeout = absl::Seconds(1);

SeriesValues SeriesOfGroup(const runtime::Cgroups& cgroups, const std::string& group) {
  std::vector<std::string> dirs = {cgroups.V2(group)};
  for (const std::string& tasks : cgroups.V1Tasks(group)) {
    dirs.push_back(std::filesystem::path(tasks).parent_path());
  }
  return ReadCgroupSeries(dirs);
}

// Reads /proc/PID/net/dev. As cAdvisor does, it leaves out loopback and the host's ends of pods.
std::vector<InterfaceCounters> InterfacesOfProcess(const std::string& pid) {
  constexpr size_t kFirstTransmitField = 8;
  std::vector<InterfaceCounters> out;
  const std::string text = ReadFileContents(absl::StrCat("/proc/", pid, "/net/dev")).value_or("");
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(line, ':');
    const absl::string_view name = absl::StripAsciiWhitespace(parts.first);
    const std::vector<absl::string_view> fields =
        absl::StrSplit(parts.second, ' ', absl::SkipEmpty());
    if (fields.size() < 2 * kFirstTransmitField || name == "lo" || absl::StartsWith(name, "veth")) {
      continue;
    }
    const auto number = [&fields](size_t index) {
      int64_t value = 0;
      return absl::SimpleAtoi(fields[index], &value) ? value : 0;
    };
    const auto direction = [&number](size_t first) {
      return InterfaceCounters::Direction{number(first), number(first + 1), number(first + 2),
                                          number(first + 3)};
    };
    out.push_back({std::string(name), direction(0), direction(kFirstTransmitField)});
  }
  return out;
}

bool HasOwnNetworkNamespace(int64_t pid) {
  std::error_code error;
  return std::filesystem::read_symlink(absl::StrCat("/proc/", pid, "/ns/net"), error) !=
         std::filesystem::read_symlink("/proc/self/ns/net", error);
}

// Returns 0 or an errno. It makes only system calls, for RunInHelperProcess.
int StatInRoot(const char* root, const char* path, struct statfs* out) {
  const UniqueFd top(open(root, O_PATH | O_DIRECTORY | O_CLOEXEC));
  open_how how{};
  how.flags = O_PATH | O_CLOEXEC;
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  const UniqueFd place(static_cast<int>(syscall(SYS_openat2, top.get(), path, &how, sizeof how)));
  return place.valid() && fstatfs(place.get(), out) == 0 ? 0 : errno;
}

// Looks through the container's own mount, which works for every kind of volume.
std::optional<struct statfs> StatMountOfProcess(int64_t pid, const std::string& path) {
  const std::string root = absl::StrCat("/proc/", pid, "/root");
  const std::string mounts =
      ReadFileContents(absl::StrCat("/proc/", pid, "/mountinfo")).value_or("");
  bool may_hang = false;
  for (const char* type : {"nfs", "fuse", "cifs", "smb", "ceph", "9p", "lustre"}) {
    may_hang = may_hang || absl::StrContains(mounts, absl::StrCat(" - ", type));
  }
  struct statfs result {};
  if (!may_hang) {
    return StatInRoot(root.c_str(), path.c_str(), &result) == 0 ? std::optional(result)
                                                                : std::nullopt;
  }
  void* const page =
      mmap(nullptr, sizeof result, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return std::nullopt;
  auto* const shared = static_cast<struct statfs*>(page);
  const absl::StatusOr<int> error = RunInHelperProcess(
      [&] { return StatInRoot(root.c_str(), path.c_str(), shared); }, kClaimStatTimeout);
  result = *shared;
  munmap(page, sizeof result);
  return error.ok() && *error == 0 ? std::optional(result) : std::nullopt;
}

std::optional<struct statfs> StatVolume(const SampledPod& pod, const std::string& volume) {
  for (const runtime::ContainerState& state : pod.state.containers) {
    const ContainerPtr spec = FindSpec(pod.object->As<corev1::Pod>(), state.name);
    if (state.phase != runtime::ContainerPhase::kRunning || spec == nullptr) continue;
    for (const corev1::VolumeMount& mount : spec->volume_mounts()) {
      if (mount.name() == volume) return StatMountOfProcess(state.pid, mount.mount_path());
    }
  }
  return std::nullopt;
}

std::vector<ClaimUsage> MeasureClaims(const SampledPod& pod) {
  std::vector<ClaimUsage> out;
  const auto& typed = pod.object->As<corev1::Pod>();
  for (const corev1::Volume& volume : typed.spec().volumes()) {
    const corev1::VolumeSource& source = volume.volume_source();
    if (!source.has_persistent_volume_claim() && !source.has_ephemeral()) continue;
    const std::optional<struct statfs> disk = StatVolume(pod, volume.name());
    if (!disk) continue;
    const auto bytes = [&](uint64_t blocks) {
      return static_cast<int64_t>(blocks) * disk->f_bsize;
    };
    out.push_back({volume.name(),
                   source.has_ephemeral()
                       ? absl::StrCat(typed.metadata().name(), "-", volume.name())
                       : source.persistent_volume_claim().claim_name(),
                   {bytes(disk->f_blocks), bytes(disk->f_bavail)},
                   bytes(disk->f_blocks - disk->f_bfree),
                   {static_cast<int64_t>(disk->f_files), static_cast<int64_t>(disk->f_ffree)}});
  }
  return out;
}

}  // namespace

void MeasurePods(const MeasurementScope& scope, NodeMeasurements* node) {
  if (scope.cgroup.empty()) return;
  const absl::StatusOr<runtime::Cgroups> cgroups = runtime::Cgroups::Detect();
  const bool has_cgroups = scope.cgroups && cgroups.ok() && cgroups->usable();
  if (scope.cgroups) node->interfaces = InterfacesOfProcess("self");
  for (auto& [uid, measured] : node->pods) {
    const SampledPod& pod = measured.pod;
    if (!pod.runtime->HasShims()) continue;
    measured.cgroup = absl::StrCat(scope.cgroup, "/", uid);
    if (has_cgroups) measured.series = SeriesOfGroup(*cgroups, measured.cgroup);
    if (scope.disks) measured.claims = MeasureClaims(pod);
    for (const runtime::ContainerState& state : pod.state.containers) {
      if (state.phase != runtime::ContainerPhase::kRunning) continue;
      if (scope.cgroups && measured.interfaces.empty() && HasOwnNetworkNamespace(state.pid)) {
        measured.interfaces = InterfacesOfProcess(absl::StrCat(state.pid));
      }
      PodMeasurements::Container& container = measured.containers[state.name];
      container.cgroup = absl::StrCat(measured.cgroup, "/", state.name, ".", state.attempt);
      if (has_cgroups) container.series = SeriesOfGroup(*cgroups, container.cgroup);
      if (!scope.disks) continue;
      container.log_bytes =
          runtime::DiskUsage(absl::StrCat(scope.state_dir, "/logs/", uid, "/", state.name));
    }
  }
}

}  // namespace skiff::node
