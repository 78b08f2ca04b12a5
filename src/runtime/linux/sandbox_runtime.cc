#include "runtime/linux/sandbox_runtime.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/sandbox_words.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/file_tree.h"
#include "runtime/image/digest.h"
#include "runtime/linux/attempt_state.h"
#include "runtime/linux/bounded_disk.h"
#include "runtime/linux/head_process.h"
#include "runtime/linux/input_steps.h"
#include "runtime/linux/missing_limits.h"
#include "runtime/linux/mounts.h"
#include "runtime/linux/orphan_reaper.h"
#include "runtime/linux/pod_process.h"
#include "runtime/linux/records.h"
#include "runtime/linux/sandbox_watch.h"
#include "runtime/linux/scratch_dir.h"
#include "runtime/rootless/launch.h"
#include "runtime/signals.h"
#include "runtime/sysctls.h"

namespace skiff::runtime {
namespace {

namespace fs = std::filesystem;

// A head that is stopped, or waits for a container that does not become its program, must not hold
// up who serves other pods.
constexpr absl::Duration kLongestOrder = absl::Seconds(30);
constexpr int kFewestIdRangesForLauncher = 256;
constexpr int kStartErrorCode = 128;  // As container runtimes report it to Kubernetes.

absl::Status MakeDirs(const std::string& path) {
  if (mkdir(path.c_str(), 0777) == 0) return absl::OkStatus();
  std::error_code error;
  fs::create_directories(path, error);
  return error ? ErrnoStatus(error.value(), path) : absl::OkStatus();
}

// What names a directory and a cgroup must not be a path.
absl::Status CheckName(absl::string_view what, absl::string_view name) {
  bool good = !name.empty() && name.size() <= 200;
  for (const char c : name) good = good && (absl::ascii_isalnum(c) || c == '-' || c == '_');
  if (good) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("\"", name, "\" is no ", what, ": use letters, digits and dashes"));
}

std::string FormatPod(const PodSpec& pod) {
  std::map<std::string, std::string> fields = {
      {"log_dir", pod.log_dir},
      {"hostname", pod.hostname},
      {"shim", absl::StrCat(kShimVersion)},
      {"host_ipc", pod.host_ipc ? "1" : "0"},
      {"no_network", pod.no_network ? "1" : "0"},
      {"user_namespace", pod.user_namespace ? "1" : "0"},
      {"host_pid", pod.host_pid ? "1" : "0"},
      {"share_pids", pod.share_process_namespace ? "1" : "0"},
      {"host_network", pod.host_network ? "1" : "0"}};
  if (const auto keep = pod.annotations.find(kKeepFilesPodAnnotation);
      keep != pod.annotations.end() && keep->second == "true") {
    fields["keep_files"] = "1";
  }
  for (const auto& [name, value] : pod.sysctls) fields["sysctl." + name] = value;
  return FormatFields(fields);
}

// What StartPod wrote down; empty fields if it is damaged.
PodSpec ReadPod(const std::string& dir, const std::string& uid, int* shim_version = nullptr,
                absl::Status* error = nullptr) {
  PodSpec pod;
  pod.uid = uid;
  auto fields = ParseFields(ReadRecord(dir + "/pod", error));
  if (shim_version != nullptr && !absl::SimpleAtoi(fields["shim"], shim_version)) *shim_version = 1;
  for (const auto& [key, value] : fields) {
    if (key == "log_dir") pod.log_dir = value;
    if (key == "hostname") pod.hostname = value;
    if (key == "host_ipc") pod.host_ipc = value == "1";
    if (key == "no_network") pod.no_network = value == "1";
    if (key == "user_namespace") pod.user_namespace = value == "1";
    if (key == "host_pid") pod.host_pid = value == "1";
    if (key == "share_pids") pod.share_process_namespace = value == "1";
    if (key == "host_network") pod.host_network = value == "1";
    if (absl::StartsWith(key, "sysctl.")) pod.sysctls[key.substr(7)] = value;
  }
  return pod;
}

absl::Time HeadStartTime(const std::string& dir) {
  struct stat record;
  if (stat((dir + "/head.pid").c_str(), &record) != 0) return absl::InfinitePast();
  return absl::TimeFromTimespec(record.st_mtim);
}

// As the head is told whose processes a container sees.
std::string PidsWord(Pids pids, const std::string& target) {
  if (pids == Pids::kTargets) return absl::StrCat("of ", target);
  return pids == Pids::kPods ? "pod" : "";
}

// How the shim kills what a container's first process leaves behind; "-" is by its process group.
std::string KillFileOf(const Launch& launch, const ContainerPlace& place) {
  if (launch.pids == Pids::kOwn) return "";
  return place.group.empty() ? "-" : place.group + "/cgroup.kill";
}

std::string LogLimitsWord(const SandboxOptions& options, const ContainerSpec& container) {
  if (container.discards_output) return "0 0";
  const auto lower = [](int64_t node, int64_t own) {
    return own > 0 && (own < node || node <= 0) ? own : node;
  };
  return absl::StrCat(lower(options.log_max_bytes, container.log_max_bytes), " ",
                      lower(options.log_max_files, container.log_max_files));
}

// A program would see each only up to there.
absl::Status CheckTexts(const ContainerSpec& container) {
  std::vector<absl::string_view> texts = {container.working_dir,
                                          container.termination_message_path};
  texts.insert(texts.end(), container.command.begin(), container.command.end());
  texts.insert(texts.end(), container.args.begin(), container.args.end());
  for (const Mount& mount : container.mounts) texts.push_back(mount.target);
  for (const auto& [name, value] : container.env) texts.insert(texts.end(), {name, value});
  for (const absl::string_view text : texts) {
    if (text.find('\0') == absl::string_view::npos) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "no program can be given a text with a zero byte: \"", absl::CHexEscape(text), "\""));
  }
  return absl::OkStatus();
}

