// The ports of the router address at which the servers for pods with egress rules listen.
#pragma once

#include <cstdint>

namespace skiff::network::egress {

inline constexpr uint16_t kNameServerPort = 1021;
inline constexpr uint16_t kRelayPort = 1022;

}  // namespace skiff::network::egress
