// Tells the API servers' connections to a kubelet's port from those of other clients.
//
// The two need different certificates: API servers, including those of released versions, trust
// only the kubelet CA, and other clients only the cluster's. Neither sends a server name. An API
// server is the one that offers nothing but TLS 1.3 and no ALPN. This only selects the server; each
// of the two authenticates its clients.
//
// Threads: any; pure.
#pragma once

#include "absl/strings/string_view.h"

namespace skiff::streaming {

// `start` is what has arrived of a connection. Returns true if it has a ClientHello (RFC 8446,
// 4.1.2) that offers a cipher suite of TLS 1.2 or the ALPN extension.
bool IsHelloOfHttpsClient(absl::string_view start);

}  // namespace skiff::streaming