absl::Status WriteScripts(const std::string& attempt_dir, const Launch& launch) {
  SKIFF_RETURN_IF_ERROR(WriteNewRecord(attempt_dir + "/program", launch.program.bytes()));
  if (const std::string& root = launch.root_script.bytes(); !root.empty()) {
    SKIFF_RETURN_IF_ERROR(WriteNewRecord(attempt_dir + "/root-script", root));
  }
  return WriteNewRecord(attempt_dir + ".script", launch.script.bytes());
}

absl::Status CheckShimKnowsTargets(const std::string& dir) {
  // Asked for a start, such a head would take the machine's processes for the target's.
  SKIFF_ASSIGN_OR_RETURN(const std::string known, OrderHead(dir, {"enter"}, kLongestOrder));
  if (known == kUnknownOrder) {
    return absl::FailedPreconditionError(
        "the pod was started by an earlier version of Skiff, in which containers could not see "
        "each other's processes: recreate the pod");
  }
  return absl::OkStatus();
}

absl::Status RestrictDevices(const DeviceFilter& usual, const ContainerSpec& container,
                             const std::string& group) {
  if (container.devices.empty()) return usual.Attach(group);
  SKIFF_ASSIGN_OR_RETURN(const DeviceFilter own, DeviceFilter::Load(container.devices));
  return own.Attach(group);
}

}  // namespace

SandboxRuntime::SandboxRuntime(SandboxOptions options, Cgroups cgroups)
    : options_(std::move(options)),
      cgroups_(std::move(cgroups)),
      pid_limits_(ChoosePidLimits(options_.pod_max_pids, HostPidCapacity())),
      discarded_(std::make_shared<DiscardedFiles>(options_.state_dir + "/.discarded", options_.pool,
                                                  options_.loop, options_.logger)) {}

absl::StatusOr<std::unique_ptr<SandboxRuntime>> SandboxRuntime::Open(SandboxOptions options) {
  if (Rootless()) options.process_env.merge(InheritedEnvironment());
  SKIFF_ASSIGN_OR_RETURN(Cgroups cgroups, Cgroups::Detect());
  std::unique_ptr<SandboxRuntime> runtime(
      new SandboxRuntime(std::move(options), std::move(cgroups)));
  SKIFF_RETURN_IF_ERROR(runtime->Init());
  return runtime;
}

absl::Status SandboxRuntime::Init() {
  SKIFF_RETURN_IF_ERROR(MakeDirs(options_.state_dir));
  MakeSpreadDirectory(options_.state_dir);
  for (const std::string& loss : cgroups_.Prepare()) options_.logger.Warning("%s", loss);
  if (options_.images == nullptr) cgroups_.ShareAccountingGroups("skiff/" + options_.instance);
  SKIFF_ASSIGN_OR_RETURN(head_, LoadHead());
  watching_ = std::make_unique<Watching>(options_.loop, options_.logger,
                                         [this](const std::string& uid) { Tell(uid); });
  streams_ = std::make_unique<DescriptorStreams>(options_.loop);
  discarded_->DeleteLeftovers();
  SKIFF_ASSIGN_OR_RETURN(const std::vector<PodState> pods, List());
  for (const PodState& pod : pods) {
    Track(pod.uid, pod.head_pid, pod.started_at);
    // The PID may have passed to another process before its pidfd was opened.
    absl::Status error;
    if (pod.alive && LivingHead(Dir(pod.uid), &error) == 0) Track(pod.uid, 0, pod.started_at);
    SKIFF_RETURN_IF_ERROR(error);
    // A head that was killed takes its containers along, except what shares the host's pids.
    if (!pod.alive) SKIFF_RETURN_IF_ERROR(cgroups_.Kill(Group(pod.uid)));
  }
  if (UsesImages()) pod_ids_ = ProbePodUsers(options_.state_dir);
  if (options_.images == nullptr || Rootless()) return absl::OkStatus();
  auto devices = DeviceFilter::Load();
  if (devices.ok()) {
    devices_ = *std::move(devices);
  } else {
    options_.logger.Warning("root in a container may open any device of this machine: %s",
                            std::string(devices.status().message()));
  }
  return absl::OkStatus();
}

