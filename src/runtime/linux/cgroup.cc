#include "runtime/linux/cgroup.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <filesystem>
#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/paths.h"
#include "base/poll_for.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/linux/cgroup_mounts.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

namespace fs = std::filesystem;

constexpr const char* kControllers[] = {"cpu", "memory", "pids"};
constexpr int64_t kPeriodMicros = 100'000;  // Of the CFS quota.

absl::Status WriteControl(const std::string& path, absl::string_view text) {
  const UniqueFd fd(open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, path);
  if (write(fd.get(), text.data(), text.size()) < 0) return ErrnoStatus(errno, path);
  return absl::OkStatus();
}

std::string ReadFile(const std::string& path) {
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string out;
  char part[4096];
  for (ssize_t n; (n = read(fd.get(), part, sizeof part)) > 0;) {
    out.append(part, static_cast<size_t>(n));
  }
  return out;
}

std::vector<std::string> Words(const std::string& path) {
  return absl::StrSplit(ReadFile(path), absl::ByAnyChar(" \n"), absl::SkipEmpty());
}

bool Contains(const std::vector<std::string>& words, absl::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

absl::Status MakeDirs(const std::string& path) {
  if (mkdir(path.c_str(), 0755) == 0 || errno == EEXIST) return absl::OkStatus();
  std::error_code error;
  CreateOwnedDirectories(path, error);
  return error ? ErrnoStatus(error.value(), path) : absl::OkStatus();
}

// Another Skiff on this machine that ends removes the groups that all share, if they are empty:
// perhaps between two steps of `make`.
absl::Status RetryWhileParentsVanish(absl::FunctionRef<absl::Status()> make) {
  constexpr int kTries = 100;
  absl::Status made;
  for (int tries = 0; tries < kTries; ++tries) {
    made = make();
    if (!absl::IsNotFound(made)) break;
  }
  return made;
}

// The number after `name ` in a file of such lines.
int64_t Field(const std::string& text, absl::string_view name) {
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(line, absl::MaxSplits(' ', 1));
    int64_t value = 0;
    if (parts.first == name && absl::SimpleAtoi(parts.second, &value)) return value;
  }
  return 0;
}

int64_t Number(const std::string& path) {
  int64_t value = 0;
  return absl::SimpleAtoi(ReadFile(path), &value) ? value : 0;
}

}  // namespace

int64_t CpuWeight(int64_t shares) {
  if (shares <= 2) return 1;
  if (shares >= 262144) return 10000;
  const double l = std::log2(static_cast<double>(shares));
  return static_cast<int64_t>(std::ceil(std::pow(10.0, (l * l + 125 * l - 126) / 612)));
}

absl::StatusOr<Cgroups> Cgroups::Detect() {
  Cgroups out;
  std::string cpuset_mount;
  for (const CgroupMount& mount : ChooseCgroupMounts(ReadFile("/proc/self/mountinfo"))) {
    if (mount.v2) {
      out.v2_ = mount.path;
      continue;
    }
    for (const std::string& option : mount.options) {
      if (option == "cpu" || option == "cpuacct" || option == "memory" || option == "pids") {
        out.v1_[option] = mount.path;
        std::string& options = out.v1_options_[mount.path];
        absl::StrAppend(&options, options.empty() ? "" : ",", option);
      }
      if (option == "cpuset") cpuset_mount = mount.path;
    }
  }
  if (Rootless()) return Delegated(out.v2_);
  if (out.v2_.empty()) {
    return absl::FailedPreconditionError(
        "no cgroup2 hierarchy is mounted: mount -t cgroup2 none /sys/fs/cgroup");
  }
  out.separate_cpuset_ = !cpuset_mount.empty() && !out.v1_options_.contains(cpuset_mount);
  out.v2_controllers_ = Words(out.v2_ + "/cgroup.controllers");
  return out;
}

