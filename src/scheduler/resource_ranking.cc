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
inline double ResourceRanking::Bound(const Summary& summary, const Request& request) {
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
  // The bound of all candidates in a block holds for each group, and usually excludes the block.
  const RowSet& rows = candidates.rows();
  bounds_.resize(rows.blocks());
  double ceiling = kNoScore;
  for (size_t index = 0; index < rows.blocks(); ++index) {
    const RowBlock block{index, rows.bits(index)};
    if (block.bits == 0) continue;
    const bool cached = keys_[index].bits[0] == block.bits;
    bounds_[index] = Bound(cached ? summaries_[0][index] : Summarize(block), request);
    ceiling = std::max(ceiling, bounds_[index]);
  }
  double best = kNoScore;
  NodeRow best_row = 0;
  const auto search = [&](const Candidates::Group& group) {
    const auto can_win = [&](double score) { return group.score + score > best + kScoreTolerance; };
    const auto visit = [&](const RowBlock& block) {
      if (!can_win(bounds_[block.index]) || !can_win(Bound(Summarize(block), request))) return;
      const Summary& scored = Score(block, request, rotation);
      if (!can_win(scored.score)) return;
      best = group.score + scored.score;
      best_row = scored.row;
    };
    if (!can_win(ceiling)) return;
    // The most promising block goes first, because its score usually excludes all others.
    const size_t size = group.rows.size();
    const auto bound_at = [&](size_t i) { return bounds_[group.rows[i].index]; };
    size_t first = random / kBlockRows % size;
    for (size_t left = size, i = first; left > 0; --left, i = i + 1 == size ? 0 : i + 1) {
      if (bound_at(i) > bound_at(first) + kScoreTolerance) first = i;
      if (bound_at(first) >= ceiling - kScoreTolerance) break;
    }
    visit(group.rows[first]);
    for (size_t i = 0; i < size && can_win(ceiling); ++i) visit(group.rows[i]);
  };
  const auto top = std::max_element(groups.begin(), groups.end(),
                                    [](const auto& a, const auto& b) { return a.score < b.score; });
  search(*top);
  for (const Candidates::Group& group : groups) {
    if (&group != &*top) search(group);
  }
  return best_row;
}

}  // namespace skiff::scheduler
