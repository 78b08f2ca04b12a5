#include "sdk/jobs/job_cause.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "sdk/jobs/job_map.h"
#include "sdk/jobs/job_stop.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

constexpr char kRunMetadata[] = R"("metadata":{"annotations":{"skiff.dev/run":"true"}})";
constexpr char kOwnMessage[] = "the Job's own message";

template <typename Message>
Message MessageOfMembers(const std::string& members) {
  Message message;
  INFO(members);
  REQUIRE(api::DecodeJson("{" + members + "}", &message).ok());
  return message;
}

batchv1::Job JobOfRun() {
  return MessageOfMembers<batchv1::Job>(
      absl::StrCat(R"("spec":{"template":{)", kRunMetadata, "}}"));
}

std::string CauseAndMessage(const batchv1::Job& job, const corev1::Pod* pod,
                            const char* reason = "BackoffLimitExceeded") {
  JobResult result;
  result.reason = reason;
  result.message = kOwnMessage;
  ExplainJobFailure(job, pod, &result);
  return result.cause + ": " + result.message;
}

corev1::Pod PodThatExited(const char* end, const char* container = "") {
  return MessageOfMembers<corev1::Pod>(absl::StrCat(
      R"("spec":{"containers":[{"name":"c")", container, R"(}]},"status":{"containerStatuses":[)",
      R"({"name":"c","state":{"terminated":{)", end, "}}}]}"));
}

TEST_CASE("TheEndOfAContainerGivesTheCause") {
  constexpr char kShell[] = R"(,"command":["/bin/sh","-c","x"])";
  const struct {
    const char* end;
    const char* container;
    const char* expected;
  } rows[] = {
      {R"("exitCode":3)", "", "ExitCode: the command exited with code 3"},
      {R"("exitCode":127)", "", "ExitCode: the command exited with code 127"},
      {R"("exitCode":127)", kShell,
       "CommandNotFound: a command or its interpreter was not found (exit code 127)"},
      {R"("exitCode":126)", kShell,
       "NotExecutable: the shell could not execute a command (exit code 126)"},
      {R"("exitCode":137,"reason":"OOMKilled")", "",
       "OutOfMemory: the command ran out of memory (OOMKilled)"},
      {R"("exitCode":137,"reason":"OOMKilled")", R"(,"resources":{"limits":{"memory":"64Mi"}})",
       "OutOfMemory: the command ran out of memory (OOMKilled); its limit is 64Mi"},
      {R"("exitCode":137,"reason":"ContainerStatusUnknown")", "",
       "PodLost: the container was lost, as happens when its node stops or reboots"},
      {R"("exitCode":0)", "", "PodLost: the pod failed without a cause in its status"}};
  for (const auto& row : rows) {
    const corev1::Pod pod = PodThatExited(row.end, row.container);
    CHECK(CauseAndMessage(JobOfRun(), &pod) == row.expected);
  }
}

TEST_CASE("TheTextOfAStartErrorGivesTheCause") {
  const std::pair<std::string, std::string> rows[] = {
      {R"(exec: "a": executable file not found in $PATH)", "CommandNotFound"},
      {R"(exec: "/a": no such file or directory)", "CommandNotFound"},
      {R"(exec: "/a": its interpreter /b: no such file or directory)", "InterpreterNotFound"},
      {R"(exec: "/a": permission denied)", "NotExecutable"},
      {R"(exec: "/a": exec format error)", "NotExecutable"},
      {R"(exec: "/a": argument list too long)", "ArgumentTooLong"},
      {"mount /a: no such file or directory", "StartError"}};
  for (const auto& [message, cause] : rows) {
    for (const char* reason : {"StartError", "ContainerCannotRun"}) {
      const std::string end = absl::StrCat(R"("exitCode":128,"reason":")", reason,
                                           R"(","message":)", api::JsonString(message));
      const corev1::Pod pod = PodThatExited(end.c_str());
      CHECK(CauseAndMessage(JobOfRun(), &pod) ==
            absl::StrCat(cause, ": the command did not start: ", message));
    }
  }
}

TEST_CASE("TheReasonOfAPodComesBeforeItsContainers") {
  const std::pair<const char*, const char*> rows[] = {{"DeadlineExceeded", "RunTimeout: why"},
                                                      {"RunTimeout", "RunTimeout: why"},
                                                      {"ImageUnavailable", "ImageUnavailable: why"},
                                                      {"OutputLost", "OutputLost: why"},
                                                      {"PodLost", "PodLost: why"},
                                                      {"InputUnavailable", "InputUnavailable: why"},
                                                      {"Evicted", "Evicted: why"},
                                                      {"OutOfcpu", "Rejected: OutOfcpu: why"}};
  for (const auto& [reason, expected] : rows) {
    corev1::Pod pod = PodThatExited(R"("exitCode":137)");
    pod.mutable_status()->set_reason(reason);
    pod.mutable_status()->set_message("why");
    CHECK(CauseAndMessage(JobOfRun(), &pod) == expected);
  }
}

