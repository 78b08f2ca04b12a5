#include "controllers/job.h"

#include <algorithm>
#include <optional>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/same.h"
#include "api/time.h"
#include "client/job_failure.h"
#include "client/run_data.h"
#include "client/run_protocol.h"
#include "controllers/job_pods.h"
#include "controllers/pod_template.h"

namespace skiff::controllers {
namespace {

// What the API server keeps of a generateName.
constexpr size_t kMaxGenerateName = 58;
// How long a client of `run` may take to store a Job's inputs.
constexpr absl::Duration kLongestUpload = absl::Minutes(10);
// How long a deadline waits for kubelets to report what happened while the control plane was down.
constexpr absl::Duration kLongestStatusCatchUp = absl::Seconds(20);

const batchv1::JobCondition* Find(const batchv1::Job& job, const std::string& type) {
  for (const batchv1::JobCondition& condition : job.status().conditions()) {
    if (condition.type() == type && condition.status() == "True") return &condition;
  }
  return nullptr;
}

// The reconcile of one job, in steps over shared facts.
class Round {
 public:
  explicit Round(const JobObserved& observed)
      : observed_(observed),
        job_(observed.job->As<batchv1::Job>()),
        status_(std::make_unique<batchv1::JobStatus>(job_.status())),
        indexed_(job_.spec().completion_mode() == "Indexed"),
        per_index_(indexed_ && job_.spec().has_backoff_limit_per_index()),
        pods_(observed.pods) {
    const auto by_name = [](const api::ObjectPtr& a, const api::ObjectPtr& b) {
      return a->meta().name() < b->meta().name();
    };
    // A view gives them in order.
    if (!std::is_sorted(pods_.begin(), pods_.end(), by_name)) {
      std::sort(pods_.begin(), pods_.end(), by_name);
    }
  }

  Plan Run() {
    const std::string& manager = job_.spec().managed_by();
    const bool finished = Find(job_, "Complete") != nullptr || Find(job_, "Failed") != nullptr;
    if (!manager.empty() && manager != "kubernetes.io/job-controller") {
      pods_.clear();  // They are its manager's.
      return finished ? Finished() : Plan();
    }
    if (finished) return Finished();
    Claim(*observed_.job, job_.spec().selector(), pods_, observed_.strays, &plan_, kJobTracking);
    if (!plan_.writes.empty()) return std::move(plan_);
    if (!status_->has_start_time() && !job_.spec().suspend()) {
      *status_->mutable_start_time() = api::MakeTime(observed_.now);
    }
    Sort();
    Decide();
    if (ending_.has_value()) {
      // In steps, the reason is stored before the pods that it may rest on are deleted.
      const char* const decision = ending_->success ? "SuccessCriteriaMet" : "FailureTarget";
      stops_later_ = observed_.room.in_steps && Find(job_, decision) == nullptr;
      if (!stops_later_) StopActive();
    } else if (!job_.metadata().has_deletion_timestamp() && !awaits_statuses_) {
      Adjust();
      UpdatePodDeadlines();
      if (IsComplete()) {
        End(/*success=*/true, "CompletionsReached", "Reached expected number of succeeded pods");
      } else {
        Suspend();
      }
    }
    Count();
    Close();
    WriteStatus();
    return std::move(plan_);
  }

 private:
  struct Ending {
    bool success;
    std::string reason;
    std::string message;
  };

  static const corev1::Pod& Typed(const api::ObjectPtr& pod) { return pod->As<corev1::Pod>(); }
  int IndexOf(const api::ObjectPtr& pod) const { return CompletionIndexOf(Typed(pod), job_); }
  static bool IsTracked(const api::ObjectPtr& pod) {
    return HasFinalizer(pod->meta(), kJobTracking);
  }
  // Pods of an Indexed job that work on no index of it do not count for anything.
  bool Counts(const api::ObjectPtr& pod) const { return !indexed_ || IndexOf(pod) != kNoIndex; }

  bool IsUncounted(const api::ObjectPtr& pod) const {
    return uncounted_.contains(pod->meta().uid());
  }

