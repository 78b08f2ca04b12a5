#include "runtime/fake/fake_runtime.h"

#include <signal.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace skiff::runtime {
namespace {

std::string ScriptOf(const PodSpec& pod, absl::string_view key, absl::string_view container) {
  const std::string name = absl::StrCat("fake.skiff.dev/", key);
  for (const std::string& full : {absl::StrCat(name, ".", container), name}) {
    if (const auto it = pod.annotations.find(full); it != pod.annotations.end()) return it->second;
  }
  return "";
}

ContainerState* FindContainer(PodState& pod, absl::string_view name) {
  for (ContainerState& container : pod.containers) {
    if (container.name == name) return &container;
  }
  return nullptr;
}

absl::Status NoPod(const std::string& uid) {
  return absl::NotFoundError(absl::StrCat("pod ", uid, " is not on this node"));
}

// The log in the CRI format, as a real container's.
void WriteLog(const PodSpec& pod, const ContainerSpec& container, absl::string_view output,
              absl::Time now) {
  if (pod.log_dir.empty() || output.empty()) return;
  const std::string dir = absl::StrCat(pod.log_dir, "/", container.name);
  std::error_code ignored;
  std::filesystem::create_directories(dir, ignored);
  std::ofstream file(absl::StrCat(dir, "/", container.attempt, ".log"));
  const std::string stamp = absl::FormatTime("%Y-%m-%d%ET%H:%M:%E9SZ", now, absl::UTCTimeZone());
  for (const absl::string_view line : absl::StrSplit(output, '\n')) {
    file << stamp << " stdout F " << std::string(line) << "\n";
  }
}

}  // namespace

FakeRuntime::FakeRuntime(Executor* executor)
    : executor_(executor), shared_(std::make_shared<Shared>()) {}

FakeRuntime::~FakeRuntime() {
  std::vector<Executor::TimerId> timers;
  std::vector<Opened> streams;
  {
    MutexLock lock(&shared_->mutex);
    shared_->closed = true;
    streams.swap(shared_->streams);
    for (const auto& [uid, pod] : shared_->pods) {
      for (const auto& [container, timer] : pod.timers) timers.push_back(timer.id);
    }
  }
  for (const Executor::TimerId timer : timers) executor_->Cancel(timer);
  for (const Opened& stream : streams) {
    const auto bridge = stream.bridge.lock();
    if (bridge != nullptr) bridge->End(absl::UnavailableError("the pod's node is stopping"));
  }
}

void FakeRuntime::SetListener(PodChanged listener) {
  MutexLock lock(&shared_->mutex);
  shared_->listener = std::move(listener);
}

void FakeRuntime::Notify(const std::shared_ptr<Shared>& shared, const std::string& pod_uid) {
  PodChanged listener;
  {
    MutexLock lock(&shared->mutex);
    if (shared->closed) return;
    listener = shared->listener;
  }
  if (listener) listener(pod_uid);
}

absl::StatusOr<std::vector<PodState>> FakeRuntime::List() {
  MutexLock lock(&shared_->mutex);
  std::vector<PodState> out;
  for (const auto& [uid, pod] : shared_->pods) out.push_back(pod.state);
  return out;
}

absl::StatusOr<PodState> FakeRuntime::StartPod(const PodSpec& spec) {
  MutexLock lock(&shared_->mutex);
  Pod& pod = shared_->pods[spec.uid];
  if (!pod.state.alive) {
    pod.state = PodState{};
    pod.spec = spec;
    pod.state.uid = spec.uid;
    pod.state.alive = true;
    pod.state.started_at = executor_->clock().Now();
  }
  return pod.state;
}

