#include "controllers/deployment.h"

#include <algorithm>
#include <cstdlib>
#include <limits>

#include "absl/algorithm/container.h"
#include "absl/numeric/int128.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/conditions.h"
#include "api/int_or_string.h"
#include "api/json_value.h"
#include "api/same.h"
#include "api/service_sleep.h"
#include "api/time.h"
#include "base/fnv1a.h"

namespace skiff::controllers {
namespace {

constexpr char kHashLabel[] = "pod-template-hash";
constexpr char kRevision[] = "deployment.kubernetes.io/revision";
constexpr char kDesired[] = "deployment.kubernetes.io/desired-replicas";
constexpr char kMax[] = "deployment.kubernetes.io/max-replicas";
constexpr char kHistory[] = "deployment.kubernetes.io/revision-history";
constexpr size_t kLongestHistory = 2000;
// Annotations that a deployment and its sets have each for themselves.
constexpr absl::string_view kOwn[] = {kRevision,
                                      kDesired,
                                      kMax,
                                      kHistory,
                                      api::kAsleepReplicasAnnotation,
                                      "kubectl.kubernetes.io/last-applied-configuration"};

using SetPtr = std::unique_ptr<appsv1::ReplicaSet>;

int64_t RevisionOf(const api::Object& object) {
  const auto it = object.meta().annotations().find(kRevision);
  int64_t revision = 0;
  return it != object.meta().annotations().end() && absl::SimpleAtoi(it->second, &revision)
             ? revision
             : 0;
}

// The reconcile of one deployment, in steps over shared facts.
class Walk {
 public:
  explicit Walk(const DeploymentObserved& observed)
      : observed_(observed), deployment_(observed.deployment->As<appsv1::Deployment>()) {
    const int replicas = deployment_.spec().replicas();
    const auto& rolling = deployment_.spec().strategy().rolling_update();
    if (!recreate()) {
      max_surge_ = api::ScaledValue(rolling.max_surge(), replicas, api::Rounding::kUp).value_or(1);
      max_unavailable_ =
          api::ScaledValue(rolling.max_unavailable(), replicas, api::Rounding::kDown).value_or(0);
      if (max_surge_ == 0 && max_unavailable_ == 0) max_unavailable_ = 1;
    }
    const std::string hash = TemplateHash(deployment_.spec().template_());
    // The oldest first: they are the first to give way.
    std::vector<api::ObjectPtr> sets = observed.replica_sets;
    std::sort(sets.begin(), sets.end(), [](const auto& a, const auto& b) {
      const int64_t left = a->meta().creation_timestamp().seconds();
      const int64_t right = b->meta().creation_timestamp().seconds();
      return left != right ? left < right : a->meta().name() < b->meta().name();
    });
    for (const api::ObjectPtr& set : sets) {
      const auto& labels = set->meta().labels();
      const auto it = labels.find(kHashLabel);
      if (it != labels.end() && it->second == hash) {
        new_set_ = set;
      } else {
        old_sets_.push_back(set);
      }
      last_revision_ = std::max(last_revision_, RevisionOf(*set));
    }
    hash_ = hash;
    if (new_set_ == nullptr) FindByTemplate();
  }

  Plan Run() {
    Claim(*observed_.deployment, deployment_.spec().selector(), observed_.replica_sets,
          observed_.strays, &plan_);
    if (!plan_.writes.empty()) return std::move(plan_);
    if (!deployment_.metadata().has_deletion_timestamp()) {
      if (deployment_.spec().paused() || WasResized()) {
        Resize();
      } else {
        Roll();
      }
      CleanUp();
    }
    WriteStatus();
    return std::move(plan_);
  }

 private:
  // Whoever made the set may have named it by another hash: another version of this program, or
  // Kubernetes.
  void FindByTemplate() {
    const auto found = std::find_if(old_sets_.begin(), old_sets_.end(), [&](const auto& set) {
      corev1::PodTemplateSpec own = Typed(set).spec().template_();
      own.mutable_metadata()->mutable_labels()->erase(kHashLabel);
      return api::LooksSame(own, deployment_.spec().template_());
    });
    if (found == old_sets_.end()) return;
    new_set_ = *found;
    old_sets_.erase(found);
  }

