// Sets of 32-bit numbers as lists of intervals: addresses, and ports with their protocol.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <vector>

namespace skiff::network {

struct Interval {
  uint32_t first = 0;
  uint32_t last = 0;  // Included.
  auto operator<=>(const Interval&) const = default;
};

// Sorted, and neither overlapping nor adjacent.
using Intervals = std::vector<Interval>;

Intervals MergeIntervals(std::vector<Interval> parts);
Intervals SubtractIntervals(Interval whole, const Intervals& holes);
bool IntervalsContain(const Intervals& intervals, uint32_t number);

// The numbers that equal `base` except in their lowest `free_bits` bits.
struct AlignedBlock {
  uint32_t base = 0;
  int free_bits = 0;
};

inline constexpr int kBlockStride = 4;

// Returns the fewest blocks that cover `interval` and whose free_bits is a multiple of
// kBlockStride.
std::vector<AlignedBlock> BlocksOf(Interval interval);

}  // namespace skiff::network