  // Who is active, who has ended and was not counted yet; which indexes are done or have failed.
  void Sort() {
    if (indexed_) {
      done_ = IndexSet::Parse(job_.status().completed_indexes(), job_.spec().completions());
      failed_indexes_ = IndexSet::Parse(job_.status().failed_indexes(), job_.spec().completions());
    }
    const batchv1::UncountedTerminatedPods& uncounted = job_.status().uncounted_terminated_pods();
    uncounted_.insert(uncounted.failed().begin(), uncounted.failed().end());
    uncounted_.insert(uncounted.succeeded().begin(), uncounted.succeeded().end());
    failures_ = job_.status().failed() + uncounted.failed_size();
    successes_ = job_.status().succeeded() + uncounted.succeeded_size();
    for (const api::ObjectPtr& object : pods_) {
      const corev1::Pod& pod = Typed(object);
      terminating_ += IsPodTerminating(pod) ? 1 : 0;
      if (IsPodActive(pod)) active_.push_back(object);
      if (!IsTracked(object) || !Counts(object) || IsUncounted(object)) continue;
      if (HasSucceeded(pod)) {
        ++successes_;
        if (indexed_) done_.Add(IndexOf(object));
      } else if (HasFailed(pod, job_)) {
        const FailureVerdict verdict = JudgeFailure(pod, job_);
        failures_ += verdict.counts ? 1 : 0;
        if (per_index_ && (verdict.fails_index ||
                           (verdict.counts && IndexFailuresBefore(pod).counted >=
                                                  job_.spec().backoff_limit_per_index()))) {
          failed_indexes_.Add(IndexOf(object));
        }
      }
    }
    if (indexed_) successes_ = done_.size();
    failed_indexes_.Remove(done_);
  }

  // Whether it is to end, whatever else could still be begun.
  void Decide() {
    if (const auto* met = Find(job_, "SuccessCriteriaMet"); met != nullptr) {
      return End(/*success=*/true, met->reason(), met->message());
    }
    if (const auto* target = Find(job_, "FailureTarget"); target != nullptr) {
      return End(/*success=*/false, target->reason(), target->message());
    }
    for (const api::ObjectPtr& pod : pods_) {
      if (!HasFailed(Typed(pod), job_)) continue;
      if (std::min(observed_.now, PodEndedAt(Typed(pod))) >= Deadline()) continue;
      const FailureVerdict verdict = JudgeFailure(Typed(pod), job_);
      if (verdict.fails_job.has_value()) {
        return End(/*success=*/false, "PodFailurePolicy", *verdict.fails_job);
      }
    }
    if (failures_ - CountEndedLate("Failed") > job_.spec().backoff_limit() || RestartedTooOften()) {
      return End(/*success=*/false, "BackoffLimitExceeded",
                 "Job has reached the specified backoff limit");
    }
    if (IsPastDeadline()) {
      return End(/*success=*/false, "DeadlineExceeded",
                 "Job was active longer than specified deadline");
    }
    if (IsUploadAbandoned()) {
      if (!status_->has_start_time()) *status_->mutable_start_time() = api::MakeTime(observed_.now);
      return End(/*success=*/false, "InputsIncomplete",
                 "The client that created the Job did not store all of its inputs");
    }
    const auto& annotations = job_.metadata().annotations();
    if (const auto input = annotations.find(client::kInputFailureAnnotation);
        input != annotations.end()) {
      if (!status_->has_start_time()) *status_->mutable_start_time() = api::MakeTime(observed_.now);
      return End(/*success=*/false, client::kInputJobFailedReason, input->second);
    }
    const int failed = failed_indexes_.size();
    if (per_index_ && job_.spec().has_max_failed_indexes() &&
        failed > job_.spec().max_failed_indexes()) {
      return End(/*success=*/false, "MaxFailedIndexesExceeded",
                 "Job has exceeded the specified maximal number of failed indexes");
    }
    if (per_index_ && failed > 0 && failed + successes_ >= job_.spec().completions()) {
      return End(/*success=*/false, "FailedIndexes", "Job has failed indexes");
    }
    if (!indexed_) return;
    if (const auto message = MatchSuccessPolicy(job_, done_); message.has_value()) {
      End(/*success=*/true, "SuccessPolicy", *message);
    }
  }

