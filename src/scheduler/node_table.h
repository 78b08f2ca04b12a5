// Nodes as rows of flat arrays (architecture, decision 7). Resources, labels, taints and host ports
// are indexed so that a filter is an operation on sets of rows, 64 nodes at a time. No operation
// visits all pods.
//
//   NodeTable table;
//   table.SetNode(node);  table.AddPod(row, info);
//   Placement placement = table.Place(info, rng);
//   if (!placement.row) table.FindVictims(info, budgets, rng, nullptr, &placement);
//
// Threads: belongs to one loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "api/object.h"
#include "base/rng.h"
#include "client/node_features.h"
#include "scheduler/label_index.h"
#include "scheduler/node_score.h"
#include "scheduler/pod_index.h"
#include "scheduler/pod_info.h"
#include "scheduler/resource_ranking.h"
#include "scheduler/row_set.h"
#include "scheduler/threshold_column.h"
#include "scheduler/victims.h"

namespace skiff::scheduler {

class Budgets;
class PodVolumes;
class Topology;

// Where a pod goes, or why nowhere.
struct Placement {
  std::optional<NodeRow> row;
  // Reason -> number of nodes it excludes, in Kubernetes' words ("Insufficient cpu"). A node may
  // lack several resources.
  std::map<std::string, int> reasons;
  // The nodes that might take it if pods went from there.
  RowSet crowded;
  std::optional<Victims> victims;  // Who is to go for it.
  // Why nobody is: why the pod may not ask for it, or else what FindVictims says of the nodes.
  std::string ineligible;
  std::map<std::string, int> preemption;
  size_t pods_examined = 0;  // By FindVictims, as a measure of its work.
  // "0/3 nodes are available: 1 Insufficient cpu, 2 node(s) were unschedulable. no new claims to
  // deallocate, preemption: 0/3 nodes are available: 1 No preemption victims found for incoming
  // pod, 2 Preemption is not helpful for scheduling."
  std::string Message(size_t nodes) const;
};

// Why a node fails a filter, and whether the removal of pods could change that.
struct Rejection {
  const char* text;
  bool resolvable;
};

inline constexpr Rejection kPortsTaken = {
    "node(s) didn't have free ports for the requested pod ports", true};

// The nodes that have passed the filters so far.
struct Feasible {
  RowSet rows;
  Placement* failures = nullptr;  // Unless null, it receives the reasons and the crowded nodes.

  // Calls `narrow(&rows)`, which removes the nodes that fail for this reason.
  template <typename Narrow>
  void Filter(const Rejection& reason, Narrow narrow) {
    if (failures == nullptr) return narrow(&rows);
    RowSet rejected = rows;
    narrow(&rows);
    rejected.Drop(rows);
    if (rejected.empty()) return;
    failures->reasons[reason.text] += static_cast<int>(rejected.Count());
    if (reason.resolvable) failures->crowded.Add(rejected);
  }
};

class NodeTable {
 public:
  // Amounts above 0 by resource column, including one of "pods".
  using Demand = absl::InlinedVector<std::pair<size_t, int64_t>, 3>;
  // A pod on a node, with what preemption reads of it.
  struct Resident {
    const PodInfo* info;
    int32_t priority;
    bool nominated;  // The node is only reserved for it.
    int64_t start;   // StartSeconds(*info).
    Demand demand;
  };

  // Adds the node or takes over its new state. Pods stay accounted. Returns false if nothing
  // changed that scheduling depends on.
  bool SetNode(const corev1::Node& node);
  // Pods of a removed node are forgotten with it.
  void RemoveNode(const std::string& name);
  std::optional<NodeRow> Find(const std::string& name) const;
  const std::string& Name(NodeRow row) const { return labels_.name(row); }
  size_t size() const { return rows_.size(); }

  // Accounts a pod to a node. The info outlives its stay there; RemovePod takes the very same. The
  // pod's labels, affinity and deletion timestamp must not change meanwhile.
  void AddPod(NodeRow row, const PodInfo& pod, bool nominated = false);
  void RemovePod(NodeRow row, const PodInfo& pod);
  // Call when the status.startTime of an accounted pod has changed.
  void UpdateStartTime(NodeRow row, const PodInfo& pod);
  const std::vector<Resident>& pods(NodeRow row) const { return nodes_[row].pods; }