std::vector<MissingFeature> SandboxRuntime::MissingFeatures() const {
  std::vector<MissingFeature> out = MissingLimits(cgroups_);
  if (!pod_ids_.ok()) out.push_back(MissingPodUsers(pod_ids_.status()));
  if (auto disks = MissingBoundedDisks()) out.push_back(*std::move(disks));
  if (UsesImages() && !Rootless() && !devices_) {
    out.push_back({kDeviceFilterFeature, "root in a container may open any device of the host",
                   "use a kernel with CONFIG_CGROUP_BPF"});
  }
  return out;
}

int SandboxRuntime::ShimVersionOf(const std::string& pod_uid) const {
  int version = 1;
  ReadPod(Dir(pod_uid), pod_uid, &version);
  return version;
}

SandboxRuntime::~SandboxRuntime() {
  streams_.reset();
  watching_.reset();
  discarded_->Close();
  cgroups_.RemoveIfEmpty(absl::StrCat("skiff/", options_.instance));
  cgroups_.RemoveIfEmpty("skiff");
}

void SandboxRuntime::SetListener(PodChanged listener) {
  MutexLock lock(&mutex_);
  listener_ = std::move(listener);
}

void SandboxRuntime::Tell(const std::string& pod_uid) {
  PodChanged listener;
  {
    MutexLock lock(&mutex_);
    listener = listener_;
  }
  if (listener) listener(pod_uid);
}

std::string SandboxRuntime::Dir(const std::string& pod_uid) const {
  return absl::StrCat(options_.state_dir, "/", pod_uid);
}

std::string SandboxRuntime::Group(const std::string& pod_uid, const std::string& leaf) const {
  return absl::StrCat("skiff/", options_.instance, "/", pod_uid, leaf.empty() ? "" : "/", leaf);
}

void SandboxRuntime::Track(const std::string& pod_uid, int64_t head_pid, absl::Time started_at) {
  const auto cache = std::make_shared<PodCache>(head_pid, started_at);
  {
    MutexLock lock(&mutex_);
    caches_[pod_uid] = cache;
  }
  watching_->Add(pod_uid, Dir(pod_uid), cache->shim_pidfd());
}

std::shared_ptr<PodCache> SandboxRuntime::CacheOf(const std::string& pod_uid) const {
  MutexLock lock(&mutex_);
  const auto it = caches_.find(pod_uid);
  return it == caches_.end() ? nullptr : it->second;
}

int64_t SandboxRuntime::LivingShim(const std::string& pod_uid, absl::Status* error) const {
  const std::shared_ptr<PodCache> cache = CacheOf(pod_uid);
  const std::optional<int64_t> known = cache == nullptr ? std::nullopt : cache->LivingShim();
  return known.has_value() ? *known : LivingHead(Dir(pod_uid), error);
}

absl::StatusOr<std::vector<PodState>> SandboxRuntime::List() {
  std::vector<PodState> out;
  absl::Status error;
  for (const std::string& uid : ListDirectory(options_.state_dir, &error)) {
    if (Dir(uid) == discarded_->dir()) continue;
    auto pod = State(uid);
    if (absl::IsNotFound(pod.status())) continue;  // Removed since.
    SKIFF_RETURN_IF_ERROR(pod.status());
    out.push_back(*std::move(pod));
  }
  SKIFF_RETURN_IF_ERROR(error);
  return out;
}

absl::StatusOr<PodState> SandboxRuntime::StartPod(const PodSpec& pod) {
  SKIFF_RETURN_IF_ERROR(CheckName("pod uid", pod.uid));
  for (const auto& [name, value] : pod.sysctls) {
    SKIFF_RETURN_IF_ERROR(CheckSysctl(name, value, pod.host_network, pod.host_ipc));
  }
  const std::string dir = Dir(pod.uid);
  // Not from the cache: a shim outlives the renaming of its directory, but cannot be reached then.
  absl::Status error;
  if (LivingHead(dir, &error) != 0) return State(pod.uid);
  SKIFF_RETURN_IF_ERROR(error);
  if (CacheOf(pod.uid) != nullptr || access(dir.c_str(), F_OK) == 0 ||
      access(cgroups_.V2(Group(pod.uid)).c_str(), F_OK) == 0) {
    SKIFF_RETURN_IF_ERROR(RemoveSandbox(pod.uid, /*with_logs=*/false));  // What a dead one left.
  }
  SKIFF_RETURN_IF_ERROR(MakeDirs(dir));
  SKIFF_RETURN_IF_ERROR(WriteRecord(dir + "/pod", FormatPod(pod)));
  SKIFF_RETURN_IF_ERROR(cgroups_.MakeBare(Group(pod.uid)));
  SKIFF_RETURN_IF_ERROR(cgroups_.MakeBare(Group(pod.uid, "head")));
  const absl::StatusOr<int64_t> head_pid = Spawn(pod, dir);
  if (!head_pid.ok()) {
    RemovePod(pod.uid).IgnoreError();
    return head_pid.status();
  }
  const absl::Time started_at = HeadStartTime(dir);
  Track(pod.uid, *head_pid, started_at);
  return PodState{pod.uid, *head_pid, /*alive=*/true, started_at, {}};
}

