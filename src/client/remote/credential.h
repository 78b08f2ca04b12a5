// What identifies the user in one request to an API server.
#pragma once

#include <string>

#include "absl/time/time.h"
#include "base/certificate.h"

namespace skiff::client {

struct Credential {
  std::string authorization;  // The value of the Authorization header. Empty: none.
  TlsIdentity identity;       // The TLS client certificate. Empty: none.
  absl::Time expiry = absl::InfiniteFuture();
};

// A credential is replaced this long before its expiry, so that it is valid when it arrives.
inline constexpr absl::Duration kCredentialExpiryMargin = absl::Seconds(10);

}  // namespace skiff::client
