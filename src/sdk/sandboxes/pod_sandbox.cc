#include "sdk/sandboxes/pod_sandbox.h"

#include <fcntl.h>

#include <atomic>

#include "absl/strings/match.h"
#include "api/codec.h"
#include "base/close_on_fork.h"
#include "base/fork_safety.h"
#include "base/pod_pause.h"
#include "base/poll_for.h"
#include "base/status.h"
#include "http/client.h"
#include "sdk/egress/egress_calls.h"
#include "sdk/ports/loopback_forward.h"
#include "sdk/ports/sandbox_ports.h"
#include "sdk/sandboxes/idle_wake.h"
#include "sdk/sandboxes/plain_files.h"
#include "sdk/sandboxes/sandbox_control.h"
#include "sdk/sandboxes/sandbox_pause.h"
#include "sdk/sandboxes/sandbox_stop.h"
#include "sdk/sandboxes/session_command.h"
#include "sdk/sandboxes/session_files.h"
#include "sdk/sandboxes/stopped_pod.h"
#include "sdk/sandboxes/tree_copy.h"
#include "sdk/sessions/interpreter_session.h"
#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {
namespace {

// Shared with the commands, which may outlive the Sandbox.
struct SandboxIdentity {
  std::string name;
  std::string name_space;
  std::string id;  // See SandboxIdOf.
  std::shared_ptr<SandboxLink> link;
  bool has_idle_timeout = false;

  // A sandbox that is being stopped has no pod for a moment, and must not be taken for ended.
  absl::StatusOr<corev1::Pod> GetPodAcrossStop() const {
    absl::StatusOr<corev1::Pod> pod = link->GetPod();
    if (!absl::IsNotFound(pod.status())) return pod;
    const absl::Status asked = link->WithCluster(
        [this](Cluster& cluster) { return FinishInterruptedStops(cluster, name_space, name); });
    if (absl::IsUnimplemented(asked)) return pod;  // The handle has no cluster.
    SKIFF_RETURN_IF_ERROR(asked);
    return link->GetPod();
  }

  // Returns why the sandbox has ended, or else `failure`. A session ends before the kubelet has
  // reported the cause, and so the pod is read again for two seconds.
  absl::Status Diagnose(absl::Status failure) const {
    if (absl::IsPermissionDenied(failure) || absl::IsResourceExhausted(failure)) return failure;
    const http::Cancellation sleeper;
    for (absl::Duration pause = absl::Milliseconds(4);; pause *= 2) {
      const absl::StatusOr<corev1::Pod> pod = GetPodAcrossStop();
      if (pod.ok() ? SandboxIdOf(pod->metadata()) != id : absl::IsNotFound(pod.status())) {
        return SandboxEnded(absl::StrCat("sandbox ", name, " has ended: its pod was deleted"));
      }
      if (absl::IsFailedPrecondition(pod.status())) return pod.status();
      if (!pod.ok()) break;
      absl::Status state = StateOfSandbox(*pod);
      if (absl::IsAborted(state)) return state;
      if (state.ok() && link->Follow(*pod)) {
        return absl::UnavailableError(absl::StrCat(
            "sandbox ", name,
            " was stopped and has been resumed, without its processes; later calls reach it"));
      }
      if (pause > absl::Milliseconds(1024)) break;
      sleeper.Sleep(pause);
    }
    return absl::UnavailableError(absl::StrCat("sandbox ", name, ": ", failure.message()));
  }

  absl::Status Explain(absl::Status status) const {
    if (IsSessionBroken(status)) return Diagnose(std::move(status));
    return Annotate(std::move(status), "sandbox " + name);
  }

  ObjectRef ref() const { return {"pods", name_space, name}; }

  // Turns a socket that was just opened into the session of a call.
  absl::StatusOr<SessionStream> BeginCall(absl::StatusOr<UniqueFd> socket) const {
    if (has_idle_timeout) {
      auto stream = WakeIdleSandbox(*link, ref(), id, std::move(socket));
      if (ReasonOfSandboxError(stream.status()) != "SandboxPaused") {
        const bool is_named = stream.ok() || absl::StrContains(stream.status().message(), name);
        return is_named ? std::move(stream) : Explain(stream.status());
      }
      socket = link->OpenSession();  // A user has paused it, and the shim serves some requests.
    }
    if (!socket.ok()) return Diagnose(socket.status());
    return SessionStream(*std::move(socket));
  }

