#include "network/policy/intervals.h"

#include <algorithm>

namespace skiff::network {

Intervals MergeIntervals(std::vector<Interval> parts) {
  std::sort(parts.begin(), parts.end());
  Intervals merged;
  for (const Interval& part : parts) {
    if (!merged.empty() && (part.first == 0 || part.first - 1 <= merged.back().last)) {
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

bool IntervalsContain(const Intervals& intervals, PolicyKey number) {
  const auto found = std::partition_point(intervals.begin(), intervals.end(),
                                          [&](const Interval& one) { return one.last < number; });
  return found != intervals.end() && found->first <= number;
}

std::vector<AlignedBlock> BlocksOf(Interval interval) {
  std::vector<AlignedBlock> blocks;
  for (PolicyKey base = interval.first;;) {
    int bits = 0;
    for (; bits < 128; bits += kBlockStride) {
      const PolicyKey low = LowBits(bits + kBlockStride);
      if ((base & low) != 0 || (base | low) > interval.last) break;
    }
    blocks.push_back({base, bits});
    const PolicyKey last = base | LowBits(bits);
    if (last >= interval.last) return blocks;
    base = last + 1;
  }
}

}  // namespace skiff::network
