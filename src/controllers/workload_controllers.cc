// The manager's part of workloads: what wakes the controllers that make pods, or what makes pods,
// and what they remember.
#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/same.h"
#include "controllers/controllers.h"
#include "controllers/cron_job.h"
#include "controllers/daemon_set.h"
#include "controllers/deployment.h"
#include "controllers/job.h"
#include "controllers/job_pods.h"
#include "controllers/replica_set.h"
#include "controllers/replication_controller.h"
#include "controllers/stateful_set.h"

namespace skiff::controllers {
namespace {

// Whether its owner's earlier failures say nothing any more: it has gone, or asks for something
// else, which may fare better.
bool AsksAnew(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  return before != nullptr && (now == nullptr || now->meta().uid() != before->meta().uid() ||
                               now->meta().generation() != before->meta().generation());
}

// Of an owner's dependents, those of one kind that it controls.
std::vector<api::ObjectPtr> Controlled(client::Informer& informer, const std::string& uid) {
  std::vector<api::ObjectPtr> out;
  for (const api::ObjectPtr& object : informer.OwnedBy(uid)) {
    const metav1::OwnerReference* owner = ControllerOf(*object);
    if (owner != nullptr && owner->uid() == uid) out.push_back(object);
  }
  return out;
}

absl::StatusOr<api::LabelSelector> SelectorOf(const metav1::LabelSelector& selector) {
  return api::LabelSelector::FromProto(selector);
}

absl::StatusOr<api::LabelSelector> SelectorOf(
    const google::protobuf::Map<std::string, std::string>& labels) {
  return api::LabelSelector::FromMap(labels);
}

// As far as daemons are concerned.
bool TakesSamePods(const api::Object& a, const api::Object& b) {
  const auto& before = a.As<corev1::Node>();
  const auto& now = b.As<corev1::Node>();
  return a.meta().uid() == b.meta().uid() &&
         api::SameEntries(before.metadata().labels(), now.metadata().labels()) &&
         std::equal(
             before.spec().taints().begin(), before.spec().taints().end(),
             now.spec().taints().begin(), now.spec().taints().end(),
             [](const corev1::Taint& a, const corev1::Taint& b) { return api::LooksSame(a, b); });
}

// Keys of the job controller that are not a job's but a tracked pod's without one.
constexpr char kPodKey[] = "pod|";
// The back-off does not grow any more long before that.
constexpr size_t kRememberedFailures = 16;

bool JobExistsFor(const api::Object& pod, InformerSet& informers) {
  const metav1::OwnerReference* owner = ControllerOf(pod);
  if (owner == nullptr || owner->kind() != api::ResourceOf<batchv1::Job>().kind) return false;
  const api::ObjectPtr job =
      informers.Of<batchv1::Job>().Get(absl::StrCat(pod.meta().namespace_(), "/", owner->name()));
  return job != nullptr && job->meta().uid() == owner->uid();
}

bool SameSchedule(const batchv1::CronJobSpec& a, const batchv1::CronJobSpec& b) {
  return a.schedule() == b.schedule() && a.time_zone() == b.time_zone();
}

}  // namespace

// What nobody controls may be taken on by an owner whose selector matches. Only
// a change of that question asks it again: a stray's own status does not.
template <typename Owner>
void ControllerManager::OnStrays(const api::ResourceInfo& of, Runner* runner) {
  informers_.Of(of).AddHandler(
      [this, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
        if (now == nullptr || ControllerOf(*now) != nullptr) return;
        if (before != nullptr && ControllerOf(*before) == nullptr &&
            api::SameEntries(before->meta().labels(), now->meta().labels())) {
          return;
        }
        for (const api::ObjectPtr& owner : informers_.Of<Owner>().In(now->meta().namespace_())) {
          const auto selector = SelectorOf(owner->As<Owner>().spec().selector());
          if (selector.ok() && selector->Matches(now->meta().labels())) {
            runner->Enqueue(client::Informer::KeyOf(*owner));
          }
        }
      });
}

// A pod that its node refuses ends at once, and so would those that take its place.
void ControllerManager::AddRefusals() {
  for (const api::ResourceInfo* of :
       {&api::ResourceOf<appsv1::ReplicaSet>(), &api::ResourceOf<appsv1::StatefulSet>(),
        &api::ResourceOf<corev1::ReplicationController>()}) {
    informers_.Of(*of).AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (AsksAnew(before, now)) refusals_.erase(before->meta().uid());
    });
  }
  informers_.Of<corev1::Pod>().AddHandler(
      [this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
        if (before == nullptr || now == nullptr) return;
        const corev1::PodStatus& status = now->As<corev1::Pod>().status();
        const metav1::OwnerReference* owner = ControllerOf(*now);
        if (owner == nullptr || status.phase() != "Failed" ||
            before->As<corev1::Pod>().status().phase() == "Failed" ||
            !absl::StartsWith(status.message(), "Pod was rejected: ")) {
          return;
        }
        NoteFailure(executor_->clock().Now(), &refusals_[owner->uid()]);
      });
}