  ShimAccess Shim() const {
    return {[self = *this] { return self.BeginCall(self.link->OpenSession()); },
            [self = *this](absl::Status status) { return self.Explain(std::move(status)); }};
  }
};

class SessionFileReader final : public ProcessBound, public FileReader {
 public:
  SessionFileReader(SandboxIdentity identity, SessionFiles files, std::string path, int64_t size)
      : identity_(std::move(identity)),
        files_(std::move(files)),
        path_(std::move(path)),
        size_(size) {
    MarkForFork(files_.fd(), OnFork::kReplace);
  }

  int64_t size() const override { return size_; }

  absl::StatusOr<size_t> Read(char* buffer, size_t size) override {
    if (inherited()) return InheritedHandleError();
    if (end_.has_value()) return *end_;
    if (size == 0) return 0;
    absl::StatusOr<size_t> count = files_.ReadSome(path_, buffer, size);
    if (!count.ok()) count = identity_.Explain(count.status());
    if (count.value_or(0) == 0) end_ = count;
    return count;
  }

 private:
  const SandboxIdentity identity_;
  SessionFiles files_;
  const std::string path_;
  const int64_t size_;
  std::optional<absl::StatusOr<size_t>> end_;  // 0, or the error.
};

// A session that was opened before the call that uses it.
struct SpareSession : ProcessBound {
  // No call is retried, and a proxy may drop a connection that has been idle for long.
  bool IsUsable() const {
    pollfd closed{socket.get(), POLLIN, 0};
    return !inherited() && !expiry.passed() && PollFor(&closed, 1, 0) == 0;
  }

  UniqueFd socket;
  WaitDeadline expiry{absl::Seconds(10)};
};

class PodSandbox final : public Sandbox {
 public:
  explicit PodSandbox(SandboxIdentity identity) : identity_(std::move(identity)) {}
  ~PodSandbox() override { delete spare_.load(); }

  absl::StatusOr<UniqueFd> OpenShimSession() {
    const std::unique_ptr<SpareSession> spare(spare_.exchange(nullptr));
    if (spare != nullptr && spare->IsUsable()) return std::move(spare->socket);
    return identity_.link->OpenSession();
  }

  void KeepSession(UniqueFd session) {
    auto spare = std::make_unique<SpareSession>();
    spare->socket = std::move(session);
    delete spare_.exchange(spare.release());
  }

  const std::string& name() const override { return identity_.name; }

  absl::StatusOr<CommandResult> Exec(const CommandOptions& options,
                                     absl::string_view input) override {
    if (options.background) {
      return absl::InvalidArgumentError("a background command is started, not executed");
    }
    CommandOptions foreground = options;
    foreground.open_input = !input.empty();
    SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<SandboxCommand> command, Start(foreground));
    if (!input.empty()) SKIFF_RETURN_IF_ERROR(command->Write(input));
    command->CloseInput();
    return CollectCommand(*command, options.max_output_bytes);
  }

  absl::StatusOr<std::unique_ptr<SandboxCommand>> Start(const CommandOptions& options) override {
    const absl::StatusOr<SessionRequest> request = RequestOfCommand(options);
    if (!request.ok()) return identity_.Explain(request.status());
    return Follow(*request, options.open_input || options.terminal.has_value());
  }

  absl::StatusOr<std::vector<BackgroundCommand>> Commands() override {
    return InSession([](SessionStream stream) { return ListBackgroundCommands(stream); });
  }

  absl::StatusOr<std::unique_ptr<SandboxCommand>> Attach(int64_t id) override {
    return Follow(SessionRequest("attach").Add("id", id), /*has_input=*/true);
  }

  absl::StatusOr<std::string> ReadFile(const std::string& path,
                                       const FileOptions& options) override {
    std::string content;
    const auto append = [&](absl::string_view piece) {
      content.append(piece.data(), piece.size());
      return absl::OkStatus();
    };
    SKIFF_RETURN_IF_ERROR(StreamFile(path, append, options));
    return content;
  }

