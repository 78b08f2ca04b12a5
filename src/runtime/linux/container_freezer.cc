// SandboxRuntime's use of the cgroup v2 freezer, through which SIGKILL still ends a process.
//
// A sandbox's first process keeps its lifetime, and so it is never frozen. The cgroups of the
// commands are, together with kPausedGroup. Sessions read that group's state
// (head/session_pause.c).
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/poll_for.h"
#include "base/read_file.h"
#include "base/status.h"
#include "runtime/linux/head/session_protocol.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_runtime.h"

namespace skiff::runtime {
namespace {

constexpr int kFreezePolls = 50;
constexpr int kFreezePollMillis = 100;
constexpr int kMostMoveRounds = 100;

std::string PausedGroupOf(const std::string& group) { return group + "/" SKIFF_PAUSED_GROUP; }

// A group that is gone, or that is being removed, has no process to freeze.
absl::Status SetFrozen(const std::string& group, bool frozen) {
  const UniqueFd fd(open((group + "/cgroup.freeze").c_str(), O_WRONLY | O_CLOEXEC));
  if (fd.valid() && write(fd.get(), frozen ? "1" : "0", 1) == 1) return absl::OkStatus();
  return errno == ENOENT || errno == ENODEV ? absl::OkStatus() : ErrnoStatus(errno, group);
}

bool IsSetFrozen(const std::string& group) {
  return absl::StartsWith(ReadFileContents(group + "/cgroup.freeze").value_or(""), "1");
}

absl::Status AwaitFrozen(const std::string& group) {
  const UniqueFd fd(open((group + "/cgroup.events").c_str(), O_RDONLY | O_CLOEXEC));
  for (int i = 0; i < kFreezePolls; ++i) {
    std::array<char, 256> text{};
    if (pread(fd.get(), text.data(), text.size() - 1, 0) <= 0 ||
        absl::StrContains(text.data(), "frozen 1")) {
      return absl::OkStatus();
    }
    pollfd change{fd.get(), POLLPRI, 0};
    PollFor(&change, 1, kFreezePollMillis);
  }
  return absl::DeadlineExceededError("a process is in uninterruptible sleep and cannot be frozen");
}

std::vector<std::string> CommandGroupsOf(const std::string& group) {
  std::vector<std::string> groups;
  for (const std::string& name : ListDirectory(group)) {
    if (absl::StartsWith(name, "command-")) groups.push_back(absl::StrCat(group, "/", name));
  }
  return groups;
}

// Moves what `kubectl exec` and the file calls have started into kPausedGroup.
absl::Status MoveOtherProcesses(const std::string& group, int64_t init_pid) {
  const UniqueFd target(
      open((PausedGroupOf(group) + "/cgroup.procs").c_str(), O_WRONLY | O_CLOEXEC));
  const std::string init = absl::StrCat(init_pid);
  for (int round = 0; round < kMostMoveRounds; ++round) {
    const std::string pids = ReadFileContents(group + "/cgroup.procs").value_or("");
    bool moved = false;
    for (const absl::string_view pid : absl::StrSplit(pids, '\n', absl::SkipEmpty())) {
      if (pid == init || pid == "0") continue;  // Writing 0 would move this process.
      if (write(target.get(), pid.data(), pid.size()) < 0 && errno != ESRCH) {
        return ErrnoStatus(errno, "move a process into the frozen cgroup");
      }
      moved = true;
    }
    if (!moved) return absl::OkStatus();
  }
  return absl::DeadlineExceededError("its processes fork faster than they can be frozen");
}

// A session creates its command's group and then checks kPausedGroup, so that comes first here.
absl::Status FreezeSandboxGroups(const std::string& group, int64_t init_pid) {
  const std::string paused = PausedGroupOf(group);
  if (mkdir(paused.c_str(), 0755) != 0 && errno != EEXIST) return ErrnoStatus(errno, paused);
  SKIFF_RETURN_IF_ERROR(SetFrozen(paused, true));
  std::vector<std::string> groups = CommandGroupsOf(group);
  for (const std::string& each : groups) SKIFF_RETURN_IF_ERROR(SetFrozen(each, true));
  SKIFF_RETURN_IF_ERROR(MoveOtherProcesses(group, init_pid));
  groups.push_back(paused);
  for (const std::string& each : groups) SKIFF_RETURN_IF_ERROR(AwaitFrozen(each));
  return absl::OkStatus();
}

absl::Status FreezeWholeGroup(const std::string& group) {
  SKIFF_RETURN_IF_ERROR(SetFrozen(group, true));
  return AwaitFrozen(group);
}

absl::Status ThawGroups(const std::string& group) {
  if (IsSetFrozen(PausedGroupOf(group))) {
    for (const std::string& each : CommandGroupsOf(group)) {
      SKIFF_RETURN_IF_ERROR(SetFrozen(each, false));
    }
    SKIFF_RETURN_IF_ERROR(SetFrozen(PausedGroupOf(group), false));
  }
  return SetFrozen(group, false);
}

std::string LeafOfAttempt(const ContainerState& container) {
  return absl::StrCat(container.name, ".", container.attempt);
}

// The lock is released explicitly, because a child that the host program forks would keep it.
class SessionLockout {
 public:
  explicit SessionLockout(const std::string& attempt_dir)
      : dir_(open(attempt_dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {}
  ~SessionLockout() { flock(dir_.get(), LOCK_UN); }
  SessionLockout(const SessionLockout&) = delete;
  SessionLockout& operator=(const SessionLockout&) = delete;

  // A session with a client sets the time of the attempt's directory, and holds a shared lock on
  // it. Returns whether none has done so since the last call, and keeps new ones waiting.
  bool TryWhileQuiet() {
    struct stat info = {};
    if (flock(dir_.get(), LOCK_EX | LOCK_NB) != 0 || fstat(dir_.get(), &info) != 0) return false;
    const std::array<timespec, 2> epoch{};
    if (info.st_mtime != 0) futimens(dir_.get(), epoch.data());
    return info.st_mtime == 0;
  }

 private:
  const UniqueFd dir_;
};

}  // namespace

absl::Status SandboxRuntime::FreezeContainer(const std::string& pod_uid,
                                             const ContainerState& container, Freeze how) {
  if (!cgroups_.usable()) {
    return absl::UnimplementedError(
        "the node has no cgroups to freeze; without root, run Skiff in a delegated cgroup");
  }
  const std::string group = cgroups_.V2(Group(pod_uid, LeafOfAttempt(container)));
  if (how == Freeze::kThaw) return ThawGroups(group);
  SessionLockout lockout(Dir(pod_uid) + "/" + LeafOfAttempt(container));
  if (how == Freeze::kIdleSandbox && !lockout.TryWhileQuiet()) {
    return absl::AbortedError("it has had a call");
  }
  absl::Status status =
      how == Freeze::kAll ? FreezeWholeGroup(group) : FreezeSandboxGroups(group, container.pid);
  if (!status.ok()) ThawGroups(group).IgnoreError();
  return status;
}

bool SandboxRuntime::IsFrozen(const std::string& pod_uid, const ContainerState& container) {
  if (!cgroups_.usable()) return false;
  const std::string group = cgroups_.V2(Group(pod_uid, LeafOfAttempt(container)));
  if (!IsSetFrozen(PausedGroupOf(group))) return IsSetFrozen(group);
  // A kubelet that was killed may have frozen or thawed only some of a sandbox's groups.
  FreezeSandboxGroups(group, container.pid).IgnoreError();
  return true;
}

bool SandboxRuntime::HadSessions(const std::string& pod_uid, const ContainerState& container) {
  return !SessionLockout(Dir(pod_uid) + "/" + LeafOfAttempt(container)).TryWhileQuiet();
}

}  // namespace skiff::runtime
