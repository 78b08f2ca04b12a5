#include "sdk/jobs/job_stop.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/run_protocol.h"
#include "sdk/jobs/job_cause.h"
#include "sdk/jobs/job_result.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

std::string CancelPatch(absl::string_view spec) {
  return absl::StrCat(R"({"metadata":{"annotations":{")", kCancelledAnnotation,
                      R"(":"true"}},"spec":{)", spec, "}}");
}

// Another Job controller deletes the pods of an expired Job, and their logs with them. A deadline
// on the pods themselves keeps both. Returns false if no pod runs.
absl::StatusOr<bool> ExpireRunningPods(ClusterAccess* cluster, const api::ObjectPtr& job) {
  SKIFF_ASSIGN_OR_RETURN(auto pods, cluster->UseObjects([&](Objects& objects) {
    return PodsOfWorkload(objects, job);
  }));
  std::erase_if(pods, [](const api::ObjectPtr& pod) {
    return pod->As<corev1::Pod>().status().phase() != "Running" ||
           pod->meta().has_deletion_timestamp();
  });
  if (pods.empty()) return false;
  SKIFF_RETURN_IF_ERROR(
      cluster->Patch(RefOfJob(*job), CancelPatch(R"("backoffLimit":0)")).status());
  for (const api::ObjectPtr& pod : pods) {
    const auto patched = cluster->Patch({"pods", pod->meta().namespace_(), pod->meta().name()},
                                        R"({"spec":{"activeDeadlineSeconds":1}})");
    if (!absl::IsNotFound(patched.status())) SKIFF_RETURN_IF_ERROR(patched.status());
  }
  return true;
}

}  // namespace

absl::Status BeginCancel(ClusterAccess* cluster, const api::ObjectPtr& job) {
  const batchv1::JobSpec& spec = job->As<batchv1::Job>().spec();
  SKIFF_ASSIGN_OR_RETURN(const ClusterTraits traits, cluster->Traits());
  if (traits.foreign && client::IsRunPod(spec.template_().metadata())) {
    const absl::StatusOr<bool> expired = ExpireRunningPods(cluster, job);
    // A user who may not patch pods can still cancel, at the cost of the log.
    if (expired.ok() ? *expired : !absl::IsPermissionDenied(expired.status())) {
      return expired.status();
    }
  }
  // An expired deadline makes the Job controller stop the pods and fail the Job. A suspended Job
  // has to be resumed to expire, and must not start a pod then.
  const std::string fields = absl::StrCat(R"("activeDeadlineSeconds":0,"suspend":false)",
                                          spec.suspend() ? R"(,"parallelism":0)" : "");
  return cluster->Patch(RefOfJob(*job), CancelPatch(fields)).status();
}

std::string PermanentImageError(const corev1::Pod& pod) {
  constexpr const char* kPhrases[] = {": not found", "manifest unknown", "access denied",
                                      "no match for"};
  if (!client::IsRunPod(pod.metadata())) return "";
  for (const auto* statuses :
       {&pod.status().init_container_statuses(), &pod.status().container_statuses()}) {
    for (const corev1::ContainerStatus& status : *statuses) {
      const std::string& reason = status.state().waiting().reason();
      const std::string& message = status.state().waiting().message();
      const auto is_said = [&](const char* phrase) { return absl::StrContains(message, phrase); };
      if (reason == "InvalidImageName" || reason == "ErrImageNeverPull" ||
          (absl::StrContains(reason, "Image") && absl::c_any_of(kPhrases, is_said))) {
        return absl::StrCat("the image \"", status.image(), "\" is unavailable: ", reason, ": ",
                            message);
      }
    }
  }
  return "";
}

absl::Status StopJobsWithoutImage(ClusterAccess* cluster,
                                  const std::map<std::string, ObjectRef>& jobs) {
  std::set<std::string> name_spaces;
  for (const auto& [uid, job] : jobs) name_spaces.insert(job.name_space);
  for (const std::string& name_space : name_spaces) {
    SKIFF_ASSIGN_OR_RETURN(const auto pods, cluster->UseObjects([&](Objects& objects) {
      return objects.List(ListQuery{"pods", name_space, "", "status.phase=Pending"});
    }));
    for (const api::ObjectPtr& pod : pods.items) {
      const auto& labels = pod->meta().labels();
      const auto uid = labels.find("batch.kubernetes.io/controller-uid");
      const auto job = uid == labels.end() ? jobs.end() : jobs.find(uid->second);
      const std::string why = PermanentImageError(pod->As<corev1::Pod>());
      if (job == jobs.end() || why.empty()) continue;
      const auto patched = cluster->Patch(
          job->second,
          absl::StrCat(R"({"metadata":{"annotations":{")", kImageErrorAnnotation,
                       "\":", api::JsonString(why), R"(}},"spec":{"activeDeadlineSeconds":0}})"));
      if (!absl::IsNotFound(patched.status())) SKIFF_RETURN_IF_ERROR(patched.status());
    }
  }
  return absl::OkStatus();
}

}  // namespace skiff::sdk
