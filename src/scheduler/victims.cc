#include "scheduler/victims.h"

#include <algorithm>
#include <limits>
#include <tuple>

#include "scheduler/budgets.h"
#include "scheduler/node_table.h"
#include "scheduler/topology.h"

namespace skiff::scheduler {
namespace {

// Of thousands of nodes, so many where pods can be removed are enough to choose from, or a tenth.
constexpr size_t kEnoughNodes = 100;
// A tenth of the 5,000 nodes that Kubernetes supports. Larger clusters do not make it slower.
constexpr size_t kMostNodes = 500;

using Resident = NodeTable::Resident;

// Of higher priority, or running for longer. Names decide between equals.
bool IsMoreImportant(const Resident* a, const Resident* b) {
  if (a->priority != b->priority) return a->priority > b->priority;
  return a->start != b->start ? a->start < b->start : a->info->key < b->info->key;
}

// What decides between nodes, in this order: violated budgets; the highest priority; the sum of
// priorities; the number of pods; how short the most important ones have been running.
using Harm = std::tuple<int, int32_t, int64_t, size_t, int64_t>;

// The most important victim is first.
Harm HarmOf(absl::Span<const Resident* const> victims, int violations) {
  int64_t sum = 0;
  // None counts below 0: more pods of a negative priority are no lesser evil than fewer.
  for (const Resident* each : victims) sum += each->priority + (int64_t{1} << 31);
  return {violations, victims[0]->priority, sum, victims.size(), -victims[0]->start};
}

}  // namespace

int64_t StartSeconds(const PodInfo& pod) {
  const corev1::PodStatus& status = pod.pod->status();
  return status.has_start_time() ? status.start_time().seconds()
                                 : std::numeric_limits<int64_t>::max();
}

// Examines nodes one by one and keeps the best victims. It does not change the table.
class NodeTable::VictimSearch {
 public:
  VictimSearch(const NodeTable& table, const PodInfo& pod, const Budgets& budgets,
               Topology* topology)
      : table_(table), pod_(pod), budgets_(budgets), topology_(topology) {
    demand_ = table.DemandOf(pod, &missing_);
    // Without such rules, only the anti-affinity of a nominated pod could reject a node.
    if (topology != nullptr && !topology->restricts()) only_for_nominated_ = true;
  }

  // Returns true if removing pods from the node would make room.
  bool Examine(NodeRow row) {
    row_ = row;
    rules_ = only_for_nominated_ && !table_.with_nominated_.Contains(row) ? nullptr : topology_;
    const bool helps = RemoveAllLesser();
    if (helps && CanImprove()) Reprieve();
    if (rules_ != nullptr) rules_->ClearAssumptions();
    return helps;
  }

  std::optional<Victims>& best() { return best_; }
  std::map<std::string, int>& failures() { return failures_; }

 private:
  // Assumes that a pod is on the node again (`change` 1), or has left it (-1).
  void Assume(const Resident& other, int change) {
    for (const auto& [column, amount] : other.demand) {
      for (size_t i = 0; i < demand_.size(); ++i) {
        if (demand_[i].first == column) spare_[i] -= change * amount;
      }
    }
    if (!pod_.host_ports.empty()) port_conflicts_ += change * Conflicts(other.info->host_ports);
    if (rules_ != nullptr) rules_->Assume(*other.info->pod, row_, change);
  }

  int Conflicts(const std::vector<HostPort>& ports) const {
    int count = 0;
    for (const HostPort& wanted : pod_.host_ports) {
      for (const HostPort& taken : ports) count += wanted.Conflicts(taken) ? 1 : 0;
    }
    return count;
  }

  bool HasRoom() const {
    return std::all_of(spare_.begin(), spare_.end(), [](int64_t spare) { return spare >= 0; });
  }

  // Returns true if the pod fits without all that are less important; else records why not.
  bool RemoveAllLesser() {
    spare_.clear();
    for (const auto& [column, amount] : demand_) {
      spare_.push_back(table_.columns_[column].free[row_] - amount);
    }
    port_conflicts_ = Conflicts(table_.nodes_[row_].ports);
    lesser_.clear();
    for (const Resident& other : table_.pods(row_)) {
      if (other.priority >= pod_.priority) continue;
      lesser_.push_back(&other);
      Assume(other, -1);
    }
    if (!HasRoom() || !missing_.empty()) {
      for (const std::string& resource : missing_) ++failures_["Insufficient " + resource];
      for (size_t i = 0; i < demand_.size(); ++i) {
        if (spare_[i] < 0) ++failures_[table_.columns_[demand_[i].first].shortage];
      }
      return false;
    }
    const Rejection* reason = Reject();
    if (reason != nullptr) ++failures_[reason->text];
    return reason == nullptr;
  }

