#include "operations/backups/backup_hooks.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "sdk/pods/workload_pods.h"
#include "server/control_plane/control_plane.h"

namespace skiff::operations {
namespace {

constexpr size_t kShownHookOutput = 400;
constexpr absl::Duration kPostHookTimeAtStop = absl::Seconds(20);

std::string HookAnnotation(const corev1::Pod& pod, const std::string& name) {
  const auto found = pod.metadata().annotations().find("backup.skiff.dev/" + name);
  return found == pod.metadata().annotations().end() ? "" : found->second;
}

// A JSON array of strings is the command itself. Other text, such as `[ -f x ]`, is for the shell.
std::vector<std::string> HookCommand(const std::string& text) {
  const api::JsonValue json = api::JsonValue::Parse(text).value_or(api::JsonValue());
  if (!json.is_array() || json.items().empty()) return {"sh", "-c", text};
  std::vector<std::string> out;
  for (const api::JsonValue& word : json.items()) out.push_back(word.text());
  return out;
}

struct HookProcess {
  std::unique_ptr<ProcessStream> stream;  // The loop's.
  bool abandoned = false;                 // The loop's.
  Mutex mutex;
  CondVar changed;
  std::string output ABSL_GUARDED_BY(mutex);
  std::optional<absl::Status> end ABSL_GUARDED_BY(mutex);

  void Finish(const absl::StatusOr<int>& code) {
    const MutexLock lock(&mutex);
    const bool not_started = absl::IsFailedPrecondition(code.status());
    end = not_started  ? code.status()
          : !code.ok() ? absl::UnavailableError(code.status().message())
          : *code == 0 ? absl::OkStatus()
                       : absl::UnknownError(absl::StrCat("exit code ", *code, ": ",
                                                         absl::StripAsciiWhitespace(output)));
    changed.NotifyAll();
  }
};

std::shared_ptr<HookProcess> StartHook(client::NodeApi* node, Executor* loop,
                                       const corev1::Pod& pod, const std::string& container,
                                       const std::string& command) {
  auto process = std::make_shared<HookProcess>();
  ProcessRequest request;
  request.command = HookCommand(command);
  ProcessSink sink;
  sink.on_output = [process](Output, const std::string& data) {
    const MutexLock lock(&process->mutex);
    std::string& output = process->output;
    output += data;
    if (output.size() > kShownHookOutput) output.erase(0, output.size() - kShownHookOutput);
  };
  sink.on_end = [process](const absl::StatusOr<int>& code) { process->Finish(code); };
  node->OpenProcess(pod.metadata().namespace_(), pod.metadata().name(), container,
                    std::move(request), loop, std::move(sink),
                    [process](absl::StatusOr<std::unique_ptr<ProcessStream>> opened) {
                      if (!opened.ok()) return process->Finish(opened.status());
                      if (!process->abandoned) process->stream = *std::move(opened);
                    });
  return process;
}

absl::Status AwaitHook(HookProcess* process, absl::Duration timeout, absl::Duration after_cancel,
                       const http::Cancellation& cancellation) {
  const SystemClock clock;
  absl::Duration deadline = clock.Monotonic() + timeout;
  const MutexLock lock(&process->mutex);
  const auto ended = [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return process->end.has_value(); };
  while (!process->changed.AwaitFor(&process->mutex, absl::Milliseconds(100), ended)) {
    if (cancellation.cancelled()) deadline = std::min(deadline, clock.Monotonic() + after_cancel);
    if (clock.Monotonic() < deadline) continue;
    return absl::DeadlineExceededError("it did not end within " + absl::FormatDuration(timeout));
  }
  return process->end.value_or(absl::OkStatus());
}

// kNotFound: the container does not run.
absl::Status CheckHookContainer(const corev1::Pod& pod, const std::string& container) {
  bool exists = pod.status().container_statuses().empty();
  for (const auto* list :
       {&pod.status().container_statuses(), &pod.status().init_container_statuses()}) {
    for (const auto& status : *list) {
      if (status.name() == container && status.state().has_running()) return absl::OkStatus();
      exists = exists || status.name() == container;
    }
  }
  return exists ? absl::NotFoundError("container " + container + " is not running")
                : absl::InvalidArgumentError("the pod has no container " + container);
}

}  // namespace

BackupHooks::BackupHooks(const BackupSources& sources, const std::string& home,
                         const http::Cancellation* cancellation)
    : sources_(sources), file_(home + "/backup-hooks"), cancellation_(cancellation) {
  const std::string saved = ReadFileContents(file_).value_or("");
  due_ = absl::StrSplit(saved, '\n', absl::SkipEmpty());
}

bool BackupHooks::HasHooks(const corev1::Pod& pod) {
  return !HookAnnotation(pod, "pre-hook").empty() || !HookAnnotation(pod, "post-hook").empty();
}

// A full disk must not prevent a backup, so a failure here is ignored.
void BackupHooks::Save() const {
  if (due_.empty()) {
    unlink(file_.c_str());
  } else {
    ReplacePrivateFile(file_, absl::StrJoin(due_, "\n")).IgnoreError();
  }
}

absl::Status BackupHooks::Before(const std::string& pod) {
  if (!begun_.insert(pod).second) return absl::OkStatus();
  due_.insert(pod);
  Save();
  return Run(pod, "pre-hook");
}

absl::Status BackupHooks::After(const std::string& pod) {
  if (!due_.contains(pod)) return absl::OkStatus();
  absl::Status status = Run(pod, "post-hook");
  if (absl::IsUnavailable(status)) return status;
  due_.erase(pod);
  Save();
  return status;
}

absl::Status BackupHooks::Run(const std::string& key, const std::string& hook) {
  const api::ObjectPtr object = sources_.control_plane->store().snapshot()->Get(key);
  if (object == nullptr) return absl::OkStatus();
  const auto& pod = object->As<corev1::Pod>();
  const std::string command = HookAnnotation(pod, hook);
  if (command.empty()) return absl::OkStatus();
  const std::string what =
      absl::StrCat(hook, " of pod ", pod.metadata().namespace_(), "/", pod.metadata().name());
  absl::Duration timeout = absl::Minutes(1);
  if (const std::string text = HookAnnotation(pod, "hook-timeout");
      !text.empty() && (!absl::ParseDuration(text, &timeout) || timeout <= absl::ZeroDuration() ||
                        timeout > absl::Hours(1))) {
    return absl::InvalidArgumentError(what + ": hook-timeout must be a duration up to 1h, as 90s");
  }
  std::string container = HookAnnotation(pod, "hook-container");
  if (container.empty()) container = sdk::DefaultContainerOf(pod);
  SKIFF_RETURN_IF_ERROR(Annotate(CheckHookContainer(pod, container), what));
  client::NodeApi* const node = sources_.nodes->Find(pod.spec().node_name());
  if (node == nullptr) return absl::UnavailableError(what + ": its node cannot be reached");
  const auto process = StartHook(node, sources_.loop, pod, container, command);
  const absl::Status ended =
      AwaitHook(process.get(), timeout,
                hook == "post-hook" ? kPostHookTimeAtStop : absl::ZeroDuration(), *cancellation_);
  sources_.loop->Post([process] {
    process->abandoned = true;
    process->stream.reset();
  });
  return Annotate(ended, what);
}

}  // namespace skiff::operations
