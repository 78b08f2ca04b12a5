#include "sdk/jobs/job_wait.h"

#include <deque>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/manifest.h"
#include "sdk/jobs/job_result.h"
#include "sdk/jobs/job_stop.h"
#include "sdk/jobs/job_submit.h"
#include "sdk/jobs/job_tracker.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

constexpr size_t kJobNamesShown = 5;
constexpr int kJobReadsPerStep = 32;

// Returns the Job of a manifest, without a name if that is generated; nothing if the manifest is
// not one object, which Create reports.
absl::StatusOr<std::optional<ObjectRef>> JobOfManifest(const std::string& manifest,
                                                       const std::string& name_space) {
  const auto documents = api::ManifestObjects(manifest);
  if (!documents.ok() || documents->size() != 1) return std::optional<ObjectRef>();
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue job, api::JsonValue::Parse(documents->front()));
  if (const std::string& kind = job.TextOf("kind"); !kind.empty() && kind != "Job") {
    return absl::InvalidArgumentError("cannot run a Job: the manifest holds a " + kind);
  }
  ObjectRef ref{"jobs.batch", name_space, ""};
  if (const api::JsonValue* meta = job.Find("metadata")) {
    if (!meta->TextOf("namespace").empty()) ref.name_space = meta->TextOf("namespace");
    ref.name = meta->TextOf("name");
  }
  return std::optional(ref);
}

class JobWait final : public Operation<JobReport> {
 public:
  JobWait(ClusterAccess* cluster, const std::string& name_space,
          const std::vector<std::string>& names, std::optional<std::string> manifest,
          const JobWaitOptions& options)
      : cluster_(cluster),
        name_space_(name_space.empty() ? "default" : name_space),
        manifest_(std::move(manifest)),
        options_(options),
        deadline_(options.timeout),
        tracker_(cluster, wakeup()) {
    std::set<std::string> seen;
    for (const std::string& name : names) {
      if (seen.insert(name).second) unread_.push_back(name);
    }
    several_ = unread_.size() > 1;
  }

