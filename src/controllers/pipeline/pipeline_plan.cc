#include "controllers/pipeline/pipeline_plan.h"

#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/storage.h"
#include "api/time.h"
#include "client/job_failure.h"
#include "client/job_queue.h"
#include "client/run_data.h"
#include "client/run_protocol.h"

namespace skiff::controllers {
namespace {

// Each copy holds up to kMaxInlineBytes, and a transaction should stay below etcd's limit.
constexpr size_t kSourceCopiesPerPlan = 32;

const batchv1::JobCondition* TrueJobCondition(const api::Object& job, const char* type) {
  const auto* condition = api::FindCondition(job.As<batchv1::Job>().status().conditions(), type);
  return condition != nullptr && condition->status() == "True" ? condition : nullptr;
}

client::FailureCause CauseOfFailedSource(const PipelineSource& source) {
  const std::string subject = absl::StrCat("the input Job \"", source.name, "\"");
  if (source.ended->meta().annotations().contains(client::kCancelledAnnotation)) {
    return {"Cancelled", subject + " was cancelled"};
  }
  const corev1::Pod* last = nullptr;
  const auto order = [](const corev1::Pod& pod) {
    return std::tuple(api::ToAbsl(pod.metadata().creation_timestamp()), pod.metadata().name());
  };
  for (const api::ObjectPtr& object : source.evidence) {
    const auto& pod = object->As<corev1::Pod>();
    if (pod.status().phase() == "Succeeded") continue;
    if (last == nullptr || order(*last) < order(pod)) last = &pod;
  }
  const batchv1::JobCondition& end = *TrueJobCondition(*source.ended, "Failed");
  client::FailureCause cause = client::CauseOfJobFailure(source.ended->As<batchv1::Job>(),
                                                         end.reason(), end.message(), last);
  // Down a chain, the message already names the Job that failed first.
  if (end.reason() != client::kInputJobFailedReason) {
    cause.message = absl::StrCat(subject, " failed: ", cause.message);
  }
  return cause;
}

// Returns the entry with the outputs of the source's last attempt that succeeded. A node that was
// cut off may store those of a failed one later.
std::optional<std::pair<std::string, std::string>> OutputsOfSource(const PipelineSource& source) {
  const corev1::Secret* last = nullptr;
  int64_t last_ended = 0;
  for (const api::ObjectPtr& object : source.evidence) {
    const auto& secret = object->As<corev1::Secret>();
    int64_t ended = 0;
    if (secret.type() != client::kRunOutputType ||
        secret.data().contains(client::kFailedAttemptKey) ||
        !absl::SimpleAtoi(api::AnnotationValue(object->meta(), client::kRunEndedAnnotation),
                          &ended)) {
      continue;
    }
    if (last != nullptr && ended < last_ended) continue;
    last = &secret;
    last_ended = ended;
  }
  if (last == nullptr) return std::nullopt;
  for (const char* key : {client::kOutputsBlobKey, client::kOutputsKey}) {
    if (last->data().contains(key)) return std::pair(key, last->data().at(key));
  }
  return std::nullopt;
}

// Returns why the source will never give its outputs.
std::optional<client::FailureCause> FailureOfSource(const PipelineSource& source) {
  if (source.ended != nullptr) {
    if (!source.evidence_known) return std::nullopt;
    if (!IsJobComplete(*source.ended)) return CauseOfFailedSource(source);
    if (OutputsOfSource(source)) return std::nullopt;
  } else if (!source.deleted) {
    return std::nullopt;
  }
  const char* const why =
      source.deleted ? "was deleted or replaced before its outputs were taken"
                     : "has no outputs that another Job can take: they were deleted, or an older "
                       "release of Skiff submitted or ran it; run it again";
  return client::FailureCause{client::kInputUnavailableReason,
                              absl::StrCat("the input Job \"", source.name, "\" ", why)};
}

client::Write CopyOfSource(const api::Object& job, const PipelineSource& source,
                           std::pair<std::string, std::string> outputs) {
  auto secret = std::make_unique<corev1::Secret>();
  secret->mutable_metadata()->set_name(client::RunSourceName(job.meta().uid(), source.uid));
  secret->mutable_metadata()->set_namespace_(job.meta().namespace_());
  *secret->mutable_metadata()->add_owner_references() = MakeControllerRef(job);
  secret->set_type(client::kRunInputType);
  secret->set_immutable(true);
  (*secret->mutable_data())[outputs.first] = std::move(outputs.second);
  return client::Write::Create(std::move(secret));
}

Plan PlanInputFailure(const api::Object& job, const client::FailureCause& cause) {
  auto changed = job.CopyAs<batchv1::Job>();
  metav1::ObjectMeta* const meta = changed->mutable_metadata();
  meta->mutable_labels()->erase(client::kAwaitsJobsLabel);
  (*meta->mutable_annotations())[client::kInputCauseAnnotation] = cause.name;
  (*meta->mutable_annotations())[client::kInputFailureAnnotation] = cause.message;
  Plan plan;
  plan.writes.push_back(client::Write::Update(std::move(changed)));
  return plan;
}

client::Write ReleaseWaitingJob(const api::Object& job) {
  auto changed = job.CopyAs<batchv1::Job>();
  metav1::ObjectMeta* const meta = changed->mutable_metadata();
  const std::string queue = api::AnnotationValue(*meta, client::kNextQueueAnnotation);
  meta->mutable_labels()->erase(client::kAwaitsJobsLabel);
  meta->mutable_annotations()->erase(client::kNextQueueAnnotation);
  if (queue.empty()) {
    changed->mutable_spec()->set_suspend(false);
  } else {
    (*meta->mutable_labels())[client::kQueueLabel] = queue;
  }
  return client::Write::Update(std::move(changed));
}

}  // namespace

bool IsJobComplete(const api::Object& job) { return TrueJobCondition(job, "Complete") != nullptr; }

bool HasJobEnded(const api::Object& job) {
  return IsJobComplete(job) || TrueJobCondition(job, "Failed") != nullptr;
}

bool AwaitsJobs(const api::Object& job) {
  const metav1::ObjectMeta& meta = job.meta();
  return meta.labels().contains(client::kAwaitsJobsLabel) && !meta.has_deletion_timestamp() &&
         !meta.annotations().contains(client::kRunUploadingAnnotation) &&
         !meta.annotations().contains(client::kCancelledAnnotation) && !HasJobEnded(job);
}

std::vector<PipelineSource> SourcesOfJob(const api::Object& job) {
  std::vector<PipelineSource> sources;
  std::set<std::string> seen;
  const auto inputs = client::DataInputsOf(job.As<batchv1::Job>().spec().template_().metadata());
  if (!inputs.ok()) return sources;
  for (const client::DataInput& input : *inputs) {
    if (!input.job.empty() && seen.insert(input.job_uid).second) {
      sources.push_back({input.job, input.job_uid});
    }
  }
  return sources;
}

Plan PlanPipeline(const api::Object& job, const std::vector<PipelineSource>& sources) {
  if (sources.empty()) {
    const auto inputs = client::DataInputsOf(job.As<batchv1::Job>().spec().template_().metadata());
    if (!inputs.ok()) {
      return PlanInputFailure(
          job, {client::kInputUnavailableReason, std::string(inputs.status().message())});
    }
  }
  Plan plan;
  bool waits = false;
  for (const PipelineSource& source : sources) {
    if (source.copied) continue;
    if (const auto cause = FailureOfSource(source)) return PlanInputFailure(job, *cause);
    auto outputs =
        plan.writes.size() < kSourceCopiesPerPlan ? OutputsOfSource(source) : std::nullopt;
    if (outputs) {
      plan.writes.push_back(CopyOfSource(job, source, *std::move(outputs)));
    } else {
      waits = true;
    }
  }
  if (!waits) plan.writes.push_back(ReleaseWaitingJob(job));
  return plan;
}

}  // namespace skiff::controllers
