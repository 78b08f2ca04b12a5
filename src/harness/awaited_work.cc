#include "harness/awaited_work.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "api/conditions.h"
#include "api/containers.h"
#include "api/cron.h"
#include "controllers/plan.h"

namespace skiff::harness {
namespace {

// The API's times are rounded down to seconds.
constexpr absl::Duration kApiTimeStep = absl::Seconds(1);
// What lies further ahead is taken to mean "never".
constexpr absl::Duration kFurthestAwaited = absl::Hours(30 * 24);
// Covers the longest back-off, and the default progress deadline of a Deployment.
constexpr absl::Duration kAwaitedStage = absl::Minutes(11);
// Covers the node controller's grace period and the default tolerations.
constexpr absl::Duration kAwaitedEviction = absl::Minutes(7);
constexpr absl::Duration kFurthestFirstRun = absl::Hours(1);
constexpr int kMostAwaitedRetries = 10;

absl::Time FirstRunOf(const batchv1::CronJob& cron_job) {
  const auto& spec = cron_job.spec();
  const auto schedule = api::CronSchedule::Parse(spec.schedule());
  if (!schedule.ok()) return absl::InfiniteFuture();
  const absl::TimeZone zone =
      spec.has_time_zone() ? api::FindTimeZone(spec.time_zone()).value_or(absl::UTCTimeZone())
                           : absl::UTCTimeZone();
  return schedule->Next(api::ToAbsl(cron_job.metadata().creation_timestamp()), zone);
}

// Returns when the pod, or one of its containers, last started, ended or changed its readiness.
absl::Time LastStageOf(const corev1::Pod& pod) {
  absl::Time last = api::ToAbsl(pod.status().start_time());
  const auto note = [&last](const metav1::Time& time) { last = std::max(last, api::ToAbsl(time)); };
  if (const auto* ready = api::FindCondition(pod.status().conditions(), "ContainersReady")) {
    note(ready->last_transition_time());
  }
  for (const auto* list :
       {&pod.status().init_container_statuses(), &pod.status().container_statuses()}) {
    for (const corev1::ContainerStatus& status : *list) {
      note(status.state().running().started_at());
      note(status.state().terminated().finished_at());
      note(status.last_state().terminated().finished_at());
    }
  }
  return last;
}

bool RestartsWithoutEnd(const corev1::Pod& pod) {
  const auto too_often = [](const auto& one) { return one.restart_count() > kMostAwaitedRetries; };
  const auto& init = pod.status().init_container_statuses();
  const auto& main = pod.status().container_statuses();
  return std::any_of(init.begin(), init.end(), too_often) ||
         std::any_of(main.begin(), main.end(), too_often);
}

class AwaitedWorkFinder {
 public:
  AwaitedWorkFinder(const store::Snapshot& snapshot, const node::PodRules* rules, absl::Time now)
      : snapshot_(snapshot), rules_(rules), now_(now) {}

  AwaitedWork Find(const SimulatedNodes& nodes) {
    snapshot_.Scan(store::Prefix(api::ResourceOf<corev1::Pod>()), "",
                   [&](absl::string_view, const api::ObjectPtr& pod) {
                     if (nodes.live.contains(pod->As<corev1::Pod>().spec().node_name())) Pod(*pod);
                     return true;
                   });
    snapshot_.Scan(store::Prefix(api::ResourceOf<batchv1::CronJob>()), "",
                   [this](absl::string_view, const api::ObjectPtr& cron_job) {
                     CronJob(cron_job->As<batchv1::CronJob>());
                     return true;
                   });
    for (const auto& [name, since] : nodes.lost) Before(name, since + kAwaitedEviction);
    return found_;
  }

 private:
  // Something happens to `subject` in the second that begins at `time`.
  void At(const std::string& subject, absl::Time time) {
    if (time - now_ <= kFurthestAwaited) Note(subject, time + kApiTimeStep, time + kApiTimeStep);
  }
  // Something may happen to `subject` at any moment before `limit`.
  void Before(const std::string& subject, absl::Time limit) {
    Note(subject, limit, now_ + kApiTimeStep);
  }
  void Note(const std::string& subject, absl::Time limit, absl::Time next) {
    if (limit <= now_) return;
    found_.next = std::min(found_.next, next);
    found_.signature = found_.signature * 1'000'003 + std::hash<std::string>()(subject) +
                       static_cast<uint64_t>(absl::ToUnixSeconds(limit));
  }

  // Null if the object's controller is of another kind, or is gone.
  template <typename Owner>
  api::ObjectPtr OwnerOf(const api::Object& object) const {
    const metav1::OwnerReference* reference = controllers::ControllerOf(object);
    const api::ResourceInfo& resource = api::ResourceOf<Owner>();
    if (reference == nullptr || reference->kind() != resource.kind) return nullptr;
    const api::ObjectPtr owner =
        snapshot_.Get(store::Key(resource, object.meta().namespace_(), reference->name()));
    return owner != nullptr && owner->meta().uid() == reference->uid() ? owner : nullptr;
  }

  template <typename Owner>
  int32_t MinReadySeconds(const api::Object& pod) const {
    const api::ObjectPtr owner = OwnerOf<Owner>(pod);
    return owner == nullptr ? 0 : owner->As<Owner>().spec().min_ready_seconds();
  }