  const Rejection* Reject() const {
    if (port_conflicts_ > 0) return &kPortsTaken;
    return rules_ == nullptr ? nullptr : rules_->Reject(row_);
  }

  // No choice of victims does less harm than the least important pod alone.
  bool CanImprove() const {
    return !best_ || std::any_of(lesser_.begin(), lesser_.end(), [this](const Resident* other) {
      return HarmOf({other}, 0) < least_harm_;
    });
  }

  // Puts back as many pods as there is room for. The rest are the victims.
  void Reprieve() {
    std::sort(lesser_.begin(), lesser_.end(), IsMoreImportant);
    infos_.clear();
    for (const Resident* other : lesser_) infos_.push_back(other->info);
    const std::vector<bool> violations = budgets_.Violations(infos_);
    victims_.clear();
    int violated = 0;
    for (const bool protects : {true, false}) {  // Those that a budget protects stay first.
      for (size_t i = 0; i < lesser_.size(); ++i) {
        if (violations[i] != protects) continue;
        Assume(*lesser_[i], 1);
        if (HasRoom() && Reject() == nullptr) continue;
        Assume(*lesser_[i], -1);
        victims_.push_back(lesser_[i]);
        if (protects) ++violated;
      }
    }
    if (victims_.empty()) return;
    std::sort(victims_.begin(), victims_.end(), IsMoreImportant);
    const Harm harm = HarmOf(victims_, violated);
    if (best_ && harm >= least_harm_) return;
    least_harm_ = harm;
    best_ = Victims{row_, {}, violated};
    for (const Resident* victim : victims_) best_->pods.push_back(victim->info);
  }

  const NodeTable& table_;
  const PodInfo& pod_;
  const Budgets& budgets_;
  Topology* const topology_;
  bool only_for_nominated_ = false;
  Demand demand_;
  std::vector<std::string> missing_;
  std::optional<Victims> best_;
  Harm least_harm_;
  std::map<std::string, int> failures_;

  // The node that is being examined.
  NodeRow row_ = 0;
  Topology* rules_ = nullptr;
  std::vector<int64_t> spare_;  // For each of `demand_`, what is left with the pod there.
  int port_conflicts_ = 0;
  std::vector<const Resident*> lesser_;
  std::vector<const PodInfo*> infos_;
  std::vector<const Resident*> victims_;
};

void NodeTable::FindVictims(const PodInfo& info, const Budgets& budgets, Rng& rng,
                            Topology* topology, Placement* placement) {
  VictimSearch search(*this, info, budgets, topology);
  const size_t crowded = placement->crowded.Count();
  RowSet without_victims = placement->crowded;
  lowest_priority_.KeepAtLeast(info.priority, &without_victims);
  RowSet with_victims = placement->crowded;
  with_victims.Drop(without_victims);
  const RowList blocks = with_victims.ToList();
  const size_t enough = std::clamp(crowded / 10, kEnoughNodes, kMostNodes);
  const size_t begin = blocks.empty() ? 0 : rng.Below(blocks.size());
  const int rotation = blocks.empty() ? 0 : static_cast<int>(rng.Below(kBlockRows));
  size_t found = 0;
  const auto has_enough = [&] {
    return found >= enough && search.best() && search.best()->violations == 0;
  };
  for (size_t i = 0; i < blocks.size() && !has_enough(); ++i) {
    const RowBlock& block = blocks[(begin + i) % blocks.size()];
    RowBlock{0, std::rotr(block.bits, rotation)}.ForEach([&](size_t bit) {
      const NodeRow row = block.index * kBlockRows + (bit + rotation) % kBlockRows;
      placement->pods_examined += pods(row).size();
      if (search.Examine(row)) ++found;
    });
  }
  placement->victims = std::move(search.best());
  if (placement->victims) return;
  placement->preemption = std::move(search.failures());
  const auto note = [placement](const char* reason, size_t nodes) {
    if (nodes > 0) placement->preemption[reason] = static_cast<int>(nodes);
  };
  note("Preemption is not helpful for scheduling", size() - crowded);
  note("No preemption victims found for incoming pod", without_victims.Count());
}

}  // namespace skiff::scheduler