// `reconcile` has no room for new pods for a while after nodes have refused some of the owner's.
Plan ControllerManager::WithRoom(Runner* runner, const api::Object& owner,
                                 absl::FunctionRef<Plan(Room room)> reconcile) {
  const absl::Time now = executor_->clock().Now();
  const auto refused = refusals_.find(owner.meta().uid());
  const absl::Time end =
      refused == refusals_.end() ? absl::InfinitePast() : PauseEnd(refused->second, now);
  if (now >= end) return reconcile(runner->RoomFor(client::Informer::KeyOf(owner)));
  Plan plan = reconcile({0, "nodes have refused its pods: the next is made after a pause"});
  plan.WakeAt(end);
  return plan;
}

void ControllerManager::AddReplicaSets() {
  Runner* runner = replica_sets_ = Add("replicaset-controller", [this](const std::string& key) {
    const api::ObjectPtr set = informers_.Of<appsv1::ReplicaSet>().Get(key);
    if (set == nullptr) return Plan();
    client::Informer& pods = informers_.Of<corev1::Pod>();
    ReplicaSetObserved observed{set, Controlled(pods, set->meta().uid()), executor_->clock().Now(),
                                pods.Uncontrolled(set->meta().namespace_())};
    if (const metav1::OwnerReference* owner = ControllerOf(*set)) {
      observed.related = [this, &pods, uid = owner->uid()] {
        std::vector<api::ObjectPtr> out;
        for (const api::ObjectPtr& one : Controlled(informers_.Of<appsv1::ReplicaSet>(), uid)) {
          for (api::ObjectPtr& pod : Controlled(pods, one->meta().uid())) out.push_back(pod);
        }
        return out;
      };
    }
    return WithRoom(replica_sets_, *set, [&](Room room) {
      observed.room = std::move(room);
      return ReconcileReplicaSet(observed);
    });
  });
  OnStrays<appsv1::ReplicaSet>(api::ResourceOf<corev1::Pod>(), runner);
  OnOwn(api::ResourceOf<appsv1::ReplicaSet>(), runner);
  OnDependents(api::ResourceOf<corev1::Pod>(), api::ResourceOf<appsv1::ReplicaSet>(), runner);
}

void ControllerManager::AddReplicationControllers() {
  const api::ResourceInfo& own = api::ResourceOf<corev1::ReplicationController>();
  Runner* runner = replication_ =
      Add("replication-controller", [this, &own](const std::string& key) {
        const api::ObjectPtr controller = informers_.Of(own).Get(key);
        if (controller == nullptr) return Plan();
        client::Informer& pods = informers_.Of<corev1::Pod>();
        return WithRoom(replication_, *controller, [&](Room room) {
          return ReconcileReplicationController(
              {controller, Controlled(pods, controller->meta().uid()), executor_->clock().Now(),
               pods.Uncontrolled(controller->meta().namespace_()), std::move(room)});
        });
      });
  OnStrays<corev1::ReplicationController>(api::ResourceOf<corev1::Pod>(), runner);
  OnOwn(own, runner);
  OnDependents(api::ResourceOf<corev1::Pod>(), own, runner);
}

