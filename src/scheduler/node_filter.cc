// Filters of NodeTable: which nodes a pod may run on.
#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "api/node_fit.h"
#include "scheduler/node_table.h"
#include "scheduler/topology.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {
namespace {

constexpr absl::string_view kUnschedulableTaint = "node.kubernetes.io/unschedulable";

// Empty also where a term names none, as any node may match that.
std::set<std::string> NamedNodes(const corev1::PodSpec& pod) {
  std::set<std::string> out;
  for (const corev1::NodeSelectorTerm& term :
       pod.affinity()
           .node_affinity()
           .required_during_scheduling_ignored_during_execution()
           .node_selector_terms()) {
    const auto& fields = term.match_fields();
    const auto names = std::find_if(fields.begin(), fields.end(), [](const auto& field) {
      return field.key() == "metadata.name" && field.operator_() == "In";
    });
    if (names == fields.end()) return {};
    out.insert(names->values().begin(), names->values().end());
  }
  return out;
}

}  // namespace

NodeTable::Constraints NodeTable::Compile(const PodInfo& info) const {
  const corev1::Pod& pod = *info.pod;
  Constraints out;
  out.info = &info;
  out.named = NamedNodes(pod.spec());
  out.load = LoadOf(info);
  out.tolerates_unschedulable = api::Tolerates(pod.spec(), kUnschedulableTaint, "", "NoSchedule");
  for (const Taint& taint : taint_table_) {
    const bool tolerated = api::Tolerates(pod.spec(), taint.key, taint.value, taint.effect);
    const bool soft = taint.effect == "PreferNoSchedule";
    out.taint_blocks.push_back(!soft && !tolerated);
    out.taint_dislikes.push_back(soft && !tolerated);
  }
  for (const auto& [resource, amount] : info.requests) {
    if (amount == 0) continue;
    const auto it = column_ids_.find(resource);
    const std::string reason = absl::StrCat("Insufficient ", resource);
    if (it == column_ids_.end()) {
      out.missing.push_back(reason);
    } else {
      out.requests.push_back({it->second, amount, reason});
    }
  }
  return out;
}

bool NodeTable::MatchesAffinity(const corev1::Pod& pod, NodeRow row) const {
  return api::Selects(pod.spec(), names_[row], labels_[row]);
}

bool NodeTable::IsTolerated(const corev1::Pod& pod, NodeRow row) const {
  return std::all_of(taints_[row].begin(), taints_[row].end(), [&](size_t id) {
    const Taint& taint = taint_table_[id];
    return taint.effect == "PreferNoSchedule" ||
           api::Tolerates(pod.spec(), taint.key, taint.value, taint.effect);
  });
}

// In the order of Kubernetes' plugins: NodeAffinity's names, NodeUnschedulable, TaintToleration,
// NodeAffinity.
const char* NodeTable::RejectByKind(const Constraints& constraints, NodeRow row) const {
  if (!constraints.named.empty() && !constraints.named.contains(names_[row])) {
    return "node(s) didn't satisfy plugin(s) [NodeAffinity]";
  }
  if (unschedulable_[row] && !constraints.tolerates_unschedulable) {
    return "node(s) were unschedulable";
  }
  if (std::any_of(taints_[row].begin(), taints_[row].end(),
                  [&](size_t id) { return constraints.taint_blocks[id]; })) {
    return "node(s) had untolerated taint(s)";
  }
  return MatchesAffinity(*constraints.info->pod, row)
             ? nullptr
             : "node(s) didn't match Pod's node affinity/selector";
}

bool NodeTable::RejectByPorts(const Constraints& constraints, NodeRow row,
                              Placement* placement) const {
  for (const HostPort& wanted : constraints.info->host_ports) {
    for (const HostPort& taken : ports_[row]) {
      if (!wanted.Conflicts(taken)) continue;
      ++placement->reasons["node(s) didn't have free ports for the requested pod ports"];
      placement->crowded.push_back(row);
      return true;
    }
  }
  return false;
}