// A process can be moved between two groups by whoever may write to cgroup.procs of their common
// ancestor (cgroups(7), "Delegation containment rules").
Cgroups Cgroups::Delegated(const std::string& mount) {
  Cgroups out;
  const std::string groups = "\n" + ReadFile("/proc/self/cgroup");
  const size_t line = groups.find("\n0::");
  if (mount.empty() || line == std::string::npos) return out;
  const std::string own = groups.substr(line + 4, groups.find('\n', line + 1) - line - 4);
  std::string path = mount;
  for (const absl::string_view part : absl::StrSplit(own, '/')) {
    if (!part.empty()) absl::StrAppend(&path, "/", part);
    if (access(path.c_str(), W_OK) != 0 || access((path + "/cgroup.procs").c_str(), W_OK) != 0) {
      continue;
    }
    out.v2_ = path;
    out.v2_controllers_ = Words(path + "/cgroup.controllers");
    break;
  }
  return out;
}

std::vector<std::string> Cgroups::Controllers() const {
  std::vector<std::string> out;
  for (const char* name : kControllers) {
    if (v1_.contains(name) || HasV2(name)) out.push_back(name);
  }
  return out;
}

bool Cgroups::HasV2(const std::string& controller) const {
  return Contains(v2_controllers_, controller);
}

bool Cgroups::HasV2Controllers() const {
  return std::any_of(std::begin(kControllers), std::end(kControllers),
                     [this](const char* name) { return HasV2(name); });
}

// The machine's own root has no type.
bool Cgroups::RootIsInhabited() const {
  return access((v2_ + "/cgroup.type").c_str(), F_OK) == 0 &&
         !ReadFile(v2_ + "/cgroup.procs").empty();
}

bool Cgroups::MayEmptyRoot() const { return usable() && (Rootless() || getpid() == 1); }

// The processes stay below the root, so its limits still apply to them.
void Cgroups::EmptyRoot() const {
  const std::string leaf = V2("skiff-host");
  if (!MakeDirs(leaf).ok()) return;
  // A process may fork while it is being moved. The kernel skips one that is exiting, without an
  // error, and lists it until it has exited; so later rounds pause, for about two seconds in all.
  constexpr int kRounds = 200;
  constexpr int kPauseMs = 10;
  for (int round = 0; round < kRounds && RootIsInhabited(); ++round) {
    if (round > 0) PollFor(nullptr, 0, kPauseMs);
    for (const std::string& pid : Words(v2_ + "/cgroup.procs")) {
      // A process of another PID namespace is listed as 0, and cannot be moved.
      if (pid == "0") return;
      WriteControl(leaf + "/cgroup.procs", pid).IgnoreError();
    }
  }
}

std::string Cgroups::V2ForExec(const std::string& group, const std::string& membership) const {
  const std::string path = V2(group);
  if (Words(path + "/cgroup.subtree_control").empty()) return path;
  for (const absl::string_view line : absl::StrSplit(membership, '\n')) {
    const size_t at = line.find(group + "/");
    if (!absl::StartsWith(line, "0::") || at == absl::string_view::npos) continue;
    return absl::StrCat(path, line.substr(at + group.size()));
  }
  return path;
}

std::vector<std::string> Cgroups::Prepare() {
  std::vector<std::string> losses;
  const std::string file = v2_ + "/cgroup.subtree_control";
  if (MayEmptyRoot() && HasV2Controllers() && RootIsInhabited()) EmptyRoot();
  // With processes in the root, cpu and pids could be had; but the groups below would then be parts
  // of a threaded domain, which no process can join (cgroup-v2.rst, "Threads").
  const bool inhabited = RootIsInhabited();
  for (const char* name : kControllers) {
    if (!HasV2(name) || Contains(Words(file), name)) continue;
    std::string reason = absl::StrCat(
        "processes live in ", v2_, " itself: move them into a group below it before Skiff starts");
    if (!inhabited) {
      const absl::Status enabled = WriteControl(file, absl::StrCat("+", name));
      if (enabled.ok()) continue;
      reason = std::string(enabled.message());
    }
    v2_controllers_.erase(std::find(v2_controllers_.begin(), v2_controllers_.end(), name));
    losses.push_back(absl::StrCat(name, " limits of pods do not bite: ", reason));
  }
  return losses;
}

