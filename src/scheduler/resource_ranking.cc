#include "scheduler/resource_ranking.h"

#include <algorithm>
#include <limits>

namespace skiff::scheduler {
namespace {

constexpr double kScorePerResource = 50 * kPoint;
// Too small to outweigh a difference in resources that matters.
constexpr double kScorePerPod = 1e-3;
// Scores that differ by rounding alone are equal.
constexpr double kScoreTolerance = 1e-6;
constexpr double kNoScore = -std::numeric_limits<double>::infinity();

}  // namespace

void ResourceRanking::Set(NodeRow row, const Load& capacity, const Load& used, size_t pods) {
  const size_t block = row / kBlockRows;
  if (nodes_.size() <= row) {
    nodes_.resize(row + 1);
    keys_.resize(block + 1);
    for (std::vector<Summary>& way : summaries_) way.resize(block + 1);
  }
  Node& node = nodes_[row];
  for (size_t i = 0; i < capacity.size(); ++i) {
    node.price[i] = capacity[i] > 0 ? kScorePerResource / static_cast<double>(capacity[i]) : 0;
    node.free[i] = static_cast<double>(std::max<int64_t>(0, capacity[i] - used[i])) * node.price[i];
  }
  node.pods = static_cast<double>(pods) * kScorePerPod;
  keys_[block] = {};
}

ResourceRanking::Summary& ResourceRanking::Summarize(const RowBlock& block) {
  Keys& keys = keys_[block.index];
  for (size_t way = 0; way < kWays; ++way) {
    if (keys.bits[way] == block.bits) return summaries_[way][block.index];
  }
  const size_t way = keys.next++ % kWays;
  keys.bits[way] = block.bits;
  Summary out;
  out.highest = out.lowest = nodes_[block.index * kBlockRows + std::countr_zero(block.bits)];
  out.highest_sum = out.lowest_sum = out.highest.free[0] + out.highest.free[1];
  block.ForEach([&](NodeRow row) {
    const Node& node = nodes_[row];
    for (size_t i = 0; i < node.free.size(); ++i) {
      out.highest.free[i] = std::max(out.highest.free[i], node.free[i]);
      out.highest.price[i] = std::max(out.highest.price[i], node.price[i]);
      out.lowest.price[i] = std::min(out.lowest.price[i], node.price[i]);
    }
    out.highest.pods = std::max(out.highest.pods, node.pods);
    out.lowest.pods = std::min(out.lowest.pods, node.pods);
    out.highest_sum = std::max(out.highest_sum, node.free[0] + node.free[1]);
    out.lowest_sum = std::min(out.lowest_sum, node.free[0] + node.free[1]);
  });
  return summaries_[way][block.index] = out;
}

// With a and b for what remains of the two resources, LeastAllocated is max(0, a) + max(0, b),
// which equals max(0, a, b, a + b). MostAllocated is its negative, plus a constant.
double ResourceRanking::Bound(const Summary& summary, const Request& request) {
  if (summary.request == request) return summary.score;
  const Pair& price = request.packs ? summary.highest.price : summary.lowest.price;
  const double cpu = request.load[0] * price[0];
  const double memory = request.load[1] * price[1];
  if (request.packs) return summary.highest.pods - std::max(0.0, summary.lowest_sum - cpu - memory);
  const double one = std::max(summary.highest.free[0] - cpu, summary.highest.free[1] - memory);
  return std::max(std::max(0.0, one), summary.highest_sum - cpu - memory) - summary.lowest.pods;
}

const ResourceRanking::Summary& ResourceRanking::Score(const RowBlock& block,
                                                       const Request& request, int rotation) {
  Summary& summary = Summarize(block);
  if (summary.request == request) return summary;
  const double sign = request.packs ? -1 : 1;
  double best = kNoScore;
  NodeRow best_row = 0;
  RowBlock{0, std::rotr(block.bits, rotation)}.ForEach([&](size_t bit) {
    const NodeRow row = block.index * kBlockRows + (bit + rotation) % kBlockRows;
    const Node& node = nodes_[row];
    const double score =
        sign * (std::max(0.0, node.free[0] - request.load[0] * node.price[0]) +
                std::max(0.0, node.free[1] - request.load[1] * node.price[1]) - node.pods);
    if (score > best + kScoreTolerance) {
      best = score;
      best_row = row;
    }
  });
  summary.request = request;
  summary.score = best;
  summary.row = best_row;
  return summary;
}

NodeRow ResourceRanking::Best(const Candidates& candidates, const Load& load, Strategy strategy,
                              Rng& rng) {
  const Request request{{static_cast<double>(load[0]), static_cast<double>(load[1])},
                        strategy == Strategy::kBinPack};
  const std::vector<Candidates::Group>& groups = candidates.groups();
  const uint64_t random = request.packs ? 0 : rng.Next();
  const int rotation = static_cast<int>(random % kBlockRows);
  double best = kNoScore;
  NodeRow best_row = 0;
  for (size_t g = 0; g < groups.size(); ++g) {
    const Candidates::Group& group = groups[(g + (random >> 40)) % groups.size()];
    if (group.score + 2 * kScorePerResource < best) continue;
    const size_t size = group.rows.size();
    bounds_.resize(size);
    double highest = kNoScore;
    for (size_t i = 0; i < size; ++i) {
      bounds_[i] = Bound(Summarize(group.rows[i]), request);
      highest = std::max(highest, bounds_[i]);
    }
    const auto visit = [&](size_t i) {
      if (group.score + bounds_[i] <= best + kScoreTolerance) return;
      const Summary& scored = Score(group.rows[i], request, rotation);
      if (group.score + scored.score <= best + kScoreTolerance) return;
      best = group.score + scored.score;
      best_row = scored.row;
    };
    // The most promising block goes first, because its score usually excludes all others.
    size_t first = random / kBlockRows % size;
    while (bounds_[first] < highest - kScoreTolerance) first = first + 1 == size ? 0 : first + 1;
    visit(first);
    if (group.score + highest <= best + kScoreTolerance) continue;
    for (size_t i = 0; i < size; ++i) visit(i);
  }
  return best_row;
}

}  // namespace skiff::scheduler