void ControllerManager::AddDeployments() {
  Runner* runner = deployments_ = Add("deployment-controller", [this](const std::string& key) {
    const api::ObjectPtr deployment = informers_.Of<appsv1::Deployment>().Get(key);
    if (deployment == nullptr) return Plan();
    return ReconcileDeployment(
        {deployment, Controlled(informers_.Of<appsv1::ReplicaSet>(), deployment->meta().uid()),
         executor_->clock().Now(),
         informers_.Of<appsv1::ReplicaSet>().Uncontrolled(deployment->meta().namespace_()),
         deployments_->RoomFor(key)});
  });
  OnStrays<appsv1::Deployment>(api::ResourceOf<appsv1::ReplicaSet>(), runner);
  OnOwn(api::ResourceOf<appsv1::Deployment>(), runner);
  OnDependents(api::ResourceOf<appsv1::ReplicaSet>(), api::ResourceOf<appsv1::Deployment>(),
               runner);
}

void ControllerManager::AddDaemonSets() {
  client::Informer& sets = informers_.Of<appsv1::DaemonSet>();
  client::Informer& pods = informers_.Of<corev1::Pod>();
  client::Informer& nodes = informers_.Of<corev1::Node>();
  client::Informer& revisions = informers_.Of<appsv1::ControllerRevision>();
  const auto reconcile = [this, &sets, &pods, &nodes, &revisions](const std::string& key) {
    DaemonSetObserved observed;
    observed.daemon_set = sets.Get(key);
    if (observed.daemon_set == nullptr) return Plan();
    const metav1::ObjectMeta& meta = observed.daemon_set->meta();
    observed.nodes = nodes.In("");
    observed.pods = Controlled(pods, meta.uid());
    observed.revisions = Controlled(revisions, meta.uid());
    observed.is_taken = [&meta, &revisions](const std::string& name) {
      return revisions.Get(absl::StrCat(meta.namespace_(), "/", name)) != nullptr;
    };
    observed.now = executor_->clock().Now();
    observed.stray_pods = pods.Uncontrolled(meta.namespace_());
    observed.stray_revisions = revisions.Uncontrolled(meta.namespace_());
    observed.room = daemon_sets_->RoomFor(key);
    observed.refused = !daemon_sets_->RefusalOf(key).empty();
    const auto failures = daemon_failures_.find(meta.uid());
    if (failures != daemon_failures_.end()) observed.failures = failures->second;
    return ReconcileDaemonSet(observed);
  };
  Runner* runner = daemon_sets_ = Add("daemonset-controller", reconcile);
  OnOwn(sets.resource(), runner);
  for (const api::ResourceInfo* of : {&pods.resource(), &revisions.resource()}) {
    OnStrays<appsv1::DaemonSet>(*of, runner);
    OnDependents(*of, sets.resource(), runner);
  }
  nodes.AddHandler([&sets, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before != nullptr && now != nullptr && TakesSamePods(*before, *now)) return;
    for (const auto& [key, set] : sets.objects()) runner->Enqueue(key);
  });
  sets.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (AsksAnew(before, now)) daemon_failures_.erase(before->meta().uid());
  });
  pods.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    NoteDaemonFailure(before, now);
  });
}