  // With restartPolicy OnFailure the containers' restarts count against the limit as well.
  bool RestartedTooOften() const {
    if (job_.spec().template_().spec().restart_policy() != "OnFailure") return false;
    int restarts = 0;
    for (const api::ObjectPtr& pod : active_) {
      for (const auto* list : {&Typed(pod).status().init_container_statuses(),
                               &Typed(pod).status().container_statuses()}) {
        for (const corev1::ContainerStatus& status : *list) restarts += status.restart_count();
      }
    }
    return restarts > 0 && restarts >= job_.spec().backoff_limit();
  }

  absl::Time Deadline() const {
    if (!job_.spec().has_active_deadline_seconds() || !status_->has_start_time() ||
        job_.spec().suspend()) {
      return absl::InfiniteFuture();
    }
    // Going on, it starts its clock anew (see Suspend).
    const bool resumes = Find(job_, "Suspended") != nullptr;
    return api::ToAbsl(resumes ? api::MakeTime(observed_.now) : status_->start_time()) +
           absl::Seconds(job_.spec().active_deadline_seconds());
  }

  // Returns how many pods were still running at the deadline, and have since reached `phase`.
  int CountEndedLate(const std::string& phase) const {
    const absl::Time deadline = Deadline();
    if (observed_.now + absl::Seconds(client::kJobDeadlineSkewSeconds) < deadline) return 0;
    return static_cast<int>(std::count_if(pods_.begin(), pods_.end(), [&](const auto& pod) {
      const corev1::PodStatus& status = Typed(pod).status();
      // Before the deadline, only the shim of a node whose clock is ahead can have enforced it.
      return status.phase() == phase && PodEndedAt(Typed(pod)) >= deadline &&
             (observed_.now >= deadline || status.reason() == "DeadlineExceeded");
    }));
  }

  // A pod may have ended in time while the control plane was down, and not be reported yet.
  bool AwaitsStatuses() const {
    if (job_.spec().active_deadline_seconds() == 0 ||  // This is how clients cancel a Job.
        observed_.now >= observed_.listed_at + kLongestStatusCatchUp) {
      return false;
    }
    return std::any_of(active_.begin(), active_.end(), [&](const api::ObjectPtr& pod) {
      // The shim stops a running pod of `run`, whose exit is reported only after its outputs.
      const bool ends_soon = client::IsRunPod(pod->meta()) &&
                             Typed(pod).status().phase() == "Running" &&
                             Deadline() <= observed_.listed_at;
      const auto& containers = Typed(pod).status().container_statuses();
      const bool only_sidecars_run =
          !containers.empty() &&
          std::all_of(containers.begin(), containers.end(),
                      [](const auto& each) { return each.state().has_terminated(); });
      return ends_soon || only_sidecars_run ||
             (!Typed(pod).spec().node_name().empty() &&
              pod->revision() <= observed_.listed_revision);
    });
  }

  bool MetSuccessPolicyInTime() const {
    if (!indexed_) return false;
    IndexSet late;
    for (const api::ObjectPtr& pod : pods_) {
      if (Counts(pod) && HasSucceeded(Typed(pod)) && PodEndedAt(Typed(pod)) >= Deadline()) {
        late.Add(IndexOf(pod));
      }
    }
    IndexSet in_time = done_;
    in_time.Remove(late);
    return MatchSuccessPolicy(job_, in_time).has_value();
  }

  // The times at which the pods ended decide, and not the time at which they were reported.
  bool IsPastDeadline() {
    if (Find(job_, "Suspended") != nullptr) return false;
    if (observed_.now >= Deadline() && MetSuccessPolicyInTime()) return false;
    if (CountEndedLate("Failed") + CountEndedLate("Succeeded") > 0) return true;
    if (observed_.now < Deadline()) {
      plan_.WakeAt(Deadline());
      return false;
    }
    if (successes_ > 0 && IsComplete()) return false;
    awaits_statuses_ = AwaitsStatuses();
    if (awaits_statuses_) plan_.WakeAt(observed_.listed_at + kLongestStatusCatchUp);
    return !awaits_statuses_;
  }