absl::StatusOr<ContainerState> FakeRuntime::StartContainer(const std::string& pod_uid,
                                                           const ContainerSpec& spec) {
  MutexLock lock(&shared_->mutex);
  const auto it = shared_->pods.find(pod_uid);
  if (it == shared_->pods.end()) return NoPod(pod_uid);
  Pod& pod = it->second;
  ContainerState* state = FindContainer(pod.state, spec.name);
  if (state != nullptr && state->attempt >= spec.attempt) return *state;
  if (!spec.target.empty()) {
    const ContainerState* target = FindContainer(pod.state, spec.target);
    if (target == nullptr || target->phase != ContainerPhase::kRunning) {
      return NoTarget(spec.target);
    }
  }
  if (const std::string why = ScriptOf(pod.spec, "start-error", spec.name); !why.empty()) {
    return absl::FailedPreconditionError(why);
  }
  if (state == nullptr) state = &pod.state.containers.emplace_back();
  const absl::Time now = executor_->clock().Now();
  *state = ContainerState{};
  state->name = spec.name;
  state->attempt = spec.attempt;
  state->phase = ContainerPhase::kRunning;
  state->started_at = now;
  state->image = spec.image;
  state->id = absl::StrFormat("fake://%s-%s-%d", pod_uid, spec.name, spec.attempt);
  WriteLog(pod.spec, spec, ScriptOf(pod.spec, "output", spec.name), now);
  double seconds = 0;
  if (absl::SimpleAtod(ScriptOf(pod.spec, "run-seconds", spec.name), &seconds)) {
    int exit_code = 0;
    if (!absl::SimpleAtoi(ScriptOf(pod.spec, "exit-code", spec.name), &exit_code)) exit_code = 0;
    const bool oom = ScriptOf(pod.spec, "oom", spec.name) == "true";
    pod.timers[spec.name] =
        StartTimer(pod_uid, spec.name, spec.attempt,
                   {absl::Seconds(std::max(seconds, 0.0)), oom ? 128 + SIGKILL : exit_code, oom});
  }
  return *state;
}

FakeRuntime::Timer FakeRuntime::StartTimer(const std::string& pod_uid, const std::string& container,
                                           int attempt, const Saved::End& end) {
  const Executor::TimerId id = executor_->PostAfter(
      end.in, [executor = executor_, shared = shared_, pod_uid, container, attempt, end] {
        End(shared, executor, pod_uid, container, end.exit_code, end.oom ? SIGKILL : 0, end.oom,
            attempt)
            .IgnoreError();
      });
  return {id, executor_->clock().Monotonic() + end.in, end};
}

FakeRuntime::Saved FakeRuntime::Save() const {
  MutexLock lock(&shared_->mutex);
  const absl::Duration now = executor_->clock().Monotonic();
  Saved out;
  for (const auto& [uid, pod] : shared_->pods) {
    Saved::Pod& saved = out.pods[uid];
    saved.spec = pod.spec;
    saved.state = pod.state;
    for (const auto& [container, timer] : pod.timers) {
      saved.ends[container] = timer.end;
      saved.ends[container].in = timer.due - now;
    }
  }
  return out;
}

void FakeRuntime::Restore(const Saved& saved) {
  MutexLock lock(&shared_->mutex);
  for (const auto& [uid, pod] : saved.pods) {
    Pod& restored = shared_->pods[uid];
    restored.spec = pod.spec;
    restored.state = pod.state;
    for (const auto& [container, end] : pod.ends) {
      const ContainerState* state = FindContainer(restored.state, container);
      restored.timers[container] = StartTimer(uid, container, state->attempt, end);
    }
  }
}

absl::Status FakeRuntime::End(const std::shared_ptr<Shared>& shared, Executor* executor,
                              const std::string& pod_uid, const std::string& container,
                              int exit_code, int signal, bool oom, std::optional<int> attempt) {
  {
    MutexLock lock(&shared->mutex);
    if (shared->closed) return absl::OkStatus();
    const auto it = shared->pods.find(pod_uid);
    if (it == shared->pods.end()) return NoPod(pod_uid);
    ContainerState* state = FindContainer(it->second.state, container);
    if (state == nullptr || state->phase != ContainerPhase::kRunning ||
        (attempt.has_value() && state->attempt != *attempt)) {
      return absl::NotFoundError(absl::StrCat("container ", container, " is not running"));
    }
    state->phase = ContainerPhase::kExited;
    state->exit_code = exit_code;
    state->signal = signal;
    state->oom_killed = oom;
    state->reason = oom ? "OOMKilled" : exit_code == 0 ? "Completed" : "Error";
    state->finished_at = executor->clock().Now();
    if (const auto timer = it->second.timers.extract(container))
      executor->Cancel(timer.mapped().id);
  }
  EndStreams(shared, pod_uid, container);
  executor->Post([shared, pod_uid] { Notify(shared, pod_uid); });
  return absl::OkStatus();
}

