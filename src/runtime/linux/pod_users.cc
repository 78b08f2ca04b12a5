#include "runtime/linux/pod_users.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/socket_pair.h"
#include "base/status.h"
#include "base/user_namespace.h"
#include "runtime/linux/head_process.h"
#include "runtime/linux/records.h"
#include "runtime/sysctls.h"

namespace skiff::runtime {
namespace {

constexpr char kPodIdOwner[] = "skiff-pods";
// Above the IDs that useradd and systemd-nspawn assign, and below 2^31, which some programs take
// for negative.
constexpr PodIdRanges kDefaultPodIds = {0x70000000, 4094};
constexpr int64_t kInvalidId = 4294967295;  // (uid_t)-1

struct SubordinateEntry {
  std::string owner;
  int64_t first = 0;
  int64_t end = 0;  // 0 if the line is malformed.
};

std::vector<SubordinateEntry> ParseSubordinateIds(absl::string_view text) {
  std::vector<SubordinateEntry> out;
  for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipWhitespace())) {
    const std::vector<std::string> fields = absl::StrSplit(line, ':');
    uint32_t first = 0;
    uint32_t count = 0;
    const bool valid = fields.size() == 3 && absl::SimpleAtoi(fields[1], &first) &&
                       absl::SimpleAtoi(fields[2], &count);
    if (fields[0].starts_with('#')) continue;
    out.push_back({fields[0], first, valid ? int64_t{first} + count : 0});
  }
  return out;
}

}  // namespace

absl::StatusOr<PodIdRanges> ChoosePodIds(absl::string_view subuid, absl::string_view subgid) {
  PodIdRanges ranges = kDefaultPodIds;
  for (const SubordinateEntry& entry : ParseSubordinateIds(subuid)) {
    if (entry.owner != kPodIdOwner) continue;
    ranges = {entry.first, (std::min(entry.end, kInvalidId) - entry.first) / kIdsPerPod};
    if (ranges.first_id >= kIdsPerPod && ranges.count > 0) break;
    return absl::FailedPreconditionError(
        absl::StrCat("the entry of ", kPodIdOwner,
                     " in /etc/subuid must have at least 65536 IDs between 65536 and 4294967294"));
  }
  const int64_t end = ranges.first_id + ranges.count * kIdsPerPod;
  for (const SubordinateEntry& entry : ParseSubordinateIds(absl::StrCat(subuid, "\n", subgid))) {
    if (entry.owner == kPodIdOwner || entry.end <= ranges.first_id || entry.first >= end) continue;
    return absl::FailedPreconditionError(absl::StrCat("the IDs ", ranges.first_id, " to ", end - 1,
                                                      " for pods overlap those of ", entry.owner,
                                                      " in /etc/subuid or /etc/subgid"));
  }
  return ranges;
}

absl::StatusOr<PodIdRanges> ProbePodUsers(const std::string& dir) {
  if (Rootless()) {
    return absl::FailedPreconditionError(
        "without root, all containers share one user namespace, whose root is the user who runs "
        "Skiff");
  }
  SKIFF_ASSIGN_OR_RETURN(const PodIdRanges ranges,
                         ChoosePodIds(ReadRecord("/etc/subuid"), ReadRecord("/etc/subgid")));
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd shim, LoadHead());
  UniqueFd ours;
  UniqueFd theirs;
  SKIFF_RETURN_IF_ERROR(MakeSocketPair(&ours, &theirs));
  SKIFF_ASSIGN_OR_RETURN(
      const int code,
      RunHead(shim, {"skiff-head", "pod-users", dir, absl::StrCat(ranges.first_id)}, theirs));
  theirs.Reset();
  const std::string error = Hear(ours).text;
  if (code == 0 && error.empty()) return ranges;
  return absl::FailedPreconditionError(absl::StrCat(absl::StripAsciiWhitespace(error),
                                                    " (tried in ", dir, " with the ID ",
                                                    ranges.first_id, ")"));
}

MissingFeature MissingPodUsers(const absl::Status& why) {
  return {kPodUserNamespacesFeature, std::string(why.message()),
          Rootless()
              ? "run Skiff as root"
              : "use Linux 5.19 or later with user namespaces, and a data directory on ext4, "
                "XFS or btrfs; a line skiff-pods:FIRST:COUNT in /etc/subuid sets other IDs"};
}

absl::Status CheckPodNamespaces(const PodSpec& pod) {
  if (!pod.host_network && !pod.host_pid && !pod.host_ipc) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "a pod with hostUsers: false cannot have hostNetwork, hostPID or hostIPC");
}

absl::Status CheckPodUser(const ContainerUser& user) {
  int64_t highest = std::max(user.uid, user.gid);
  for (const int64_t group : user.groups) highest = std::max(highest, group);
  if (highest < kIdsPerPod) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the container's user or group ID ", highest,
                   " does not exist in a pod with hostUsers: false: choose an ID below 65536"));
}

void MapMountSources(const std::vector<PlannedMount>& mounts, Script* script) {
  for (size_t i = 0; i < mounts.size(); ++i) {
    const Mount& mount = mounts[i].mount;
    if (mounts[i].kind == PlannedMount::Kind::kPodShm) {
      // It is never on disk, and a tmpfs cannot be ID-mapped before Linux 6.3.
      script->Step({"own-tree", absl::StrCat(i)});
    } else if (!mount.source.empty() && mount.image.empty()) {  // An image's layers are mapped.
      const std::string name =
          mount.volume.empty() ? "the mount" : absl::StrCat("volume \"", mount.volume, "\"");
      script->Step({"idmap-tree", absl::StrCat(i), absl::StrCat(name, " at ", mount.target)});
    }
  }
}

// The kernel reads group IDs in a sysctl as those of the writer's user namespace.
void EnterPodRoot(const PodSpec& pod, Script* script) {
  script->Step({"trywrite", SysctlFile("net.ipv4.ping_group_range"), "0 65535"});
  for (const auto& [name, value] : pod.sysctls) {
    script->Step({"pod-sysctl", SysctlFile(name), value});
  }
  script->Step({"enter-root"});
}

}  // namespace skiff::runtime
