#include "cli/run_pod.h"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <iostream>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/codec.h"
#include "api/conditions.h"
#include "api/types.h"
#include "base/clock.h"
#include "base/status.h"
#include "cli/container_commands.h"
#include "cli/session.h"

namespace skiff::cli {
namespace {

constexpr int kPodPollMs = 50;
constexpr int kSignalExitBase = 128;

absl::StatusOr<std::pair<std::string, std::string>> SplitAssignment(const char* flag,
                                                                    const std::string& text) {
  const size_t equals = text.find('=');
  if (equals != 0 && equals != std::string::npos) {
    return std::pair(text.substr(0, equals), text.substr(equals + 1));
  }
  return absl::InvalidArgumentError(absl::StrCat(flag, ": \"", text, "\" is not NAME=VALUE"));
}

absl::StatusOr<std::string> ManifestToRun(const RunPodOptions& options) {
  corev1::Pod pod;
  pod.mutable_metadata()->set_name(options.name);
  auto& labels = *pod.mutable_metadata()->mutable_labels();
  for (const absl::string_view label : absl::StrSplit(options.labels, ',', absl::SkipEmpty())) {
    SKIFF_ASSIGN_OR_RETURN(const auto pair, SplitAssignment("--labels", std::string(label)));
    labels[pair.first] = pair.second;
  }
  if (labels.empty()) labels["run"] = options.name;
  const char* const usual_restart = options.remove ? "Never" : "Always";
  pod.mutable_spec()->set_restart_policy(options.restart.empty() ? usual_restart : options.restart);
  if (!options.runtime_class.empty()) {
    pod.mutable_spec()->set_runtime_class_name(options.runtime_class);
  }
  corev1::Container* container = pod.mutable_spec()->add_containers();
  container->set_name(options.name);
  container->set_image(options.image);
  for (const std::string& word : options.command) container->add_command(word);
  for (const std::string& variable : options.env) {
    SKIFF_ASSIGN_OR_RETURN(const auto pair, SplitAssignment("--env", variable));
    corev1::EnvVar* added = container->add_env();
    added->set_name(pair.first);
    added->set_value(pair.second);
  }
  if (options.input) {
    container->set_stdin(true);
    container->set_stdin_once(true);
  }
  if (options.terminal) container->set_tty(true);
  std::string json;
  api::JsonOptions encoding;
  encoding.kind = "Pod";
  encoding.api_version = "v1";
  api::EncodeJson(pod, encoding, &json);
  return json;
}

// Follows the first run of the pod's container.
class RunFollower {
 public:
  RunFollower(const Common& common, const RunPodOptions& options, ApiClient* client,
              std::string path)
      : common_(common), options_(options), client_(client), path_(std::move(path)) {}

  absl::StatusOr<int> Follow(absl::Duration patience) {
    SKIFF_RETURN_IF_ERROR(AwaitStart(patience));
    if (options_.input && Ended() == nullptr) {
      SKIFF_ASSIGN_OR_RETURN(const int interrupted, Attach());
      if (interrupted != 0) return interrupted;
    } else {
      SKIFF_RETURN_IF_ERROR(PrintLog(/*follow=*/true));
    }
    while (Ended() == nullptr) {
      SKIFF_RETURN_IF_ERROR(Refresh());
      if (Ended() == nullptr) poll(nullptr, 0, kPodPollMs);
    }
    const corev1::ContainerStateTerminated& end = *Ended();
    if (end.reason() != "Completed" && end.reason() != "Error") {
      std::cerr << "pod " << options_.name << " terminated (" << end.reason() << ")"
                << (end.message().empty() ? "" : ": ") << end.message() << "\n";
    }
    return end.exit_code();
  }

 private:
  // Fails if the pod has ended without a result of its container.
  absl::Status Refresh() {
    SKIFF_ASSIGN_OR_RETURN(const std::string reply, client_->Call("GET", path_));
    SKIFF_RETURN_IF_ERROR(api::DecodeJson(reply, &pod_));
    for (const corev1::ContainerStatus& one : pod_.status().container_statuses()) {
      if (one.name() == options_.name) status_ = one;
    }
    if (pod_.status().phase() != "Failed" || Ended() != nullptr) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "pod ", options_.name, " failed: ", pod_.status().reason(), ": ", pod_.status().message()));
  }

  const corev1::ContainerStateTerminated* Ended() const {
    if (status_.last_state().has_terminated()) return &status_.last_state().terminated();
    return status_.state().has_terminated() ? &status_.state().terminated() : nullptr;
  }

  std::string WhyWaiting() const {
    const corev1::ContainerStateWaiting& waiting = status_.state().waiting();
    if (!waiting.message().empty()) return absl::StrCat(waiting.reason(), ": ", waiting.message());
    const auto* scheduled = api::FindCondition(pod_.status().conditions(), "PodScheduled");
    return scheduled != nullptr ? scheduled->message() : "";
  }

  absl::Status AwaitStart(absl::Duration patience) {
    const SystemClock clock;
    const absl::Duration end = clock.Monotonic() + patience;
    for (std::string reported;; poll(nullptr, 0, kPodPollMs)) {
      SKIFF_RETURN_IF_ERROR(Refresh());
      if (status_.state().has_running() || Ended() != nullptr) return absl::OkStatus();
      const std::string why = WhyWaiting();
      if (why.starts_with("InvalidImageName") || why.starts_with("ErrImageNeverPull")) {
        return absl::FailedPreconditionError(why);
      }
      if (clock.Monotonic() >= end) {
        return absl::DeadlineExceededError(
            absl::StrCat("pod ", options_.name, " has not started within --pod-running-timeout: ",
                         why.empty() ? "see `skiff get events`" : why));
      }
      if (why.empty() || std::exchange(reported, why) == why || options_.quiet) continue;
      std::cerr << "waiting for pod " << options_.name << ": " << why << std::endl;
    }
  }

