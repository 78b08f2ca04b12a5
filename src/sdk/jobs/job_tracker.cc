#include "sdk/jobs/job_tracker.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "sdk/jobs/job_stop.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kLongestVirtualWait = absl::Hours(30 * 24);
constexpr absl::Duration kImageCheckPeriod = absl::Seconds(2);

// Most events of a Job are not its end, and are not worth a step or decoding.
bool MayEndJob(const skiff::WatchEvent& event) {
  return event.type == skiff::WatchEvent::Type::kDeleted ||
         absl::StrContains(event.object_json, "\"Complete\"") ||
         absl::StrContains(event.object_json, "\"Failed\"");
}

}  // namespace

absl::Status JobTracker::Watch(const ListQuery& query) {
  const auto on_event = [events = events_](skiff::WatchEvent event) {
    if (MayEndJob(event)) events->Push(std::move(event));
  };
  const auto on_end = [events = events_](absl::Status why) { events->End(std::move(why)); };
  SKIFF_ASSIGN_OR_RETURN(auto watch, cluster_->Watch(query, on_event, on_end));
  watches_.push_back(std::move(watch));
  return absl::OkStatus();
}

absl::Status JobTracker::WatchJob(const ObjectRef& job) {
  // Over HTTPS a shared watch may be denied after it has opened, or be reconnecting when a wait
  // joins it, and would then miss the Job.
  SKIFF_ASSIGN_OR_RETURN(const ClusterTraits traits, cluster_->Traits());
  if (traits.connected) return Watch(QueryOfName(job));
  const auto open = [this](const ListQuery& query, auto on_event, auto on_end) {
    return cluster_->Watch(query, std::move(on_event), std::move(on_end));
  };
  SKIFF_ASSIGN_OR_RETURN(
      auto watch,
      cluster_->shared_watches().WatchObject(
          open, job, MayEndJob,
          [events = events_](skiff::WatchEvent event) { events->Push(std::move(event)); },
          [events = events_](absl::Status why) { events->End(std::move(why)); }));
  watches_.push_back(std::move(watch));
  return absl::OkStatus();
}

absl::StatusOr<api::ObjectPtr> JobTracker::TakeEnded() {
  while (const std::optional<skiff::WatchEvent> event = events_->Take()) {
    auto job = std::make_unique<batchv1::Job>();
    SKIFF_RETURN_IF_ERROR(api::DecodeJson(event->object_json, job.get()));
    const bool deleted = event->type == skiff::WatchEvent::Type::kDeleted;
    if (!deleted && EndConditionOf(*job) == nullptr) continue;
    if (pending_.erase(job->metadata().uid()) == 0) continue;
    advanced_ = absl::ZeroDuration();
    return api::Object::Make(std::move(job));
  }
  SKIFF_RETURN_IF_ERROR(events_->WatchStatus());
  return api::ObjectPtr();
}

absl::StatusOr<std::optional<absl::Duration>> JobTracker::Idle(bool advance_clock) {
  if (!traits_.has_value()) {
    SKIFF_ASSIGN_OR_RETURN(traits_, cluster_->Traits());
  }
  if (advance_clock && traits_->virtual_clock) {
    if (advanced_ >= kLongestVirtualWait) return std::optional<absl::Duration>();
    // Growing steps keep long Jobs cheap, and pass the end of a Job by a sixteenth at most.
    const absl::Duration step = std::clamp(advanced_ / 16, absl::Milliseconds(100), absl::Hours(1));
    SKIFF_RETURN_IF_ERROR(cluster_->Advance(step));
    advanced_ += step;
    // The response follows the events of this step through the callback loop. The next TakeEnded
    // therefore sees them, and the wait ends at the same virtual time in every run.
    if (!pending_.empty()) cluster_->Get(pending_.begin()->second).IgnoreError();
    return std::optional(absl::ZeroDuration());
  }
  if (!traits_->foreign) return std::optional(absl::InfiniteDuration());
  if (image_check_.has_value() && image_check_->passed()) {
    SKIFF_RETURN_IF_ERROR(StopJobsWithoutImage(cluster_, pending_));
    image_check_.reset();
  }
  if (!image_check_.has_value()) image_check_.emplace(kImageCheckPeriod);
  return std::optional(image_check_->left());
}

absl::Status JobTracker::TimeoutOf(const ObjectRef& job) const {
  return cluster_->ExplainTimeout(JobTimeoutMessage(job.name), job, clock_was_still());
}

std::string JobTimeoutMessage(const std::string& name) {
  return absl::StrCat("timed out waiting for the job to complete or fail on jobs.batch/", name);
}

}  // namespace skiff::sdk
