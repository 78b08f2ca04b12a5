// An index of placed pods and of the selectors in affinity and spread rules, in both directions: it
// counts the pods that a selector matches, and finds the rules of placed pods that match a new pod.
// Neither query visits all pods.
//
// Pods and selectors meet in buckets. A pod is in the bucket of each of its labels and in that of
// its namespace. A selector is in the least crowded buckets that cover all pods it can match.
//
// Threads: belongs to one loop.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "scheduler/domain_counts.h"
#include "scheduler/pod_info.h"
#include "scheduler/pod_matcher.h"

namespace skiff::scheduler {

class PodIndex {
 public:
  using Counts = std::shared_ptr<PodCounts>;
  // The weight that stands for a required anti-affinity term in Selector::owners.
  static constexpr int kForbids = 0;

  struct Selector {
    explicit Selector(PodMatcher compiled) : matcher(std::move(compiled)) {}

    const PodMatcher matcher;
    // The placed pods that have a term with this selector, by topology key and signed weight.
    std::map<std::pair<std::string, int>, Counts> owners;

   private:
    friend class PodIndex;
    std::string signature_;
    uint64_t serial_ = 0;
    std::vector<uint64_t> buckets_;
    Counts members_;  // Null unless cached.
    bool recent_ = false;
  };
  using SelectorPtr = std::shared_ptr<Selector>;
  using Selectors = absl::InlinedVector<Selector*, 4>;

  // The labels, affinity and deletion timestamp of the pod must not change between the two calls.
  void Add(const PodInfo& pod, NodeRow row);
  void Remove(const PodInfo& pod, NodeRow row);

  // Returns true if the labels changed.
  bool SetNamespace(const std::string& name, const Labels& labels);
  void RemoveNamespace(const std::string& name);

  // Returns the shared selector of a rule.
  SelectorPtr Select(PodMatcher::Terms terms, const corev1::Pod& owner);
  SelectorPtr Select(const corev1::TopologySpreadConstraint& constraint, const corev1::Pod& owner);
  bool Matches(const Selector& selector, const corev1::Pod& pod) const {
    return selector.matcher.Matches(pod, namespaces_);
  }
  // Counts the placed pods that the selector matches. Call it directly after Select.
  const Counts& Members(Selector* selector);
  // Returns the selectors that match the pod, oldest first. They are valid until the next Select.
  Selectors Matching(const corev1::Pod& pod) const;
  bool has_owners() const { return owned_terms_ > 0; }

  // As PodCounts::ByDomain, and bounds the memory of all cached results.
  std::shared_ptr<const DomainCounts> ByDomain(const Counts& counts,
                                               const LabelIndex::Column& column,
                                               const RowSet* eligible = nullptr);

 private:
  using PodRows = absl::flat_hash_map<const PodInfo*, NodeRow>;
  struct Bucket {
    PodRows pods;
    std::vector<Selector*> selectors;
  };

  template <typename Rule>
  SelectorPtr Intern(const Rule& rule, const corev1::Pod& owner);
  void EvictOldest();
  std::vector<uint64_t> ChooseBuckets(const PodMatcher& matcher) const;
  void Count(const PodInfo& pod, NodeRow row, int change);
  void CountOwner(const corev1::PodAffinityTerm& term, int weight, const corev1::Pod& pod,
                  NodeRow row, int change);

  Namespaces namespaces_;
  PodRows pods_;
  // Filled from the first selector on, so that clusters without such rules do not pay for it. Keys
  // are hashes; a collision only adds candidates, which are all checked.
  absl::flat_hash_map<uint64_t, Bucket> buckets_;
  bool uses_buckets_ = false;
  absl::flat_hash_map<std::string, SelectorPtr> selectors_;  // By signature.
  std::deque<SelectorPtr> recent_;
  std::deque<std::weak_ptr<PodCounts>> recent_counts_;
  std::string signature_;  // A buffer.
  uint64_t next_serial_ = 0;
  int64_t owned_terms_ = 0;
};

}  // namespace skiff::scheduler