  // Prints what has not been printed of the log.
  absl::Status PrintLog(bool follow) {
    const char* const which = status_.restart_count() > 0 ? "&previous=true"
                              : follow                    ? "&follow=true"
                                                          : "";
    size_t skip = printed_;
    return client_->Stream(absl::StrCat(path_, "/log?container=", Escape(options_.name), which),
                           [&](absl::string_view data) {
                             const size_t known = std::min(skip, data.size());
                             skip -= known;
                             printed_ += data.size() - known;
                             return !(std::cout << data.substr(known) << std::flush).fail();
                           });
  }

  // Returns 0 when the container's streams have ended, or the exit code for a signal to this
  // process.
  absl::StatusOr<int> Attach() {
    SKIFF_RETURN_IF_ERROR(PrintLog(/*follow=*/false));
    if (options_.terminal && !options_.quiet) {
      std::cerr << "If you don't see a command prompt, try pressing enter." << std::endl;
    }
    absl::StatusOr<int> attached = Exec(common_, {.what = options_.name,
                                                  .container = options_.name,
                                                  .input = true,
                                                  .terminal = options_.terminal,
                                                  .attach = true});
    if (attached.ok() || absl::IsUnavailable(attached.status())) return attached;
    // The container may have exited just before, and its status follows a moment later.
    constexpr int kAttempts = 100;
    for (int i = 0; i < kAttempts && Refresh().ok(); ++i, poll(nullptr, 0, kPodPollMs)) {
      if (Ended() == nullptr) continue;
      SKIFF_RETURN_IF_ERROR(PrintLog(/*follow=*/false));
      return 0;
    }
    return attached;
  }

  const Common& common_;
  const RunPodOptions& options_;
  ApiClient* const client_;
  const std::string path_;
  corev1::Pod pod_;
  corev1::ContainerStatus status_;
  size_t printed_ = 0;
};

sigset_t SignalsThatEndARun() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGCHLD}) sigaddset(&signals, number);
  return signals;
}

// Runs `work` in a child process, so that this one can clean up however the child ends: by Ctrl-C
// or a closed pipe too. SignalsThatEndARun are blocked, and are passed on to the child.
absl::StatusOr<int> RunInChild(absl::FunctionRef<absl::StatusOr<int>()> work) {
  const sigset_t signals = SignalsThatEndARun();
  signal(SIGCHLD, SIG_DFL);
  const pid_t child = fork();
  if (child < 0) return ErrnoStatus(errno, "fork");
  if (child == 0) {
    sigprocmask(SIG_UNBLOCK, &signals, nullptr);
    const absl::StatusOr<int> code = work();
    if (!code.ok()) std::cerr << "error: " << code.status().message() << std::endl;
    _exit(code.value_or(1));
  }
  int status = 0;
  while (waitpid(child, &status, WNOHANG) == 0) {
    const int number = sigwaitinfo(&signals, nullptr);
    if (number > 0 && number != SIGCHLD) kill(child, number);
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : kSignalExitBase + WTERMSIG(status);
}

}  // namespace

absl::StatusOr<int> RunPod(const Common& common, const RunPodOptions& options) {
  const bool attaches = options.attach || options.input;
  if (options.terminal && !options.input) return absl::InvalidArgumentError("-t needs -i");
  if (options.remove && !attaches) return absl::InvalidArgumentError("--rm needs --attach or -i");
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration patience,
                         ParseDurationFlag("--pod-running-timeout", options.running_timeout));
  RunPodOptions wanted = options;
  if (wanted.terminal && isatty(STDIN_FILENO) == 0) {
    std::cerr << "Warning: -t is ignored, because standard input is not a terminal\n";
    wanted.terminal = false;
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string manifest, ManifestToRun(wanted));
  SKIFF_ASSIGN_OR_RETURN(Session session, Session::Open(common));
  const std::string pods =
      absl::StrCat("/api/v1/namespaces/", Escape(session.name_space()), "/pods");
  const std::string path = absl::StrCat(pods, "/", Escape(options.name));
  SKIFF_ASSIGN_OR_RETURN(const std::string created, session.client().Call("POST", pods, manifest));
  if (!attaches) {
    if (!options.quiet) std::cout << "pod/" << options.name << " created\n";
    return 0;
  }
  if (!options.remove) return RunFollower(common, wanted, &session.client(), path).Follow(patience);

  const sigset_t signals = SignalsThatEndARun();
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  absl::StatusOr<int> code = RunInChild([&]() -> absl::StatusOr<int> {
    SKIFF_ASSIGN_OR_RETURN(Session own, Session::Open(common));  // The parent keeps its connection.
    return RunFollower(common, wanted, &own.client(), path).Follow(patience);
  });
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue pod, api::JsonValue::Parse(created));
  const std::string same_pod =
      absl::StrCat(R"({"preconditions":{"uid":)",
                   api::JsonString(MemberOf(pod, "metadata").TextOf("uid")), "}}");
  const absl::Status deleted = session.client().Call("DELETE", path, same_pod).status();
  if (!absl::IsNotFound(deleted)) SKIFF_RETURN_IF_ERROR(Annotate(deleted, "delete the pod"));
  if (!options.quiet) std::cerr << "pod/" << options.name << " deleted\n";
  return code;
}

}  // namespace skiff::cli
