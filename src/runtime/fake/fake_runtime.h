// Simulated pods: everything the node agent sees of a runtime and nothing of the kernel. A
// container does what its pod's annotations say, in the executor's time, so a simulated cluster of
// a thousand nodes is exact and fast.
//
// Annotations (a container's own, `<key>.<container>`, goes before the pod's):
//   fake.skiff.dev/run-seconds    how long a container runs before it ends; without it, for ever
//   fake.skiff.dev/exit-code      what it ends with; 0 if not set
//   fake.skiff.dev/output         what it writes to its log when it starts
//   fake.skiff.dev/start-error    why it cannot start
//   fake.skiff.dev/oom            "true": it ends as OOMKilled
//   fake.skiff.dev/fail           the probes and hooks that fail, separated by commas: startup,
//                                 readiness, liveness, postStart, preStop. Changes apply at once.
//   fake.skiff.dev/cpu-usage      the CPU and memory that it reports, as quantities. The kubelet
//   fake.skiff.dev/memory-usage   reads these two (node/stats/stats_sampler.h); changes apply at
//   once.
//
// Threads: any; events arrive on the executor.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "base/executor.h"
#include "base/mutex.h"
#include "runtime/fake/simulated_process.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

class FakeRuntime final : public Runtime {
 public:
  // `executor` must outlive it, or be stopped before.
  explicit FakeRuntime(Executor* executor);
  ~FakeRuntime() override;

  absl::string_view name() const override { return "fake"; }
  bool RunsProcesses() const override { return false; }
  void SetListener(PodChanged listener) override;
  absl::StatusOr<std::vector<PodState>> List() override;
  absl::StatusOr<PodState> StartPod(const PodSpec& pod) override;
  absl::StatusOr<ContainerState> StartContainer(const std::string& pod_uid,
                                                const ContainerSpec& container) override;
  // SIGTERM and SIGKILL end it at once with 128 + signal; others do nothing.
  absl::Status SignalContainer(const std::string& pod_uid, const std::string& container,
                               int signal) override;
  absl::Status KillContainer(const std::string& pod_uid, const std::string& container) override;
  std::optional<absl::Status> SimulateHandler(const std::string& pod_uid,
                                              const std::string& container,
                                              absl::string_view handler) override;
  void SetHandlerFailures(const std::string& pod_uid,
                          const std::map<std::string, std::string>& annotations) override;
  bool CanResize() const override { return true; }
  absl::Status ResizeContainer(const std::string& pod_uid, const std::string& container,
                               const Resources& resources) override;
  absl::StatusOr<PodState> State(const std::string& pod_uid) override;
  absl::StatusOr<Usage> PodUsage(const std::string& pod_uid) override;
  // As simulated_process.h has it, with no input.
  absl::StatusOr<ExecResult> Exec(const std::string& pod_uid, const std::string& container,
                                  const std::vector<std::string>& argv,
                                  absl::Duration timeout) override;
  void OpenProcess(const std::string& pod_uid, const std::string& container,
                   const ProcessRequest& request, Executor* executor, ProcessSink sink,
                   ProcessStarted started) override;
  void OpenPort(const std::string& pod_uid, const std::string& address, uint16_t port,
                Executor* executor, ProcessSink sink, ProcessStarted started) override;
  absl::Status StopPod(const std::string& pod_uid) override;
  absl::Status RemovePod(const std::string& pod_uid) override;

  // What simulated pods are at, for another runtime, at another time, to go on from. Times in it
  // are relative.
  struct Saved {
    struct End {  // A container that will end by itself.
      absl::Duration in;
      int exit_code = 0;
      bool oom = false;
    };
    struct Pod {
      PodSpec spec;
      PodState state;
      std::map<std::string, End> ends;  // By container.
    };
    std::map<std::string, Pod> pods;
  };
  Saved Save() const;
  // Before any other call.
  void Restore(const Saved& saved);

  // Faults for tests: ends a running container as if it crashed.
  absl::Status Crash(const std::string& pod_uid, const std::string& container, int exit_code);
  // Faults for tests: containers do not listen to SIGTERM.
  void IgnoreSigterm(bool ignore);

 private:
  struct Timer {
    Executor::TimerId id;
    absl::Duration due;  // By the executor's monotonic clock.
    Saved::End end;
  };
  struct Pod {
    PodSpec spec;
    PodState state;
    std::map<std::string, Timer> timers;  // By container.
  };
  // A stream into a pod, which ends with its container; a port's with the pod.
  struct Opened {
    std::string pod_uid;
    std::string container;
    std::weak_ptr<StreamBridge> bridge;
  };
  // Outlives this object in timers that have fired but not run.
  struct Shared {
    Mutex mutex;
    std::map<std::string, Pod> pods ABSL_GUARDED_BY(mutex);
    std::vector<Opened> streams ABSL_GUARDED_BY(mutex);
    PodChanged listener ABSL_GUARDED_BY(mutex);
    bool closed ABSL_GUARDED_BY(mutex) = false;
    bool ignores_sigterm ABSL_GUARDED_BY(mutex) = false;
  };

  Timer StartTimer(const std::string& pod_uid, const std::string& container, int attempt,
                   const Saved::End& end);
  void OpenStream(const std::string& pod_uid, const std::string& container,
                  const SimulatedCommand& command, Executor* executor, ProcessSink sink,
                  ProcessStarted started);
  // Of that container, or all of the pod's if it is empty.
  static void EndStreams(const std::shared_ptr<Shared>& shared, const std::string& pod_uid,
                         const std::string& container);
  static void Notify(const std::shared_ptr<Shared>& shared, const std::string& pod_uid);
  static absl::Status End(const std::shared_ptr<Shared>& shared, Executor* executor,
                          const std::string& pod_uid, const std::string& container, int exit_code,
                          int signal, bool oom, std::optional<int> attempt);

  Executor* const executor_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace skiff::runtime
