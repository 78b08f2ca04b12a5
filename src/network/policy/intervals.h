// Sets of 128-bit numbers as lists of intervals: addresses, and ports with their protocol.
//
// Threads: any; pure.
#pragma once

#include <cstdint>
#include <vector>

namespace skiff::network {

// An IPv6 address; or an IPv4 address or a port key, in the lowest 32 bits.
using PolicyKey = __uint128_t;

// Returns the key whose lowest `count` bits are set.
constexpr PolicyKey LowBits(int count) {
  return count >= 128 ? ~PolicyKey{0} : (PolicyKey{1} << count) - 1;
}

struct Interval {
  PolicyKey first = 0;
  PolicyKey last = 0;  // Included.
  auto operator<=>(const Interval&) const = default;
};

// Sorted, and neither overlapping nor adjacent.
using Intervals = std::vector<Interval>;

Intervals MergeIntervals(std::vector<Interval> parts);
Intervals SubtractIntervals(Interval whole, const Intervals& holes);
bool IntervalsContain(const Intervals& intervals, PolicyKey number);

// The numbers that equal `base` except in their lowest `free_bits` bits.
struct AlignedBlock {
  PolicyKey base = 0;
  int free_bits = 0;
};

inline constexpr int kBlockStride = 4;

// Returns the fewest blocks that cover `interval` and whose free_bits is a multiple of
// kBlockStride.
std::vector<AlignedBlock> BlocksOf(Interval interval);

}  // namespace skiff::network
