// Finds the server name of a TLS connection (RFC 8446, section 4.1.2; RFC 6066, section 3).
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/strings/string_view.h"

namespace skiff::network::egress {

struct ClientHello {
  enum class State { kIncomplete, kMalformed, kComplete };
  State state = State::kIncomplete;
  std::string server_name = {};  // As it was sent; empty if there is none.
};

// Whether the first byte of a connection begins a handshake record.
inline bool BeginsTls(char first) { return first == 0x16; }

// `stream` is all that the client has sent. A message may span records. It is malformed if it has
// more than one name, or needs more than 64 KiB.
ClientHello ReadClientHello(absl::string_view stream);

}  // namespace skiff::network::egress
