#include "controllers/daemon_set.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/int_or_string.h"
#include "api/labels.h"
#include "api/same.h"
#include "controllers/revisions.h"

namespace skiff::controllers {
namespace {

// The reconcile of one set, in steps over shared facts.
class DaemonRound {
 public:
  // `plan`: what is written for the history's sake.
  DaemonRound(const DaemonSetObserved& observed, History history, Plan plan)
      : observed_(observed),
        set_(observed.daemon_set->As<appsv1::DaemonSet>()),
        history_(std::move(history)),
        hash_(api::LabelOf(history_.current->meta(), kRevisionHash)),
        pod_(MakeDaemonPod(*observed.daemon_set, hash_)),
        plan_(std::move(plan)),
        room_(observed.room.creates - static_cast<int>(plan_.writes.size())) {
    for (const api::ObjectPtr& object : observed.nodes) {
      Place& place = places_[object->meta().name()];
      place.exists = true;
      place.fit = FitOf(pod_->spec(), object->As<corev1::Node>());
      wanted_ += place.fit == Fit::kRuns ? 1 : 0;
    }
    for (const api::ObjectPtr& pod : observed.pods) {
      // What is over, and only waits for a finalizer, is nobody's concern any more.
      const bool leaving = pod->meta().has_deletion_timestamp();
      if (leaving && !IsPodTerminating(Typed(pod))) continue;
      const std::string target = TargetOf(Typed(pod));
      if (!target.empty()) places_[target].pods.push_back(pod);
    }
    for (auto& [node, place] : places_) std::sort(place.pods.begin(), place.pods.end(), IsBefore);
    const auto& rolling = set_.spec().update_strategy().rolling_update();
    if (!rolls()) return;
    max_surge_ = api::ScaledValue(rolling.max_surge(), wanted_, api::Rounding::kUp).value_or(0);
    max_unavailable_ =
        api::ScaledValue(rolling.max_unavailable(), wanted_, api::Rounding::kUp).value_or(0);
    if (wanted_ > 0 && max_surge_ == 0 && max_unavailable_ == 0) max_unavailable_ = 1;
    surges_ = api::ScaledValue(rolling.max_surge(), 1, api::Rounding::kUp).value_or(0) > 0;
  }

  Plan Run() {
    plan_.apart = true;
    const size_t before = plan_.writes.size();
    for (const auto& [node, place] : places_) Tend(node, place);
    // The template's turn comes once every node has what it is to have.
    if (rolls() && lacking_.empty() && plan_.writes.size() == before) {
      if (max_surge_ == 0) {
        RollInPlace();
      } else {
        RollBeside();
      }
    }
    Create();
    Forget();
    WriteStatus();
    return std::move(plan_);
  }

 private:
  struct Place {
    bool exists = false;
    Fit fit = Fit::kNone;
    std::vector<api::ObjectPtr> pods;  // The one that counts first.
  };
  // Of pods that are not being deleted, the first of each template, and all others.
  struct Versions {
    api::ObjectPtr now;
    api::ObjectPtr old;
    std::vector<api::ObjectPtr> surplus;
  };

  static const corev1::Pod& Typed(const api::ObjectPtr& pod) { return pod->As<corev1::Pod>(); }
  bool rolls() const { return set_.spec().update_strategy().type() == "RollingUpdate"; }
  // The bound before the unbound, the oldest first. Timestamps have whole seconds, so pods of two
  // revisions can tie; the ready one must not be deleted as the surplus one.
  static bool IsBefore(const api::ObjectPtr& a, const api::ObjectPtr& b) {
    const auto rank = [](const api::ObjectPtr& pod) {
      return std::make_tuple(Typed(pod).spec().node_name().empty(),
                             pod->meta().creation_timestamp().seconds(),
                             !api::IsPodReady(Typed(pod)), pod->meta().name());
    };
    return rank(a) < rank(b);
  }

  bool IsAvailable(const api::ObjectPtr& pod) {
    const int32_t min_ready_seconds = set_.spec().min_ready_seconds();
    if (IsPodAvailable(Typed(pod), min_ready_seconds, observed_.now)) return true;
    if (api::IsPodReady(Typed(pod))) plan_.WakeAt(PodAvailableAt(Typed(pod), min_ready_seconds));
    return false;
  }

  Versions VersionsOf(const std::vector<api::ObjectPtr>& pods) const {
    Versions out;
    for (const api::ObjectPtr& pod : pods) {
      if (pod->meta().has_deletion_timestamp()) continue;
      api::ObjectPtr& version = IsCurrent(Typed(pod), set_, hash_) ? out.now : out.old;
      if (version == nullptr) {
        version = pod;
      } else {
        out.surplus.push_back(pod);
      }
    }
    return out;
  }