  bool recreate() const { return deployment_.spec().strategy().type() == "Recreate"; }
  static const appsv1::ReplicaSet& Typed(const api::ObjectPtr& set) {
    return set->As<appsv1::ReplicaSet>();
  }
  // Sums, as of these, may go beyond what a set can have.
  int64_t OldReplicas() const {
    int64_t sum = 0;
    for (const api::ObjectPtr& set : old_sets_) sum += Typed(set).spec().replicas();
    return sum;
  }
  int64_t OldPods() const {
    int64_t sum = 0;
    for (const api::ObjectPtr& set : old_sets_) {
      sum += std::max(Typed(set).status().replicas(), Typed(set).spec().replicas());
    }
    return sum;
  }

  // Also those that still end.
  bool AnyOldPodRuns() const {
    return OldPods() > 0 || std::any_of(old_sets_.begin(), old_sets_.end(), [](const auto& set) {
             return Typed(set).status().terminating_replicas() > 0;
           });
  }

  std::vector<api::ObjectPtr> ActiveSets() const {
    std::vector<api::ObjectPtr> out;
    if (new_set_ != nullptr && Typed(new_set_).spec().replicas() > 0) out.push_back(new_set_);
    for (const api::ObjectPtr& set : old_sets_) {
      if (Typed(set).spec().replicas() > 0) out.push_back(set);
    }
    return out;
  }

  // Whether the size asked for is another than the one that the sets were scaled for: they follow
  // in proportion before the roll goes on, so that a big change in the middle of one does not go to
  // one side alone.
  bool WasResized() const {
    const std::vector<api::ObjectPtr> active = ActiveSets();
    // Recreate has no proportions: all but the new set are on their way to nothing.
    if (recreate() && active.size() > 1) return false;
    for (const api::ObjectPtr& set : active) {
      const auto it = set->meta().annotations().find(kDesired);
      int desired = 0;
      if (it != set->meta().annotations().end() && absl::SimpleAtoi(it->second, &desired) &&
          desired != deployment_.spec().replicas()) {
        return true;
      }
    }
    return false;
  }

  void Resize() {
    const int wanted = deployment_.spec().replicas();
    std::vector<api::ObjectPtr> active = ActiveSets();
    if (active.size() > 1 && !recreate()) return ResizeInProportion(std::move(active));
    if (!active.empty()) return Scale(active[0], wanted, /*annotate=*/true);
    // All are empty: the newest takes the size.
    api::ObjectPtr newest = new_set_;
    for (const api::ObjectPtr& set : old_sets_) {
      if (new_set_ == nullptr && (newest == nullptr || RevisionOf(*set) > RevisionOf(*newest))) {
        newest = set;
      }
    }
    if (newest != nullptr) Scale(newest, wanted, /*annotate=*/true);
  }

  // Each set gets its share of the change, the biggest what rounding leaves over.
  void ResizeInProportion(std::vector<api::ObjectPtr> active) {
    const int wanted = deployment_.spec().replicas();
    const int64_t allowed = wanted > 0 ? int64_t{wanted} + max_surge_ : 0;
    int64_t total = 0;
    for (const api::ObjectPtr& set : active) total += Typed(set).spec().replicas();
    const int64_t change = allowed - total;
    std::sort(active.begin(), active.end(), [](const auto& a, const auto& b) {
      const int left = Typed(a).spec().replicas();
      const int right = Typed(b).spec().replicas();
      return left != right ? left > right : RevisionOf(*a) > RevisionOf(*b);
    });
    std::vector<int64_t> target;
    int64_t left = change;
    for (const api::ObjectPtr& set : active) {
      const int64_t replicas = Typed(set).spec().replicas();
      // Rounded to the nearest, towards zero from the middle; never past what is left to give.
      auto share = static_cast<int64_t>(
          (absl::int128(2) * replicas * std::abs(change) + total - 1) / (2 * total));
      share = std::min(share, std::abs(left)) * (change < 0 ? -1 : 1);
      left -= share;
      target.push_back(replicas + share);
    }
    target[0] += left;
    for (size_t i = 0; i < active.size(); ++i) {
      Scale(active[i], static_cast<int>(std::clamp<int64_t>(target[i], 0, INT32_MAX)),
            /*annotate=*/true);
    }
  }