  // Empty if the Job has no deadline.
  std::string DeadlineText() const {
    return Deadline() < observed_.now + absl::Seconds(INT32_MAX) ? api::FormatTime(Deadline()) : "";
  }

  // Passes a changed activeDeadlineSeconds on to the shims, which would enforce the old one.
  void UpdatePodDeadlines() {
    const std::string text = DeadlineText();
    int writes_left = observed_.room.creates;
    for (const api::ObjectPtr& pod : active_) {
      const auto told = pod->meta().annotations().find(client::kJobDeadlineAnnotation);
      if (told == pod->meta().annotations().end() || told->second == text) continue;
      if (writes_left-- <= 0) return;
      auto changed = pod->CopyAs<corev1::Pod>();
      (*changed->mutable_metadata()->mutable_annotations())[client::kJobDeadlineAnnotation] = text;
      plan_.writes.push_back(client::Write::Update(std::move(changed)));
    }
  }

  bool IsUploadAbandoned() {
    const metav1::ObjectMeta& meta = job_.metadata();
    if (!job_.spec().suspend() || meta.annotations().count(client::kRunUploadingAnnotation) == 0) {
      return false;
    }
    // A back end that has just restarted may resume the upload.
    const absl::Time deadline = std::max(api::ToAbsl(meta.creation_timestamp()) + kLongestUpload,
                                         observed_.listed_at + absl::Minutes(1));
    if (observed_.now < deadline) plan_.WakeAt(deadline);
    return observed_.now >= deadline;
  }

  void End(bool success, const std::string& reason, const std::string& message) {
    ending_ = Ending{success, reason, message};
  }

  void Remove(const api::ObjectPtr& pod) {
    to_delete_.push_back(pod);
    ++terminating_;
    plan_.events.push_back({observed_.job, "Normal", "SuccessfulDelete",
                            absl::StrCat("Deleted pod: ", pod->meta().name())});
  }

  void StopActive() {
    for (const api::ObjectPtr& pod : std::exchange(active_, {})) {
      if (client::IsRunPod(pod->meta()) && Typed(pod).status().phase() == "Running") {
        Expire(pod);
      } else {
        Remove(pod);
      }
    }
  }

  // A pod of `run` is stopped by a deadline that has passed, because deleting it would delete its
  // log and exit code. It stays active, and is counted once its kubelet has failed it.
  void Expire(const api::ObjectPtr& pod) {
    active_.push_back(pod);
    expiring_.insert(pod->meta().name());
    if (Typed(pod).spec().active_deadline_seconds() == 1) return;
    auto changed = pod->CopyAs<corev1::Pod>();
    changed->mutable_spec()->set_active_deadline_seconds(1);
    plan_.writes.push_back(client::Write::Update(std::move(changed)));
  }

  // Removed because there are too many: they did not fail, so they go uncounted.
  void RemoveUncounted(const std::set<std::string>& names) {
    std::vector<api::ObjectPtr> left;
    for (const api::ObjectPtr& pod : active_) {
      if (!names.contains(pod->meta().name())) {
        left.push_back(pod);
        continue;
      }
      Release(pod);
      Remove(pod);
    }
    active_ = std::move(left);
  }

  int Target() const {
    if (job_.spec().suspend()) return 0;
    const int have = static_cast<int>(active_.size());
    // With an open number of completions, a success means that no more pods are begun.
    if (!job_.spec().has_completions()) {
      return successes_ > 0 ? have : job_.spec().parallelism();
    }
    return std::max(0, std::min(job_.spec().parallelism(), job_.spec().completions() - successes_));
  }