// Creates what only the containers need: the pod's log directory, v1 cgroups and limits.
absl::Status SandboxRuntime::PrepareForContainers(const PodSpec& pod) const {
  SKIFF_RETURN_IF_ERROR(MakeDirs(pod.log_dir));
  Resources limits = pod.resources;
  limits.pids = pid_limits_.ForPod(limits.pids);
  SKIFF_RETURN_IF_ERROR(cgroups_.Make(Group(pod.uid), limits, /*whole=*/false));
  if (pid_limits_.all_pods <= 0) return absl::OkStatus();
  return cgroups_.LimitPids("skiff/" + options_.instance, pid_limits_.all_pods);
}

// Returns the PID of the new shim, and calls PrepareForContainers while that starts.
absl::StatusOr<int64_t> SandboxRuntime::Spawn(const PodSpec& pod, const std::string& dir) {
  unsigned long flags = pod.no_network ? CLONE_NEWNET : 0;
  if (UsesImages()) {
    if (!pod.host_network && options_.pod_network) flags |= CLONE_NEWNET;
    if (!pod.host_network) flags |= CLONE_NEWUTS;
    if (!pod.host_ipc) flags |= CLONE_NEWIPC;
  }
  const UserNamespace* const user = options_.user_namespace.get();
  if (Rootless() && UsesImages()) {
    if (user == nullptr) {
      return absl::PermissionDeniedError(absl::StrCat(
          "containers need root or user namespaces; to allow those: ", UserNamespaceRemedy()));
    }
    flags |= CLONE_NEWNS;  // The shim could not return to the host's from that of /dev/shm.
  }
  std::vector<std::string> words = {"skiff-head",
                                    "pod",
                                    dir,
                                    absl::StrCat(flags),
                                    pod.hostname.empty() ? "localhost" : pod.hostname,
                                    cgroups_.V2(Group(pod.uid, "head"))};
  if (Rootless()) words.emplace_back(user == nullptr ? "none" : UsesImages() ? "join" : "self");
  if (pod.user_namespace) {
    SKIFF_RETURN_IF_ERROR(CheckPodNamespaces(pod));
    if (!pod_ids_.ok()) return pod_ids_.status();
    words.push_back(absl::StrCat(pod_ids_->first_id, ",", pod_ids_->count));
  }
  // A launcher keeps a range of IDs for the next pod, which a small supply cannot spare.
  const bool has_few_ids = pod.user_namespace && pod_ids_->count < kFewestIdRangesForLauncher;
  std::string said;
  for (bool launched = !Rootless() && !has_few_ids;; launched = false) {
    int pipe_fds[2];
    if (pipe2(pipe_fds, O_CLOEXEC) != 0) return ErrnoStatus(errno, "pipe");
    const UniqueFd reader(pipe_fds[0]);
    UniqueFd writer(pipe_fds[1]);
    int code = 0;
    launched = launched && launcher_.Launch(head_, words, writer);
    if (!launched) {
      SKIFF_ASSIGN_OR_RETURN(code,
                             RunHead(head_, words, writer, user != nullptr ? user->fd.get() : -1));
    }
    writer.Reset();
    const absl::Status prepared = PrepareForContainers(pod);
    char text[512];
    const ssize_t n = TEMP_FAILURE_RETRY(read(reader.get(), text, sizeof text));
    said.assign(text, n > 0 ? static_cast<size_t>(n) : 0);
    SKIFF_RETURN_IF_ERROR(prepared);
    const int64_t pid = code == 0 ? LivingHead(dir) : 0;
    if (pid != 0) return pid;
    // A launcher that could not create the namespaces has exited without a shim or an answer.
    if (!launched || n != 0) break;
  }
  return absl::FailedPreconditionError(absl::StrCat("cannot start the pod's sandbox: ", said));
}