std::vector<Cgroups::View> Cgroups::Views() const {
  std::vector<View> out;
  if (pure_v2()) {
    out.push_back({"/sys/fs/cgroup", "cgroup2", ""});
    return out;
  }
  out.push_back({"/sys/fs/cgroup", "tmpfs", "mode=755,size=16k"});
  for (const auto& [mount, options] : v1_options_) {
    out.push_back({absl::StrCat("/sys/fs/cgroup/", options), "cgroup", options});
    // Programs look for each controller of a shared hierarchy under its own name.
    for (const absl::string_view name : absl::StrSplit(options, ',')) {
      if (name == options) continue;
      out.push_back({absl::StrCat("/sys/fs/cgroup/", name), "symlink", options});
    }
  }
  // The JVM ignores every v1 limit unless cpuset is mounted too.
  if (separate_cpuset_) out.push_back({"/sys/fs/cgroup/cpuset", "cgroup", "cpuset"});
  // Programs that find a cgroup2 mount look for their limits there, so a container sees one only
  // if it can hold them.
  if (!v1_.contains("cpu") || !v1_.contains("memory")) {
    out.push_back({"/sys/fs/cgroup/unified", "cgroup2", ""});
  }
  return out;
}

std::string Cgroups::V1(const std::string& controller, const std::string& group) const {
  const auto it = v1_.find(controller);
  return it == v1_.end() ? "" : absl::StrCat(it->second, "/", group);
}

std::string Cgroups::V2(const std::string& group) const {
  return usable() ? absl::StrCat(v2_, "/", group) : "";
}

std::vector<std::string> Cgroups::Paths(const std::string& group) const {
  if (!usable()) return {};
  std::vector<std::string> out = {V2(group)};
  for (const auto& [controller, mount] : v1_) {
    const std::string path = absl::StrCat(mount, "/", group);
    if (std::find(out.begin(), out.end(), path) == out.end()) out.push_back(path);
  }
  return out;
}

// A v2 group may limit what its parent hands down (cgroup.subtree_control), all the way from the
// root. What is enabled is left alone: a write waits until the kernel has buried every group that
// was removed below.
absl::Status Cgroups::EnableControllers(const std::string& group) const {
  if (!HasV2Controllers()) return absl::OkStatus();
  std::string parent = v2_;
  const std::vector<std::string> parts = absl::StrSplit(group, '/');
  for (const std::string& part : parts) {
    const std::vector<std::string> enabled = Words(parent + "/cgroup.subtree_control");
    std::string wanted;
    for (const char* name : kControllers) {
      if (!HasV2(name) || Contains(enabled, name)) continue;
      absl::StrAppend(&wanted, wanted.empty() ? "" : " ", "+", name);
    }
    if (!wanted.empty()) {
      SKIFF_RETURN_IF_ERROR(WriteControl(parent + "/cgroup.subtree_control", wanted));
    }
    absl::StrAppend(&parent, "/", part);
    SKIFF_RETURN_IF_ERROR(MakeDirs(parent));
  }
  return absl::OkStatus();
}

absl::Status Cgroups::Make(const std::string& group, const Resources& limits, bool whole) const {
  if (!usable()) return absl::OkStatus();
  return RetryWhileParentsVanish([&] { return TryToMake(group, limits, whole); });
}

absl::Status Cgroups::TryToMake(const std::string& group, const Resources& limits,
                                bool whole) const {
  SKIFF_RETURN_IF_ERROR(EnableControllers(group));
  SKIFF_RETURN_IF_ERROR(MakeDirs(V2(group)));
  for (const auto& [mount, options] : v1_options_) {
    const bool shared = IsShared(options) && (options != "pids" || limits.pids == 0);
    SKIFF_RETURN_IF_ERROR(MakeDirs(absl::StrCat(mount, "/", shared ? shared_parent_ : group)));
  }
  SKIFF_RETURN_IF_ERROR(LimitV1(group, limits));
  return LimitV2(group, limits, whole);
}

absl::Status Cgroups::LimitPids(const std::string& group, int64_t limit) const {
  const std::string path = HasV2("pids") ? V2(group) : V1("pids", group);
  return path.empty() ? absl::OkStatus() : WriteControl(path + "/pids.max", absl::StrCat(limit));
}

