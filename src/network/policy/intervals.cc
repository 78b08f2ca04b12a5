#include "network/policy/intervals.h"

#include <algorithm>

namespace skiff::network {

Intervals MergeIntervals(std::vector<Interval> parts) {
  std::sort(parts.begin(), parts.end());
  Intervals merged;
  for (const Interval& part : parts) {
    if (!merged.empty() && part.first <= uint64_t{merged.back().last} + 1) {
      merged.back().last = std::max(merged.back().last, part.last);
    } else {
      merged.push_back(part);
    }
  }
  return merged;
}

Intervals SubtractIntervals(Interval whole, const Intervals& holes) {
  Intervals rest;
  for (const Interval& hole : holes) {
    if (hole.last < whole.first || hole.first > whole.last) continue;
    if (hole.first > whole.first) rest.push_back({whole.first, hole.first - 1});
    if (hole.last >= whole.last) return rest;
    whole.first = hole.last + 1;
  }
  rest.push_back(whole);
  return rest;
}

bool IntervalsContain(const Intervals& intervals, uint32_t number) {
  const auto found = std::partition_point(intervals.begin(), intervals.end(),
                                          [&](const Interval& one) { return one.last < number; });
  return found != intervals.end() && found->first <= number;
}

std::vector<AlignedBlock> BlocksOf(Interval interval) {
  std::vector<AlignedBlock> blocks;
  for (uint64_t base = interval.first; base <= interval.last;) {
    int bits = 0;
    for (; bits < 32; bits += kBlockStride) {
      const uint64_t size = uint64_t{1} << (bits + kBlockStride);
      if (base % size != 0 || base + size - 1 > interval.last) break;
    }
    blocks.push_back({static_cast<uint32_t>(base), bits});
    base += uint64_t{1} << bits;
  }
  return blocks;
}

}  // namespace skiff::network
