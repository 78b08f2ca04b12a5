// IPv4 addresses and subnets. An address is a uint32_t in host byte order.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace skiff {

// Returns nothing unless `text` is a dotted quad.
std::optional<uint32_t> ParseIpv4(absl::string_view text);
std::string FormatIpv4(uint32_t address);

struct Subnet {
  uint32_t base = 0;
  int length = 0;

  // Parses "10.244.1.0/24". kInvalidArgument: another form, or host bits are set.
  static absl::StatusOr<Subnet> Parse(absl::string_view text);

  uint32_t mask() const { return length == 0 ? 0 : ~0U << (32 - length); }
  bool Contains(uint32_t address) const { return (address & mask()) == base; }
  bool Overlaps(const Subnet& other) const { return Contains(other.base) || other.Contains(base); }
  std::string ToString() const;
  auto operator<=>(const Subnet&) const = default;
};

inline constexpr Subnet kLoopbackSubnet{0x7f000000, 8};

}  // namespace skiff
