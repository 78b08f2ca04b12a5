#include "client/queue_reapply.h"

#include "absl/algorithm/container.h"
#include "api/managed_fields.h"
#include "api/storage.h"
#include "client/job_queue.h"

namespace skiff::client {
namespace {

constexpr char kLastAppliedKey[] = "kubectl.kubernetes.io/last-applied-configuration";
// These compute a three-way merge themselves. Their patch equals that of a deliberate suspension.
constexpr absl::string_view kApplyingManagers[] = {"kubectl-client-side-apply", "helm",
                                                   "argocd-controller"};

const api::JsonValue* JsonAtPath(const api::JsonValue& root,
                                 std::initializer_list<const char*> path) {
  const api::JsonValue* at = &root;
  for (const char* name : path) at = at == nullptr ? nullptr : at->Find(name);
  return at;
}

bool SaysSuspend(const api::JsonValue& job) {
  const api::JsonValue* suspend = JsonAtPath(job, {"spec", "suspend"});
  return suspend != nullptr && *suspend == api::JsonValue::Bool(true);
}

// Returns `otherwise` if the document does not have the label, which admission may have added.
std::string QueueOfDocument(const api::JsonValue& job, const std::string& otherwise = "") {
  const api::JsonValue* label = JsonAtPath(job, {"metadata", "labels", kQueueLabel});
  return label == nullptr ? otherwise : label->text();
}

// Whether `suspend: true` would be a change to the manifest that was applied before.
bool WasAppliedUnsuspended(const api::JsonValue& last) {
  return last.Find("spec") != nullptr && !SaysSuspend(last);
}

// Admission takes the field from the manager whose manifest said true.
api::FieldManagers OwnersOfSuspend(const metav1::ObjectMeta& job) {
  auto owners = api::DecodeManagedFields(job.managed_fields()).value_or(api::FieldManagers());
  std::erase_if(owners, [](const api::FieldManager& owner) {
    return !owner.fields.Has({api::PathStep::Field("spec"), api::PathStep::Field("suspend")});
  });
  return owners;
}

}  // namespace

void KeepAdmissionInPatch(const api::JsonValue& last, const api::JsonValue& live,
                          api::JsonValue* patch) {
  const std::string queue = QueueOfDocument(live);
  // Also for a Job that still waits, because it may be admitted before the patch arrives.
  if (!queue.empty() && QueueOfDocument(*patch, queue) == queue && SaysSuspend(*patch) &&
      !WasAppliedUnsuspended(last)) {
    patch->Member("spec").Erase("suspend");
  }
}

void KeepAdmissionInApply(const api::Object& live, const std::string& manager,
                          api::JsonValue* config) {
  if (live.message().GetDescriptor() != batchv1::Job::descriptor()) return;
  const std::string queue = QueueOfJob(live.meta());
  if (queue.empty() || live.As<batchv1::Job>().spec().suspend() || !SaysSuspend(*config) ||
      QueueOfDocument(*config, queue) != queue ||
      JsonAtPath(*config, {"spec", "template"}) == nullptr) {
    return;
  }
  const api::FieldManagers owners = OwnersOfSuspend(live.meta());
  const auto is_applier = [&](const auto& owner) { return owner.applies && owner.name == manager; };
  if (!owners.empty() && absl::c_none_of(owners, is_applier))
    config->Member("spec").Erase("suspend");
}

void KeepAdmissionInUpdate(const google::protobuf::Message& old, const std::string& manager,
                           google::protobuf::Message* now) {
  if (old.GetDescriptor() != batchv1::Job::descriptor()) return;
  const auto& before = static_cast<const batchv1::Job&>(old);
  auto* const job = static_cast<batchv1::Job*>(now);
  const std::string queue = QueueOfJob(before.metadata());
  if (queue.empty() || QueueOfJob(job->metadata()) != queue) return;
  // An object that was read and then changed has the annotations of the server.
  const auto& known = before.metadata().annotations();
  const bool is_manifest = known.contains(kQueueArrivalAnnotation) &&
                           !job->metadata().annotations().contains(kQueueArrivalAnnotation);
  if (const auto found = known.find(kQueueRequestsAnnotation);
      is_manifest && found != known.end()) {
    (*job->mutable_metadata()->mutable_annotations())[found->first] = found->second;
  }
  if (before.spec().suspend() || !job->spec().suspend()) return;
  if (!is_manifest && !absl::c_linear_search(kApplyingManagers, manager)) return;
  const auto is_writer = [&](const auto& owner) { return owner.name == manager; };
  if (absl::c_any_of(OwnersOfSuspend(before.metadata()), is_writer)) return;
  const auto last = api::JsonValue::Parse(api::AnnotationValue(before.metadata(), kLastAppliedKey));
  if (!last.ok() || !WasAppliedUnsuspended(*last)) job->mutable_spec()->set_suspend(false);
}

}  // namespace skiff::client
