// What calls cost, in Kubernetes' units: the budgets of its users were measured with these.
//
// Threads: any.
#pragma once

#include <cmath>
#include <cstdint>

#include "absl/types/span.h"
#include "cel/value.h"

namespace skiff::cel {

inline constexpr int kListCost = 10;  // To make one.
inline constexpr int kMapCost = 30;
inline constexpr int kObjectCost = 40;

// Characters, bytes, items or entries; 1 of what has none of these.
int64_t SizeOf(const Value& value);

inline int64_t RoundUp(double cost) { return static_cast<int64_t>(std::ceil(cost)); }
// To read so much text once.
inline int64_t TextCost(int64_t size) { return RoundUp(static_cast<double>(size) * 0.1); }
// To match a text against a pattern of that size.
int64_t PatternCost(int64_t text_size, int64_t pattern_size);

// For the tables of functions.
using CostArgs = absl::Span<const Value>;
int64_t NoCost(CostArgs args, Arena* arena);
int64_t ReadCost(CostArgs args, Arena* arena);      // The text of the first.
int64_t RewriteCost(CostArgs args, Arena* arena);   // Read, and another written.
int64_t JoinCost(CostArgs args, Arena* arena);      // The texts of both.
int64_t EqualCost(CostArgs args, Arena* arena);     // The shorter of both.
int64_t ContainsCost(CostArgs args, Arena* arena);  // One text in the other.
int64_t MatchCost(CostArgs args, Arena* arena);     // The first against the second.
int64_t TraverseCost(CostArgs args, Arena* arena);  // All that is in the first, at any depth.

}  // namespace skiff::cel