// Names everything that is short.
bool NodeTable::RejectByRoom(const Constraints& constraints, NodeRow row, Placement* placement,
                             int32_t without_below) const {
  const auto used = [&](size_t column) {
    int64_t sum = columns_[column].used[row];
    if (without_below == kLowest) return sum;
    for (const auto& [priority, share] : shares_[row]) {
      if (priority >= without_below) break;
      if (column < share.used.size()) sum -= share.used[column];
    }
    return sum;
  };
  bool rejected = false;
  bool resolvable = constraints.missing.empty();
  if (const auto pods = column_ids_.find("pods"); pods != column_ids_.end()) {
    if (used(pods->second) + 1 > columns_[pods->second].allocatable[row]) {
      ++placement->reasons["Too many pods"];
      rejected = true;
    }
  }
  for (const std::string& reason : constraints.missing) {
    ++placement->reasons[reason];
    rejected = true;
  }
  for (const Constraints::Request& request : constraints.requests) {
    const int64_t allocatable = columns_[request.column].allocatable[row];
    if (request.amount <= allocatable - used(request.column)) continue;
    ++placement->reasons[request.reason];
    rejected = true;
    if (request.amount > allocatable) resolvable = false;  // More than the empty node has.
  }
  if (rejected && resolvable) placement->crowded.push_back(row);
  return rejected;
}

// In the order of Kubernetes' plugins: NodePorts, NodeResourcesFit, PodTopologySpread,
// InterPodAffinity.
bool NodeTable::RejectByPods(const Constraints& constraints, Topology* topology, NodeRow row,
                             Placement* placement) const {
  if (RejectByPorts(constraints, row, placement)) return true;
  if (RejectByRoom(constraints, row, placement)) return true;
  const Topology::Reason* reason = topology == nullptr ? nullptr : topology->Reject(row);
  if (reason == nullptr) return false;
  ++placement->reasons[reason->text];
  if (reason->resolvable) placement->crowded.push_back(row);
  return true;
}

bool NodeTable::Reject(const Constraints& constraints, Topology* topology, NodeRow row,
                       Placement* placement) const {
  const char* reason = RejectByKind(constraints, row);
  if (reason == nullptr && constraints.volumes != nullptr) {
    reason = constraints.volumes->Reject({names_[row], labels_[row]});
  }
  if (reason != nullptr) {
    ++placement->reasons[reason];
    return true;
  }
  return RejectByPods(constraints, topology, row, placement);
}

int NodeTable::PreferredAffinity(const corev1::PodSpec& spec, NodeRow row) const {
  int sum = 0;
  for (const auto& term :
       spec.affinity().node_affinity().preferred_during_scheduling_ignored_during_execution()) {
    if (api::Matches(term.preference(), names_[row], labels_[row])) sum += term.weight();
  }
  return sum;
}

Placement NodeTable::Place(const PodInfo& info, Rng& rng, Topology* topology,
                           std::optional<NodeRow> first, const PodVolumes* volumes) const {
  Constraints constraints = Compile(info);
  constraints.volumes = volumes;
  if (Placement trial; first && !Reject(constraints, topology, *first, &trial)) {
    trial.row = first;
    return trial;
  }
  Placement placement;
  Candidates candidates;
  candidates.reserve(live_);
  for (NodeRow row = 0; row < names_.size(); ++row) {
    if (names_[row].empty() || Reject(constraints, topology, row, &placement)) continue;
    candidates.push_back({row});
  }
  if (candidates.size() > 1) ScoreAll(constraints, topology, &candidates);
  int64_t best = std::numeric_limits<int64_t>::min();
  uint64_t ties = 0;
  for (const Candidate& each : candidates) {
    if (each.score > best) {
      best = each.score;
      placement.row = each.row;
      ties = 1;
    } else if (each.score == best && rng.Below(++ties) == 0) {
      placement.row = each.row;  // Each of the equals with the same chance.
    }
  }
  return placement;
}

}  // namespace skiff::scheduler
