#include "scheduler/topology.h"

#include <algorithm>

namespace skiff::scheduler {
namespace {

using Terms = google::protobuf::RepeatedPtrField<corev1::PodAffinityTerm>;

constexpr Rejection kUnlabelled = {
    "node(s) didn't match pod topology spread constraints (missing required label)", false};
constexpr Rejection kUneven = {"node(s) didn't match pod topology spread constraints", true};
constexpr Rejection kFriendless = {"node(s) didn't match pod affinity rules", false};
constexpr Rejection kFoes = {"node(s) didn't match pod anti-affinity rules", true};
constexpr Rejection kRepelled = {"node(s) didn't satisfy existing pods anti-affinity rules", true};

const Terms& Affinity(const corev1::Pod& pod) {
  return pod.spec().affinity().pod_affinity().required_during_scheduling_ignored_during_execution();
}

const Terms& AntiAffinity(const corev1::Pod& pod) {
  return pod.spec()
      .affinity()
      .pod_anti_affinity()
      .required_during_scheduling_ignored_during_execution();
}

bool Forbids(const corev1::TopologySpreadConstraint& constraint) {
  return constraint.when_unsatisfiable() != "ScheduleAnyway";
}

}  // namespace

Topology::Topology(const corev1::Pod& pod, NodeTable* table)
    : pod_(pod), table_(*table), index_(table->pod_index()), spreads_(CompileSpread(true)) {
  const Terms& affinity = Affinity(pod);
  const PodMatcher::Terms all(affinity.data(), affinity.size());
  for (const auto& term : affinity) affinity_.push_back(CompileTerm(all, term.topology_key()));
  for (const auto& term : AntiAffinity(pod)) {
    anti_affinity_.push_back(CompileTerm({&term}, term.topology_key()));
  }
  CompileRulesOfOthers();
}

// Pods count on the nodes that have all the keys, and that the pod could be on (nodeAffinityPolicy,
// nodeTaintsPolicy).
std::vector<Topology::Spread> Topology::CompileSpread(bool forbids) const {
  std::vector<Spread> out;
  const auto& constraints = pod_.spec().topology_spread_constraints();
  if (std::none_of(constraints.begin(), constraints.end(),
                   [forbids](const auto& each) { return Forbids(each) == forbids; })) {
    return out;
  }
  LabelIndex& labels = table_.label_index();
  RowSet with_all_keys = table_.live();
  for (const auto& each : constraints) {
    if (Forbids(each) == forbids) with_all_keys.Keep(labels.Key(each.topology_key())->labelled());
  }
  for (const auto& each : constraints) {
    if (Forbids(each) != forbids) continue;
    RowSet eligible = with_all_keys;
    if (each.node_affinity_policy() != "Ignore") labels.KeepSelected(pod_.spec(), &eligible);
    if (each.node_taints_policy() == "Honor") table_.KeepTolerated(pod_.spec(), &eligible);
    Spread& spread = out.emplace_back();
    Rule& rule = spread.rule;
    rule.selector = index_.Select(each, pod_);
    spread.self = index_.Matches(*rule.selector, pod_) ? 1 : 0;
    // An empty one counts nobody, though it matches everybody.
    if (rule.selector->matcher.clauses()[0].labels.empty()) rule.selector = nullptr;
    rule.counts = index_.ByDomain(rule.selector == nullptr ? std::make_shared<PodCounts>()
                                                           : index_.Members(rule.selector.get()),
                                  labels.Key(each.topology_key()), &eligible);
    spread.max_skew = each.max_skew();
    spread.too_few = static_cast<int>(rule.counts->domains()) < each.min_domains();
  }
  return out;
}

Topology::Rule Topology::CompileTerm(PodMatcher::Terms terms, const std::string& key) const {
  Rule rule;
  rule.selector = index_.Select(terms, pod_);
  rule.counts = index_.ByDomain(index_.Members(rule.selector.get()), table_.label_index().Key(key));
  return rule;
}

void Topology::CompileRulesOfOthers() {
  if (!index_.has_owners()) return;
  for (const PodIndex::Selector* selector : index_.Matching(pod_)) {
    for (const auto& [term, owners] : selector->owners) {
      const auto& [key, weight] = term;
      auto counts = index_.ByDomain(owners, table_.label_index().Key(key));
      if (weight == PodIndex::kForbids) {
        repelling_.push_back(std::move(counts));
      } else {
        pulls_.push_back({std::move(counts), weight});
      }
    }
  }
}

// The first of a group that wants to be together may be anywhere.
bool Topology::IsFirstOfGroup() const {
  return !affinity_.empty() &&
         std::all_of(affinity_.begin(), affinity_.end(),
                     [](const Rule& rule) { return rule.counts->total() + rule.assumed == 0; }) &&
         index_.Matches(*affinity_[0].selector, pod_);
}

void Topology::Filter(Feasible* feasible) {
  for (const Spread& spread : spreads_) {
    const DomainCounts& counts = *spread.rule.counts;
    feasible->Filter(kUnlabelled, [&](RowSet* rows) { rows->Keep(counts.column().labelled()); });
    const int64_t most =
        int64_t{spread.max_skew} - spread.self + (spread.too_few ? 0 : counts.Least());
    feasible->Filter(kUneven, [&](RowSet* rows) {
      for (const auto& [count, level] : counts.levels()) {
        if (count > most) rows->Drop(level.rows);
      }
    });
  }
  const bool is_first = IsFirstOfGroup();
  for (const Rule& rule : affinity_) {
    feasible->Filter(kFriendless, [&](RowSet* rows) {
      rows->Keep(is_first ? rule.counts->column().labelled() : rule.counts->occupied());
    });
  }
  for (const Rule& rule : anti_affinity_) {
    feasible->Filter(kFoes, [&](RowSet* rows) { rows->Drop(rule.counts->occupied()); });
  }
  for (const auto& counts : repelling_) {
    feasible->Filter(kRepelled, [&](RowSet* rows) { rows->Drop(counts->occupied()); });
  }
  RowSet reserved = table_.with_nominated_pods();
  reserved.Keep(feasible->rows);
  reserved.ForEach([&](NodeRow row) {
    const Rejection* reason = Reject(row);
    if (reason == nullptr) return;
    rejected_for_nominated_ = true;
    feasible->Filter(*reason, [row](RowSet* rows) { rows->Set(row, false); });
  });
}

void Topology::Assume(const corev1::Pod& other, NodeRow row, int change) {
  const auto assume = [&](Rule& rule) {
    if (rule.selector != nullptr && rule.counts->Includes(row) &&
        index_.Matches(*rule.selector, other)) {
      rule.assumed += change;
    }
  };
  for (Spread& spread : spreads_) assume(spread.rule);
  std::for_each(affinity_.begin(), affinity_.end(), assume);
  std::for_each(anti_affinity_.begin(), anti_affinity_.end(), assume);
  for (const auto& term : AntiAffinity(other)) {
    if (table_.labels(row).contains(term.topology_key()) &&
        index_.Matches(*index_.Select({&term}, other), pod_)) {
      assumed_repelling_ += change;
    }
  }
}

void Topology::ClearAssumptions() {
  for (Spread& spread : spreads_) spread.rule.assumed = 0;
  for (Rule& rule : affinity_) rule.assumed = 0;
  for (Rule& rule : anti_affinity_) rule.assumed = 0;
  assumed_repelling_ = 0;
}

// The rules are to hold whether those that a node is kept for come there or not.
const Rejection* Topology::Reject(NodeRow row) {
  const Rejection* reason = Judge(row);
  if (reason != nullptr || !table_.with_nominated_pods().Contains(row)) return reason;
  const auto assume_nominated = [&](int change) {
    for (const NodeTable::Resident& other : table_.pods(row)) {
      if (other.nominated) Assume(*other.info->pod, row, change);
    }
  };
  assume_nominated(1);
  reason = Judge(row);
  assume_nominated(-1);
  return reason;
}

const Rejection* Topology::Judge(NodeRow row) const {
  const auto count = [row](const Rule& rule) { return rule.counts->At(row) + rule.assumed; };
  for (const Spread& spread : spreads_) {
    const Rule& rule = spread.rule;
    if (!rule.counts->column().labelled().Contains(row)) return &kUnlabelled;
    const int least = spread.too_few      ? 0
                      : rule.assumed == 0 ? rule.counts->Least()
                                          : rule.counts->LeastAfter(row, rule.assumed);
    if (count(rule) + spread.self - least > spread.max_skew) return &kUneven;
  }
  const bool is_first = IsFirstOfGroup();
  for (const Rule& rule : affinity_) {
    if (!rule.counts->Includes(row) || (!is_first && count(rule) == 0)) return &kFriendless;
  }
  for (const Rule& rule : anti_affinity_) {
    if (count(rule) > 0) return &kFoes;
  }
  int repelling = assumed_repelling_;
  for (const auto& counts : repelling_) repelling += counts->At(row);
  return repelling > 0 ? &kRepelled : nullptr;
}

}  // namespace skiff::scheduler