  void Adjust() {
    const int target = Target();
    std::set<std::string> surplus;
    std::vector<api::ObjectPtr> rest;
    std::set<int> taken;
    std::vector<api::ObjectPtr> ranked = InOrderOfRemoval(active_, active_);
    // The most useful pod of each index stays.
    std::reverse(ranked.begin(), ranked.end());
    for (const api::ObjectPtr& pod : ranked) {
      if (!indexed_ || (IndexOf(pod) != kNoIndex && taken.insert(IndexOf(pod)).second)) {
        rest.push_back(pod);
      } else {
        surplus.insert(pod->meta().name());
      }
    }
    for (int i = static_cast<int>(rest.size()); i > target; --i) {
      surplus.insert(rest[i - 1]->meta().name());
    }
    if (!surplus.empty()) return RemoveUncounted(surplus);
    int missing = target - static_cast<int>(active_.size());
    if (ReplacesFailedOnly(job_)) missing -= terminating_;
    if (missing <= 0 || job_.spec().suspend()) return;
    if (indexed_) {
      CreateIndexed(std::min(missing, observed_.room.creates), taken);
    } else if (const absl::Time start = BackoffEnd(); observed_.now < start) {
      plan_.WakeAt(start);
    } else {
      for (int i = 0; i < std::min(missing, observed_.room.creates); ++i) Create(kNoIndex, nullptr);
    }
  }

  // The lowest indexes that nobody works on.
  void CreateIndexed(int missing, const std::set<int>& worked_on) {
    const absl::Time start = per_index_ ? absl::InfinitePast() : BackoffEnd();
    if (observed_.now < start) return plan_.WakeAt(start);
    IndexSet taken = done_;
    taken.Add(failed_indexes_);
    for (const int index : worked_on) taken.Add(index);
    if (ReplacesFailedOnly(job_)) {
      for (const api::ObjectPtr& pod : pods_) {
        if (IsPodTerminating(Typed(pod))) taken.Add(IndexOf(pod));
      }
    }
    std::map<int, api::ObjectPtr> last;
    if (per_index_) last = LastFailures();
    for (int index = taken.NextFree(0); index < job_.spec().completions() && missing > 0;
         index = taken.NextFree(index + 1)) {
      --missing;
      const auto before = last.find(index);
      if (before == last.end()) {
        Create(index, nullptr);
        continue;
      }
      const corev1::Pod& failed = Typed(before->second);
      const absl::Time when = PauseEnd(PodEndedAt(failed), IndexFailuresAfter(failed, job_).all());
      if (observed_.now < when) {
        plan_.WakeAt(when);
      } else {
        Create(index, &failed);
      }
    }
  }

  // By index, the failed pod that knows most of its index's failures.
  std::map<int, api::ObjectPtr> LastFailures() const {
    std::map<int, api::ObjectPtr> out;
    for (const api::ObjectPtr& pod : pods_) {
      if (!HasFailed(Typed(pod), job_) || IndexOf(pod) == kNoIndex) continue;
      api::ObjectPtr& known = out[IndexOf(pod)];
      if (known == nullptr ||
          IndexFailuresBefore(Typed(pod)).all() > IndexFailuresBefore(Typed(known)).all()) {
        known = pod;
      }
    }
    return out;
  }

  // Every failure since the last success makes the next pod wait longer.
  absl::Time BackoffEnd() const {
    absl::Time last_success = absl::InfinitePast();
    LostFailures failed = observed_.lost_failures;
    for (const api::ObjectPtr& pod : pods_) {
      if (HasSucceeded(Typed(pod))) last_success = std::max(last_success, PodEndedAt(Typed(pod)));
      // One that was let go of before it ended was one too many.
      const bool surplus = pod->meta().has_deletion_timestamp() && !IsTracked(pod);
      if (HasFailed(Typed(pod), job_) && !surplus) {
        failed[pod->meta().uid()] = PodEndedAt(Typed(pod));
      }
    }
    std::erase_if(failed, [&](const auto& entry) { return entry.second <= last_success; });
    absl::Time last = absl::InfinitePast();
    for (const auto& [uid, when] : failed) {
      last = std::max(last, PauseEnd(when, static_cast<int>(failed.size())));
    }
    return last;
  }

