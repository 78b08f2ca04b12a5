// Rules about neighbours: pod affinity and anti-affinity (those of the pod, and those of the pods
// that are there already), and topology spread constraints. What is required or forbids decides
// where the pod may be; what is preferred, which of these nodes is best.
//
//   Topology topology(pod, &table);
//   placement = table.Place(info, rng, &topology);
//
// It only looks up counters that the table maintains, so it is cheap to construct.
//
// Threads: belongs to the table's loop, and is good until nodes or pods change.
#pragma once

#include <memory>
#include <vector>

#include "scheduler/domain_counts.h"
#include "scheduler/node_score.h"
#include "scheduler/node_table.h"
#include "scheduler/pod_index.h"

namespace skiff::scheduler {

class Topology {
 public:
  // Both outlive it.
  Topology(const corev1::Pod& pod, NodeTable* table);

  // Whether a rule of the pod or of a placed pod decides where the pod may be.
  bool restricts() const {
    return !spreads_.empty() || !affinity_.empty() || !anti_affinity_.empty() ||
           !repelling_.empty() || rejected_for_nominated_;
  }

  // Removes the nodes that violate a rule.
  void Filter(Feasible* feasible);
  // Adds to the scores of nodes that passed.
  void Score(Candidates* candidates);

  // Makes Reject assume that a pod has come to a node (`change` 1) or left it (-1). All assumptions
  // between two calls of ClearAssumptions concern one node, and only that node may be checked.
  void Assume(const corev1::Pod& other, NodeRow row, int change);
  void ClearAssumptions();
  // Checks one node. Returns null if it passes.
  const Rejection* Reject(NodeRow row);

 private:
  struct Rule {
    PodIndex::SelectorPtr selector;  // Null if it counts no pod.
    std::shared_ptr<const DomainCounts> counts;
    int assumed = 0;  // Added to the count of the node that is checked.
  };
  struct Spread {
    Rule rule;
    int max_skew = 0;
    int self = 0;          // 1 if it counts the pod itself.
    bool too_few = false;  // There are fewer domains than minDomains.
  };
  struct Pull {
    std::shared_ptr<const DomainCounts> counts;
    int weight;
  };

  std::vector<Spread> CompileSpread(bool forbids) const;
  Rule CompileTerm(PodMatcher::Terms terms, const std::string& key) const;
  void CompileRulesOfOthers();
  // Whether no pod matches the affinity terms yet, and the pod itself does.
  bool IsFirstOfGroup() const;
  const Rejection* Judge(NodeRow row) const;
  void ScoreAffinity(Candidates* candidates) const;
  void ScoreSpread(Candidates* candidates) const;

  const corev1::Pod& pod_;
  NodeTable& table_;
  PodIndex& index_;
  std::vector<Spread> spreads_;
  std::vector<Rule> affinity_;  // Each counts the pods that match all the terms.
  std::vector<Rule> anti_affinity_;
  // The placed pods whose required anti-affinity matches the pod.
  std::vector<std::shared_ptr<const DomainCounts>> repelling_;
  int assumed_repelling_ = 0;
  std::vector<Pull> pulls_;  // The placed pods whose other terms match the pod.
  bool rejected_for_nominated_ = false;
};

}  // namespace skiff::scheduler
