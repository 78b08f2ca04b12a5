#include "client/job_failure.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/storage.h"
#include "client/run_data.h"
#include "client/run_protocol.h"

namespace skiff::client {
namespace {

// Skiff's shim, runc and crun report a failed execve only as text.
std::string CauseOfStartError(const std::string& message) {
  constexpr std::pair<const char*, const char*> kPhrases[] = {
      {": its interpreter ", "InterpreterNotFound"},
      {": argument list too long", "ArgumentTooLong"},
      {": executable file not found", "CommandNotFound"},
      {": no such file or directory", "CommandNotFound"},
      {": permission denied", "NotExecutable"},
      {": exec format error", "NotExecutable"}};
  for (const auto& [phrase, cause] : kPhrases) {
    if (absl::StrContains(message, "exec: \"") && absl::StrContains(message, phrase)) return cause;
  }
  return "StartError";
}

FailureCause CauseOfExit(const corev1::Container& container,
                         const corev1::ContainerStateTerminated& end) {
  if (end.reason() == "OOMKilled") {
    const auto limit = container.resources().limits().find("memory");
    const bool limited = limit != container.resources().limits().end();
    return {"OutOfMemory", absl::StrCat("the command ran out of memory (OOMKilled)",
                                        limited ? "; its limit is " + limit->second.string() : "")};
  }
  if (end.reason() == "StartError" || end.reason() == "ContainerCannotRun") {
    return {CauseOfStartError(end.message()), "the command did not start: " + end.message()};
  }
  if (end.reason() == "ContainerStatusUnknown") {
    return {"PodLost", "the container was lost, as happens when its node stops or reboots"};
  }
  // POSIX reserves these two exit codes of a shell.
  const bool in_shell = container.command_size() >= 3 && container.command(1) == "-c" &&
                        absl::EndsWith(container.command(0), "sh");
  if (in_shell && end.exit_code() == 127) {
    return {"CommandNotFound", "a command or its interpreter was not found (exit code 127)"};
  }
  if (in_shell && end.exit_code() == 126) {
    return {"NotExecutable", "the shell could not execute a command (exit code 126)"};
  }
  return {"ExitCode", absl::StrCat("the command exited with code ", end.exit_code())};
}

FailureCause CauseOfPodFailure(const corev1::Pod& pod) {
  const std::string& reason = pod.status().reason();
  if (reason == "DeadlineExceeded") return {kRunTimeoutReason, pod.status().message()};
  if (reason == kRunTimeoutReason || reason == kRunImageReason || reason == kRunOutputLostReason ||
      reason == kRunPodLostReason || reason == kInputUnavailableReason || reason == "Evicted") {
    return {reason, pod.status().message()};
  }
  if (!reason.empty()) return {"Rejected", absl::StrCat(reason, ": ", pod.status().message())};
  for (const auto& [specs, statuses] :
       {std::pair(&pod.spec().containers(), &pod.status().container_statuses()),
        std::pair(&pod.spec().init_containers(), &pod.status().init_container_statuses())}) {
    for (const corev1::ContainerStatus& status : *statuses) {
      const auto& end = status.state().has_terminated() ? status.state().terminated()
                                                        : status.last_state().terminated();
      for (const corev1::Container& container : *specs) {
        if (end.exit_code() != 0 && container.name() == status.name()) {
          return CauseOfExit(container, end);
        }
      }
    }
  }
  return {"PodLost", "the pod failed without a cause in its status"};
}

}  // namespace

FailureCause CauseOfJobFailure(const batchv1::Job& job, const std::string& reason,
                               const std::string& message, const corev1::Pod* last_pod) {
  const auto& annotations = job.metadata().annotations();
  if (const auto image = annotations.find(kImageErrorAnnotation); image != annotations.end()) {
    return {kRunImageReason, image->second};
  }
  if (reason == "DeadlineExceeded") return {"Timeout", message};
  if (reason == kInputJobFailedReason && annotations.contains(kInputCauseAnnotation)) {
    return {annotations.at(kInputCauseAnnotation),
            api::AnnotationValue(job.metadata(), kInputFailureAnnotation)};
  }
  if (reason != "BackoffLimitExceeded" && reason != "PodFailurePolicy") return {reason, message};
  FailureCause cause = last_pod != nullptr ? CauseOfPodFailure(*last_pod)
                                           : FailureCause{"PodLost", "the pod was deleted"};
  if (!IsRunPod(job.spec().template_().metadata())) cause.message = message;
  return cause;
}

}  // namespace skiff::client
