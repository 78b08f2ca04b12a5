// Counters of pods per node and per topology domain. They are updated as pods come and go, and
// shared by all pods whose rules refer to the same pods and the same topology key.
//
// Threads: belongs to one loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "scheduler/label_index.h"
#include "scheduler/row_set.h"

namespace skiff::scheduler {

// The number of certain pods in each domain of one topology key.
class DomainCounts {
 public:
  // The domains that have one count, and all their nodes.
  struct Level {
    RowSet rows;
    size_t domains = 0;
  };

  // Only pods on `eligible` nodes are counted; null means all nodes.
  DomainCounts(LabelIndex::Column column, const RowSet* eligible,
               const absl::flat_hash_map<NodeRow, int>& by_row);

  // False once a node has entered or left a domain. The counts must then be rebuilt.
  bool IsCurrent() const { return version_ == column_->version(); }
  bool IsFor(const LabelIndex::Column& column, const RowSet* eligible) const;
  void Add(NodeRow row, int change);

  const LabelColumn& column() const { return *column_; }
  // Whether pods on this node are counted.
  bool Includes(NodeRow row) const {
    return (eligible_ ? *eligible_ : column_->labelled()).Contains(row);
  }
  // Returns the count of the node's domain, or 0 if the node has none.
  int At(NodeRow row) const;
  int total() const { return total_; }
  // By count, without the count 0.
  const std::map<int, Level>& levels() const { return levels_; }
  // The nodes whose domain has a count above 0.
  const RowSet& occupied() const { return occupied_; }

  // The rest requires `eligible`, and considers only domains that have an eligible node.
  size_t domains() const { return domains_; }
  // Returns the smallest count, or 0 if there is no domain.
  int Least() const;
  // Returns the smallest count if `change` were added to the domain of an included node.
  int LeastAfter(NodeRow row, int change) const;

 private:
  void Move(int domain, int from, int to);

  const LabelIndex::Column column_;
  const uint64_t version_;
  std::optional<RowSet> eligible_;
  size_t domains_ = 0;
  absl::flat_hash_map<int, int> counts_;  // By domain, without the count 0.
  std::map<int, Level> levels_;
  RowSet occupied_;
  int total_ = 0;
};

// The number of certain pods on each node, and the DomainCounts that are derived from it.
class PodCounts {
 public:
  void Add(NodeRow row, int change);
  bool empty() const { return by_row_.empty(); }

  // Returns the counts by domain, and sets `built` if they were not cached. The result is valid
  // until pods or nodes change. `eligible`, unless null, has only nodes with the column's label.
  std::shared_ptr<const DomainCounts> ByDomain(const LabelIndex::Column& column,
                                               const RowSet* eligible, bool* built);
  void DropCaches() { cached_.clear(); }

 private:
  absl::flat_hash_map<NodeRow, int> by_row_;
  std::vector<std::shared_ptr<DomainCounts>> cached_;
};

}  // namespace skiff::scheduler