  // One pod where one belongs, none elsewhere; whatever has ended makes room for another.
  void Tend(const std::string& node, const Place& place) {
    if (!place.exists || place.fit == Fit::kNone) {
      for (const api::ObjectPtr& pod : place.pods) {
        // Those that were bound to a node that is gone are the pod collector's.
        if (place.exists || Typed(pod).spec().node_name().empty()) Delete(pod);
      }
      return;
    }
    std::vector<api::ObjectPtr> running;
    bool pauses = false;
    for (const api::ObjectPtr& pod : place.pods) {
      if (pod->meta().has_deletion_timestamp()) continue;
      if (IsPodActive(Typed(pod))) {
        running.push_back(pod);
      } else {
        pauses |= !RemoveEnded(node, pod);
      }
    }
    // Where there may be two, one that still ends does not keep its successor waiting.
    const bool lacks = surges_ ? running.empty() && !pauses : place.pods.empty();
    if (lacks && place.fit == Fit::kRuns) lacking_.push_back(node);
    if (surges_) return PruneSurge(running);
    for (size_t i = 1; i < running.size(); ++i) Delete(running[i]);
  }

  // Whether it goes: one that fails again and again stays for a while, in the place of the next.
  bool RemoveEnded(const std::string& node, const api::ObjectPtr& pod) {
    const bool failed = Typed(pod).status().phase() == "Failed";
    const auto failures = observed_.failures.find(node);
    if (failed && failures != observed_.failures.end()) {
      const absl::Time end = PauseEnd(failures->second, observed_.now);
      if (observed_.now < end) {
        plan_.WakeAt(end);
        return false;
      }
    }
    const std::string what = absl::StrCat(" daemon pod ", pod->meta().namespace_(), "/",
                                          pod->meta().name(), " on node ", node, ", will try to ");
    plan_.events.push_back({observed_.daemon_set, failed ? "Warning" : "Normal",
                            failed ? "FailedDaemonPod" : "SucceededDaemonPod",
                            failed ? absl::StrCat("Found failed", what, "kill it")
                                   : absl::StrCat("Found succeeded", what, "delete it")});
    Delete(pod);
    return true;
  }

  // Two may stay, as long as the old one works and the new one does not yet.
  void PruneSurge(const std::vector<api::ObjectPtr>& running) {
    const Versions pods = VersionsOf(running);
    for (const api::ObjectPtr& pod : pods.surplus) Delete(pod);
    if (pods.now == nullptr || pods.old == nullptr) return;
    if (!api::IsPodReady(Typed(pods.old)) || IsAvailable(pods.now)) Delete(pods.old);
  }

  // Takes away as many old pods as may be missed; the next round makes the new ones.
  void RollInPlace() {
    int unavailable = 0;
    std::vector<api::ObjectPtr> available;
    for (const auto& [node, place] : places_) {
      if (place.fit != Fit::kRuns && place.pods.empty()) continue;
      const Versions pods = VersionsOf(place.pods);
      if ((pods.now == nullptr) == (pods.old == nullptr)) {
        ++unavailable;
      } else if (pods.now != nullptr) {
        unavailable += IsAvailable(pods.now) ? 0 : 1;
      } else if (IsAvailable(pods.old)) {
        available.push_back(pods.old);
      } else {
        ++unavailable;
        Delete(pods.old);  // Nobody misses it.
      }
    }
    // Where one may not be deleted, the next look begins with another.
    if (observed_.refused && !available.empty()) {
      const auto now = static_cast<uint64_t>(absl::ToUnixMillis(observed_.now));
      const size_t begin = (now * 0x9E3779B97F4A7C15U >> 33) % available.size();
      std::rotate(available.begin(), available.begin() + static_cast<ptrdiff_t>(begin),
                  available.end());
    }
    const size_t spare = std::max(max_unavailable_ - unavailable, 0);
    for (size_t i = 0; i < std::min(spare, available.size()); ++i) Delete(available[i]);
  }

  // Puts new pods beside old ones, which go as soon as the new ones work (PruneSurge).
  void RollBeside() {
    int surging = 0;
    int available = 0;
    std::vector<std::string> candidates;
    std::vector<api::ObjectPtr> misplaced;
    for (const auto& [node, place] : places_) {
      if (place.fit != Fit::kRuns && place.pods.empty()) continue;
      const Versions pods = VersionsOf(place.pods);
      const api::ObjectPtr& working = pods.old != nullptr ? pods.old : pods.now;
      const bool works = working != nullptr && IsAvailable(working);
      available += works ? 1 : 0;
      if (pods.old == nullptr) continue;
      if (pods.now != nullptr) {
        ++surging;
      } else if (place.fit == Fit::kRuns) {
        (works ? candidates : lacking_).push_back(node);
      } else if (works) {
        misplaced.push_back(pods.old);
      } else {
        Delete(pods.old);
      }
    }
    // What runs where none is begun any more serves until its place is taken elsewhere.
    const size_t surplus = std::max(available - wanted_, 0);
    for (size_t i = 0; i < std::min(surplus, misplaced.size()); ++i) Delete(misplaced[i]);
    const size_t spare = std::max(max_surge_ - surging, 0);
    for (size_t i = 0; i < std::min(spare, candidates.size()); ++i) {
      lacking_.push_back(candidates[i]);
    }
  }