  absl::Status StreamFile(const std::string& path,
                          const std::function<absl::Status(absl::string_view)>& take,
                          const FileOptions& options) override {
    if (identity_.link->IsPlain()) {
      SKIFF_ASSIGN_OR_RETURN(const std::string content, ReadFileByExec(*this, path, options));
      return take(content);
    }
    int64_t budget = options.max_bytes;
    return WithFiles(options, [&](SessionFiles& files) { return files.Read(path, &budget, take); });
  }

  absl::Status WriteFile(const std::string& path, absl::string_view data,
                         const FileOptions& options) override {
    if (identity_.link->IsPlain()) return WriteFileByExec(*this, path, data, options);
    return WithFiles(options,
                     [&](SessionFiles& files) { return files.Write(path, options.mode, data); });
  }

  absl::Status WriteStream(const std::string& path, const ReadCallback& read,
                           const FileOptions& options) override {
    if (read == nullptr) return absl::InvalidArgumentError("the stream has no read callback");
    if (identity_.link->IsPlain()) return WriteStreamByExec(*this, path, read, options);
    return WithFiles(
        options, [&](SessionFiles& files) { return files.WriteStream(path, options.mode, read); });
  }

  absl::StatusOr<std::unique_ptr<FileReader>> OpenFile(const std::string& path,
                                                       const FileOptions& options) override {
    if (identity_.link->IsPlain()) return OpenFileByExec(*this, path, options);
    return WithFiles(
        options, [&](SessionFiles& files) -> absl::StatusOr<std::unique_ptr<FileReader>> {
          SKIFF_ASSIGN_OR_RETURN(const FileInfo info, files.BeginRead(path));
          return std::make_unique<SessionFileReader>(identity_, std::move(files), path, info.size);
        });
  }

  absl::StatusOr<FileInfo> Stat(const std::string& path, const FileOptions& options) override {
    return WithFiles(options, [&](SessionFiles& files) { return files.Stat(path); });
  }

  absl::StatusOr<std::vector<FileInfo>> ListFiles(const std::string& path,
                                                  const FileOptions& options) override {
    return WithFiles(options, [&](SessionFiles& files) { return files.List(path); });
  }

  absl::Status MakeDirectory(const std::string& path, const FileOptions& options) override {
    return WithFiles(options,
                     [&](SessionFiles& files) { return files.MakeDirectory(path, options.mode); });
  }

  absl::Status Remove(const std::string& path, const FileOptions& options) override {
    return WithFiles(options, [&](SessionFiles& files) { return files.Remove(path); });
  }

  absl::StatusOr<std::vector<std::string>> CopyIn(const std::string& local_path,
                                                  const std::string& path,
                                                  const FileOptions& options) override {
    return WithFiles(options,
                     [&](SessionFiles& files) { return CopyTreeIn(files, local_path, path); });
  }

  absl::StatusOr<std::vector<std::string>> CopyOut(const std::string& path,
                                                   const std::string& local_path,
                                                   const FileOptions& options) override {
    return WithFiles(options, [&](SessionFiles& files) {
      return CopyTreeOut(files, path, local_path, options.max_bytes);
    });
  }

  absl::StatusOr<int> Connect(uint16_t port) override {
    SKIFF_ASSIGN_OR_RETURN(UniqueFd socket, ConnectToSandboxPort(identity_.Shim(), port));
    fcntl(socket.get(), F_SETSIG, 0);  // It is the caller's now, also in a forked child.
    return socket.Release();
  }

  absl::Status WaitForPort(uint16_t port, absl::Duration timeout) override {
    return AwaitSandboxPort(identity_.Shim(), port, timeout);
  }

  absl::StatusOr<std::unique_ptr<PortForward>> Forward(uint16_t port,
                                                       uint16_t local_port) override {
    SKIFF_RETURN_IF_ERROR(CheckSandboxPort(port));
    SKIFF_RETURN_IF_ERROR(Stat("/", {}).status());  // A client would only see a reset.
    return ForwardFromLoopback(
        local_port, [shim = identity_.Shim(), port] { return ConnectToSandboxPort(shim, port); });
  }