  // Nodes say when pods end, by their clocks: an end that lies further ahead than the pause is long
  // comes of a clock that was set, and is not waited for.
  absl::Time PauseEnd(absl::Time end, int failures) const {
    const absl::Duration pause = FailurePause(failures);
    return end > observed_.now + pause ? absl::InfinitePast() : end + pause;
  }

  bool IsComplete() const {
    if (!active_.empty() || created_ > 0) return false;
    if (job_.spec().has_completions()) return successes_ >= job_.spec().completions();
    return successes_ > 0;
  }

  // A suspended job has no pods; the clock of its deadline begins again when it goes on.
  void Suspend() {
    const auto* condition = api::FindCondition(status_->conditions(), "Suspended");
    const bool was = condition != nullptr && condition->status() == "True";
    const bool is = job_.spec().suspend();
    if (was == is) return;
    SetCondition("Suspended", is ? "True" : "False", is ? "JobSuspended" : "JobResumed",
                 is ? "Job suspended" : "Job resumed");
    if (!is) {
      *status_->mutable_start_time() = api::MakeTime(observed_.now);
      // The deadline counts from now: the next round, which this write brings, sees to it.
    }
    plan_.events.push_back({observed_.job, "Normal", is ? "Suspended" : "Resumed",
                            is ? "Job suspended" : "Job resumed"});
  }

  // Adds to the counts what has ended, and lets go of it; once the job ends or goes, of all.
  void Count() {
    const bool failing = ending_.has_value() && !ending_->success;
    const bool last =
        (ending_.has_value() && !stops_later_) || job_.metadata().has_deletion_timestamp();
    const std::set<std::string> held = Held();
    batchv1::UncountedTerminatedPods* uncounted = status_->mutable_uncounted_terminated_pods();
    int failed = job_.status().failed() + TakeReleased(uncounted->mutable_failed());
    int succeeded = job_.status().succeeded() + TakeReleased(uncounted->mutable_succeeded());
    for (const api::ObjectPtr& object : pods_) {
      const std::string& name = object->meta().name();
      if (IsUncounted(object)) Release(object);
      if (!IsTracked(object) || released_.contains(name) || held.contains(name)) continue;
      if (expiring_.contains(name)) continue;
      const corev1::Pod& pod = Typed(object);
      const bool failed_itself = HasFailed(pod, job_);
      if (!HasSucceeded(pod) && !failed_itself && !last) continue;
      // What a failing job has not seen end by then counts as failed.
      const bool success = HasSucceeded(pod);
      const bool counts =
          Counts(object) &&
          (success || ((failed_itself || failing) && JudgeFailure(pod, job_).counts));
      if (!counts || !observed_.room.in_steps) {
        Release(object);
        if (counts) ++(success ? succeeded : failed);
      } else if (CountUncounted() < kBurst) {
        *(success ? uncounted->add_succeeded() : uncounted->add_failed()) = object->meta().uid();
      }
    }
    status_->set_failed(failed);
    status_->set_succeeded(indexed_ ? done_.size() : succeeded);
    if (indexed_) status_->set_completed_indexes(done_.ToString());
    if (per_index_) status_->set_failed_indexes(failed_indexes_.ToString());
  }

  // Removes the pods that have lost their finalizer from `uids`, and returns their number.
  int TakeReleased(google::protobuf::RepeatedPtrField<std::string>* uids) const {
    if (uids->empty()) return 0;
    std::set<std::string> tracked;
    for (const api::ObjectPtr& pod : pods_) {
      if (IsTracked(pod)) tracked.insert(pod->meta().uid());
    }
    const int before = uids->size();
    uids->erase(std::remove_if(uids->begin(), uids->end(),
                               [&](const std::string& uid) { return !tracked.contains(uid); }),
                uids->end());
    return before - uids->size();
  }

  int CountUncounted() const {
    const batchv1::UncountedTerminatedPods& uncounted = status_->uncounted_terminated_pods();
    return uncounted.failed_size() + uncounted.succeeded_size();
  }