absl::StatusOr<ContainerState> SandboxRuntime::StartContainer(const std::string& pod_uid,
                                                              const ContainerSpec& container) {
  SKIFF_RETURN_IF_ERROR(CheckName("pod uid", pod_uid));
  SKIFF_RETURN_IF_ERROR(CheckName("container name", container.name));
  const std::string dir = Dir(pod_uid);
  absl::Status error;
  const bool alive = LivingHead(dir, &error) != 0;
  const auto attempts = LatestAttempts(dir, &error);
  int shim_version = 0;
  const PodSpec pod = ReadPod(dir, pod_uid, &shim_version, &error);
  SKIFF_RETURN_IF_ERROR(error);
  if (!alive) return absl::NotFoundError(absl::StrCat("pod ", pod_uid, " has no living sandbox"));
  if (const auto it = attempts.find(container.name);
      it != attempts.end() && it->second >= container.attempt) {
    return ReadContainer(pod_uid, container.name, it->second, /*pod_alive=*/true);
  }
  auto started = StartAttempt(pod, shim_version, container);
  if (!started.ok()) {
    // Nothing of the try stays, so that it may be made again; or only that it was the last.
    const std::string leaf = absl::StrCat(container.name, ".", container.attempt);
    cgroups_.Remove(Group(pod_uid, leaf)).IgnoreError();
    RemoveTree(absl::StrCat(dir, "/", leaf)).IgnoreError();
    unlink(absl::StrCat(dir, "/", leaf, ".script").c_str());
    if (!absl::IsFailedPrecondition(started.status())) return started;
    RecordFailure(pod_uid, container, started.status());
    waiting_attaches_.Drop(dir, container.name);
  }
  if (container.attempt > 0) ForgetAttempts(pod, container.name, container.attempt);
  return started;
}

void SandboxRuntime::RecordFailure(const std::string& pod_uid, const ContainerSpec& container,
                                   const absl::Status& why) {
  const std::string base = absl::StrCat(Dir(pod_uid), "/", container.name, ".", container.attempt);
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  absl::Status written = MakeDirs(base);
  if (written.ok()) written = WriteRecord(base + "/failure", why.message());
  if (written.ok()) {
    written = WriteRecord(
        base + ".exit",
        absl::StrCat(kStartErrorCode, " 0 ", absl::ToUnixNanos(absl::TimeFromTimespec(now)), "\n"));
  }
  if (written.ok()) return;
  options_.logger.Warning("container %s of pod %s did not start, and that is not on disk: %s",
                          container.name, pod_uid, std::string(written.message()));
}

// Of attempts before the latest only the last one's log is kept, as `kubectl logs --previous` reads
// it.
void SandboxRuntime::ForgetAttempts(const PodSpec& pod, const std::string& name, int before) {
  const std::string dir = Dir(pod.uid);
  std::vector<fs::path> old;
  std::set<int> attempts;
  for (const std::string& file : ListDirectory(dir)) {
    const std::vector<std::string> parts = absl::StrSplit(file, '.');
    int attempt = 0;
    if (parts.size() < 2 || parts[0] != name || !absl::SimpleAtoi(parts[1], &attempt)) continue;
    if (attempt >= before) continue;
    old.push_back(fs::path(dir) / file);
    attempts.insert(attempt);
  }
  for (const int attempt : attempts) {
    cgroups_.Remove(Group(pod.uid, absl::StrCat(name, ".", attempt))).IgnoreError();
  }
  for (const fs::path& path : old) RemoveTree(path).IgnoreError();
  const fs::path logs = fs::path(pod.log_dir) / name;
  for (const std::string& file : ListDirectory(logs)) {
    int attempt = 0;
    if (absl::SimpleAtoi(file.substr(0, file.find('.')), &attempt) && attempt < before - 1) {
      unlink((logs / file).c_str());
    }
  }
}