  void Roll() {
    const int wanted = deployment_.spec().replicas();
    if (new_set_ == nullptr) {
      // Recreate: the old pods are gone before the first new one comes.
      if (recreate() && AnyOldPodRuns()) {
        for (const api::ObjectPtr& set : old_sets_) Scale(set, 0);
        return;
      }
      const int64_t room = recreate() ? wanted : int64_t{wanted} + max_surge_ - OldReplicas();
      Create(static_cast<int>(std::clamp<int64_t>(room, 0, wanted)));
      return;
    }
    EnsureRevision();
    const int current = Typed(new_set_).spec().replicas();
    if (recreate()) {
      for (const api::ObjectPtr& set : old_sets_) Scale(set, 0);
      Scale(new_set_, AnyOldPodRuns() ? current : wanted);
      return;
    }
    // Even where its size stays, its revision may change.
    const int64_t room =
        std::max<int64_t>(int64_t{wanted} + max_surge_ - OldReplicas() - current, 0);
    Scale(new_set_, static_cast<int>(std::min<int64_t>(current + room, wanted)));
    ScaleDownOld(wanted);
  }

  // Old sets give way as far as availability allows, unhealthy pods first.
  void ScaleDownOld(int wanted) {
    const int min_available = wanted - max_unavailable_;
    const auto& fresh = Typed(new_set_);
    const int64_t total = fresh.spec().replicas() + OldReplicas();
    const int new_unavailable = fresh.spec().replicas() - fresh.status().available_replicas();
    int64_t budget = total - min_available - std::max(new_unavailable, 0);
    std::map<std::string, int> target;
    for (const api::ObjectPtr& set : old_sets_)
      target[set->meta().name()] = Typed(set).spec().replicas();
    // What is not available in the old sets costs nothing to remove.
    for (const api::ObjectPtr& set : old_sets_) {
      int& replicas = target[set->meta().name()];
      const int unhealthy = std::max(0, replicas - Typed(set).status().available_replicas());
      const int cut =
          static_cast<int>(std::clamp<int64_t>(std::min<int64_t>(unhealthy, budget), 0, replicas));
      replicas -= cut;
      budget -= cut;
    }
    int64_t available = fresh.status().available_replicas();
    for (const api::ObjectPtr& set : old_sets_) {
      available += std::min(Typed(set).status().available_replicas(), target[set->meta().name()]);
    }
    int64_t spare = available - min_available;
    for (const api::ObjectPtr& set : old_sets_) {
      int& replicas = target[set->meta().name()];
      const int cut = static_cast<int>(std::clamp<int64_t>(spare, 0, replicas));
      replicas -= cut;
      spare -= cut;
      if (replicas != Typed(set).spec().replicas()) Scale(set, replicas);
    }
  }

  void Create(int replicas) {
    const std::string name = absl::StrCat(deployment_.metadata().name(), "-", hash_);
    if (observed_.room.creates == 0) {
      refusal_ =
          absl::StrCat("Failed to create new replica set \"", name, "\": ", observed_.room.refusal);
      return;
    }
    auto set = std::make_unique<appsv1::ReplicaSet>();
    metav1::ObjectMeta* meta = set->mutable_metadata();
    meta->set_name(name);
    meta->set_namespace_(deployment_.metadata().namespace_());
    *meta->mutable_labels() = deployment_.spec().template_().metadata().labels();
    (*meta->mutable_labels())[kHashLabel] = hash_;
    CopyAnnotations(meta);
    Annotate(meta, last_revision_ + 1);
    *meta->add_owner_references() = MakeControllerRef(*observed_.deployment);
    set->mutable_spec()->set_replicas(replicas);
    set->mutable_spec()->set_min_ready_seconds(deployment_.spec().min_ready_seconds());
    *set->mutable_spec()->mutable_selector() = deployment_.spec().selector();
    (*set->mutable_spec()->mutable_selector()->mutable_match_labels())[kHashLabel] = hash_;
    *set->mutable_spec()->mutable_template_() = deployment_.spec().template_();
    (*set->mutable_spec()->mutable_template_()->mutable_metadata()->mutable_labels())[kHashLabel] =
        hash_;
    if (replicas > 0) Note(name, 0, replicas);
    plan_.writes.push_back(client::Write::Create(std::move(set)));
    SetRevision(last_revision_ + 1);
    created_replicas_ = replicas;
    created_ = absl::StrCat("Created new replica set \"", name, "\"");
  }

