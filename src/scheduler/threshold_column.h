// An integer for each node, and the query "which nodes have at least this much?". Each block of 64
// nodes keeps its last result and the range of thresholds for which that result holds, so most
// queries read no individual value.
//
// Threads: belongs to one loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <vector>

#include "scheduler/row_set.h"

namespace skiff::scheduler {

class ThresholdColumn {
 public:
  // Returns 0 for a row that was never set.
  int64_t operator[](NodeRow row) const { return row < values_.size() ? values_[row] : 0; }

  void Set(NodeRow row, int64_t value) {
    Grow(row / kBlockRows + 1);
    values_[row] = value;
    Result& result = results_[row / kBlockRows];
    if (value <= result.largest_failing) {
      result.passing &= ~BitOfRow(row);
    } else {
      result.passing |= BitOfRow(row);
      result.smallest_passing = std::min(result.smallest_passing, value);
    }
  }

  // Removes the rows whose value is less than `threshold`.
  void KeepAtLeast(int64_t threshold, RowSet* rows) {
    const size_t blocks = rows->blocks();
    Grow(blocks);
    for (size_t block = 0; block < blocks; ++block) {
      const Result& result = results_[block];
      if (threshold <= result.largest_failing || threshold > result.smallest_passing) {
        if (rows->bits(block) == 0) continue;
        Scan(block, threshold);
      }
      rows->KeepBits(block, result.passing);
    }
  }

 private:
  // `passing` holds for thresholds in (largest_failing, smallest_passing].
  struct Result {
    int64_t largest_failing = std::numeric_limits<int64_t>::min();
    int64_t smallest_passing = 0;
    uint64_t passing = ~uint64_t{0};
  };

  void Grow(size_t blocks) {
    if (results_.size() >= blocks) return;
    results_.resize(blocks);
    values_.resize(blocks * kBlockRows);
  }

  void Scan(size_t block, int64_t threshold) {
    Result result{std::numeric_limits<int64_t>::min(), std::numeric_limits<int64_t>::max(), 0};
    for (size_t i = 0; i < kBlockRows; ++i) {
      const int64_t value = values_[block * kBlockRows + i];
      if (value >= threshold) {
        result.passing |= BitOfRow(i);
        result.smallest_passing = std::min(result.smallest_passing, value);
      } else {
        result.largest_failing = std::max(result.largest_failing, value);
      }
    }
    results_[block] = result;
  }

  std::vector<int64_t> values_;
  std::vector<Result> results_;
};

}  // namespace skiff::scheduler