absl::StatusOr<ContainerState> SandboxRuntime::StartAttempt(const PodSpec& pod, int shim_version,
                                                            const ContainerSpec& container) {
  const std::string& pod_uid = pod.uid;
  const std::string dir = Dir(pod_uid);
  SKIFF_RETURN_IF_ERROR(CheckTexts(container));
  if (!container.target.empty() && !IsRunning(pod_uid, container.target)) {
    return NoTarget(container.target);
  }
  const std::string leaf = absl::StrCat(container.name, ".", container.attempt);
  ContainerPlace place;
  place.dir = absl::StrCat(dir, "/", leaf);
  place.group = cgroups_.V2(Group(pod_uid, leaf));
  place.mount_points_dir = options_.state_dir + ".mount-points";
  place.cgroup_views = cgroups_.Views();
  place.filters = &filters_;
  place.shim_version = shim_version;
  if (Rootless())
    SKIFF_RETURN_IF_ERROR(DescribeRootlessPlace(dir, container, options_.process_env, &place));
  SKIFF_RETURN_IF_ERROR(MakeDirs(place.dir));
  SKIFF_RETURN_IF_ERROR(MakeDirs(absl::StrCat(pod.log_dir, "/", container.name)));
  const bool whole = !IsSandboxInit(container.command);  // A sandbox outlives an OOM kill in it.
  SKIFF_RETURN_IF_ERROR(cgroups_.Make(Group(pod_uid, leaf), container.resources, whole));
  place.v1_tasks = cgroups_.V1Tasks(Group(pod_uid, leaf));
  if (devices_ && !container.privileged) {
    SKIFF_RETURN_IF_ERROR(RestrictDevices(*devices_, container, place.group));
  }
  ContainerSpec spec = container;
  SKIFF_RETURN_IF_ERROR(WriteInlineFiles(place.dir, &spec.mounts));
  const std::string termination = absl::StrCat(place.dir, "/termination");
  SKIFF_RETURN_IF_ERROR(WriteNewRecord(termination, ""));
  chmod(termination.c_str(), 0666);
  SKIFF_RETURN_IF_ERROR(LinkScratchDir(place.dir, container.scratch_dir));
  const std::string log =
      absl::StrCat(pod.log_dir, "/", container.name, "/", container.attempt, ".log");
  if (container.message_from_log) SKIFF_RETURN_IF_ERROR(WriteNewRecord(place.dir + "/log", log));
  if (!container.termination_message_path.empty()) {
    spec.mounts.push_back({termination, container.termination_message_path});
  }
  SortMounts(&spec.mounts);
  SKIFF_ASSIGN_OR_RETURN(const Launch launch, options_.images != nullptr
                                                  ? LinuxLaunch(pod, spec, place, *options_.images)
                                                  : ProcessLaunch(pod, spec, place));
  if (launch.pids == Pids::kTargets) SKIFF_RETURN_IF_ERROR(CheckShimKnowsTargets(dir));
  SKIFF_RETURN_IF_ERROR(WriteNewRecord(
      place.dir + "/image",
      absl::StrCat(launch.image_id, "\n", container.image, "\n", FormatUser(launch.user), "\n",
                   launch.stop_signal, "\n", launch.repository_digest)));
  SKIFF_RETURN_IF_ERROR(WriteScripts(place.dir, launch));
  if (container.before_start) SKIFF_RETURN_IF_ERROR(container.before_start());
  const std::shared_ptr<void> starting = waiting_attaches_.HandOver(dir, container.name);
  SKIFF_ASSIGN_OR_RETURN(
      const std::string answer,
      OrderHead(dir,
                {"start", container.name, absl::StrCat(container.attempt),
                 container.discards_output ? "/dev/null" : log, absl::StrCat(launch.namespaces),
                 PidsWord(launch.pids, container.target), KillFileOf(launch, place), place.group,
                 absl::StrCat(container.tty ? "t" : "", container.stdin ? "i" : "",
                              container.stdin_once ? "o" : ""),
                 LogLimitsWord(options_, container), LimitsWord(container, launch.stop_signal),
                 DeadlineWord(container.limits.pod_deadline)},
                kLongestOrder + LongestInputCopy(container.files)));
  if (absl::StartsWith(answer, "busy ")) return absl::ResourceExhaustedError(answer.substr(5));
  if (!absl::StartsWith(answer, "ok ")) {
    return absl::FailedPreconditionError(answer.substr(std::min<size_t>(4, answer.size())));
  }
  // An error here would make the caller kill a container that has started.
  return ReadContainer(pod_uid, container.name, container.attempt, /*pod_alive=*/true)
      .value_or(ContainerState{container.name, container.attempt});
}

bool SandboxRuntime::IsRunning(const std::string& pod_uid, const std::string& container) const {
  const auto attempts = LatestAttempts(Dir(pod_uid));
  const auto it = attempts.find(container);
  if (it == attempts.end()) return false;
  const auto state = ReadContainer(pod_uid, container, it->second, /*pod_alive=*/true);
  return state.ok() && state->phase == ContainerPhase::kRunning;
}

absl::StatusOr<ContainerState> SandboxRuntime::ReadContainer(const std::string& pod_uid,
                                                             const std::string& name, int attempt,
                                                             bool pod_alive) const {
  const std::shared_ptr<PodCache> cache = CacheOf(pod_uid);
  if (auto known = cache == nullptr ? std::nullopt : cache->FindExit(name, attempt)) {
    return *std::move(known);
  }
  const AttemptLocation location{Dir(pod_uid), name, attempt,
                                 Group(pod_uid, absl::StrCat(name, ".", attempt))};
  SKIFF_ASSIGN_OR_RETURN(AttemptState read, ReadAttempt(location, cgroups_, pod_alive));
  // Digits, as of other runtimes, but the same ones whoever asks: 64 without "sha256:".
  read.state.id = absl::StrCat(this->name(), "://",
                               DigestOf(absl::StrCat(pod_uid, "/", name, "/", attempt)).substr(7));
  if (cache != nullptr && read.is_final) cache->AddExit(read.state);
  return std::move(read.state);
}