  void Annotate(metav1::ObjectMeta* meta, int64_t revision) const {
    auto& annotations = *meta->mutable_annotations();
    // The revisions that a template had before it came back.
    int64_t before = 0;
    const auto known = annotations.find(kRevision);
    if (known != annotations.end() && absl::SimpleAtoi(known->second, &before) &&
        before < revision) {
      std::string& history = annotations[kHistory];
      absl::StrAppend(&history, history.empty() ? "" : ",", before);
      while (history.size() > kLongestHistory) history.erase(0, history.find(',') + 1);
    }
    annotations[kRevision] = absl::StrCat(revision);
    annotations[kDesired] = absl::StrCat(deployment_.spec().replicas());
    annotations[kMax] = absl::StrCat(int64_t{deployment_.spec().replicas()} + max_surge_);
  }

  // The deployment's own are those of its newest set, such as why it came to be, which
  // `kubectl rollout history` tells. Whether there was one that the set did not have.
  bool CopyAnnotations(metav1::ObjectMeta* set) const {
    bool changed = !deployment_.metadata().annotations().contains(api::kWakePortsAnnotation) &&
                   set->mutable_annotations()->erase(api::kWakePortsAnnotation) != 0;
    for (const auto& [name, value] : deployment_.metadata().annotations()) {
      if (absl::c_linear_search(kOwn, name)) continue;
      std::string& copy = (*set->mutable_annotations())[name];
      if (copy == value) continue;
      copy = value;
      changed = true;
    }
    return changed;
  }

  // A template that comes back (a rollback) is the newest revision again.
  void EnsureRevision() {
    const int64_t own = RevisionOf(*new_set_);
    revised_ = own;
    if (own < last_revision_ || own == 0) revised_ = last_revision_ + 1;
    SetRevision(revised_);
  }

  void SetRevision(int64_t revision) {
    if (RevisionOf(*observed_.deployment) != revision) revision_ = revision;
  }

  // `annotate`: note the size that it was scaled for even where its own size stays.
  void Scale(const api::ObjectPtr& set, int replicas, bool annotate = false) {
    const int before = Typed(set).spec().replicas();
    const int64_t revision = set == new_set_ && revised_ != 0 ? revised_ : RevisionOf(*set);
    auto changed = set->CopyAs<appsv1::ReplicaSet>();
    changed->mutable_spec()->set_replicas(replicas);
    if (set == new_set_) {
      const int32_t min_ready = deployment_.spec().min_ready_seconds();
      annotate |= CopyAnnotations(changed->mutable_metadata()) ||
                  Typed(set).spec().min_ready_seconds() != min_ready;
      changed->mutable_spec()->set_min_ready_seconds(min_ready);
    }
    Annotate(changed->mutable_metadata(), revision);
    const bool differs = !api::LooksSame(*changed, Typed(set));
    if (before == replicas && revision == RevisionOf(*set) && !(annotate && differs)) return;
    plan_.writes.push_back(client::Write::Update(std::move(changed)));
    if (before != replicas) Note(set->meta().name(), before, replicas);
  }

  void Note(const std::string& set, int before, int after) {
    plan_.events.push_back({observed_.deployment, "Normal", "ScalingReplicaSet",
                            absl::StrCat("Scaled ", after > before ? "up" : "down", " replica set ",
                                         set, " from ", before, " to ", after)});
  }

  // Old, empty sets beyond the limit are history.
  void CleanUp() {
    if (!Complete()) return;
    std::vector<api::ObjectPtr> empty;
    for (const api::ObjectPtr& set : old_sets_) {
      if (Typed(set).spec().replicas() == 0 && Typed(set).status().replicas() == 0 &&
          !set->meta().has_deletion_timestamp()) {
        empty.push_back(set);
      }
    }
    std::sort(empty.begin(), empty.end(),
              [](const auto& a, const auto& b) { return RevisionOf(*a) < RevisionOf(*b); });
    const int limit = deployment_.spec().revision_history_limit();
    for (int i = 0; i + limit < static_cast<int>(empty.size()); ++i) {
      plan_.writes.push_back(client::Write::Delete(*empty[i]));
    }
  }

