// The addresses of a pod or a node in one or two IP families, as text.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace skiff::node {

inline bool IsIpv6Text(absl::string_view address) { return absl::StrContains(address, ':'); }

// Returns "10.0.0.1:80" or "[fd00::1]:80".
inline std::string AddressWithPort(absl::string_view address, int port) {
  return IsIpv6Text(address) ? absl::StrCat("[", address, "]:", port)
                             : absl::StrCat(address, ":", port);
}

// Returns the list for podIPs, hostIPs or a Node's addresses. Either argument may be empty.
inline std::vector<std::string> AddressList(const std::string& primary,
                                            const std::string& secondary) {
  if (primary.empty()) return {};
  if (secondary.empty() || IsIpv6Text(primary) == IsIpv6Text(secondary)) return {primary};
  return {primary, secondary};
}

}  // namespace skiff::node
