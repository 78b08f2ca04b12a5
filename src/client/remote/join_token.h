// Join tokens: "skiff1.CA_HASH.EXPIRY.SIGNATURE". The hash lets a worker verify the server before
// it sends the token. The signature is an HMAC under the CA's key, so every server of the cluster
// can verify a token and none has to store it.
//
// Threads: any.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/certificate.h"

namespace skiff::client {

struct JoinToken {
  std::string ca_hash;  // HashOfCertificateKey of the API's CA.
  absl::Time expires;
  std::string signature;
};

// kInvalidArgument: `authority` is not a CA with its key.
absl::StatusOr<std::string> MakeJoinToken(const TlsIdentity& authority, absl::Time expires);

// Checks the form only. kInvalidArgument; the message never contains the token.
absl::StatusOr<JoinToken> ParseJoinToken(absl::string_view text);

// kUnauthenticated: `authority` did not sign the token, or the token has expired.
absl::Status VerifyJoinToken(const TlsIdentity& authority, absl::string_view text, absl::Time now);

}  // namespace skiff::client