// Once a failed pod is gone, nothing else tells that its node had one.
void ControllerManager::NoteDaemonFailure(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (before == nullptr || before->meta().has_deletion_timestamp() ||
      before->As<corev1::Pod>().status().phase() != "Failed") {
    return;
  }
  const bool removed = now == nullptr || now->meta().uid() != before->meta().uid() ||
                       now->meta().has_deletion_timestamp();
  const metav1::OwnerReference* owner = ControllerOf(*before);
  if (!removed || owner == nullptr) return;
  const api::ObjectPtr set = informers_.Of<appsv1::DaemonSet>().Get(
      absl::StrCat(before->meta().namespace_(), "/", owner->name()));
  if (set == nullptr || set->meta().uid() != owner->uid()) return;
  NoteFailure(executor_->clock().Now(),
              &daemon_failures_[owner->uid()][TargetOf(before->As<corev1::Pod>())]);
}

void ControllerManager::AddStatefulSets() {
  const api::ResourceInfo& own = api::ResourceOf<appsv1::StatefulSet>();
  client::Informer& sets = informers_.Of(own);
  Runner* runner = stateful_sets_ = Add("statefulset-controller", [this, &sets](const auto& key) {
    const api::ObjectPtr set = sets.Get(key);
    if (set == nullptr) return Plan();
    client::Informer& pods = informers_.Of<corev1::Pod>();
    client::Informer& revisions = informers_.Of<appsv1::ControllerRevision>();
    const std::string& home = set->meta().namespace_();
    const auto find = [&](const api::ResourceInfo& resource, const std::string& name) {
      return informers_.Of(resource).Get(absl::StrCat(home, "/", name));
    };
    return WithRoom(stateful_sets_, *set, [&](Room room) {
      return ReconcileStatefulSet({set, Controlled(pods, set->meta().uid()),
                                   Controlled(revisions, set->meta().uid()),
                                   executor_->clock().Now(), find, pods.Uncontrolled(home),
                                   revisions.Uncontrolled(home), std::move(room)});
    });
  });
  OnStrays<appsv1::StatefulSet>(api::ResourceOf<corev1::Pod>(), runner);
  OnOwn(own, runner);
  OnDependents(api::ResourceOf<corev1::Pod>(), own, runner);
  // A set may wait for a name that somebody else's pod has, or a claim that is on its way out:
  // "web-0", "data-web-0".
  const auto on_gone = [&sets, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (now != nullptr || before == nullptr) return;
    const std::string& name = before->meta().name();
    for (const api::ObjectPtr& set : sets.In(before->meta().namespace_())) {
      if (absl::EndsWith(name.substr(0, name.rfind('-')), set->meta().name())) {
        runner->Enqueue(client::Informer::KeyOf(*set));
      }
    }
  };
  informers_.Of<corev1::Pod>().AddHandler(on_gone);
  informers_.Of<corev1::PersistentVolumeClaim>().AddHandler(on_gone);
}

void ControllerManager::AddJobs() {
  const auto first_list = std::make_shared<JobObserved>();
  informers_.Of<corev1::Pod>().AddHandler(
      [this, first_list](const api::ObjectPtr& before, const api::ObjectPtr& now) {
        if (first_list->listed_at != absl::InfinitePast()) return;
        if (now != nullptr) {
          first_list->listed_revision = std::max(first_list->listed_revision, now->revision());
        } else if (before == nullptr) {
          first_list->listed_at = executor_->clock().Now();
        }
      });
  Runner* runner = jobs_ =
      Add("job-controller", [this, first_list](const std::string& key) -> Plan {
        client::Informer& pods = informers_.Of<corev1::Pod>();
        if (absl::StartsWith(key, kPodKey)) {
          const api::ObjectPtr pod = pods.Get(key.substr(sizeof(kPodKey) - 1));
          return pod == nullptr || JobExistsFor(*pod, informers_) ? Plan()
                                                                  : ReconcileUntrackedPod(pod);
        }
        const api::ObjectPtr job = informers_.Of<batchv1::Job>().Get(key);
        if (job == nullptr) return {};
        JobObserved observed = *first_list;
        observed.job = job;
        observed.pods = Controlled(pods, job->meta().uid());
        observed.now = executor_->clock().Now();
        observed.strays = pods.Uncontrolled(job->meta().namespace_());
        const auto lost = lost_failures_.find(job->meta().uid());
        if (lost != lost_failures_.end()) observed.lost_failures = lost->second;
        observed.room = jobs_->RoomFor(key);
        return ReconcileJob(observed);
      });
  runner->SetPause(absl::Seconds(1));
  OnStrays<batchv1::Job>(api::ResourceOf<corev1::Pod>(), runner);
  OnOwn(api::ResourceOf<batchv1::Job>(), runner);
  OnDependents(api::ResourceOf<corev1::Pod>(), api::ResourceOf<batchv1::Job>(), runner);
  informers_.Of<batchv1::Job>().AddHandler([this, runner](const api::ObjectPtr& before,
                                                          const api::ObjectPtr& now) {
    if (before == nullptr) return;
    if (now != nullptr && now->meta().uid() == before->meta().uid()) return;
    lost_failures_.erase(before->meta().uid());
    for (const api::ObjectPtr& pod : informers_.Of<corev1::Pod>().OwnedBy(before->meta().uid())) {
      runner->Enqueue(absl::StrCat(kPodKey, client::Informer::KeyOf(*pod)));
    }
  });
  informers_.Of<corev1::Pod>().AddHandler(
      [this, runner](const api::ObjectPtr&, const api::ObjectPtr& now) {
        if (now != nullptr && HasFinalizer(now->meta(), kJobTracking)) OnJobPod(now, runner);
      });
}