  absl::StatusOr<std::unique_ptr<SandboxSession>> OpenSession(
      const SessionOptions& options) override {
    return OpenInterpreterSession(identity_.Shim(), options);
  }

  absl::Status SetLifetime(absl::Duration lifetime) override {
    const absl::StatusOr<corev1::Pod> pod = identity_.link->GetPod();
    if (!pod.ok()) return identity_.Diagnose(pod.status());
    SKIFF_RETURN_IF_ERROR(identity_.Explain(CheckNewLifetime(*pod, lifetime, SystemClock().Now())));
    return InSession([&](SessionStream stream) -> absl::Status {
      // It is recorded first, while the open session keeps the sandbox from being idle.
      if (pod->metadata().labels().contains(kIdleActionLabel)) {
        SKIFF_RETURN_IF_ERROR(identity_.link->WithCluster([&](Cluster& cluster) -> absl::Status {
          SKIFF_ASSIGN_OR_RETURN(const corev1::Pod now, CurrentPod(cluster));
          return RecordLifetime(cluster, now, lifetime);
        }));
      }
      return SetSandboxLifetime(stream, lifetime);
    });
  }

  absl::StatusOr<SandboxUsage> Usage() override {
    return InSession([](SessionStream stream) { return ReadSandboxUsage(stream); });
  }