absl::Status Cgroups::MakeBare(const std::string& group) const {
  if (!usable()) return absl::OkStatus();
  return RetryWhileParentsVanish([&] { return MakeDirs(V2(group)); });
}

absl::Status Cgroups::LimitV1(const std::string& group, const Resources& limits) const {
  if (const std::string cpu = V1("cpu", group); !cpu.empty()) {
    if (limits.cpu_shares > 0) {
      SKIFF_RETURN_IF_ERROR(WriteControl(cpu + "/cpu.shares", absl::StrCat(limits.cpu_shares)));
    }
    if (limits.cpu_quota_millis > 0) {
      SKIFF_RETURN_IF_ERROR(WriteControl(cpu + "/cpu.cfs_period_us", absl::StrCat(kPeriodMicros)));
      SKIFF_RETURN_IF_ERROR(WriteControl(
          cpu + "/cpu.cfs_quota_us",
          absl::StrCat(std::max<int64_t>(1000, limits.cpu_quota_millis * kPeriodMicros / 1000))));
    }
  }
  if (const std::string memory = V1("memory", group); !memory.empty()) {
    if (limits.memory_bytes > 0) {
      const std::string bytes = absl::StrCat(limits.memory_bytes);
      // With swap; absent where the kernel does not count it. It is never less than without: when
      // both grow it comes first, and when both shrink last.
      const std::string with_swap = memory + "/memory.memsw.limit_in_bytes";
      WriteControl(with_swap, bytes).IgnoreError();
      SKIFF_RETURN_IF_ERROR(WriteControl(memory + "/memory.limit_in_bytes", bytes));
      WriteControl(with_swap, bytes).IgnoreError();
    }
  }
  if (const std::string pids = V1("pids", group); !pids.empty() && limits.pids > 0) {
    SKIFF_RETURN_IF_ERROR(WriteControl(pids + "/pids.max", absl::StrCat(limits.pids)));
  }
  return absl::OkStatus();
}

absl::Status Cgroups::LimitV2(const std::string& group, const Resources& limits, bool whole) const {
  const std::string path = V2(group);
  if (HasV2("cpu") && limits.cpu_shares > 0) {
    const int64_t weight = CpuWeight(limits.cpu_shares);
    SKIFF_RETURN_IF_ERROR(WriteControl(path + "/cpu.weight", absl::StrCat(weight)));
  }
  if (HasV2("cpu") && limits.cpu_quota_millis > 0) {
    const int64_t quota = std::max<int64_t>(1000, limits.cpu_quota_millis * kPeriodMicros / 1000);
    SKIFF_RETURN_IF_ERROR(WriteControl(path + "/cpu.max", absl::StrCat(quota, " ", kPeriodMicros)));
  }
  if (HasV2("memory") && limits.memory_bytes > 0) {
    SKIFF_RETURN_IF_ERROR(WriteControl(path + "/memory.max", absl::StrCat(limits.memory_bytes)));
    // What may not be in memory may not be in swap either. Absent where there is no swap.
    WriteControl(path + "/memory.swap.max", "0").IgnoreError();
  }
  // Whoever sets off the OOM killer, this group's limit or one around it.
  if (HasV2("memory") && whole) {
    SKIFF_RETURN_IF_ERROR(WriteControl(path + "/memory.oom.group", "1"));
  }
  if (HasV2("pids") && limits.pids > 0) {
    SKIFF_RETURN_IF_ERROR(WriteControl(path + "/pids.max", absl::StrCat(limits.pids)));
  }
  return absl::OkStatus();
}

std::vector<std::string> Cgroups::V1Tasks(const std::string& group) const {
  std::vector<std::string> out;
  for (const auto& [mount, options] : v1_options_) {
    // The nearest group that exists, so that a limit of the pod applies.
    fs::path path = absl::StrCat(mount, "/", group);
    const fs::path shared = absl::StrCat(mount, "/", shared_parent_);
    while (IsShared(options) && path != shared && access(path.c_str(), F_OK) != 0 &&
           errno == ENOENT) {
      path = path.parent_path();
    }
    out.push_back(path / "tasks");
  }
  return out;
}

