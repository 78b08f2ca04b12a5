#include "base/ipv4.h"

#include <arpa/inet.h>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace skiff {

std::optional<uint32_t> ParseIpv4(absl::string_view text) {
  in_addr address{};
  if (inet_pton(AF_INET, std::string(text).c_str(), &address) != 1) return std::nullopt;
  return ntohl(address.s_addr);
}

std::string FormatIpv4(uint32_t address) {
  return absl::StrFormat("%d.%d.%d.%d", address >> 24, address >> 16 & 0xff, address >> 8 & 0xff,
                         address & 0xff);
}

absl::StatusOr<Subnet> Subnet::Parse(absl::string_view text) {
  const size_t slash = text.find('/');
  const std::optional<uint32_t> address = ParseIpv4(text.substr(0, slash));
  Subnet subnet;
  if (!address || slash == absl::string_view::npos ||
      !absl::SimpleAtoi(text.substr(slash + 1), &subnet.length) || subnet.length < 0 ||
      subnet.length > 32) {
    return absl::InvalidArgumentError(
        absl::StrCat("subnet \"", text, "\": want an IPv4 ADDRESS/LENGTH, such as 10.244.1.0/24"));
  }
  subnet.base = *address & subnet.mask();
  if (subnet.base != *address) {
    return absl::InvalidArgumentError(absl::StrCat(
        "subnet \"", text, "\": the address has bits beyond the length: want ", subnet.ToString()));
  }
  return subnet;
}

std::string Subnet::ToString() const { return absl::StrCat(FormatIpv4(base), "/", length); }

}  // namespace skiff
