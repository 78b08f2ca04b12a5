// What a pod would rather have of its neighbours: preferred pod affinity and anti-affinity (the
// InterPodAffinity score), and constraints that let it be scheduled anyway (PodTopologySpread).
#include "scheduler/topology.h"

namespace skiff::scheduler {

void Topology::Score(Candidates* candidates) {
  ScoreAffinity(candidates);
  ScoreSpread(candidates);
}

// Pods that are there pull as well: with what they prefer, and a little with what they require.
void Topology::ScoreAffinity(Candidates* candidates) const {
  const auto weigh = [&](const auto& terms, int sign) {
    for (const corev1::WeightedPodAffinityTerm& weighted : terms) {
      const corev1::PodAffinityTerm& term = weighted.pod_affinity_term();
      candidates->AddAmount(*CompileTerm({&term}, term.topology_key()).counts,
                            sign * weighted.weight());
    }
  };
  const corev1::Affinity& own = pod_.spec().affinity();
  weigh(own.pod_affinity().preferred_during_scheduling_ignored_during_execution(), 1);
  weigh(own.pod_anti_affinity().preferred_during_scheduling_ignored_during_execution(), -1);
  for (const Pull& pull : pulls_) candidates->AddAmount(*pull.counts, pull.weight);
  candidates->AddAmount(-candidates->AmountRange().first);
  candidates->AddShares(kPodAffinityWeight);
}

void Topology::ScoreSpread(Candidates* candidates) const {
  const std::vector<Spread> wishes = CompileSpread(/*forbids=*/false);
  if (wishes.empty()) return;
  RowSet labelled = candidates->rows();
  for (const Spread& wish : wishes) {
    const DomainCounts& counts = *wish.rule.counts;
    candidates->AddAmount(wish.max_skew - 1);
    candidates->AddAmount(counts,
                          SpreadCostPerPod(counts.column().CountDomains(candidates->rows())));
    labelled.Keep(counts.column().labelled());
  }
  // Without a label that a constraint asks for, a node is worse than any.
  RowSet unlabelled = candidates->rows();
  unlabelled.Drop(labelled);
  const auto [least, most] = candidates->AmountRange();
  candidates->SetAmount(unlabelled, least + most);
  candidates->AddShares(-kSpreadWeight);
}

}  // namespace skiff::scheduler
