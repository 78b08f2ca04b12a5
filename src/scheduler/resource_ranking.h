// The NodeResourcesFit score, and the search for the node with the highest total score.
//
// The search is exact but scores few nodes. For each block of 64 nodes it caches, by set of
// candidates, bounds that hold for any pod and the best node for the last pod's requests. It scores
// a block only if its bound exceeds the best score so far. A placement invalidates one block.
//
// Threads: belongs to one loop.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/rng.h"
#include "scheduler/node_score.h"
#include "scheduler/pod_info.h"
#include "scheduler/row_set.h"

namespace skiff::scheduler {

class ResourceRanking {
 public:
  // What scores count: cpu in thousandths and bytes of memory.
  using Load = std::array<int64_t, 2>;

  void Set(NodeRow row, const Load& capacity, const Load& used, size_t pods);

  // Returns the candidate with the highest sum of its group's score and its resource score:
  // LeastAllocated for kSpread, MostAllocated for kBinPack. Ties go to the node with the fewest
  // pods and then by `rng`; for kBinPack, to the node with the most pods and then to the first.
  NodeRow Best(const Candidates& candidates, const Load& load, Strategy strategy, Rng& rng);

 private:
  using Pair = std::array<double, 2>;
  struct Node {
    Pair free = {};   // The score of each resource before the pod is added.
    Pair price = {};  // The score that one unit of it costs.
    double pods = 0;  // The tie-breaker, scaled.
  };
  struct Request {
    Pair load = {-1, -1};
    bool packs = false;
    bool operator==(const Request&) const = default;
  };
  // Describes some nodes of a block.
  struct Summary {
    Node highest, lowest;  // Field by field.
    double highest_sum = 0, lowest_sum = 0;
    Request request;  // The last one that was scored, and its result.
    double score = 0;
    NodeRow row = 0;
  };
  // The cache of one block has this many entries.
  static constexpr size_t kWays = 8;
  struct Keys {
    std::array<uint64_t, kWays> bits = {};  // 0 marks a free entry.
    size_t next = 0;
  };

  Summary& Summarize(const RowBlock& block);
  static double Bound(const Summary& summary, const Request& request);
  const Summary& Score(const RowBlock& block, const Request& request, int rotation);

  std::vector<Node> nodes_;
  std::vector<Keys> keys_;
  // By way, then by block, so that a search reads memory in sequence.
  std::array<std::vector<Summary>, kWays> summaries_;
  std::vector<double> bounds_;  // A buffer.
};

}  // namespace skiff::scheduler