absl::Status FakeRuntime::SignalContainer(const std::string& pod_uid, const std::string& container,
                                          int signal) {
  if (signal != SIGTERM && signal != SIGKILL) return absl::OkStatus();
  if (signal == SIGTERM) {
    MutexLock lock(&shared_->mutex);
    if (shared_->ignores_sigterm) return absl::OkStatus();
  }
  return End(shared_, executor_, pod_uid, container, 128 + signal, signal, false, std::nullopt);
}

absl::Status FakeRuntime::KillContainer(const std::string& pod_uid, const std::string& container) {
  return SignalContainer(pod_uid, container, SIGKILL);
}

std::optional<absl::Status> FakeRuntime::SimulateHandler(const std::string& pod_uid,
                                                         const std::string& container,
                                                         absl::string_view handler) {
  MutexLock lock(&shared_->mutex);
  const auto it = shared_->pods.find(pod_uid);
  if (it == shared_->pods.end()) return NoPod(pod_uid);
  const std::string failing = ScriptOf(it->second.spec, "fail", container);
  for (const absl::string_view name : absl::StrSplit(failing, ',')) {
    if (!absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(name), handler)) continue;
    return absl::UnavailableError(
        absl::StrCat("failure injected by the annotation ", kFailAnnotation));
  }
  return absl::OkStatus();
}

void FakeRuntime::SetHandlerFailures(const std::string& pod_uid,
                                     const std::map<std::string, std::string>& annotations) {
  MutexLock lock(&shared_->mutex);
  const auto it = shared_->pods.find(pod_uid);
  if (it == shared_->pods.end()) return;
  auto& known = it->second.spec.annotations;
  std::erase_if(known,
                [](const auto& entry) { return absl::StartsWith(entry.first, kFailAnnotation); });
  known.insert(annotations.begin(), annotations.end());
}

void FakeRuntime::IgnoreSigterm(bool ignore) {
  MutexLock lock(&shared_->mutex);
  shared_->ignores_sigterm = ignore;
}

absl::Status FakeRuntime::Crash(const std::string& pod_uid, const std::string& container,
                                int exit_code) {
  return End(shared_, executor_, pod_uid, container, exit_code, 0, false, std::nullopt);
}

absl::StatusOr<PodState> FakeRuntime::State(const std::string& pod_uid) {
  MutexLock lock(&shared_->mutex);
  const auto it = shared_->pods.find(pod_uid);
  if (it == shared_->pods.end()) return NoPod(pod_uid);
  return it->second.state;
}

absl::StatusOr<Usage> FakeRuntime::PodUsage(const std::string& pod_uid) {
  SKIFF_RETURN_IF_ERROR(State(pod_uid).status());
  return Usage{};
}

absl::StatusOr<Runtime::ExecResult> FakeRuntime::Exec(const std::string& pod_uid,
                                                      const std::string& container,
                                                      const std::vector<std::string>& argv,
                                                      absl::Duration timeout) {
  (void)timeout;
  SKIFF_ASSIGN_OR_RETURN(PodState pod, State(pod_uid));
  const ContainerState* state = FindContainer(pod, container);
  if (state == nullptr || state->phase != ContainerPhase::kRunning) {
    return absl::NotFoundError(absl::StrCat("container ", container, " is not running"));
  }
  const SimulatedCommand command = SimulateCommand(argv);
  return ExecResult{command.exit_code, command.output};
}