  // The node for a pod: of those that pass every filter, the one with the highest score; ties are
  // broken by `rng`. `topology`, unless null, is the pod's against this table. `first` is taken
  // before all others, if it passes. `volumes` is null for a pod without claims.
  Placement Place(const PodInfo& info, Rng& rng, Topology* topology = nullptr,
                  std::optional<NodeRow> first = std::nullopt, const PodVolumes* volumes = nullptr);
  // Removes from `feasible` the nodes that fail a filter. The arguments are those of Place.
  void Filter(const PodInfo& info, Topology* topology, const PodVolumes* volumes,
              Feasible* feasible);
  // Whom to remove for a pod that Place found no node for: sets `victims` of that placement, or
  // `preemption`. In the end the table and `topology` are as they were.
  void FindVictims(const PodInfo& info, const Budgets& budgets, Rng& rng, Topology* topology,
                   Placement* placement);

  // Returns what is not requested of each resource that the node has.
  std::map<std::string, int64_t> Free(NodeRow row) const;

  // For rules over several nodes.
  std::vector<NodeRow> rows() const;
  const RowSet& live() const { return labels_.live(); }
  const RowSet& with_nominated_pods() const { return with_nominated_; }
  const Labels& labels(NodeRow row) const { return labels_.labels(row); }
  LabelIndex& label_index() { return labels_; }
  PodIndex& pod_index() { return pod_index_; }
  // Removes the nodes that have a NoSchedule or NoExecute taint which the pod does not tolerate.
  void KeepTolerated(const corev1::PodSpec& pod, RowSet* rows) const;

 private:
  struct Taint {
    std::string key, value, effect;
    bool IsSoft() const { return effect == "PreferNoSchedule"; }
    auto operator<=>(const Taint&) const = default;
  };
  struct Column {
    std::string resource;
    std::string shortage;  // "Insufficient cpu"
    ThresholdColumn allocatable;
    ThresholdColumn free;
  };
  using Load = ResourceRanking::Load;
  struct Node {
    std::vector<Resident> pods;
    std::vector<Taint> taints;
    std::vector<HostPort> ports;
    Load capacity = {};
    Load load = {};
    int nominated = 0;
    client::NodeFeatureSet lacked;
  };
  class VictimSearch;

  // A pod without a request counts as a small one, so that such pods spread as well.
  static Load LoadOf(const PodInfo& pod);
  size_t ColumnOf(const std::string& resource);
  // Resources that no node has ever had are left out, and added to `missing`.
  Demand DemandOf(const PodInfo& pod, std::vector<std::string>* missing) const;
  bool SetTaints(NodeRow row, std::vector<Taint> taints);
  bool SetAllocatable(NodeRow row, const Amounts& amounts);
  bool SetLackedFeatures(NodeRow row, client::NodeFeatureSet lacked);
  // Adds to all sums what the pod takes, or (`sign` -1) subtracts it.
  void Use(NodeRow row, const Resident& pod, int sign);
  void Rank(NodeRow row);
  void FilterByNode(const corev1::PodSpec& spec, Feasible* feasible);
  void FilterByFeatures(const PodInfo& info, const PodVolumes* volumes, Feasible* feasible) const;
  void FilterByPorts(const PodInfo& info, Feasible* feasible) const;
  void FilterByResources(const PodInfo& info, Feasible* feasible);
  void ScoreSiblings(const PodInfo& info, Candidates* candidates);
  void ScoreAll(const PodInfo& info, Topology* topology, Candidates* candidates);

  absl::flat_hash_map<std::string, NodeRow> rows_;
  std::vector<NodeRow> free_rows_;
  std::vector<Node> nodes_;
  LabelIndex labels_;
  RowSet unschedulable_;
  RowSet with_nominated_;
  std::map<Taint, RowList> taints_;
  std::map<size_t, RowSet> lacking_;  // By the index of a node feature that some node lacks.
  std::map<HostPort, RowList> ports_;
  std::vector<Column> columns_;
  absl::flat_hash_map<std::string, size_t> column_ids_;
  ThresholdColumn lowest_priority_;  // Of the pods on each node.
  ResourceRanking ranking_;
  PodIndex pod_index_;
  absl::flat_hash_map<std::string, PodIndex::Counts> siblings_;  // By the uid of a controller.
};

}  // namespace skiff::scheduler
