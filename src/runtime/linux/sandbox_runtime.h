// Runtime on this machine's kernel: pods held by their heads (head/head.c). One class for
// containers from images and for plain programs: they differ in the script that a container's
// process runs, not in how pods live.
//
// On disk, <state_dir>/<pod uid>/: `pod` (what is needed of its PodSpec), the head's records, and
// for each attempt of a container NAME.ATTEMPT.script, .run, .exit and a directory NAME.ATTEMPT.
//
// Threads: as Runtime. The listener is called on `loop`.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "base/log.h"
#include "base/missing_feature.h"
#include "base/mutex.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"
#include "runtime/image/image_store.h"
#include "runtime/linux/cgroup.h"
#include "runtime/linux/container_script.h"
#include "runtime/linux/descriptor_stream.h"
#include "runtime/linux/devices.h"
#include "runtime/linux/discarded_files.h"
#include "runtime/linux/head_process.h"
#include "runtime/linux/limit_orders.h"
#include "runtime/linux/pid_limits.h"
#include "runtime/linux/pod_cache.h"
#include "runtime/linux/pod_users.h"
#include "runtime/linux/shim_launcher.h"
#include "runtime/linux/waiting_attaches.h"
#include "runtime/rootless/id_mapping.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

class CallChannel;

struct SandboxOptions {
  std::string state_dir;  // Made if missing; absolute.
  std::string instance;   // Names the parent cgroup, skiff/<instance>: unique on the machine.
  const ImageStore* images = nullptr;  // Null: plain programs (`process`).
  UvExecutor* loop = nullptr;          // Outlives the runtime.
  // Where files of removed pods are deleted, which may take long; null: where they are removed.
  // Outlives the runtime.
  WorkPool* pool = nullptr;
  Logger logger;
  int64_t pod_max_pids = -1;         // As ClusterOptions::pod_max_pids.
  int64_t log_max_bytes = 10 << 20;  // The shim rotates a log that would grow larger,
  int log_max_files = 5;             // and keeps that many files.
  // The rest applies only without root. The namespace is null if the host allows none.
  std::shared_ptr<const UserNamespace> user_namespace = nullptr;
  bool pod_network = true;  // False: every pod is on the host's network.
  std::map<std::string, std::string> process_env = {};  // Added to the inherited variables.
};

class SandboxRuntime final : public Runtime {
 public:
  // kFailedPrecondition: the kernel lacks something, and what.
  static absl::StatusOr<std::unique_ptr<SandboxRuntime>> Open(SandboxOptions options);
  // Lets go of the pods, which go on. Waits until the files of removed ones are deleted.
  ~SandboxRuntime() override;

  absl::string_view name() const override {
    return options_.images == nullptr ? "process" : "linux";
  }
  bool HasShims() const override { return true; }
  bool UsesImages() const override { return options_.images != nullptr; }
  bool UsesHostFileSystem() const override { return options_.images == nullptr; }
  // Returns what the kernel or the user's rights keep this runtime from providing.
  std::vector<MissingFeature> MissingFeatures() const;
  void SetListener(PodChanged listener) override;
  absl::StatusOr<std::vector<PodState>> List() override;
  absl::StatusOr<PodState> StartPod(const PodSpec& pod) override;
  absl::StatusOr<ContainerState> StartContainer(const std::string& pod_uid,
                                                const ContainerSpec& container) override;
  absl::Status SignalContainer(const std::string& pod_uid, const std::string& container,
                               int signal) override;
  std::optional<int> ImageStopSignal(const std::string& pod_uid,
                                     const std::string& container) override;
  absl::Status KillContainer(const std::string& pod_uid, const std::string& container) override;
  absl::Status StopThroughShim(const std::string& pod_uid, const std::string& container,
                               StopCause cause, absl::Duration grace) override {
    return OrderStop(Dir(pod_uid), container, cause, grace);
  }
  absl::Status SetPodDeadline(const std::string& pod_uid, absl::Time deadline) override {
    return OrderDeadline(Dir(pod_uid), deadline);
  }
  absl::Status FreezeContainer(const std::string& pod_uid, const ContainerState& container,
                               Freeze how) override;
  bool IsFrozen(const std::string& pod_uid, const ContainerState& container) override;
  bool HadSessions(const std::string& pod_uid, const ContainerState& container) override;
  bool CanResize() const override { return true; }
  absl::Status ResizeContainer(const std::string& pod_uid, const std::string& container,
                               const Resources& resources) override;
  absl::Status ReopenLog(const std::string& pod_uid, const std::string& container) override;
  absl::StatusOr<PodState> State(const std::string& pod_uid) override;
  absl::StatusOr<Usage> PodUsage(const std::string& pod_uid) override;
  bool MeasuresUsage() const override { return true; }
  absl::StatusOr<Usage> ContainerUsage(const std::string& pod_uid,
                                       const ContainerState& container) override;
  int64_t CountTasks(const std::string& pod_uid, const ContainerState& container) override;
  int64_t WrittenBytes(const std::string& pod_uid, const std::string& container) override;
  absl::StatusOr<ContainerChanges> FilesOf(const std::string& pod_uid,
                                           const std::string& container) override;
  absl::StatusOr<ExecResult> Exec(const std::string& pod_uid, const std::string& container,
                                  const std::vector<std::string>& argv,
                                  absl::Duration timeout) override;
  void OpenProcess(const std::string& pod_uid, const std::string& container,
                   const ProcessRequest& request, Executor* executor, ProcessSink sink,
                   ProcessStarted started) override;
  void OpenPort(const std::string& pod_uid, const std::string& address, uint16_t port,
                Executor* executor, ProcessSink sink, ProcessStarted started) override;
  void OpenContainerCall(const std::string& pod_uid, const std::string& container,
                         const ContainerCall& call, const std::atomic<bool>* keep_going,
                         Executor* executor, ProcessSink sink, ProcessStarted started) override;
  absl::Status StopPod(const std::string& pod_uid) override;
  absl::Status RemovePod(const std::string& pod_uid) override;

