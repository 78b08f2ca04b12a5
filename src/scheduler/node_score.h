// Scores of the nodes that passed every filter. Each of Kubernetes' score plugins gives a node up
// to 100 points, times the plugin's weight; the node with the most gets the pod.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "scheduler/row_set.h"

namespace skiff::scheduler {

class DomainCounts;

constexpr int64_t kPoint = 100;  // One point, in what `score` counts.

// The weights of Kubernetes' default profile.
constexpr int kTaintWeight = 3;
constexpr int kNodeAffinityWeight = 2;
constexpr int kPodAffinityWeight = 2;
constexpr int kSpreadWeight = 2;

// The feasible nodes, partitioned into groups with equal scores. A plugin adds up an amount for
// each node and then calls AddShares. The resource score is left to ResourceRanking.
class Candidates {
 public:
  struct Group {
    RowList rows;
    double score = 0;
    double amount = 0;
  };

  // `rows` is not empty and outlives this object.
  explicit Candidates(const RowSet& rows) : rows_(rows) { groups_.push_back({rows.ToList()}); }

  const RowSet& rows() const { return rows_; }
  const std::vector<Group>& groups() const { return groups_; }

  void AddAmount(double amount);
  void AddAmount(const RowSet& rows, double amount);
  // Adds `factor` times the count of each node's domain.
  void AddAmount(const DomainCounts& counts, double factor);
  void SetAmount(const RowSet& rows, double amount);
  // Returns the smallest and the largest amount.
  std::pair<double, double> AmountRange() const;

  // Gives each node its part of `weight` times 100 points: all of them to the one with the largest
  // amount (none is below 0), in proportion to the others. A negative weight takes them away. The
  // amounts are reset to 0.
  void AddShares(int weight);

 private:
  // Replaces the amount of each of `rows` by `keep` times the amount plus `add`.
  void Update(const RowSet& rows, double keep, double add);

  const RowSet& rows_;
  std::vector<Group> groups_;
};

// PodTopologySpread: what one pod that is in a domain already speaks against it, where the pods may
// be in `domains` of them. Each domain also costs the constraint's maxSkew - 1.
double SpreadCostPerPod(size_t domains);

}  // namespace skiff::scheduler