  // How often an index has failed stands on its last failed pod alone: that one is let go of, and
  // counted, when its successor, which knows, is made.
  std::set<std::string> Held() const {
    if (!per_index_ || ending_.has_value() || job_.metadata().has_deletion_timestamp()) return {};
    IndexSet settled = done_;
    settled.Add(failed_indexes_);
    settled.Add(created_indexes_);
    for (const api::ObjectPtr& pod : active_) settled.Add(IndexOf(pod));
    std::set<std::string> out;
    for (const auto& [index, pod] : LastFailures()) {
      if (!settled.Contains(index)) out.insert(pod->meta().name());
    }
    return out;
  }

  void Release(const api::ObjectPtr& pod) {
    if (!IsTracked(pod) || !released_.insert(pod->meta().name()).second) return;
    plan_.writes.push_back(WithoutFinalizer(*pod, kJobTracking));
  }

  // First the condition that says how it will end, the terminal one when nothing runs any more:
  // who has seen that may reuse what the pods held.
  void Close() {
    if (!ending_.has_value()) return;
    AddCondition(ending_->success ? "SuccessCriteriaMet" : "FailureTarget");
    if (!active_.empty() || terminating_ > 0 || CountUncounted() > 0) return;
    AddCondition(ending_->success ? "Complete" : "Failed");
    if (ending_->success) {
      // Whoever led before may have had a later clock.
      const absl::Time start = api::ToAbsl(status_->start_time());
      *status_->mutable_completion_time() = api::MakeTime(std::max(observed_.now, start));
    }
    plan_.events.push_back({observed_.job, ending_->success ? "Normal" : "Warning",
                            ending_->success ? "Completed" : ending_->reason,
                            ending_->success ? "Job completed" : ending_->message});
    plan_.wake_at = absl::InfiniteFuture();
  }

  void AddCondition(const std::string& type) {
    if (Find(job_, type) != nullptr) return;
    SetCondition(type, "True", ending_->reason, ending_->message);
  }

  void SetCondition(const std::string& type, const std::string& value, const std::string& reason,
                    const std::string& message) const {
    auto* condition = api::SetCondition(type, value, reason, message, observed_.now,
                                        status_->mutable_conditions());
    *condition->mutable_last_probe_time() = api::MakeTime(observed_.now);
  }

  void Create(int index, const corev1::Pod* replaces) {
    const auto& from = job_.spec().template_();
    std::unique_ptr<corev1::Pod> pod = MakePodOf(*observed_.job, from);
    metav1::ObjectMeta* meta = pod->mutable_metadata();
    if (!HasFinalizer(*meta, kJobTracking)) meta->add_finalizers(kJobTracking);
    if (const std::string deadline = DeadlineText(); !deadline.empty()) {
      (*meta->mutable_annotations())[client::kJobDeadlineAnnotation] = deadline;
    }
    if (index != kNoIndex) SetIndex(index, replaces, pod.get());
    plan_.events.push_back({observed_.job, "Normal", "SuccessfulCreate",
                            "Created pod: ", static_cast<int>(plan_.writes.size())});
    plan_.writes.push_back(client::Write::Create(std::move(pod)));
    ++created_;
    if (index != kNoIndex) created_indexes_.Add(index);
  }