void ControllerManager::OnJobPod(const api::ObjectPtr& pod, Runner* runner) {
  if (!JobExistsFor(*pod, informers_)) {
    runner->Enqueue(absl::StrCat(kPodKey, client::Informer::KeyOf(*pod)));
    return;
  }
  // Once it is gone, nothing else tells that it failed, and when.
  const auto& typed = pod->As<corev1::Pod>();
  if (!pod->meta().has_deletion_timestamp() || HasSucceeded(typed)) return;
  LostFailures& lost = lost_failures_[ControllerOf(*pod)->uid()];
  lost[pod->meta().uid()] = PodEndedAt(typed);
  if (lost.size() <= kRememberedFailures) return;
  lost.erase(std::min_element(lost.begin(), lost.end(),
                              [](const auto& a, const auto& b) { return a.second < b.second; }));
}

void ControllerManager::AddCronJobs() {
  client::Informer& cron_jobs = informers_.Of<batchv1::CronJob>();
  client::Informer& jobs = informers_.Of<batchv1::Job>();
  Runner* runner = cron_jobs_ =
      Add("cronjob-controller", [this, &cron_jobs, &jobs](const std::string& key) {
        CronJobObserved observed;
        observed.cron_job = cron_jobs.Get(key);
        if (observed.cron_job == nullptr) return Plan();
        const metav1::ObjectMeta& meta = observed.cron_job->meta();
        observed.jobs = Controlled(jobs, meta.uid());
        observed.now = executor_->clock().Now();
        observed.exists = [&](const std::string& job) {
          return jobs.Get(absl::StrCat(meta.namespace_(), "/", job)) != nullptr;
        };
        const auto changed = rescheduled_.find(meta.uid());
        if (changed != rescheduled_.end()) observed.changed_at = changed->second;
        observed.room = cron_jobs_->RoomFor(key);
        return ReconcileCronJob(observed);
      });
  cron_jobs.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before == nullptr) return;
    if (now == nullptr || now->meta().uid() != before->meta().uid()) {
      rescheduled_.erase(before->meta().uid());
    } else if (!SameSchedule(before->As<batchv1::CronJob>().spec(),
                             now->As<batchv1::CronJob>().spec())) {
      rescheduled_[now->meta().uid()] = executor_->clock().Now();
    }
  });
  OnOwn(api::ResourceOf<batchv1::CronJob>(), runner);
  OnDependents(api::ResourceOf<batchv1::Job>(), api::ResourceOf<batchv1::CronJob>(), runner);
}

}  // namespace skiff::controllers
