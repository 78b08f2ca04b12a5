// What the server does to jobs besides storing them.
#include "absl/strings/str_cat.h"
#include "api/same.h"
#include "apiserver/rest/strategy.h"
#include "client/job_queue.h"

namespace skiff::apiserver {
namespace {

// A client cannot choose its place: the arrival is set when a Job joins a queue, and then stays.
void SetQueueArrival(const Env& env, const batchv1::Job* old, metav1::ObjectMeta* meta) {
  const std::string queue = client::QueueOfJob(*meta);
  if (queue.empty() || env.snapshot == nullptr) return;
  const char* const key = client::kQueueArrivalAnnotation;
  const bool stays = old != nullptr && client::QueueOfJob(old->metadata()) == queue &&
                     old->metadata().annotations().contains(key);
  (*meta->mutable_annotations())[key] =
      stays ? old->metadata().annotations().at(key)
            : env.once(key, [&env] { return absl::StrCat(env.snapshot->revision()); });
}

}  // namespace

// Unless the client selects pods itself, a job's pods carry its uid and name, and its selector asks
// for the uid (batch/v1 JobSpec.manualSelector). What says otherwise already, as the manifest of
// another job does, is for validation to refuse.
void PrepareJob(const Env& env, const batchv1::Job* old, batchv1::Job* job) {
  SetQueueArrival(env, old, job->mutable_metadata());
  if (old != nullptr || job->spec().manual_selector()) return;
  const std::string& uid = job->metadata().uid();
  const std::string& name = job->metadata().name();
  auto* labels = job->mutable_spec()->mutable_template_()->mutable_metadata()->mutable_labels();
  auto* own = job->mutable_metadata()->mutable_labels();
  // A job that took its labels from its template takes these, too.
  const bool shared = !own->empty() && api::SameEntries(*own, *labels);
  labels->insert({"batch.kubernetes.io/controller-uid", uid});
  labels->insert({"controller-uid", uid});
  labels->insert({"batch.kubernetes.io/job-name", name});
  labels->insert({"job-name", name});
  if (shared) *own = *labels;
  job->mutable_spec()->mutable_selector()->mutable_match_labels()->insert(
      {"batch.kubernetes.io/controller-uid", uid});
}

}  // namespace skiff::apiserver