absl::StatusOr<PodState> SandboxRuntime::State(const std::string& pod_uid) {
  const std::string dir = Dir(pod_uid);
  struct stat info;
  if (stat(dir.c_str(), &info) != 0) {
    if (errno != ENOENT && errno != ENOTDIR && errno != ENAMETOOLONG)
      return ErrnoStatus(errno, dir);
    return absl::NotFoundError(absl::StrCat("pod ", pod_uid, " is not on this node"));
  }
  PodState state;
  state.uid = pod_uid;
  absl::Status error;
  state.head_pid = LivingShim(pod_uid, &error);
  state.alive = state.head_pid != 0;
  const std::shared_ptr<PodCache> cache = CacheOf(pod_uid);
  state.started_at = cache != nullptr ? cache->started_at() : HeadStartTime(dir);
  const auto attempts = LatestAttempts(dir, &error);
  SKIFF_RETURN_IF_ERROR(error);
  for (const auto& [name, attempt] : attempts) {
    SKIFF_ASSIGN_OR_RETURN(state.containers.emplace_back(),
                           ReadContainer(pod_uid, name, attempt, state.alive));
  }
  return state;
}

absl::Status SandboxRuntime::SignalContainer(const std::string& pod_uid,
                                             const std::string& container, int signal) {
  SKIFF_ASSIGN_OR_RETURN(const PodState pod, State(pod_uid));
  for (const ContainerState& state : pod.containers) {
    if (state.name != container || state.phase != ContainerPhase::kRunning) continue;
    const std::string group = Group(pod_uid, absl::StrCat(container, ".", state.attempt));
    SKIFF_ASSIGN_OR_RETURN(
        const PodProcess process,
        PodProcess::OfContainer(state.pid, Dir(pod_uid), cgroups_.usable() ? group : ""));
    return process.Signal(signal);
  }
  return absl::NotFoundError(absl::StrCat("container ", container, " is not running"));
}

std::optional<int> SandboxRuntime::ImageStopSignal(const std::string& pod_uid,
                                                   const std::string& container) {
  const auto attempts = LatestAttempts(Dir(pod_uid));
  const auto it = attempts.find(container);
  if (it == attempts.end() || options_.images == nullptr) return std::nullopt;
  const std::vector<std::string> record = absl::StrSplit(
      ReadRecord(absl::StrCat(Dir(pod_uid), "/", container, ".", it->second, "/image")), '\n');
  if (record.size() > 3) return ParseSignal(record[3]);
  // An earlier version started the container and did not record the signal.
  const auto image = options_.images->Find(record[0]);
  return image.ok() ? ParseSignal(image->stop_signal) : std::nullopt;
}

absl::Status SandboxRuntime::KillContainer(const std::string& pod_uid,
                                           const std::string& container) {
  absl::Status error;
  const auto attempts = LatestAttempts(Dir(pod_uid), &error);
  const auto it = attempts.find(container);
  if (it == attempts.end()) return error;
  if (!cgroups_.usable()) {
    error = SignalContainer(pod_uid, container, SIGKILL);  // The shim kills the rest.
    return absl::IsNotFound(error) ? absl::OkStatus() : error;
  }
  return cgroups_.Kill(Group(pod_uid, absl::StrCat(container, ".", it->second)));
}

absl::Status SandboxRuntime::ResizeContainer(const std::string& pod_uid,
                                             const std::string& container,
                                             const Resources& resources) {
  if (!IsRunning(pod_uid, container)) {
    return absl::NotFoundError(absl::StrCat("container ", container, " is not running"));
  }
  if (!cgroups_.usable()) return absl::OkStatus();
  absl::Status error;
  const int attempt = LatestAttempts(Dir(pod_uid), &error)[container];
  SKIFF_RETURN_IF_ERROR(error);
  const std::string group = Group(pod_uid, absl::StrCat(container, ".", attempt));
  SKIFF_ASSIGN_OR_RETURN(const Usage usage, cgroups_.ReadUsage(group));
  // The kernel would kill it.
  if (resources.memory_bytes > 0 && resources.memory_bytes < usage.memory_bytes) {
    return absl::FailedPreconditionError(
        absl::StrCat("attempting to set container memory limit (", resources.memory_bytes,
                     ") below current usage (", usage.memory_bytes, ")"));
  }
  return cgroups_.Make(group, resources, /*whole=*/true);
}

absl::Status SandboxRuntime::ReopenLog(const std::string& pod_uid, const std::string& container) {
  SKIFF_RETURN_IF_ERROR(CheckName("pod uid", pod_uid));
  SKIFF_ASSIGN_OR_RETURN(const std::string answer,
                         OrderHead(Dir(pod_uid), {"reopen", container}, kLongestOrder));
  if (answer == "ok") return absl::OkStatus();
  if (answer == "gone") {
    return absl::NotFoundError(absl::StrCat("container ", container, " is not running"));
  }
  return absl::InternalError(
      absl::StrCat("the log of container ", container, ": ", absl::StripPrefix(answer, "err ")));
}

