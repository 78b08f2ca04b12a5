// The names and labels of nodes, interned by key. Node selectors and topology keys are evaluated
// against it as sets of rows. A key is indexed when a pod first refers to it.
//
// Threads: belongs to one loop.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "api/types.h"
#include "scheduler/row_set.h"

namespace skiff::scheduler {

using Labels = google::protobuf::Map<std::string, std::string>;

// The values of one label key. The nodes that share a value are a topology domain.
class LabelColumn {
 public:
  static constexpr int kNoDomain = -1;

  // `value` is null if the node lacks the label.
  void Set(NodeRow row, const std::string* value);
  // Marks the column as no longer maintained.
  void Retire() { ++version_; }

  // Changes whenever a node enters or leaves a domain.
  uint64_t version() const { return version_; }
  const RowSet& labelled() const { return labelled_; }
  int DomainOf(NodeRow row) const { return row < by_row_.size() ? by_row_[row] : kNoDomain; }
  const RowList& RowsOf(int domain) const { return domains_[domain].rows; }
  // Returns the number of domains that have a node in `rows`.
  size_t CountDomains(const RowSet& rows) const;

  // Adds the nodes that have this value.
  void AddRowsWith(const std::string& value, RowSet* rows) const;
  // Removes the nodes that do not meet the requirement. Its key is not examined.
  void Keep(const corev1::NodeSelectorRequirement& requirement, RowSet* rows) const;

 private:
  struct Domain {
    std::string value;
    RowList rows;  // Empty if the id is free.
  };

  std::vector<int> by_row_;
  std::vector<Domain> domains_;
  std::vector<int> free_ids_;
  absl::flat_hash_map<std::string, int> ids_;
  RowSet labelled_;
  size_t labelled_count_ = 0;
  uint64_t version_ = 0;
};

class LabelIndex {
 public:
  // A column is up to date until the next change of a node.
  using Column = std::shared_ptr<const LabelColumn>;

  // Returns true if the name or the labels of the row changed.
  bool Set(NodeRow row, const std::string& name, const Labels& labels);
  void Remove(NodeRow row);

  const RowSet& live() const { return live_; }
  const std::string& name(NodeRow row) const { return nodes_[row].name; }
  const Labels& labels(NodeRow row) const { return nodes_[row].labels; }

  Column Key(const std::string& key);
  // The column in which each node is a domain, with the node's name as its value.
  Column Names();

  // Removes the nodes that do not match, with the semantics of api::Matches and api::Selects.
  void KeepMatching(const corev1::NodeSelectorTerm& term, RowSet* rows);
  void KeepSelected(const corev1::PodSpec& pod, RowSet* rows);

 private:
  struct Node {
    std::string name;
    Labels labels;
  };

  const std::string* ValueOf(NodeRow row, const std::string& key) const;

  std::deque<Node> nodes_;
  RowSet live_;
  absl::flat_hash_map<std::string, std::shared_ptr<LabelColumn>> columns_;
  std::shared_ptr<LabelColumn> names_;
};

}  // namespace skiff::scheduler