  bool Complete() const {
    if (new_set_ == nullptr) return false;
    const auto& fresh = Typed(new_set_);
    const int wanted = deployment_.spec().replicas();
    return fresh.status().replicas() == wanted && fresh.status().available_replicas() == wanted &&
           OldPods() == 0;
  }

  // Of what it could not make it says no more than why. Once: the next refusal may be worded
  // differently, and to write it down would be to try again at once.
  void WriteRefusal() {
    const auto* known = api::FindCondition(deployment_.status().conditions(), "Progressing");
    if (known != nullptr && known->reason() == "ReplicaSetCreateError") return;
    auto changed = observed_.deployment->CopyAs<appsv1::Deployment>();
    SetCondition("Progressing", "False", "ReplicaSetCreateError", refusal_, false,
                 changed->mutable_status());
    plan_.events.push_back({observed_.deployment, "Warning", "ReplicaSetCreateError", refusal_});
    plan_.writes.push_back(client::Write::Update(std::move(changed), "status"));
  }

  void WriteStatus() {
    if (!refusal_.empty()) return WriteRefusal();
    auto changed = observed_.deployment->CopyAs<appsv1::Deployment>();
    if (revision_ != 0) {
      (*changed->mutable_metadata()->mutable_annotations())[kRevision] = absl::StrCat(revision_);
    }
    appsv1::DeploymentStatus* status = changed->mutable_status();
    int64_t replicas = 0, ready = 0, available = 0, terminating = 0;
    int64_t asked_for = created_replicas_;
    const auto count = [](int64_t sum) {
      return static_cast<int>(std::clamp<int64_t>(sum, 0, INT32_MAX));
    };
    for (const api::ObjectPtr& set : observed_.replica_sets) {
      asked_for += Typed(set).spec().replicas();
      replicas += Typed(set).status().replicas();
      ready += Typed(set).status().ready_replicas();
      available += Typed(set).status().available_replicas();
      terminating += Typed(set).status().terminating_replicas();
    }
    status->set_replicas(count(replicas));
    status->set_updated_replicas(new_set_ == nullptr ? 0 : Typed(new_set_).status().replicas());
    status->set_ready_replicas(count(ready));
    status->set_available_replicas(count(available));
    status->set_unavailable_replicas(count(asked_for - available));
    status->set_terminating_replicas(count(terminating));
    status->set_observed_generation(deployment_.metadata().generation());
    const bool enough = available >= deployment_.spec().replicas() - max_unavailable_;
    SetCondition("Available", enough ? "True" : "False",
                 enough ? "MinimumReplicasAvailable" : "MinimumReplicasUnavailable",
                 enough ? "Deployment has minimum availability."
                        : "Deployment does not have minimum availability.",
                 false, status);
    SetProgress(status);
    TakeFailure(status);
    // On that path the annotation is no change that the deployment's generation counts.
    if (revision_ != 0 || !api::LooksSame(changed->status(), deployment_.status())) {
      plan_.writes.push_back(client::Write::Update(std::move(changed), "status"));
    }
  }

  // Why a set has fewer pods than it wants; the newest first.
  void TakeFailure(appsv1::DeploymentStatus* status) {
    const appsv1::ReplicaSetCondition* failure = nullptr;
    const auto look = [&failure](const api::ObjectPtr& set) {
      if (set == nullptr || failure != nullptr) return;
      failure = api::FindCondition(Typed(set).status().conditions(), "ReplicaFailure");
    };
    look(new_set_);
    for (const api::ObjectPtr& set : old_sets_) look(set);
    if (failure == nullptr) {
      return api::RemoveCondition("ReplicaFailure", status->mutable_conditions());
    }
    SetCondition("ReplicaFailure", failure->status(), failure->reason(), failure->message(), false,
                 status);
  }