  absl::Status Stop() override {
    return identity_.link->WithCluster([&](Cluster& cluster) -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(corev1::Pod pod, CurrentPod(cluster));
      if (!HasStoppedGate(pod) && !UnrestoredBlobOf(pod).empty()) {
        SKIFF_RETURN_IF_ERROR(identity_.Explain(UndoResume(cluster, pod)));
        SKIFF_ASSIGN_OR_RETURN(pod, CurrentPod(cluster));
      }
      if (!IsStoppedSandbox(pod)) SKIFF_RETURN_IF_ERROR(StateOfSandbox(pod));
      // An idle stop may replace the pod at this moment, so the mark is checked again below.
      MarkStoppedByUser(cluster, pod, true).IgnoreError();
      absl::Status status;
      if (!IsStoppedSandbox(pod)) status = StopRunning(cluster, pod, /*only_if_idle=*/false);
      // Another handle may have been faster.
      if (ReasonOfSandboxError(status) == "SandboxStopped") status = absl::OkStatus();
      if (!identity_.has_idle_timeout) return status;
      const absl::StatusOr<corev1::Pod> now = CurrentPod(cluster);
      status.Update(now.ok() ? MarkStoppedByUser(cluster, *now, status.ok()) : now.status());
      return status;
    });
  }

  absl::Status StopIfIdle() {
    return identity_.link->WithCluster([&](Cluster& cluster) -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(const corev1::Pod pod, CurrentPod(cluster));
      if (!IsPausedForIdling(pod)) return absl::OkStatus();
      const absl::Status status = StopRunning(cluster, pod, /*only_if_idle=*/true);
      return ReasonOfSandboxError(status) == "ECANCELED" ? absl::OkStatus() : status;
    });
  }

  absl::Status Pause() override {
    const std::string action = "cannot pause sandbox " + identity_.name;
    if (identity_.link->IsPlain()) {
      return absl::UnimplementedError(action + ": this cluster is not Skiff");
    }
    SKIFF_RETURN_IF_ERROR(WakeIfIdle());
    return identity_.link->WithCluster([&](Cluster& cluster) -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(const corev1::Pod pod, CurrentPod(cluster));
      SKIFF_RETURN_IF_ERROR(StateOfSandbox(pod));
      return Annotate(PauseSandboxPod(cluster, pod), action);
    });
  }

  absl::Status Resume(absl::Duration timeout) override {
    return identity_.link->WithCluster([&](Cluster& cluster) -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(const corev1::Pod before, CurrentPod(cluster));
      SKIFF_RETURN_IF_ERROR(
          Annotate(UnpauseSandboxPod(cluster, before), "cannot resume sandbox " + identity_.name));
      SKIFF_ASSIGN_OR_RETURN(const corev1::Pod pod,
                             ResumeSandbox(cluster, identity_.ref(), identity_.id, timeout));
      identity_.link->Follow(pod);
      return absl::OkStatus();
    });
  }

  absl::Status SetNetwork(const Egress& egress) override {
    SKIFF_RETURN_IF_ERROR(WakeIfIdle());
    return WithPod([&](Objects& objects, const api::Object& pod) -> absl::Status {
      SKIFF_RETURN_IF_ERROR(StateOfSandbox(pod.As<corev1::Pod>()));
      return identity_.Explain(SetEgress(objects, pod, egress));
    });
  }

  absl::StatusOr<Refusals> ListRefusals() override {
    SKIFF_RETURN_IF_ERROR(WakeIfIdle());
    Refusals refusals;
    SKIFF_RETURN_IF_ERROR(WithPod([&](Objects& objects, const api::Object& pod) -> absl::Status {
      if (IsStoppedSandbox(pod.As<corev1::Pod>())) return StateOfSandbox(pod.As<corev1::Pod>());
      SKIFF_ASSIGN_OR_RETURN(refusals, sdk::ListRefusals(objects, pod));
      return absl::OkStatus();
    }));
    return refusals;
  }

  absl::StatusOr<std::string> Snapshot(const std::string& name) override {
    // This fails if the sandbox has ended; its name may be another's by now.
    // The session stays open, so that the sandbox is not idle meanwhile.
    const auto files = WithFiles({}, [](SessionFiles& opened) -> absl::StatusOr<SessionFiles> {
      SKIFF_RETURN_IF_ERROR(opened.Stat("/").status());
      return std::move(opened);
    });
    if (ReasonOfSandboxError(files.status()) != "SandboxPaused") {
      SKIFF_RETURN_IF_ERROR(files.status());
    }
    return identity_.link->SaveImage(name);
  }

  absl::Status Terminate() override {
    SKIFF_RETURN_IF_ERROR(identity_.link->DeletePod());
    if (identity_.link->IsPlain()) return absl::OkStatus();
    const absl::Status discarded = identity_.link->WithCluster([&](Cluster& cluster) {
      return DiscardStopJournals(cluster, identity_.ref(), identity_.id);
    });
    if (absl::IsUnimplemented(discarded)) return absl::OkStatus();
    SKIFF_RETURN_IF_ERROR(discarded);
    return identity_.link->DeletePod();  // A stop may have replaced the pod meanwhile.
  }

 private:
  static absl::Status StatusIn(const absl::Status& status) { return status; }
  template <typename T>
  static absl::Status StatusIn(const absl::StatusOr<T>& result) {
    return result.status();
  }

  template <typename Call>
  std::invoke_result_t<Call, SessionStream> InSession(Call call) {
    SKIFF_ASSIGN_OR_RETURN(SessionStream stream, identity_.BeginCall(OpenShimSession()));
    auto result = call(std::move(stream));
    if (!result.ok()) return identity_.Explain(StatusIn(result));
    return result;
  }

  template <typename Call, typename Result = std::invoke_result_t<Call, SessionFiles&>>
  Result WithFiles(const FileOptions& options, Call call) {
    return InSession([&](SessionStream stream) -> Result {
      SKIFF_ASSIGN_OR_RETURN(SessionFiles files,
                             SessionFiles::Open(std::move(stream), options.user));
      return call(files);
    });
  }

  absl::Status WithPod(absl::FunctionRef<absl::Status(Objects&, const api::Object&)> call) {
    return identity_.link->WithCluster([&](Cluster& cluster) -> absl::Status {
      SKIFF_ASSIGN_OR_RETURN(ClusterAccess* const access, ClusterAccess::Of(&cluster));
      return access->UseObjects([&](Objects& objects) {
        const absl::StatusOr<api::ObjectPtr> pod = objects.Get(identity_.ref());
        if (pod.ok() && SandboxIdOf((*pod)->meta()) == identity_.id) return call(objects, **pod);
        return identity_.Diagnose(pod.status());
      });
    });
  }

  absl::StatusOr<corev1::Pod> CurrentPod(Cluster& cluster) const {
    return CurrentSandboxPod(cluster, identity_.ref(), identity_.id);
  }

  // For the calls that need no session, and that a paused sandbox allows.
  absl::Status WakeIfIdle() const {
    return identity_.has_idle_timeout ? identity_.Shim().open().status() : absl::OkStatus();
  }

  // Returns true if it cannot tell.
  bool Exists(Cluster& cluster, const corev1::Pod& pod) const {
    const absl::StatusOr<std::string> json = cluster.Get(identity_.ref());
    if (!json.ok()) return !absl::IsNotFound(json.status());
    corev1::Pod now;
    return !api::DecodeJson(*json, &now).ok() || now.metadata().uid() == pod.metadata().uid();
  }

  // What can be checked comes before the processes are killed.
  absl::Status StopRunning(Cluster& cluster, const corev1::Pod& pod, bool only_if_idle) {
    identity_.link->Follow(pod);
    const std::string action = "cannot stop sandbox " + identity_.name;
    if (identity_.link->IsPlain()) {
      return absl::UnimplementedError(action + ": this cluster is not Skiff");
    }
    SKIFF_RETURN_IF_ERROR(Annotate(CheckSandboxCanStop(pod), action));
    SKIFF_ASSIGN_OR_RETURN(ClusterAccess* const access, ClusterAccess::Of(&cluster));
    SKIFF_RETURN_IF_ERROR(Annotate(access->Blobs().status(), action));
    SKIFF_RETURN_IF_ERROR(Annotate(cluster.ListUploads(identity_.name_space).status(), action));
    SKIFF_RETURN_IF_ERROR(Annotate(CheckStoppedPodIsAdmitted(cluster, pod), action));
    absl::StatusOr<UniqueFd> socket = identity_.link->OpenSession();
    if (!socket.ok()) return identity_.Diagnose(socket.status());
    SessionStream halt(*std::move(socket));
    MarkForFork(halt.fd(), OnFork::kReplace);
    if (const absl::Status halted = HaltSandbox(halt, only_if_idle); !halted.ok()) {
      // The container may be ending because another client has stopped the sandbox.
      const bool is_explained = IsSessionBroken(halted) || Exists(cluster, pod);
      return is_explained ? identity_.Explain(halted) : identity_.Diagnose(halted);
    }
    absl::StatusOr<UniqueFd> changes = identity_.link->OpenChanges();
    if (!changes.ok()) {
      ReleaseSandbox(halt);
      return identity_.Diagnose(changes.status());
    }
    const absl::Status stored =
        StoreAndStopSandbox(cluster, pod, SessionStream(*std::move(changes)), halt);
    !stored.ok() && Exists(cluster, pod) ? ReleaseSandbox(halt) : KeepSandboxHalted(halt);
    return absl::IsUnavailable(stored) ? identity_.Diagnose(stored) : Annotate(stored, action);
  }

  absl::StatusOr<std::unique_ptr<SandboxCommand>> Follow(const SessionRequest& request,
                                                         bool has_input) {
    return InSession([&](SessionStream stream) {
      return OpenCommand(
          std::move(stream), request, has_input,
          [identity = identity_](absl::Status why) { return identity.Explain(std::move(why)); });
    });
  }

  const SandboxIdentity identity_;
  // Owned. No lock guards it, because a forked child could find that held.
  std::atomic<SpareSession*> spare_ = nullptr;
};

}  // namespace

absl::StatusOr<UniqueFd> OpenSessionOf(Sandbox& sandbox) {
  return static_cast<PodSandbox&>(sandbox).OpenShimSession();
}

void GiveSessionTo(Sandbox& sandbox, UniqueFd session) {
  static_cast<PodSandbox&>(sandbox).KeepSession(std::move(session));
}

absl::Status StopIfIdle(Sandbox& sandbox) { return static_cast<PodSandbox&>(sandbox).StopIfIdle(); }

std::unique_ptr<Sandbox> MakePodSandbox(const corev1::Pod& pod, std::shared_ptr<SandboxLink> link) {
  return std::make_unique<PodSandbox>(
      SandboxIdentity{pod.metadata().name(), pod.metadata().namespace_(),
                      SandboxIdOf(pod.metadata()), std::move(link), HasIdleTimeout(pod)});
}

}  // namespace skiff::sdk
