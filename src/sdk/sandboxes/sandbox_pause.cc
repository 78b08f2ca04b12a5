#include "sdk/sandboxes/sandbox_pause.h"

#include <functional>
#include <string>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/container_annotations.h"
#include "api/json_value.h"
#include "base/pod_pause.h"
#include "base/rng.h"
#include "base/status.h"
#include "sdk/objects/objects.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/sandboxes/stopped_pod.h"
#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kLongestPauseWait = absl::Seconds(30);
constexpr absl::Duration kPauseWaitSlice = absl::Seconds(1);

std::string PauseReasonOf(const corev1::Pod& pod) {
  const auto* condition = api::FindCondition(pod.status().conditions(), kPausedCondition);
  return condition == nullptr ? "" : condition->reason();
}

// `members` is the content of a JSON object.
absl::Status PatchPauseAnnotations(Cluster& cluster, const corev1::Pod& pod,
                                   const std::string& members) {
  return cluster
      .Patch(RefOfPod(pod.metadata()),
             absl::StrCat(R"({"metadata":{"uid":)", api::JsonString(pod.metadata().uid()),
                          R"(,"annotations":{)", members, "}}}"))
      .status();
}

std::string AnnotationMember(const char* key, absl::string_view json) {
  return absl::StrCat("\"", key, "\":", json);
}

std::string NewResumeMember() {
  return AnnotationMember(kResumeAnnotation, absl::StrCat("\"", Rng::FromSystem().Next(), "\""));
}

// Calls `request` and waits until `holds`, or until the pod no longer runs. The request is
// repeated, because a kubelet that restarts meanwhile takes the first for an old one. Returns the
// pod then.
absl::StatusOr<corev1::Pod> RequestAndAwaitKubelet(
    Cluster& cluster, const corev1::Pod& pod, const std::function<absl::Status()>& request,
    const std::function<bool(const corev1::Pod&)>& holds) {
  SKIFF_ASSIGN_OR_RETURN(ClusterAccess* const access, ClusterAccess::Of(&cluster));
  const auto settles = [holds, uid = pod.metadata().uid()](const api::Object& object) {
    const auto& now = object.As<corev1::Pod>();
    return now.metadata().uid() != uid || !StateOfSandbox(now).ok() || holds(now);
  };
  const ObjectRef ref = RefOfPod(pod.metadata());
  for (const WaitDeadline deadline(kLongestPauseWait); !deadline.passed();) {
    SKIFF_RETURN_IF_ERROR(request());
    auto now = access->UseObjects([&](Objects& objects) -> absl::StatusOr<api::ObjectPtr> {
      SKIFF_RETURN_IF_ERROR(objects.WaitUntil(ref, settles, "its node", kPauseWaitSlice));
      return objects.Get(ref);
    });
    if (now.ok()) return (*now)->As<corev1::Pod>();
    if (!absl::IsDeadlineExceeded(now.status())) return now.status();
  }
  return absl::UnavailableError(
      absl::StrCat("node \"", pod.spec().node_name(),
                   "\" has not answered; it is down, or its Skiff is too old to pause"));
}

absl::Status OutcomeOfPause(const corev1::Pod& pod) {
  SKIFF_RETURN_IF_ERROR(StateOfSandbox(pod));
  const auto* condition = api::FindCondition(pod.status().conditions(), kPausedCondition);
  if (IsPausedPod(pod)) return absl::OkStatus();
  if (condition == nullptr || condition->reason() == kPauseOver) {
    return absl::UnavailableError("another client has resumed it");
  }
  return condition->reason() == kPauseUnsupported ? absl::UnimplementedError(condition->message())
                                                  : absl::UnavailableError(condition->message());
}

}  // namespace

bool HasIdleTimeout(const corev1::Pod& pod) {
  return pod.metadata().annotations().contains(kIdleTimeoutAnnotation);
}

bool IsPausedPod(const corev1::Pod& pod) {
  const auto* condition = api::FindCondition(pod.status().conditions(), kPausedCondition);
  return condition != nullptr && condition->status() == "True";
}

bool IsPausedForIdling(const corev1::Pod& pod) {
  return PauseReasonOf(pod) == kPauseIdle && !IsHeldByUser(pod);
}

bool IsHeldByUser(const corev1::Pod& pod) {
  return api::PodAnnotation(pod, kPausedAnnotation) == "true" ||
         (api::PodAnnotation(pod, kStoppedByUserAnnotation) == "true" && IsStoppedSandbox(pod));
}

absl::Status PauseSandboxPod(Cluster& cluster, const corev1::Pod& pod) {
  const auto set = [&](absl::string_view json) {
    return PatchPauseAnnotations(cluster, pod, AnnotationMember(kPausedAnnotation, json));
  };
  const absl::StatusOr<corev1::Pod> now = RequestAndAwaitKubelet(
      cluster, pod, [&] { return set(R"("true")"); },
      [](const corev1::Pod& each) {
        const std::string reason = PauseReasonOf(each);
        return reason == kPauseRequested || reason == kPauseUnsupported || reason == kPauseFailed;
      });
  absl::Status outcome = now.ok() ? OutcomeOfPause(*now) : now.status();
  // A new value of kResumeAnnotation also makes the kubelet forget the failure.
  if (!outcome.ok()) set("null," + NewResumeMember()).IgnoreError();
  return outcome;
}

absl::Status UnpauseSandboxPod(Cluster& cluster, const corev1::Pod& pod) {
  const auto& annotations = pod.metadata().annotations();
  if (!IsPausedPod(pod) && !annotations.contains(kPausedAnnotation) &&
      !annotations.contains(kStoppedByUserAnnotation)) {
    return absl::OkStatus();
  }
  const auto request = [&] {
    return PatchPauseAnnotations(
        cluster, pod,
        absl::StrCat(AnnotationMember(kPausedAnnotation, "null"), ",",
                     AnnotationMember(kStoppedByUserAnnotation, "null"), ",", NewResumeMember()));
  };
  return RequestAndAwaitKubelet(cluster, pod, request, std::not_fn(IsPausedPod)).status();
}

absl::Status RequestIdleWake(Cluster& cluster, const corev1::Pod& pod) {
  return PatchPauseAnnotations(cluster, pod, NewResumeMember());
}

absl::Status RecordLifetime(Cluster& cluster, const corev1::Pod& pod, absl::Duration lifetime) {
  const int64_t seconds = lifetime < absl::Seconds(INT32_MAX)
                              ? absl::ToInt64Seconds(absl::Ceil(lifetime, absl::Seconds(1)))
                              : 0;
  return PatchPauseAnnotations(
      cluster, pod, AnnotationMember(kLifetimeAnnotation, absl::StrCat("\"", seconds, "\"")));
}

absl::Status MarkStoppedByUser(Cluster& cluster, const corev1::Pod& pod, bool stopped) {
  if (!HasIdleTimeout(pod)) return absl::OkStatus();
  return PatchPauseAnnotations(
      cluster, pod, AnnotationMember(kStoppedByUserAnnotation, stopped ? R"("true")" : "null"));
}

}  // namespace skiff::sdk