 private:
  struct Watching;
  // The ends of a program's standard streams that are its own; -1: /dev/null.
  struct ProgramStreams {
    int in = -1;
    int out = -1;
    int err = -1;
  };
  // A program that was started in a container.
  struct Entered {
    UniqueFd keeper;    // Its keeper's channel (head/keep.c).
    UniqueFd terminal;  // The other side of its terminal, if it has one.
  };

  SandboxRuntime(SandboxOptions options, Cgroups cgroups);
  absl::Status Init();
  int ShimVersionOf(const std::string& pod_uid) const;
  std::string Dir(const std::string& pod_uid) const;
  std::string Group(const std::string& pod_uid, const std::string& leaf = "") const;
  absl::Status KillContainersOfShim(const std::string& pod_uid);
  absl::Status EndSandbox(const std::string& pod_uid);
  absl::Status RemoveSandbox(const std::string& pod_uid, bool with_logs);
  absl::StatusOr<ContainerState> StartAttempt(const PodSpec& pod, int shim_version,
                                              const ContainerSpec& container);
  void RecordFailure(const std::string& pod_uid, const ContainerSpec& container,
                     const absl::Status& why);
  bool IsRunning(const std::string& pod_uid, const std::string& container) const;
  void ForgetAttempts(const PodSpec& pod, const std::string& name, int before);
  absl::Status PrepareForContainers(const PodSpec& pod) const;
  absl::StatusOr<int64_t> Spawn(const PodSpec& pod, const std::string& dir);
  absl::StatusOr<UniqueFd> FindInside(const std::string& pod_uid, const ContainerState& container);
  absl::StatusOr<std::string> EnterScript(const std::string& pod_uid, const std::string& leaf,
                                          const UniqueFd& process,
                                          const std::vector<std::string>& command, bool tty,
                                          const ContainerCall* call) const;
  absl::StatusOr<Entered> Enter(const std::string& pod_uid, const std::string& container,
                                const std::vector<std::string>& command, bool tty,
                                ProgramStreams streams, absl::Duration timeout,
                                const ContainerCall* call = nullptr);
  absl::StatusOr<StreamEnds> StartProcess(const std::string& pod_uid, const std::string& container,
                                          const ProcessRequest& request,
                                          const ContainerCall* call = nullptr);
  static absl::StatusOr<std::string> ProgramForCall(const std::string& program,
                                                    const UniqueFd& process,
                                                    const ContainerCall& call);
  absl::StatusOr<StreamEnds> AttachOutput(const std::string& pod_uid, const std::string& container,
                                          const ContainerCall& call);
  absl::Status ServeCall(const std::string& pod_uid, const std::string& container,
                         const ContainerCall& call, CallChannel* channel);
  absl::StatusOr<StreamEnds> Attach(const std::string& pod_uid, const std::string& container,
                                    const ProcessRequest& request);
  absl::StatusOr<StreamEnds> Connect(const std::string& pod_uid, const std::string& address,
                                     uint16_t port);
  // Starts to cache and to watch a pod. `head_pid` is 0 if its shim has exited.
  void Track(const std::string& pod_uid, int64_t head_pid, absl::Time started_at);
  // Null for a pod that is not tracked.
  std::shared_ptr<PodCache> CacheOf(const std::string& pod_uid) const;
  // Returns the PID of the pod's shim, or 0 if it has none.
  int64_t LivingShim(const std::string& pod_uid, absl::Status* error = nullptr) const;
  void Tell(const std::string& pod_uid);
  absl::StatusOr<ContainerState> ReadContainer(const std::string& pod_uid, const std::string& name,
                                               int attempt, bool pod_alive) const;

  const SandboxOptions options_;
  Cgroups cgroups_;  // Constant after Init.
  const PidLimits pid_limits_;
  const std::shared_ptr<DiscardedFiles> discarded_;
  UniqueFd head_;  // The program.
  ShimLauncher launcher_;
  SeccompFilters filters_;
  std::optional<DeviceFilter> devices_;  // None: the kernel has none.
  // Constant after Init. The error says why pods cannot have user namespaces.
  absl::StatusOr<PodIdRanges> pod_ids_ =
      absl::FailedPreconditionError("only pods with an image can have a user namespace");
  std::unique_ptr<Watching> watching_;  // Loop only.
  std::unique_ptr<DescriptorStreams> streams_;
  WaitingAttaches waiting_attaches_;
  mutable Mutex mutex_;
  PodChanged listener_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::shared_ptr<PodCache>> caches_ ABSL_GUARDED_BY(mutex_);  // By pod uid.
};

}  // namespace skiff::runtime