  void SetProgress(appsv1::DeploymentStatus* status) {
    if (deployment_.spec().progress_deadline_seconds() == std::numeric_limits<int32_t>::max()) {
      return api::RemoveCondition("Progressing", status->mutable_conditions());
    }
    const std::string subject =
        new_set_ == nullptr
            ? absl::StrCat("Deployment ", api::JsonString(deployment_.metadata().name()))
            : absl::StrCat("ReplicaSet ", api::JsonString(new_set_->meta().name()));
    if (Complete() && !deployment_.spec().paused()) {
      return SetCondition("Progressing", "True", "NewReplicaSetAvailable",
                          absl::StrCat(subject, " has successfully progressed."), false, status);
    }
    const auto& before = deployment_.status();
    const auto* known = api::FindCondition(before.conditions(), "Progressing");
    const std::string reason = known == nullptr ? "" : known->reason();
    if (deployment_.spec().paused()) {
      if (reason == "ProgressDeadlineExceeded") return;
      return SetCondition("Progressing", "Unknown", "DeploymentPaused", "Deployment is paused",
                          false, status);
    }
    if (reason == "DeploymentPaused") {
      return SetCondition("Progressing", "Unknown", "DeploymentResumed", "Deployment is resumed",
                          true, status);
    }
    if (!created_.empty()) {
      return SetCondition("Progressing", "True", "NewReplicaSetCreated", created_, true, status);
    }
    // Once it is done, what becomes of its pods is no rollout.
    const bool done = reason == "NewReplicaSetAvailable";
    if (done && status->replicas() == status->updated_replicas()) return;
    if (known == nullptr || HasProgressed(before, *status)) {
      return SetCondition("Progressing", "True", "ReplicaSetUpdated",
                          absl::StrCat(subject, " is progressing."), true, status);
    }
    if (done || reason == "ProgressDeadlineExceeded") return;
    const absl::Time deadline = api::ToAbsl(known->last_update_time()) +
                                absl::Seconds(deployment_.spec().progress_deadline_seconds());
    if (observed_.now < deadline) return plan_.WakeAt(deadline);
    SetCondition("Progressing", "False", "ProgressDeadlineExceeded",
                 absl::StrCat(subject, " has timed out progressing."), true, status);
  }

  // More pods are new, ready or available, or fewer are old.
  static bool HasProgressed(const appsv1::DeploymentStatus& before,
                            const appsv1::DeploymentStatus& now) {
    const auto old = [](const appsv1::DeploymentStatus& status) {
      return status.replicas() - status.updated_replicas();
    };
    return now.updated_replicas() > before.updated_replicas() || old(now) < old(before) ||
           now.ready_replicas() > before.ready_replicas() ||
           now.available_replicas() > before.available_replicas();
  }

  void SetCondition(const std::string& type, const std::string& value, const std::string& reason,
                    const std::string& message, bool touch, appsv1::DeploymentStatus* status) {
    auto* conditions = status->mutable_conditions();
    const auto* before = api::FindCondition(*conditions, type);
    const bool same = before != nullptr && before->status() == value && before->reason() == reason;
    auto* condition = api::SetCondition(type, value, reason, message, observed_.now, conditions);
    if (!same || touch) *condition->mutable_last_update_time() = api::MakeTime(observed_.now);
  }

  const DeploymentObserved& observed_;
  const appsv1::Deployment& deployment_;
  Plan plan_;
  api::ObjectPtr new_set_;
  std::vector<api::ObjectPtr> old_sets_;
  std::string hash_;
  int64_t last_revision_ = 0;
  int64_t revised_ = 0;
  int max_surge_ = 0;
  int max_unavailable_ = 0;
  int64_t revision_ = 0;  // What the deployment does not say yet.
  std::string created_;   // That a new set is made; empty: none is.
  int created_replicas_ = 0;
  std::string refusal_;  // Why none can be made.
};

}  // namespace

std::string TemplateHash(const corev1::PodTemplateSpec& pod_template, absl::string_view salt) {
  // Over the JSON, in the alphabet of generated names. An empty message and none are stored
  // differently, but the same to clients: some send the one and some the other.
  std::string json;
  api::EncodeJson(pod_template, {}, &json);
  absl::StrAppend(&json, salt);
  uint64_t hash = Fnv1a(json);
  static constexpr char kAlphabet[] = "bcdfghjklmnpqrstvwxz2456789";
  std::string out;
  for (int i = 0; i < 10; ++i, hash /= 27) out += kAlphabet[hash % 27];
  return out;
}

Plan ReconcileDeployment(const DeploymentObserved& observed) { return Walk(observed).Run(); }

}  // namespace skiff::controllers