  void Create() {
    const size_t count = std::min<size_t>(lacking_.size(), std::max(room_, 0));
    for (size_t i = 0; i < count; ++i) {
      auto pod = std::make_unique<corev1::Pod>(*pod_);
      AimAt(lacking_[i], pod->mutable_spec());
      plan_.events.push_back({observed_.daemon_set, "Normal", "SuccessfulCreate",
                              "Created pod: ", static_cast<int>(plan_.writes.size())});
      plan_.writes.push_back(client::Write::Create(std::move(pod)));
    }
  }

  void Delete(const api::ObjectPtr& pod) {
    if (pod->meta().has_deletion_timestamp()) return;
    plan_.events.push_back({observed_.daemon_set, "Normal", "SuccessfulDelete",
                            absl::StrCat("Deleted pod: ", pod->meta().name()),
                            /*names_write=*/-1, static_cast<int>(plan_.writes.size())});
    plan_.writes.push_back(client::Write::Delete(*pod));
  }

  // Of the history, what is more than asked for, but not what pods are still made of.
  void Forget() {
    std::set<std::string> hashes;
    for (const api::ObjectPtr& pod : observed_.pods)
      hashes.insert(api::LabelOf(pod->meta(), kRevisionHash));
    const auto in_use = [&](const api::Object& revision) {
      return hashes.contains(api::LabelOf(revision.meta(), kRevisionHash));
    };
    const auto used = std::count_if(history_.old.begin(), history_.old.end(),
                                    [&](const auto& revision) { return in_use(*revision); });
    const int limit = set_.spec().revision_history_limit() - static_cast<int>(used);
    DropRevisions(history_.old, in_use, std::max(limit, 0), &plan_);
  }

  // Of each node its first pod counts.
  void WriteStatus() {
    auto changed = observed_.daemon_set->CopyAs<appsv1::DaemonSet>();
    int scheduled = 0, misscheduled = 0, ready = 0, available = 0, updated = 0;
    for (const auto& [node, place] : places_) {
      if (!place.exists || place.pods.empty()) continue;
      if (place.fit != Fit::kRuns) {
        ++misscheduled;
        continue;
      }
      const api::ObjectPtr& pod = place.pods.front();
      ++scheduled;
      ready += api::IsPodReady(Typed(pod)) ? 1 : 0;
      available += IsAvailable(pod) ? 1 : 0;
      updated += IsCurrent(Typed(pod), set_, hash_) ? 1 : 0;
    }
    appsv1::DaemonSetStatus* status = changed->mutable_status();
    status->set_desired_number_scheduled(wanted_);
    status->set_current_number_scheduled(scheduled);
    status->set_number_misscheduled(misscheduled);
    status->set_number_ready(ready);
    status->set_updated_number_scheduled(updated);
    status->set_number_available(available);
    status->set_number_unavailable(wanted_ - available);
    status->set_observed_generation(set_.metadata().generation());
    if (history_.collision_count > 0) status->set_collision_count(history_.collision_count);
    if (!api::LooksSame(changed->status(), set_.status())) {
      plan_.writes.push_back(client::Write::Update(std::move(changed), "status"));
    }
  }

  const DaemonSetObserved& observed_;
  const appsv1::DaemonSet& set_;
  const History history_;
  const std::string hash_;
  const std::unique_ptr<corev1::Pod> pod_;  // The one that a node gets, but for the node.
  Plan plan_;
  const int room_;                       // For how many pods.
  std::map<std::string, Place> places_;  // By node; also nodes that only pods name.
  int wanted_ = 0;
  int max_surge_ = 0;
  int max_unavailable_ = 0;
  bool surges_ = false;
  std::vector<std::string> lacking_;  // Nodes that are to get a pod now.
};

}  // namespace

Plan ReconcileDaemonSet(const DaemonSetObserved& observed) {
  Plan plan;
  const api::ObjectPtr& owner = observed.daemon_set;
  const auto& set = owner->As<appsv1::DaemonSet>();
  // What it owns may be going already, its history before its pods.
  if (set.metadata().has_deletion_timestamp()) return plan;
  Claim(*owner, set.spec().selector(), observed.pods, observed.stray_pods, &plan);
  Claim(*owner, set.spec().selector(), observed.revisions, observed.stray_revisions, &plan);
  if (!plan.writes.empty()) return plan;
  History history =
      FollowTemplate({owner, set.spec().template_(), kRevisionHash, observed.revisions,
                      observed.is_taken, set.status().collision_count(), observed.room.creates > 0},
                     &plan);
  if (history.current == nullptr) return plan;
  return DaemonRound(observed, std::move(history), std::move(plan)).Run();
}

}  // namespace skiff::controllers
