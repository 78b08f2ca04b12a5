#include "controllers/queue/request_meter.h"

#include "api/storage.h"
#include "controllers/pod_template.h"

namespace skiff::controllers {
namespace {

constexpr size_t kJobsPerMeasurement = 64;
constexpr absl::Duration kDryRunRetryInterval = absl::Seconds(10);

api::ResourceAmounts RequestsWithOverhead(const api::Object& pod) {
  const corev1::PodSpec& spec = pod.As<corev1::Pod>().spec();
  api::ResourceAmounts requests = api::PodRequests(spec);
  api::AddAmounts(api::AmountsOf(spec.overhead()), &requests);
  return requests;
}

}  // namespace

void RequestMeter::Invalidate(const api::Object& job) {
  Forget(job.meta().name());
  const bool waits = job.As<batchv1::Job>().spec().suspend();
  (waits ? stale_without_pods_ : stale_running_).insert(job.meta().name());
}

void RequestMeter::Forget(const std::string& name) {
  for (auto* names : {&stale_running_, &stale_without_pods_, &fresh_, &failed_}) names->erase(name);
  unrecorded_.erase(name);
}

api::ObjectPtr RequestMeter::FindJob(const std::string& name) const {
  return context_.informers->Of<batchv1::Job>().Get(key_.substr(0, key_.find('/') + 1) + name);
}

void RequestMeter::MeasureRunningJobs() {
  for (const std::string& name : std::exchange(stale_running_, {})) {
    const api::ObjectPtr job = FindJob(name);
    if (job == nullptr) continue;
    const auto pods = pods_.find(job->meta().uid());
    if (pods == pods_.end()) {
      stale_without_pods_.insert(name);
      continue;
    }
    api::ResourceAmounts most;
    for (const auto& [pod_name, pod] : pods->second) {
      api::RaiseAmounts(RequestsWithOverhead(*pod), &most);
    }
    unrecorded_[name] = {job, client::EncodePodRequests(job->As<batchv1::Job>(), most)};
  }
}

Plan RequestMeter::PlanRecords() {
  MeasureRunningJobs();
  Plan plan;
  const char* const key = client::kQueueRequestsAnnotation;
  for (auto at = unrecorded_.begin();
       at != unrecorded_.end() && plan.writes.size() < kJobsPerMeasurement;) {
    const api::ObjectPtr job = FindJob(at->first);
    const Measurement& measured = at->second;
    if (job == nullptr || job->meta().uid() != measured.job->meta().uid() ||
        api::AnnotationValue(job->meta(), key) == measured.annotation) {
      at = unrecorded_.erase(at);
      continue;
    }
    auto changed = job->CopyAs<batchv1::Job>();
    auto& annotations = *changed->mutable_metadata()->mutable_annotations();
    annotations[key] = measured.annotation;
    if (measured.annotation.empty()) annotations.erase(key);
    plan.writes.push_back(client::Write::Update(std::move(changed)));
    ++at;
  }
  return plan;
}

bool RequestMeter::StartDryRuns(const std::vector<api::ObjectPtr>& candidates) {
  if (context_.settings->preview_create == nullptr) return false;
  if (context_.executor->clock().Now() >= retry_at_) {
    stale_without_pods_.merge(std::exchange(failed_, {}));
    retry_at_ = absl::InfiniteFuture();
  }
  std::vector<api::ObjectPtr> jobs;
  for (const api::ObjectPtr& job : candidates) {
    if (fresh_.contains(job->meta().name())) continue;
    stale_without_pods_.erase(job->meta().name());
    jobs.push_back(job);
  }
  // A long backlog does not delay candidates that have been measured.
  const bool admits = jobs.empty() && !candidates.empty();
  while (!admits && !stale_without_pods_.empty() && jobs.size() < kJobsPerMeasurement) {
    api::ObjectPtr job = FindJob(stale_without_pods_.extract(stale_without_pods_.begin()).value());
    if (job != nullptr) jobs.push_back(std::move(job));
  }
  if (jobs.empty()) {
    fresh_.clear();
    return false;
  }
  context_.runner->Suspend(key_);
  dry_runs_ = jobs.size();
  for (const api::ObjectPtr& job : jobs) {
    fresh_.insert(job->meta().name());
    context_.settings->preview_create(
        MakePodOf(*job, job->As<batchv1::Job>().spec().template_()), context_.executor,
        [this, alive = alive_, job](const absl::StatusOr<api::ObjectPtr>& pod) {
          if (*alive) OnDryRun(job, pod);
        });
  }
  return true;
}

void RequestMeter::OnDryRun(const api::ObjectPtr& job, const absl::StatusOr<api::ObjectPtr>& pod) {
  if (--dry_runs_ == 0) context_.runner->Resume(key_);
  const std::string& name = job->meta().name();
  if (!fresh_.contains(name)) return;  // The Job has changed meanwhile.
  const auto& typed = job->As<batchv1::Job>();
  if (pod.ok()) {
    unrecorded_[name] = {job, client::EncodePodRequests(typed, RequestsWithOverhead(**pod))};
  } else if (typed.spec().suspend()) {
    unrecorded_[name] = {job, client::EncodePodRequests(typed, pod.status())};
    failed_.insert(name);
    retry_at_ = std::min(retry_at_, context_.executor->clock().Now() + kDryRunRetryInterval);
  }
}

}  // namespace skiff::controllers