  bool IsRepeatedRun(const api::Object& job) const {
    if (!job.meta().annotations().contains("batch.kubernetes.io/cronjob-scheduled-timestamp")) {
      return false;
    }
    const api::ObjectPtr cron_job = OwnerOf<batchv1::CronJob>(job);
    return cron_job == nullptr || api::ToAbsl(job.meta().creation_timestamp()) >
                                      FirstRunOf(cron_job->As<batchv1::CronJob>()) + kApiTimeStep;
  }

  void CronJob(const batchv1::CronJob& cron_job) {
    if (cron_job.spec().suspend() || cron_job.status().has_last_schedule_time()) return;
    const absl::Time first = FirstRunOf(cron_job);
    if (first - api::ToAbsl(cron_job.metadata().creation_timestamp()) <= kFurthestFirstRun) {
      At(cron_job.metadata().uid(), first);
    }
  }

  void Pod(const api::Object& object) {
    const auto& pod = object.As<corev1::Pod>();
    const std::string& uid = pod.metadata().uid();
    const metav1::OwnerReference* owner = controllers::ControllerOf(object);
    if (owner != nullptr && owner->kind() == "Job" && owner->api_version() == "batch/v1") {
      // A Job that is gone may be one that its CronJob has replaced.
      const api::ObjectPtr job = OwnerOf<batchv1::Job>(object);
      if (job == nullptr || IsRepeatedRun(*job)) return;
      if (job->As<batchv1::Job>().status().failed() > kMostAwaitedRetries) return;
      PodOfJob(pod, job->As<batchv1::Job>());
    }
    if (pod.status().phase() == "Succeeded" || pod.status().phase() == "Failed") return;
    if (pod.metadata().has_deletion_timestamp()) {
      // A preStop hook that uses up the grace period gets two seconds more.
      return Before(uid, api::ToAbsl(pod.metadata().deletion_timestamp()) + 5 * kApiTimeStep);
    }
    if (RestartsWithoutEnd(pod)) return;
    if (pod.spec().has_active_deadline_seconds()) {
      At(uid, api::ToAbsl(pod.status().start_time()) +
                  absl::Seconds(pod.spec().active_deadline_seconds()));
    }
    for (const auto& container : pod.spec().init_containers()) Container(pod, container);
    for (const auto& container : pod.spec().containers()) Container(pod, container);
    const auto* ready = api::FindCondition(pod.status().conditions(), "ContainersReady");
    if (ready != nullptr && ready->status() != "True")
      Before(uid, LastStageOf(pod) + kAwaitedStage);
    if (!api::IsPodReady(pod)) return;
    const int32_t min_ready = std::max({MinReadySeconds<appsv1::ReplicaSet>(object),
                                        MinReadySeconds<appsv1::StatefulSet>(object),
                                        MinReadySeconds<appsv1::DaemonSet>(object),
                                        MinReadySeconds<corev1::ReplicationController>(object)});
    if (min_ready > 0) At(uid, controllers::PodAvailableAt(pod, min_ready));
  }

  void PodOfJob(const corev1::Pod& pod, const batchv1::Job& job) {
    for (const char* end : {"Complete", "Failed", "Suspended"}) {
      const auto* condition = api::FindCondition(job.status().conditions(), end);
      if (condition != nullptr && condition->status() == "True") return;
    }
    if (pod.status().phase() == "Failed" && job.status().active() < job.spec().parallelism()) {
      Before(pod.metadata().uid(), LastStageOf(pod) + kAwaitedStage);
    }
    if (pod.status().phase() == "Running" && job.spec().has_active_deadline_seconds()) {
      At(job.metadata().uid(), api::ToAbsl(job.status().start_time()) +
                                   absl::Seconds(job.spec().active_deadline_seconds()));
    }
  }

  void Container(const corev1::Pod& pod, const corev1::Container& container) {
    const corev1::ContainerStatus* status = api::FindContainerStatus(pod, container.name());
    if (status == nullptr || !status->state().has_running()) return;
    const std::string& uid = pod.metadata().uid();
    const absl::Time started = api::ToAbsl(status->state().running().started_at());
    const auto setting = [&](absl::string_view key) {
      return node::SimulatedSetting(rules_, pod, container.name(), key).value_or("");
    };
    double seconds = 0;
    if (absl::SimpleAtod(setting("run-seconds"), &seconds) && std::isfinite(seconds)) {
      At(uid, started + absl::Seconds(seconds));
    }
    if (!status->ready()) {
      for (const auto* probe : {&container.startup_probe(), &container.readiness_probe()}) {
        if (probe->initial_delay_seconds() == 0) continue;
        At(uid, started + absl::Seconds(probe->initial_delay_seconds()));
      }
    }
    // These end with a restart or with the loss of readiness.
    const std::string failing = absl::AsciiStrToLower(setting("fail"));
    if ((container.has_liveness_probe() && status->started() &&
         absl::StrContains(failing, "liveness")) ||
        (container.has_readiness_probe() && status->ready() &&
         absl::StrContains(failing, "readiness"))) {
      Before(uid, started + kFurthestAwaited);
    }
  }

  const store::Snapshot& snapshot_;
  const node::PodRules* const rules_;
  const absl::Time now_;
  AwaitedWork found_;
};

}  // namespace

AwaitedWork FindAwaitedWork(const store::Snapshot& snapshot, const SimulatedNodes& nodes,
                            const node::PodRules* rules, absl::Time now) {
  return AwaitedWorkFinder(snapshot, rules, now).Find(nodes);
}

}  // namespace skiff::harness