  absl::StatusOr<Result> Step() override {
    if (manifest_.has_value()) SKIFF_RETURN_IF_ERROR(Create());
    for (int reads = 0; !unread_.empty(); ++reads) {
      if (reads == kJobReadsPerStep) return Result::Pending(absl::ZeroDuration());
      SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr ended, ReadNext());
      if (ended != nullptr) return Report(ended);
    }
    if (tracker_.pending().empty()) return Result::Done();
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr ended, tracker_.TakeEnded());
    if (ended != nullptr) return Report(ended);
    // However short the timeout is, a virtual clock makes one step.
    if (deadline_.passed() && (idled_ || !MayWait())) return Timeout();
    idled_ = true;
    SKIFF_ASSIGN_OR_RETURN(const auto retry_in, tracker_.Idle(options_.advance_clock));
    if (!retry_in.has_value()) return Timeout();
    return Result::Pending(std::min(*retry_in, deadline_.left()));
  }

 private:
  bool MayWait() const { return options_.timeout > absl::ZeroDuration(); }

  absl::Status Watch(const ObjectRef& job, bool whole_namespace) {
    return whole_namespace ? tracker_.Watch({job.kind, job.name_space, "", ""})
                           : tracker_.WatchJob(job);
  }

  // The watch comes first, because a Job may end and be deleted before it can be read.
  absl::Status Create() {
    const std::string manifest = *std::exchange(manifest_, std::nullopt);
    SKIFF_ASSIGN_OR_RETURN(const auto ref, JobOfManifest(manifest, name_space_));
    if (ref.has_value()) SKIFF_RETURN_IF_ERROR(Watch(*ref, /*whole_namespace=*/ref->name.empty()));
    SKIFF_ASSIGN_OR_RETURN(const std::string stored, cluster_->StartJob(manifest, name_space_));
    SKIFF_ASSIGN_OR_RETURN(const SubmittedJob job, IdentifyJob(stored));
    Track(job.uid, job.ref);
    return absl::OkStatus();
  }

  // Returns the first unread Job if it has ended, and null otherwise. Jobs that have all ended need
  // no watch, and no right to open one.
  absl::StatusOr<api::ObjectPtr> ReadNext() {
    const ObjectRef ref{"jobs.batch", name_space_, unread_.front()};
    SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr job, cluster_->UseObjects([&](Objects& objects) {
      return objects.Get(ref);
    }));
    if (EndConditionOf(job->As<batchv1::Job>()) != nullptr) {
      unread_.pop_front();
      return job;
    }
    if (!watching_ && MayWait()) {
      watching_ = true;
      SKIFF_RETURN_IF_ERROR(Watch(ref, several_));
      return api::ObjectPtr();  // It is read again, since it may have changed before the watch.
    }
    unread_.pop_front();
    Track(job->meta().uid(), ref);
    if (options_.cancel) SKIFF_RETURN_IF_ERROR(BeginCancel(cluster_, job));
    return api::ObjectPtr();
  }

  void Track(const std::string& uid, const ObjectRef& ref) {
    tracker_.Add(uid, ref);
    order_.push_back(uid);
  }

  absl::StatusOr<Result> Report(const api::ObjectPtr& job) {
    JobReport report;
    report.name = job->meta().name();
    SKIFF_ASSIGN_OR_RETURN(
        static_cast<JobResult&>(report),
        cluster_->UseObjects([&](Objects& objects) { return ResultOfLastState(objects, job); }));
    ReportReader reader(cluster_, RefOfJob(*job), &report);
    if (options_.read_files || options_.read_log) SKIFF_RETURN_IF_ERROR(reader.ReadFiles());
    if (options_.read_log) SKIFF_RETURN_IF_ERROR(reader.ReadLog());
    return Result::Of(std::move(report));
  }

  absl::StatusOr<Result> Timeout() const {
    if (options_.skip_unfinished) return Result::Done();
    std::vector<ObjectRef> left;
    for (const std::string& uid : order_) {
      const auto found = tracker_.pending().find(uid);
      if (found != tracker_.pending().end()) left.push_back(found->second);
    }
    std::string message = JobTimeoutMessage(left[0].name);
    if (several_) {
      const size_t shown = std::min(left.size(), kJobNamesShown);
      const auto name = [](std::string* out, const ObjectRef& job) { *out += job.name; };
      message = absl::StrCat("timed out waiting for ", left.size(), " jobs to complete or fail: ",
                             absl::StrJoin(left.data(), left.data() + shown, ", ", name),
                             left.size() > shown ? ", …" : "");
    }
    if (!options_.explain) return absl::DeadlineExceededError(message);
    return cluster_->ExplainTimeout(message, left[0], tracker_.clock_was_still());
  }

  ClusterAccess* const cluster_;
  const std::string name_space_;
  std::optional<std::string> manifest_;
  const JobWaitOptions options_;
  const WaitDeadline deadline_;
  JobTracker tracker_;
  std::deque<std::string> unread_;
  std::vector<std::string> order_;  // The UIDs of the tracked Jobs, in the caller's order.
  bool several_ = false;
  bool watching_ = false;
  bool idled_ = false;
};

}  // namespace

std::unique_ptr<Operation<JobReport>> WaitForJobs(ClusterAccess* cluster,
                                                  const std::string& name_space,
                                                  const std::vector<std::string>& names,
                                                  const JobWaitOptions& options) {
  return std::make_unique<JobWait>(cluster, name_space, names, std::nullopt, options);
}

std::unique_ptr<Operation<JobReport>> StartAndWaitForJob(ClusterAccess* cluster,
                                                         std::string manifest,
                                                         const std::string& name_space,
                                                         const JobWaitOptions& options) {
  return std::make_unique<JobWait>(cluster, name_space, std::vector<std::string>(),
                                   std::move(manifest), options);
}

absl::StatusOr<JobReport> AwaitJob(Cluster* cluster, const ObjectRef& job,
                                   const JobWaitOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(ClusterAccess* const access, ClusterAccess::Of(cluster));
  SKIFF_ASSIGN_OR_RETURN(
      const api::ResourceInfo* resource,
      access->UseObjects([&](Objects& objects) { return objects.Resolve(job.kind); }));
  if (resource != &api::ResourceOf<batchv1::Job>()) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot wait for ", job.kind, "/", job.name, ": it is not a Job"));
  }
  return AwaitItem(*WaitForJobs(access, job.name_space, {job.name}, options));
}

}  // namespace skiff::sdk
