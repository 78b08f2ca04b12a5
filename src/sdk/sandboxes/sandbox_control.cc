#include "sdk/sandboxes/sandbox_control.h"

#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "base/poll_for.h"
#include "base/status.h"

namespace skiff::sdk {
namespace {

absl::StatusOr<std::string> AskShim(SessionStream& stream, const SessionRequest& request,
                                    absl::string_view action) {
  SKIFF_RETURN_IF_ERROR(stream.Send(request));
  absl::StatusOr<std::string> answer = stream.ReceiveOk();
  if (answer.ok()) return answer;
  return BlameOldShim(Annotate(answer.status(), absl::StrCat("cannot ", action)), action);
}

}  // namespace

absl::Status CheckNewLifetime(const corev1::Pod& pod, absl::Duration lifetime, absl::Time now) {
  if (lifetime <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the lifetime must be above 0");
  }
  const int64_t deadline = pod.spec().active_deadline_seconds();
  if (deadline == 0 || deadline == kNoSandboxDeadline) return absl::OkStatus();
  const absl::Duration left =
      api::ToAbsl(pod.status().start_time()) + absl::Seconds(deadline) - now;
  if (lifetime <= left) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot set the lifetime: the pod's activeDeadlineSeconds, which cannot grow, "
                   "ends the sandbox in ",
                   absl::ToInt64Seconds(left), " seconds"));
}

absl::Status SetSandboxLifetime(SessionStream& stream, absl::Duration lifetime) {
  const int64_t millis =
      lifetime < absl::Seconds(INT32_MAX)
          ? absl::ToInt64Milliseconds(absl::Ceil(lifetime, absl::Milliseconds(1)))
          : 0;
  return AskShim(stream, SessionRequest("lifetime").Add("timeout", millis), "set the lifetime")
      .status();
}

absl::StatusOr<SandboxUsage> ReadSandboxUsage(SessionStream& stream) {
  SKIFF_ASSIGN_OR_RETURN(const std::string answer,
                         AskShim(stream, SessionRequest("usage"), "measure the usage"));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<int64_t> numbers, ParseSessionNumbers(answer, 3));
  SandboxUsage usage;
  if (numbers[0] >= 0) usage.cpu = absl::Microseconds(numbers[0]);
  if (numbers[1] >= 0) usage.memory_bytes = numbers[1];
  usage.disk_bytes = numbers[2];
  return usage;
}

absl::Status HaltSandbox(SessionStream& stream, bool only_if_paused) {
  SessionRequest request("halt");
  if (only_if_paused) request.Add("mode", "paused");
  return AskShim(stream, request, "stop").status();
}

absl::Status ConfirmSandboxIsAwake(SessionStream& stream) {
  return AskShim(stream, SessionRequest("awake"), "wake it").status();
}

absl::Status CheckSandboxIsHalted(const SessionStream& stream) {
  pollfd ended{stream.fd(), POLLIN, 0};
  return PollFor(&ended, 1, 0) == 0 ? absl::OkStatus()
                                    : SessionBroken("it ended while the files were being stored");
}

void KeepSandboxHalted(SessionStream& stream) { stream.Send(kFrameOk).IgnoreError(); }

void ReleaseSandbox(SessionStream& stream) {
  if (stream.Send(kFrameDataEnd).ok()) stream.Receive().IgnoreError();
}

}  // namespace skiff::sdk
