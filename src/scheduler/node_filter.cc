// Filters of NodeTable: which nodes a pod may run on.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/node_fit.h"
#include "scheduler/node_table.h"
#include "scheduler/topology.h"
#include "scheduler/volume_binding.h"

namespace skiff::scheduler {
namespace {

constexpr absl::string_view kUnschedulableTaint = "node.kubernetes.io/unschedulable";

// The nodes that the pod's affinity names, as that of a DaemonSet's pod does.
// Empty also where a term names none, as any node may match that.
std::vector<std::string> NamedNodes(const corev1::PodSpec& pod) {
  std::vector<std::string> out;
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
    out.insert(out.end(), names->values().begin(), names->values().end());
  }
  return out;
}

}  // namespace

void NodeTable::KeepTolerated(const corev1::PodSpec& pod, RowSet* rows) const {
  for (const auto& [taint, tainted] : taints_) {
    if (!taint.IsSoft() && !api::Tolerates(pod, taint.key, taint.value, taint.effect)) {
      rows->Drop(tainted);
    }
  }
}

// In the order of Kubernetes' plugins: NodeAffinity's names, NodeUnschedulable, TaintToleration,
// NodeAffinity.
void NodeTable::FilterByNode(const corev1::PodSpec& spec, Feasible* feasible) {
  if (const std::vector<std::string> names = NamedNodes(spec); !names.empty()) {
    RowSet named;
    for (const std::string& name : names) {
      if (const auto row = Find(name)) named.Set(*row, true);
    }
    feasible->Filter({"node(s) didn't satisfy plugin(s) [NodeAffinity]", false},
                     [&](RowSet* rows) { rows->Keep(named); });
  }
  if (!api::Tolerates(spec, kUnschedulableTaint, "", "NoSchedule")) {
    feasible->Filter({"node(s) were unschedulable", false},
                     [&](RowSet* rows) { rows->Drop(unschedulable_); });
  }
  feasible->Filter({"node(s) had untolerated taint(s)", false},
                   [&](RowSet* rows) { KeepTolerated(spec, rows); });
  feasible->Filter({"node(s) didn't match Pod's node affinity/selector", false},
                   [&](RowSet* rows) { labels_.KeepSelected(spec, rows); });
}

void NodeTable::FilterByFeatures(const PodInfo& info, const PodVolumes* volumes,
                                 Feasible* feasible) const {
  if (lacking_.empty()) return;
  const client::NodeFeatureSet needed =
      volumes != nullptr ? volumes->needed_features() : client::FeaturesNeededBy(*info.pod);
  for (const auto& lacking : lacking_) {
    if (!needed[lacking.first]) continue;
    const client::NodeFeature& feature = client::NodeFeatures()[lacking.first];
    const std::string reason = absl::StrCat("node(s) didn't declare the feature ", feature.name,
                                            " (a newer Skiff is needed for ", feature.request, ")");
    feasible->Filter({reason.c_str(), false}, [&](RowSet* rows) { rows->Drop(lacking.second); });
  }
}

void NodeTable::FilterByPorts(const PodInfo& info, Feasible* feasible) const {
  for (const HostPort& wanted : info.host_ports) {
    feasible->Filter(kPortsTaken, [&](RowSet* rows) {
      for (auto taken = ports_.lower_bound({wanted.protocol, wanted.port, ""});
           taken != ports_.end() && taken->first.port == wanted.port; ++taken) {
        if (wanted.Conflicts(taken->first)) rows->Drop(taken->second);
      }
    });
  }
}

// Names everything that is short.
void NodeTable::FilterByResources(const PodInfo& info, Feasible* feasible) {
  std::vector<std::string> missing;
  const Demand demand = DemandOf(info, &missing);
  Placement* failures = feasible->failures;
  const RowSet before = failures == nullptr ? RowSet() : feasible->rows;
  for (const auto& [column, amount] : demand) {
    columns_[column].free.KeepAtLeast(amount, &feasible->rows);
  }
  if (!missing.empty()) feasible->rows = RowSet();
  if (failures == nullptr || before.empty()) return;
  const size_t total = before.Count();
  for (const std::string& resource : missing) {
    failures->reasons[absl::StrCat("Insufficient ", resource)] += static_cast<int>(total);
  }
  RowSet crowded = before;
  crowded.Drop(feasible->rows);
  for (const auto& [id, amount] : demand) {
    Column& column = columns_[id];
    RowSet enough = before;
    column.free.KeepAtLeast(amount, &enough);
    const size_t lacking = total - enough.Count();
    if (lacking > 0) failures->reasons[column.shortage] += static_cast<int>(lacking);
    // No eviction helps if the pod requests more than the empty node has.
    if (column.resource != "pods") column.allocatable.KeepAtLeast(amount, &crowded);
  }
  if (missing.empty()) failures->crowded.Add(crowded);
}

// After the node's own properties, in the order of Kubernetes' plugins: NodePorts,
// NodeResourcesFit, PodTopologySpread, InterPodAffinity.
void NodeTable::Filter(const PodInfo& info, Topology* topology, const PodVolumes* volumes,
                       Feasible* feasible) {
  FilterByNode(info.pod->spec(), feasible);
  FilterByFeatures(info, volumes, feasible);
  if (volumes != nullptr) {
    feasible->rows.ForEach([&](NodeRow row) {
      const char* reason = volumes->Reject({Name(row), labels(row)});
      if (reason == nullptr) return;
      feasible->rows.Set(row, false);
      if (feasible->failures != nullptr) ++feasible->failures->reasons[reason];
    });
  }
  FilterByPorts(info, feasible);
  FilterByResources(info, feasible);
  if (topology != nullptr) topology->Filter(feasible);
}

Placement NodeTable::Place(const PodInfo& info, Rng& rng, Topology* topology,
                           std::optional<NodeRow> first, const PodVolumes* volumes) {
  Placement placement;
  if (first) {
    Feasible trial;
    trial.rows.Set(*first, true);
    Filter(info, topology, volumes, &trial);
    if (!trial.rows.empty()) {
      placement.row = first;
      return placement;
    }
  }
  Feasible feasible{live()};
  Filter(info, topology, volumes, &feasible);
  if (feasible.rows.empty()) {
    // Counting the reasons costs more than filtering, so only a failed attempt does it.
    feasible = {live(), &placement};
    Filter(info, topology, volumes, &feasible);
    return placement;
  }
  Candidates candidates(feasible.rows);
  ScoreAll(info, topology, &candidates);
  placement.row = ranking_.Best(candidates, LoadOf(info), info.strategy, rng);
  return placement;
}

}  // namespace skiff::scheduler
