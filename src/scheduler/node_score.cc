#include "scheduler/node_score.h"

#include <algorithm>
#include <cmath>

#include "api/node_fit.h"
#include "scheduler/domain_counts.h"
#include "scheduler/node_table.h"
#include "scheduler/topology.h"

namespace skiff::scheduler {

void Candidates::Update(const RowSet& rows, double keep, double add) {
  const size_t count = groups_.size();
  for (size_t i = 0; i < count; ++i) {
    RowList& outside = groups_[i].rows;
    uint64_t any_inside = 0;
    uint64_t any_outside = 0;
    for (const RowBlock& block : outside) {
      any_inside |= block.bits & rows.bits(block.index);
      any_outside |= block.bits & ~rows.bits(block.index);
    }
    if (any_inside == 0) continue;
    const double amount = groups_[i].amount * keep + add;
    if (any_outside == 0) {
      groups_[i].amount = amount;
      continue;
    }
    RowList inside(outside.size());
    size_t inside_size = 0;
    size_t outside_size = 0;
    for (const RowBlock block : outside) {
      const uint64_t bits = block.bits & rows.bits(block.index);
      inside[inside_size] = {block.index, bits};
      inside_size += bits != 0 ? 1 : 0;
      outside[outside_size] = {block.index, block.bits ^ bits};
      outside_size += bits != block.bits ? 1 : 0;
    }
    inside.resize(inside_size);
    outside.resize(outside_size);
    groups_.push_back({std::move(inside), groups_[i].score, amount});
  }
}

void Candidates::AddAmount(double amount) {
  for (Group& group : groups_) group.amount += amount;
}

void Candidates::AddAmount(const RowSet& rows, double amount) { Update(rows, 1, amount); }

void Candidates::AddAmount(const DomainCounts& counts, double factor) {
  for (const auto& [count, level] : counts.levels()) Update(level.rows, 1, factor * count);
}

void Candidates::SetAmount(const RowSet& rows, double amount) { Update(rows, 0, amount); }

std::pair<double, double> Candidates::AmountRange() const {
  const auto [least, most] =
      std::minmax_element(groups_.begin(), groups_.end(),
                          [](const Group& a, const Group& b) { return a.amount < b.amount; });
  return {least->amount, most->amount};
}

void Candidates::AddShares(int weight) {
  const double most = AmountRange().second;
  for (Group& group : groups_) {
    if (most > 0) group.score += std::round(group.amount / most * 100 * kPoint) * weight;
    group.amount = 0;
  }
}

double SpreadCostPerPod(size_t domains) { return std::log(domains + 2); }

// What Kubernetes asks for by default: the pods of one controller apart, by node and by zone.
void NodeTable::ScoreSiblings(const PodInfo& info, Candidates* candidates) {
  constexpr int kNodeSkew = 3;
  constexpr int kZoneSkew = 5;
  static const std::string kZone = "topology.kubernetes.io/zone";
  const auto siblings = siblings_.find(info.controller);
  if (siblings == siblings_.end()) return;
  const LabelIndex::Column zones = labels_.Key(kZone);
  candidates->AddAmount(kNodeSkew - 1);
  candidates->AddAmount(zones->labelled(), kZoneSkew - 1);
  for (const LabelIndex::Column& column : {zones, labels_.Names()}) {
    candidates->AddAmount(*pod_index_.ByDomain(siblings->second, column),
                          SpreadCostPerPod(column->CountDomains(candidates->rows())));
  }
  candidates->AddShares(-kSpreadWeight);
}

void NodeTable::ScoreAll(const PodInfo& info, Topology* topology, Candidates* candidates) {
  const corev1::PodSpec& spec = info.pod->spec();
  for (const auto& [taint, rows] : taints_) {
    if (!taint.IsSoft() || api::Tolerates(spec, taint.key, taint.value, taint.effect)) continue;
    RowSet tainted;
    tainted.Add(rows);
    candidates->AddAmount(tainted, 1);
  }
  candidates->AddShares(-kTaintWeight);
  for (const auto& term :
       spec.affinity().node_affinity().preferred_during_scheduling_ignored_during_execution()) {
    RowSet matching = candidates->rows();
    labels_.KeepMatching(term.preference(), &matching);
    candidates->AddAmount(matching, term.weight());
  }
  candidates->AddShares(kNodeAffinityWeight);
  if (spec.topology_spread_constraints().empty() && info.strategy == Strategy::kSpread) {
    ScoreSiblings(info, candidates);
  }
  if (topology != nullptr) topology->Score(candidates);
}

}  // namespace skiff::scheduler
