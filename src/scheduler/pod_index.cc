#include "scheduler/pod_index.h"

#include <algorithm>
#include <limits>

#include "absl/hash/hash.h"
#include "api/same.h"

namespace skiff::scheduler {
namespace {

// Bounds of the two caches. What is evicted is rebuilt from the pods that it counts.
constexpr size_t kMaxRecentSelectors = 1024;
constexpr size_t kMaxRecentCounts = 1024;

// The bucket of the selectors that can match any pod. Its pods are PodIndex::pods_.
constexpr uint64_t kAnyPodBucket = 0;

uint64_t LabelBucket(absl::string_view key, absl::string_view value) {
  return absl::Hash<std::pair<absl::string_view, absl::string_view>>()({key, value});
}

uint64_t NamespaceBucket(absl::string_view name) { return LabelBucket("", name); }

template <typename Visit>
void ForEachBucketOf(const corev1::Pod& pod, Visit visit) {
  visit(NamespaceBucket(pod.metadata().namespace_()));
  for (const auto& [key, value] : pod.metadata().labels()) visit(LabelBucket(key, value));
}

}  // namespace

void PodIndex::Add(const PodInfo& pod, NodeRow row) {
  pods_[&pod] = row;
  if (uses_buckets_) {
    ForEachBucketOf(*pod.pod, [&](uint64_t bucket) { buckets_[bucket].pods[&pod] = row; });
  }
  Count(pod, row, 1);
}

void PodIndex::Remove(const PodInfo& pod, NodeRow row) {
  Count(pod, row, -1);
  pods_.erase(&pod);
  if (!uses_buckets_) return;
  ForEachBucketOf(*pod.pod, [&](uint64_t id) {
    Bucket& bucket = buckets_[id];
    bucket.pods.erase(&pod);
    if (bucket.pods.empty() && bucket.selectors.empty()) buckets_.erase(id);
  });
}

void PodIndex::Count(const PodInfo& pod, NodeRow row, int change) {
  for (Selector* selector : Matching(*pod.pod)) {
    if (selector->members_ != nullptr) selector->members_->Add(row, change);
  }
  if (!pod.pod->spec().has_affinity()) return;
  const auto count = [&](const auto& rules, int required_weight, int sign) {
    for (const auto& term : rules.required_during_scheduling_ignored_during_execution()) {
      CountOwner(term, required_weight, *pod.pod, row, change);
    }
    for (const auto& term : rules.preferred_during_scheduling_ignored_during_execution()) {
      if (term.weight() == 0) continue;
      CountOwner(term.pod_affinity_term(), sign * term.weight(), *pod.pod, row, change);
    }
  };
  // A required affinity term attracts with weight 1, Kubernetes' default hardPodAffinityWeight.
  count(pod.pod->spec().affinity().pod_affinity(), 1, 1);
  count(pod.pod->spec().affinity().pod_anti_affinity(), kForbids, -1);
}

void PodIndex::CountOwner(const corev1::PodAffinityTerm& term, int weight, const corev1::Pod& pod,
                          NodeRow row, int change) {
  const SelectorPtr selector = Select({&term}, pod);
  const auto entry = selector->owners.try_emplace({term.topology_key(), weight}).first;
  if (entry->second == nullptr) entry->second = std::make_shared<PodCounts>();
  entry->second->Add(row, change);
  if (entry->second->empty()) selector->owners.erase(entry);
  owned_terms_ += change;
}

bool PodIndex::SetNamespace(const std::string& name, const Labels& labels) {
  Labels& known = namespaces_[name];
  if (api::SameEntries(known, labels)) return false;
  known = labels;
  if (!buckets_.contains(NamespaceBucket(name))) return true;  // No placed pod is affected.
  for (const SelectorPtr& selector : recent_) {
    if (selector->matcher.ReadsNamespaceLabels()) selector->members_ = nullptr;
  }
  return true;
}

void PodIndex::RemoveNamespace(const std::string& name) {
  SetNamespace(name, {});
  namespaces_.erase(name);
}

std::vector<uint64_t> PodIndex::ChooseBuckets(const PodMatcher& matcher) const {
  if (matcher.MatchesNothing()) return {};
  std::vector<uint64_t> best = {kAnyPodBucket};
  size_t best_size = std::numeric_limits<size_t>::max();
  const auto consider = [&](absl::string_view key, const auto& values) {
    std::vector<uint64_t> ids;
    size_t size = 0;
    for (const std::string& value : values) {
      const auto bucket = buckets_.find(ids.emplace_back(LabelBucket(key, value)));
      if (bucket == buckets_.end()) continue;
      size += bucket->second.pods.size() + bucket->second.selectors.size();
    }
    if (size >= best_size) return;
    best_size = size;
    best = std::move(ids);
  };
  for (const PodMatcher::Clause& clause : matcher.clauses()) {
    for (const auto& requirement : clause.labels.requirements()) {
      if (requirement.op != api::LabelSelector::Operator::kIn) continue;
      consider(requirement.key, requirement.values);
    }
    if (!clause.namespace_selector) consider("", clause.namespaces);
  }
  return best;
}

void PodIndex::EvictOldest() {
  const SelectorPtr oldest = std::move(recent_.front());
  recent_.pop_front();
  oldest->recent_ = false;
  oldest->members_ = nullptr;
  if (!oldest->owners.empty()) return;  // The removal of an owner makes it recent again.
  for (const uint64_t id : oldest->buckets_) {
    Bucket& bucket = buckets_[id];
    std::erase(bucket.selectors, oldest.get());
    if (bucket.pods.empty() && bucket.selectors.empty()) buckets_.erase(id);
  }
  selectors_.erase(oldest->signature_);
}

template <typename Rule>
PodIndex::SelectorPtr PodIndex::Intern(const Rule& rule, const corev1::Pod& owner) {
  if (!std::exchange(uses_buckets_, true)) {
    for (const auto& entry : pods_) {
      ForEachBucketOf(*entry.first->pod, [&](uint64_t id) { buckets_[id].pods.insert(entry); });
    }
  }
  signature_.clear();
  PodMatcher::AppendSignature(rule, owner, &signature_);
  SelectorPtr selector = selectors_[signature_];
  if (selector == nullptr) {
    selector = selectors_[signature_] = std::make_shared<Selector>(PodMatcher(rule, owner));
    selector->signature_ = signature_;
    selector->serial_ = next_serial_++;
    selector->buckets_ = ChooseBuckets(selector->matcher);
    for (const uint64_t id : selector->buckets_) buckets_[id].selectors.push_back(selector.get());
  }
  if (!std::exchange(selector->recent_, true)) {
    if (recent_.size() >= kMaxRecentSelectors) EvictOldest();
    recent_.push_back(selector);
  }
  return selector;
}

PodIndex::SelectorPtr PodIndex::Select(PodMatcher::Terms terms, const corev1::Pod& owner) {
  return Intern(terms, owner);
}

PodIndex::SelectorPtr PodIndex::Select(const corev1::TopologySpreadConstraint& constraint,
                                       const corev1::Pod& owner) {
  return Intern(constraint, owner);
}

const PodIndex::Counts& PodIndex::Members(Selector* selector) {
  if (selector->members_ != nullptr) return selector->members_;
  selector->members_ = std::make_shared<PodCounts>();
  for (const uint64_t id : selector->buckets_) {
    for (const auto& [pod, row] : id == kAnyPodBucket ? pods_ : buckets_.at(id).pods) {
      if (Matches(*selector, *pod->pod)) selector->members_->Add(row, 1);
    }
  }
  return selector->members_;
}

PodIndex::Selectors PodIndex::Matching(const corev1::Pod& pod) const {
  Selectors out;
  if (selectors_.empty()) return out;
  const auto search = [&](uint64_t id) {
    const auto bucket = buckets_.find(id);
    if (bucket == buckets_.end()) return;
    for (Selector* selector : bucket->second.selectors) {
      if (Matches(*selector, pod)) out.push_back(selector);
    }
  };
  search(kAnyPodBucket);
  ForEachBucketOf(pod, search);
  // The order of labels is arbitrary, and must not influence decisions.
  std::sort(out.begin(), out.end(),
            [](const Selector* a, const Selector* b) { return a->serial_ < b->serial_; });
  return out;
}

std::shared_ptr<const DomainCounts> PodIndex::ByDomain(const Counts& counts,
                                                       const LabelIndex::Column& column,
                                                       const RowSet* eligible) {
  bool built = false;
  std::shared_ptr<const DomainCounts> out = counts->ByDomain(column, eligible, &built);
  if (!built) return out;
  recent_counts_.push_back(counts);
  if (recent_counts_.size() > kMaxRecentCounts) {
    if (const Counts oldest = recent_counts_.front().lock()) oldest->DropCaches();
    recent_counts_.pop_front();
  }
  return out;
}

}  // namespace skiff::scheduler
