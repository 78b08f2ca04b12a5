#include "sdk/jobs/job_map.h"

#include "absl/strings/str_cat.h"
#include "base/fork_safety.h"
#include "base/rng.h"
#include "sdk/jobs/job_result.h"
#include "sdk/jobs/job_submit.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

// Removes the Jobs of a caller that has died.
constexpr absl::Duration kMapJobTtl = absl::Hours(24);

class BlockingMap final : public ProcessBound, public JobMap {
 public:
  BlockingMap(ClusterAccess* cluster, const MapOptions& options) : map_(cluster, options) {
    map_.EndInput();  // The caller asks has_room instead.
  }
  ~BlockingMap() override { map_.Cancel(); }

  bool has_room() const override { return map_.has_room(); }
  absl::Status Submit(const RunOptions& item) override {
    if (inherited()) return InheritedHandleError();
    return OnLargeStack([&] { return map_.Submit(item); });
  }
  absl::StatusOr<std::optional<MapResult>> Next(absl::Duration timeout) override {
    if (inherited()) return InheritedHandleError();
    SKIFF_ASSIGN_OR_RETURN(StepResult<MapItem> step, AwaitStep(map_, timeout));
    if (step.state == StepState::kPending) {
      return absl::DeadlineExceededError("timed out waiting for the next result of the map");
    }
    if (!step.item.has_value()) return std::optional<MapResult>();
    return std::optional(
        MapResult{step.item->index, std::move(step.item->job), std::move(step.item->error)});
  }

 private:
  MapOperation map_;
};

}  // namespace

std::string MapErrorOf(const JobOutput& job) {
  if (!job.succeeded) return job.message.empty() ? "the Job failed: " + job.reason : job.message;
  return job.log_error.empty() ? "" : "the command's output is incomplete: " + job.log_error;
}

absl::Status CheckMapOptions(const MapOptions& options) {
  if (options.max_in_flight > 0) return absl::OkStatus();
  return absl::InvalidArgumentError("cannot map: max_in_flight is 0; it must be at least 1");
}

MapOperation::MapOperation(ClusterAccess* cluster, const MapOptions& options)
    : cluster_(cluster),
      options_(options),
      identity_(Rng::FromSystem().Uuid()),
      tracker_(cluster, wakeup()) {}

absl::Status MapOperation::CheckRoom() const {
  if (has_room()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot add an item to the map: ", options_.max_in_flight, " are in flight; take a result"));
}

absl::Status MapOperation::Submit(RunOptions run) {
  SKIFF_RETURN_IF_ERROR(CheckRoom());
  if (run.name_space.empty()) run.name_space = "default";
  if (!name_spaces_.contains(run.name_space)) {
    SKIFF_RETURN_IF_ERROR(tracker_.Watch(
        {"jobs.batch", run.name_space, absl::StrCat(kMapLabel, "=", identity_), ""}));
    name_spaces_.insert(run.name_space);
  }
  run.labels[kMapLabel] = identity_;
  if (run.ttl == absl::InfiniteDuration()) run.ttl = kMapJobTtl;
  const absl::StatusOr<SubmittedJob> job = SubmitRun(cluster_, run);
  if (absl::IsUnavailable(job.status()) || absl::IsDeadlineExceeded(job.status())) {
    may_have_lost_job_ = true;
  }
  if (absl::IsUnavailable(job.status())) return job.status();
  if (!job.ok()) return Skip(job.status());
  tracker_.Add(job->uid, job->ref);
  indexes_[job->uid] = submitted_++;
  return absl::OkStatus();
}

absl::Status MapOperation::Skip(absl::Status why) {
  SKIFF_RETURN_IF_ERROR(CheckRoom());
  std::string error(why.message());
  ready_[submitted_] = {submitted_, std::move(why), std::move(error)};
  ++submitted_;
  return absl::OkStatus();
}

std::optional<MapItem> MapOperation::TakeReady() {
  if (ready_.empty() || (options_.ordered && ready_.begin()->first != taken_)) return std::nullopt;
  ++taken_;
  return std::move(ready_.extract(ready_.begin()).mapped());
}

absl::StatusOr<MapOperation::Result> MapOperation::Step() {
  if (std::optional<MapItem> item = TakeReady()) return Result::Of(*std::move(item));
  if (asks_for_input_ && has_room()) return Result{StepState::kNeedsInput, {}, {}};
  if (taken_ == submitted_) return Result::Done();
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr ended, tracker_.TakeEnded());
  if (ended != nullptr) {
    absl::StatusOr<MapItem> item = Collect(ended);
    if (!item.ok()) {  // The item keeps its place, so that the map can go on.
      const size_t index = indexes_.at(ended->meta().uid());
      ready_[index] = {index, item.status(), std::string(item.status().message())};
      return item.status();
    }
    const size_t index = item->index;
    ready_[index] = *std::move(item);
    if (std::optional<MapItem> next = TakeReady()) return Result::Of(*std::move(next));
    return Result::Pending(absl::ZeroDuration());
  }
  SKIFF_ASSIGN_OR_RETURN(const auto retry_in, tracker_.Idle(/*advance_clock=*/true));
  if (!retry_in.has_value()) return tracker_.TimeoutOf(tracker_.pending().begin()->second);
  return Result::Pending(*retry_in);
}

absl::StatusOr<MapItem> MapOperation::Collect(const api::ObjectPtr& job) {
  const ObjectRef ref = RefOfJob(*job);
  JobReport report;
  report.name = ref.name;
  if (EndConditionOf(job->As<batchv1::Job>()) == nullptr) {
    report.reason = report.cause = "Deleted";
    report.message = std::string(DeletedBeforeItEnded(ref.name).message());
  } else {
    SKIFF_ASSIGN_OR_RETURN(
        static_cast<JobResult&>(report),
        cluster_->UseObjects([&](Objects& objects) { return ResultOfLastState(objects, job); }));
  }
  ReportReader reader(cluster_, ref, &report);
  SKIFF_RETURN_IF_ERROR(reader.ReadFiles());
  const absl::Status log = reader.ReadLog();
  if (absl::IsUnavailable(log) && cluster_->Traits().ok()) {
    report.log_error = std::string(log.message());  // The log is on a node that has gone.
  } else if (!log.ok()) {
    return log;
  }
  // The result matters more than the cleanup, which Cancel and the TTL repeat.
  if (!cluster_->Delete(ref).ok()) may_have_lost_job_ = true;
  std::string error = MapErrorOf(report);
  return MapItem{indexes_.extract(job->meta().uid()).mapped(), std::move(report), std::move(error)};
}

void MapOperation::Cancel() {
  if (indexes_.empty() && !may_have_lost_job_) return;
  for (const std::string& name_space : name_spaces_) {
    const auto jobs = cluster_->UseObjects([&](Objects& objects) {
      return objects.List(
          ListQuery{"jobs.batch", name_space, absl::StrCat(kMapLabel, "=", identity_), ""});
    });
    if (!jobs.ok()) continue;  // The cluster may be closed.
    for (const api::ObjectPtr& job : jobs->items) cluster_->Delete(RefOfJob(*job)).IgnoreError();
  }
  indexes_.clear();
  may_have_lost_job_ = false;
}

}  // namespace skiff::sdk

namespace skiff {

absl::StatusOr<std::unique_ptr<JobMap>> JobMap::Open(Cluster* cluster, const MapOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(sdk::ClusterAccess* const access, sdk::ClusterAccess::Of(cluster));
  SKIFF_RETURN_IF_ERROR(sdk::CheckMapOptions(options));
  return std::make_unique<sdk::BlockingMap>(access, options);
}

}  // namespace skiff