TEST_CASE("TheReasonOfAJobComesBeforeItsPod") {
  const corev1::Pod pod = PodThatExited(R"("exitCode":3)");
  const std::string own = absl::StrCat(": ", kOwnMessage);
  batchv1::Job job = JobOfRun();
  CHECK(CauseAndMessage(job, &pod, "DeadlineExceeded") == "Timeout" + own);
  CHECK(CauseAndMessage(job, &pod, "Cancelled") == "Cancelled" + own);
  CHECK(CauseAndMessage(job, &pod, "PodFailurePolicy") ==
        "ExitCode: the command exited with code 3");
  CHECK(CauseAndMessage(job, nullptr) == "PodLost: the pod was deleted");
  CHECK(CauseAndMessage(batchv1::Job(), &pod) == "ExitCode" + own);
  (*job.mutable_metadata()->mutable_annotations())[client::kInputCauseAnnotation] = "OutOfMemory";
  (*job.mutable_metadata()->mutable_annotations())[client::kInputFailureAnnotation] = "a failed";
  CHECK(CauseAndMessage(job, nullptr, "InputJobFailed") == "OutOfMemory: a failed");
  CHECK(CauseAndMessage(job, nullptr, "Cancelled") == "Cancelled" + own);
  (*job.mutable_metadata()->mutable_annotations())[kImageErrorAnnotation] = "no image";
  CHECK(CauseAndMessage(job, &pod, "DeadlineExceeded") == "ImageUnavailable: no image");
}

TEST_CASE("OnlySomeImageErrorsArePermanent") {
  const std::tuple<const char*, const char*, bool> rows[] = {
      {"InvalidImageName", "", true},
      {"ErrImageNeverPull", "", true},
      {"ErrImagePull", "x:1: not found", true},
      {"ImagePullBackOff", "manifest unknown", true},
      {"ErrImagePull", "pull access denied", true},
      {"ErrImagePull", "connection refused", false},
      {"CreateContainerConfigError", "secret a: not found", false}};
  for (const auto& [reason, message, permanent] : rows) {
    auto pod = MessageOfMembers<corev1::Pod>(absl::StrCat(
        kRunMetadata, R"(,"status":{"containerStatuses":[{"image":"x","state":{"waiting":{)",
        R"("reason":")", reason, R"(","message":")", message, R"("}}}]})"));
    const std::string why =
        absl::StrCat(R"(the image "x" is unavailable: )", reason, ": ", message);
    CHECK(PermanentImageError(pod) == (permanent ? why : ""));
    pod.clear_metadata();
    CHECK(PermanentImageError(pod).empty());
  }
}

TEST_CASE("AnItemOfAMapNeedsSuccessAndAWholeLog") {
  JobOutput job;
  job.reason = "BackoffLimitExceeded";
  CHECK(MapErrorOf(job) == "the Job failed: BackoffLimitExceeded");
  job.message = "why";
  CHECK(MapErrorOf(job) == "why");
  job.succeeded = true;
  CHECK(MapErrorOf(job).empty());
  job.log_error = "rotated";
  CHECK(MapErrorOf(job) == "the command's output is incomplete: rotated");
}

TEST_CASE("TheDefaultContainerIsTheAnnotatedOneOrTheFirst") {
  const std::tuple<const char*, const char*, bool> rows[] = {
      {"", "a", false}, {"b", "b", true}, {"init", "init", true}, {"absent", "a", false}};
  for (const auto& [annotation, expected, started] : rows) {
    const auto pod = MessageOfMembers<corev1::Pod>(absl::StrCat(
        R"("metadata":{"annotations":{"kubectl.kubernetes.io/default-container":")", annotation,
        R"("}},"spec":{"initContainers":[{"name":"init"}],)",
        R"("containers":[{"name":"a"},{"name":"b"}]},)",
        R"("status":{"initContainerStatuses":[{"name":"init","state":{"terminated":{}}}],)",
        R"("containerStatuses":[{"name":"b","state":{"running":{}}}]})"));
    CHECK(DefaultContainerOf(pod) == expected);
    CHECK(ContainerHasStarted(pod, "") == started);
    CHECK(absl::IsNotFound(ChooseContainer(pod, "absent").status()));
  }
}

}  // namespace
}  // namespace skiff::sdk
