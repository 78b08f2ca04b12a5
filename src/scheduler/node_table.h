// Nodes as rows of flat arrays (architecture, decision 7). Each resource name is a column pair
// (allocatable, used); each taint and each node's labels are interned once, so that filtering a pod
// over all nodes is a tight loop over integers.
//
//   NodeTable table;
//   table.SetNode(node);  table.AddPod(row, info);
//   Placement placement = table.Place(info, rng);
//   if (!placement.row) table.FindVictims(info, budgets, rng, nullptr, &placement);
//
// Threads: belongs to one loop.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "api/object.h"
#include "base/rng.h"
#include "scheduler/node_score.h"
#include "scheduler/pod_info.h"
#include "scheduler/victims.h"

namespace skiff::scheduler {

using NodeRow = size_t;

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
  std::vector<NodeRow> crowded;
  std::optional<Victims> victims;  // Who is to go for it.
  // Why nobody is: why the pod may not ask for it, or else what FindVictims says of the nodes.
  std::string ineligible;
  std::map<std::string, int> preemption;
  // "0/3 nodes are available: 1 Insufficient cpu, 2 node(s) were unschedulable. no new claims to
  // deallocate, preemption: 0/3 nodes are available: 1 No preemption victims found for incoming
  // pod, 2 Preemption is not helpful for scheduling."
  std::string Message(size_t nodes) const;
};

class NodeTable {
 public:
  // Adds the node or takes over its new state. Pods stay accounted.
  void SetNode(const corev1::Node& node);
  // Pods of a removed node are forgotten with it.
  void RemoveNode(const std::string& name);
  std::optional<NodeRow> Find(const std::string& name) const;
  const std::string& Name(NodeRow row) const { return names_[row]; }
  size_t size() const { return live_; }

  // Accounts a pod to a node. The info outlives its stay there; RemovePod takes the very same.
  void AddPod(NodeRow row, const PodInfo& pod);
  void RemovePod(NodeRow row, const PodInfo& pod);
  const std::vector<const PodInfo*>& pods(NodeRow row) const { return pods_[row]; }

  // The node for a pod: of those that pass every filter, the one with the highest score; ties are
  // broken by `rng`. `topology`, unless null, is the pod's against this table. `first` is taken
  // before all others, if it passes. `volumes` is null for a pod without claims.
  Placement Place(const PodInfo& info, Rng& rng, Topology* topology = nullptr,
                  std::optional<NodeRow> first = std::nullopt,
                  const PodVolumes* volumes = nullptr) const;
  // Whom to remove for a pod that Place found no node for: sets `victims` of that placement, or
  // `preemption`. In the end the table and `topology` are as they were.
  void FindVictims(const PodInfo& info, const Budgets& budgets, Rng& rng, Topology* topology,
                   Placement* placement);

  // For rules over several nodes. Rows in use; a row's labels; whether the pod's node selector and
  // required node affinity match it; whether the pod tolerates what of its taints keeps pods away.
  std::vector<NodeRow> rows() const;
  const google::protobuf::Map<std::string, std::string>& labels(NodeRow row) const {
    return labels_[row];
  }
  bool MatchesAffinity(const corev1::Pod& pod, NodeRow row) const;
  bool IsTolerated(const corev1::Pod& pod, NodeRow row) const;

 private:
  struct Taint {
    std::string key, value, effect;
    bool operator==(const Taint&) const = default;
  };
  struct Column {
    std::vector<int64_t> allocatable;
    std::vector<int64_t> used;
  };
  // What scores count: cpu in thousandths and bytes of memory. A pod without a request counts as a
  // small one, so that such pods spread as well.
  using Load = std::array<int64_t, 2>;
  static Load LoadOf(const PodInfo& pod);

  // What the pods of one priority use of a node, by column.
  struct Share {
    int pods = 0;
    std::vector<int64_t> used;
  };
  static constexpr int32_t kLowest = std::numeric_limits<int32_t>::min();  // Of all priorities.

  struct Constraints;  // A pod's, compiled against this table.

  size_t ColumnOf(const std::string& resource);
  size_t TaintId(Taint taint);
  // Adds to all sums what the pod takes, or (`sign` -1) subtracts it.
  void Use(NodeRow row, const PodInfo& pod, int sign);
  Constraints Compile(const PodInfo& info) const;
  // Null if the node passes; else the first reason.
  const char* RejectByKind(const Constraints& constraints, NodeRow row) const;
  // The others note why the node does not pass, and whether it is `crowded`. RejectByRoom can leave
  // pods below a priority out of account.
  bool RejectByPorts(const Constraints& constraints, NodeRow row, Placement* placement) const;
  bool RejectByRoom(const Constraints& constraints, NodeRow row, Placement* placement,
                    int32_t without_below = kLowest) const;
  // All that depends on the pods that are there.
  bool RejectByPods(const Constraints& constraints, Topology* topology, NodeRow row,
                    Placement* placement) const;
  bool Reject(const Constraints& constraints, Topology* topology, NodeRow row,
              Placement* placement) const;
  std::optional<Victims> VictimsOn(NodeRow row, const Constraints& constraints,
                                   const Budgets& budgets, Topology* topology, Placement* failures);
  // The sum of the weights of the preferred node affinity terms that match it.
  int PreferredAffinity(const corev1::PodSpec& spec, NodeRow row) const;
  int64_t ScoreRoom(const Constraints& constraints, NodeRow row) const;
  void ScoreSiblings(const PodInfo& info, Candidates* candidates) const;
  void ScoreAll(const Constraints& constraints, const Topology* topology,
                Candidates* candidates) const;

  std::vector<std::string> names_;  // Empty: a free row.
  std::vector<bool> unschedulable_;
  std::vector<std::vector<size_t>> taints_;  // Ids, by row.
  std::vector<google::protobuf::Map<std::string, std::string>> labels_;
  std::vector<std::vector<HostPort>> ports_;
  std::vector<std::vector<const PodInfo*>> pods_;
  std::vector<std::map<int32_t, Share>> shares_;  // By priority.
  std::vector<size_t> zones_;                     // Ids, by row; 0: it has no such label.
  absl::flat_hash_map<std::string, size_t> zone_ids_;
  // By the uid of a controller: how many of its pods each row has.
  absl::flat_hash_map<std::string, absl::flat_hash_map<NodeRow, int>> siblings_;
  std::vector<Load> loads_;  // By row.
  std::vector<Column> columns_;
  absl::flat_hash_map<std::string, size_t> column_ids_;
  std::vector<Taint> taint_table_;
  absl::flat_hash_map<std::string, NodeRow> rows_;
  std::vector<NodeRow> free_rows_;
  size_t live_ = 0;
};

struct NodeTable::Constraints {
  const PodInfo* info = nullptr;
  const PodVolumes* volumes = nullptr;
  // The nodes that the pod's affinity names, as that of a DaemonSet's pod does; empty: any.
  std::set<std::string> named;
  Load load = {};
  bool tolerates_unschedulable = false;
  std::vector<bool> taint_blocks;    // By taint id: NoSchedule or NoExecute, not tolerated.
  std::vector<bool> taint_dislikes;  // By taint id: PreferNoSchedule, not tolerated.
  struct Request {
    size_t column;
    int64_t amount;
    std::string reason;
  };
  std::vector<Request> requests;
  std::vector<std::string> missing;  // Requested, but no node has ever had it.
};

}  // namespace skiff::scheduler
