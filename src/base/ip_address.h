// IP addresses and prefixes of either family. base/ipv4.h has the forms for IPv4 alone.
//
// Threads: any; plain values.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/numeric/int128.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/ipv4.h"

struct sockaddr_storage;

namespace skiff {

enum class IpFamily : uint8_t { kIpv4, kIpv6 };

// Returns "IPv4" or "IPv6", as the Kubernetes API spells them.
const char* FamilyName(IpFamily family);
// Returns AF_INET or AF_INET6.
int SocketFamily(IpFamily family);
constexpr int AddressBits(IpFamily family) { return family == IpFamily::kIpv4 ? 32 : 128; }

// Addresses sort by family and then by value. The default is 0.0.0.0.
class Ip {
 public:
  constexpr Ip() = default;
  // An IPv4 address takes the low 32 bits of `value`.
  Ip(IpFamily family, absl::uint128 value);
  static Ip V4(uint32_t address) { return {IpFamily::kIpv4, address}; }
  static Ip Any(IpFamily family) { return {family, 0}; }
  // Returns nothing unless `text` is an address without brackets or a zone.
  static std::optional<Ip> Parse(absl::string_view text);
  // Reads 4 or 16 bytes in network byte order. Any other size gives 0.0.0.0.
  static Ip FromBytes(absl::string_view bytes);

  IpFamily family() const { return family_; }
  bool is_v6() const { return family_ == IpFamily::kIpv6; }
  absl::uint128 value() const;
  uint32_t v4() const { return words_[3]; }
  bool IsUnspecified() const { return words_ == std::array<uint32_t, 4>{}; }
  bool IsLoopback() const;

  std::string Bytes() const;  // In network byte order.
  std::string ToString() const;
  // Returns "10.0.0.1:80" or "[fd00::1]:80".
  std::string WithPort(uint16_t port) const;
  // Fills `out` and returns the size of the socket address.
  unsigned ToSocketAddress(uint16_t port, sockaddr_storage* out) const;

  Ip operator+(uint64_t offset) const { return {family_, value() + offset}; }
  auto operator<=>(const Ip&) const = default;

 private:
  IpFamily family_ = IpFamily::kIpv4;
  std::array<uint32_t, 4> words_{};  // The most significant first.
};

struct IpPrefix {
  Ip base;
  int length = 0;

  IpPrefix() = default;
  // Clears the bits of `address` beyond the length.
  IpPrefix(const Ip& address, int prefix_length);
  // NOLINTNEXTLINE(google-explicit-constructor): every IPv4 subnet is a prefix.
  IpPrefix(const Subnet& subnet) : base(Ip::V4(subnet.base)), length(subnet.length) {}
  static IpPrefix Of(const Ip& address) { return {address, AddressBits(address.family())}; }
  static IpPrefix All(IpFamily family) { return {Ip::Any(family), 0}; }
  static IpPrefix Loopback(IpFamily family);

  // Parses "10.244.1.0/24" or "fd00:1::/64". kInvalidArgument: another form, or host bits are set.
  static absl::StatusOr<IpPrefix> Parse(absl::string_view text);
  // Parses prefixes with commas between them. An empty text gives none.
  static absl::StatusOr<std::vector<IpPrefix>> ParseList(absl::string_view text);
  static std::string FormatList(const std::vector<IpPrefix>& prefixes);

  IpFamily family() const { return base.family(); }
  Ip mask() const;
  Ip last() const { return {family(), base.value() | ~mask().value()}; }
  // Both are false across families.
  bool Contains(const Ip& address) const;
  bool Overlaps(const IpPrefix& other) const {
    return Contains(other.base) || other.Contains(base);
  }
  std::string ToString() const;
  auto operator<=>(const IpPrefix&) const = default;
};

}  // namespace skiff