bool Cgroups::IsShared(const std::string& v1_options) const {
  return !shared_parent_.empty() && (v1_options == "cpuacct" || v1_options == "pids");
}

absl::Status Cgroups::Kill(const std::string& group) const {
  if (!usable()) return absl::OkStatus();
  const absl::Status status = WriteControl(V2(group) + "/cgroup.kill", "1");
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

namespace {

// Waits for cgroup.events to say that nothing is left, as the kernel notifies (cgroup-v2.rst).
void AwaitEmpty(const std::string& path) {
  const UniqueFd fd(open((path + "/cgroup.events").c_str(), O_RDONLY | O_CLOEXEC));
  for (int tries = 0; fd.valid() && tries < 50; ++tries) {
    char text[256];
    const ssize_t n = pread(fd.get(), text, sizeof text - 1, 0);
    if (n <= 0 || Field(std::string(text, static_cast<size_t>(n)), "populated") == 0) return;
    pollfd wait{fd.get(), POLLPRI, 0};
    PollFor(&wait, 1, 100);
  }
}

std::vector<std::string> ChildGroups(const std::string& path) {
  std::vector<std::string> out;
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(opendir(path.c_str()), closedir);
  while (const dirent* entry = entries == nullptr ? nullptr : readdir(entries.get())) {
    const absl::string_view name = entry->d_name;
    if (entry->d_type == DT_DIR && name != "." && name != "..") out.emplace_back(name);
  }
  return out;
}

absl::Status RemoveGroups(const std::string& path) {
  if (rmdir(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
  // Only a group that cannot be removed at once is listed, since each has dozens of files.
  std::vector<std::string> busy = {path};
  for (size_t i = 0; i < busy.size(); ++i) {
    for (const std::string& name : ChildGroups(busy[i])) {
      std::string child = absl::StrCat(busy[i], "/", name);
      if (rmdir(child.c_str()) != 0) busy.push_back(std::move(child));
    }
  }
  std::reverse(busy.begin(), busy.end());
  for (const std::string& dir : busy) {
    // A group may be busy for a moment after its last process has gone.
    for (int tries = 0; rmdir(dir.c_str()) != 0 && errno != ENOENT; ++tries) {
      if (errno != EBUSY || tries == 500) return ErrnoStatus(errno, dir);
      PollFor(nullptr, 0, 2);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Cgroups::Remove(const std::string& group) const {
  SKIFF_RETURN_IF_ERROR(Kill(group));
  AwaitEmpty(V2(group));
  // The other hierarchies usually have the same children, which saves listing each.
  const std::vector<std::string> children = ChildGroups(V2(group));
  for (const std::string& path : Paths(group)) {
    for (const std::string& name : children) rmdir(absl::StrCat(path, "/", name).c_str());
    SKIFF_RETURN_IF_ERROR(RemoveGroups(path));
  }
  return absl::OkStatus();
}

void Cgroups::RemoveIfEmpty(const std::string& group) const {
  for (const std::string& path : Paths(group)) rmdir(path.c_str());
}

int64_t Cgroups::OomKills(const std::string& group, absl::Status* error) const {
  if (const std::string memory = V1("memory", group); !memory.empty()) {
    return Field(ReadRecord(memory + "/memory.oom_control", error), "oom_kill");
  }
  return Field(ReadRecord(V2(group) + "/memory.events", error), "oom_kill");
}

absl::StatusOr<Usage> Cgroups::ReadUsage(const std::string& group) const {
  if (!usable())
    return absl::UnimplementedError("usage is not measured without a delegated cgroup");
  if (access(V2(group).c_str(), F_OK) != 0) return ErrnoStatus(errno, V2(group));
  Usage usage;
  usage.cpu_nanoseconds = Field(ReadFile(V2(group) + "/cpu.stat"), "usage_usec") * 1000;
  const std::string memory = V1("memory", group);
  usage.memory_bytes = memory.empty() ? Number(V2(group) + "/memory.current")
                                      : Number(memory + "/memory.usage_in_bytes");
  return usage;
}

}  // namespace skiff::runtime