  void SetIndex(int index, const corev1::Pod* replaces, corev1::Pod* pod) const {
    metav1::ObjectMeta* meta = pod->mutable_metadata();
    const std::string suffix = absl::StrCat("-", index, "-");
    meta->set_generate_name(
        absl::StrCat(job_.metadata().name().substr(0, kMaxGenerateName - suffix.size()), suffix));
    (*meta->mutable_annotations())[kCompletionIndex] = absl::StrCat(index);
    (*meta->mutable_labels())[kCompletionIndex] = absl::StrCat(index);
    if (per_index_) {
      const IndexFailures failures =
          replaces == nullptr ? IndexFailures{} : IndexFailuresAfter(*replaces, job_);
      (*meta->mutable_annotations())[kIndexFailures] = absl::StrCat(failures.counted);
      if (failures.ignored > 0) {
        (*meta->mutable_annotations())[kIndexIgnored] = absl::StrCat(failures.ignored);
      }
    }
    pod->mutable_spec()->set_hostname(absl::StrCat(job_.metadata().name(), "-", index));
    constexpr char kVariable[] = "JOB_COMPLETION_INDEX";
    for (auto* list : {pod->mutable_spec()->mutable_init_containers(),
                       pod->mutable_spec()->mutable_containers()}) {
      for (corev1::Container& container : *list) {
        const auto& env = container.env();
        if (std::any_of(env.begin(), env.end(),
                        [&](const auto& each) { return each.name() == kVariable; })) {
          continue;
        }
        corev1::EnvVar* variable = container.add_env();
        variable->set_name(kVariable);
        variable->mutable_value_from()->mutable_field_ref()->set_field_path(
            absl::StrCat("metadata.labels['", kCompletionIndex, "']"));
      }
    }
  }

  void WriteStatus() {
    const int ready =
        static_cast<int>(std::count_if(active_.begin(), active_.end(), [](const auto& pod) {
          return api::IsPodReady(Typed(pod));
        }));
    status_->set_active(static_cast<int>(active_.size()) + created_);
    status_->set_ready(ready);
    status_->set_terminating(terminating_);
    // After their finalizer is off: in one transaction the order is the writes'.
    for (const api::ObjectPtr& pod : to_delete_) {
      plan_.writes.push_back(client::Write::Delete(*pod));
    }
    if (!api::LooksSame(*status_, job_.status())) {
      auto changed = observed_.job->CopyAs<batchv1::Job>();
      changed->mutable_status()->Swap(status_.get());
      plan_.writes.push_back(client::Write::Update(std::move(changed), "status"));
    }
  }

  // Nothing is left to do but, perhaps, to go.
  Plan Finished() {
    for (const api::ObjectPtr& pod : pods_) Release(pod);
    if (job_.spec().has_ttl_seconds_after_finished() && !job_.metadata().has_deletion_timestamp()) {
      const batchv1::JobCondition* end = Find(job_, "Complete");
      if (end == nullptr) end = Find(job_, "Failed");
      const absl::Time when = api::ToAbsl(end->last_transition_time()) +
                              absl::Seconds(job_.spec().ttl_seconds_after_finished());
      if (observed_.now < when) {
        plan_.WakeAt(when);
      } else {
        client::Write write = client::Write::Delete(*observed_.job);
        write.propagation_policy = "Foreground";
        plan_.writes.push_back(std::move(write));
      }
    }
    return std::move(plan_);
  }

  const JobObserved& observed_;
  const batchv1::Job& job_;
  const std::unique_ptr<batchv1::JobStatus> status_;
  const bool indexed_;
  const bool per_index_;
  std::vector<api::ObjectPtr> pods_;
  std::vector<api::ObjectPtr> active_;
  std::vector<api::ObjectPtr> to_delete_;
  std::set<std::string> released_;
  std::set<std::string> expiring_;
  std::set<std::string> uncounted_;  // The uids that the stored status names.
  IndexSet done_;
  IndexSet failed_indexes_;
  IndexSet created_indexes_;
  int successes_ = 0;  // Those counted and those seen now.
  int failures_ = 0;
  int terminating_ = 0;
  int created_ = 0;
  std::optional<Ending> ending_;
  bool stops_later_ = false;      // This plan only stores how the Job ends.
  bool awaits_statuses_ = false;  // The deadline has passed, and the outcome is not known yet.
  Plan plan_;
};

}  // namespace

Plan ReconcileJob(const JobObserved& observed) { return Round(observed).Run(); }

Plan ReconcileUntrackedPod(const api::ObjectPtr& pod) {
  Plan plan;
  if (HasFinalizer(pod->meta(), kJobTracking)) {
    plan.writes.push_back(WithoutFinalizer(*pod, kJobTracking));
  }
  return plan;
}

}  // namespace skiff::controllers