absl::StatusOr<Usage> SandboxRuntime::PodUsage(const std::string& pod_uid) {
  return cgroups_.ReadUsage(Group(pod_uid));
}

int64_t SandboxRuntime::WrittenBytes(const std::string& pod_uid, const std::string& container) {
  const auto attempts = LatestAttempts(Dir(pod_uid));
  const auto it = attempts.find(container);
  if (it == attempts.end()) return 0;
  const std::string dir = absl::StrCat(Dir(pod_uid), "/", container, ".", it->second);
  return DiskUsage(dir) + ScratchBytes(dir);
}

absl::Status SandboxRuntime::RemovePod(const std::string& pod_uid) {
  waiting_attaches_.Drop(Dir(pod_uid));
  SKIFF_RETURN_IF_ERROR(CheckName("pod uid", pod_uid));
  return RemoveSandbox(pod_uid, /*with_logs=*/true);
}

absl::Status SandboxRuntime::StopPod(const std::string& pod_uid) {
  SKIFF_RETURN_IF_ERROR(CheckName("pod uid", pod_uid));
  SKIFF_RETURN_IF_ERROR(EndSandbox(pod_uid));
  const std::string dir = Dir(pod_uid);
  if (const std::shared_ptr<PodCache> cache = CacheOf(pod_uid)) cache->MarkStopped();
  const bool keeps_files = ParseFields(ReadRecord(dir + "/pod")).contains("keep_files");
  // What containers wrote beside their volumes goes; the records of how they ended stay.
  absl::Status error;
  for (const auto& [name, attempt] : LatestAttempts(dir, &error)) {
    const std::string base = absl::StrCat(dir, "/", name, ".", attempt);
    if (options_.images != nullptr) KeepTerminationMessage(base);  // A bounded disk never stays.
    if (keeps_files) continue;
    if (options_.images == nullptr) {
      // Most programs leave their work directory empty.
      const std::string work = base + "/work";
      if (rmdir(work.c_str()) != 0) SKIFF_RETURN_IF_ERROR(discarded_->Add(work));
      continue;
    }
    SKIFF_RETURN_IF_ERROR(discarded_->Add(base + "/upper"));
    SKIFF_RETURN_IF_ERROR(discarded_->Add(base + "/work"));
    SKIFF_RETURN_IF_ERROR(discarded_->Add(base + "/volumes"));
  }
  return error;
}

// The shim kills the process group of a container whose first process has exited.
absl::Status SandboxRuntime::KillContainersOfShim(const std::string& pod_uid) {
  const absl::StatusOr<PodState> pod = State(pod_uid);
  if (!pod.ok()) return absl::IsNotFound(pod.status()) ? absl::OkStatus() : pod.status();
  for (const ContainerState& container : pod->containers) {
    if (container.phase != ContainerPhase::kRunning) continue;
    const auto process = PodProcess::OfContainer(container.pid, Dir(pod_uid), /*group=*/"");
    if (absl::IsNotFound(process.status())) continue;
    SKIFF_RETURN_IF_ERROR(process.ok() ? process->Kill() : process.status());
    // The shim has handled the exit when it answers.
    OrderHead(Dir(pod_uid), {"records", container.name, "0"}, absl::Seconds(2)).IgnoreError();
  }
  return absl::OkStatus();
}

// A cgroup may be left where the directory is gone already, so each is looked for by itself.
absl::Status SandboxRuntime::EndSandbox(const std::string& pod_uid) {
  watching_->Remove(pod_uid);
  const OrphanReaper reaper(Group(pod_uid), [&] { return State(pod_uid).value_or(PodState()); });
  absl::Status removed = cgroups_.Remove(Group(pod_uid));
  if (!cgroups_.usable()) removed = KillContainersOfShim(pod_uid);
  // Without cgroups, only the shim can kill what its containers leave behind.
  if (cgroups_.usable() || removed.ok()) removed.Update(KillShim(Dir(pod_uid)));
  reaper.Reap();
  return removed;
}

absl::Status SandboxRuntime::RemoveSandbox(const std::string& pod_uid, bool with_logs) {
  const std::string dir = Dir(pod_uid);
  const std::shared_ptr<PodCache> cache = CacheOf(pod_uid);
  if (cache == nullptr || !cache->stopped()) SKIFF_RETURN_IF_ERROR(EndSandbox(pod_uid));
  {
    MutexLock lock(&mutex_);
    caches_.erase(pod_uid);
  }
  const std::string logs = ReadPod(dir, pod_uid).log_dir;
  if (with_logs && !logs.empty()) SKIFF_RETURN_IF_ERROR(discarded_->Add(logs));
  return discarded_->Add(dir);
}

}  // namespace skiff::runtime