absl::Status FakeRuntime::ResizeContainer(const std::string& pod_uid, const std::string& container,
                                          const Resources& resources) {
  (void)resources;  // It takes none.
  return Exec(pod_uid, container, {}, absl::ZeroDuration()).status();
}

void FakeRuntime::OpenProcess(const std::string& pod_uid, const std::string& container,
                              const ProcessRequest& request, Executor* executor, ProcessSink sink,
                              ProcessStarted started) {
  SimulatedCommand command = SimulateCommand(request.command);
  // The container itself, which runs on.
  if (request.command.empty()) command.outlives_input = true;
  command.echoes_input = request.command.empty() || (command.echoes_input && request.stdin);
  OpenStream(pod_uid, container, command, executor, std::move(sink), std::move(started));
}

void FakeRuntime::OpenPort(const std::string& pod_uid, const std::string& address, uint16_t port,
                           Executor* executor, ProcessSink sink, ProcessStarted started) {
  (void)address;
  (void)port;
  SimulatedCommand echo;
  echo.echoes_input = true;
  OpenStream(pod_uid, "", echo, executor, std::move(sink), std::move(started));
}

void FakeRuntime::OpenStream(const std::string& pod_uid, const std::string& container,
                             const SimulatedCommand& command, Executor* executor, ProcessSink sink,
                             ProcessStarted started) {
  const auto pod = State(pod_uid);
  absl::Status found = pod.ok() && !pod->alive ? NoPod(pod_uid) : pod.status();
  if (found.ok() && !container.empty()) {
    found = Exec(pod_uid, container, {}, absl::ZeroDuration()).status();
  }
  if (!found.ok()) {
    executor->Post([started = std::move(started), found]() mutable { std::move(started)(found); });
    return;
  }
  const auto bridge =
      OpenSimulated(command, executor, std::move(sink), std::move(started), executor_);
  MutexLock lock(&shared_->mutex);
  std::erase_if(shared_->streams, [](const Opened& stream) { return stream.bridge.expired(); });
  shared_->streams.push_back({pod_uid, container, bridge});
}

void FakeRuntime::EndStreams(const std::shared_ptr<Shared>& shared, const std::string& pod_uid,
                             const std::string& container) {
  std::vector<std::shared_ptr<StreamBridge>> ended;
  {
    MutexLock lock(&shared->mutex);
    for (const Opened& stream : shared->streams) {
      if (stream.pod_uid != pod_uid) continue;
      if (!container.empty() && stream.container != container) continue;
      if (auto bridge = stream.bridge.lock()) ended.push_back(std::move(bridge));
    }
  }
  for (const auto& bridge : ended) bridge->End(128 + SIGKILL);
}

absl::Status FakeRuntime::StopPod(const std::string& pod_uid) {
  EndStreams(shared_, pod_uid, "");
  MutexLock lock(&shared_->mutex);
  const auto it = shared_->pods.find(pod_uid);
  if (it == shared_->pods.end()) return absl::OkStatus();
  Pod& pod = it->second;
  for (const auto& [container, timer] : pod.timers) executor_->Cancel(timer.id);
  pod.timers.clear();
  pod.state.alive = false;
  for (ContainerState& container : pod.state.containers) {
    if (container.phase != ContainerPhase::kRunning) continue;
    container.phase = ContainerPhase::kExited;
    container.exit_code = 128 + SIGKILL;
    container.signal = SIGKILL;
    container.reason = "Error";
    container.finished_at = executor_->clock().Now();
  }
  return absl::OkStatus();
}

absl::Status FakeRuntime::RemovePod(const std::string& pod_uid) {
  EndStreams(shared_, pod_uid, "");
  MutexLock lock(&shared_->mutex);
  const auto pod = shared_->pods.extract(pod_uid);
  if (pod.empty()) return absl::OkStatus();
  for (const auto& [container, timer] : pod.mapped().timers) executor_->Cancel(timer.id);
  return absl::OkStatus();
}

}  // namespace skiff::runtime
