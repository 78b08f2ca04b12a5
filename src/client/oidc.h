// What the API server and the dashboard both read of OpenID Connect: ID tokens and the provider's
// discovery document. Nothing here verifies a signature.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/json_value.h"
#include "http/client.h"

namespace skiff::client {

// A JSON Web Signature in the compact form (RFC 7515, section 7.1).
struct IdToken {
  api::JsonValue header;
  api::JsonValue claims;
  std::string signed_text;
  std::string signature;

  // kUnauthenticated: the text is not such a token.
  static absl::StatusOr<IdToken> Parse(absl::string_view text);

  // A claim in seconds since 1970, or nullopt if it is missing or not a number.
  std::optional<absl::Time> TimeClaim(absl::string_view name) const;
  // Checks `aud`, `exp` and `nbf`. kUnauthenticated names the claim.
  absl::Status CheckValidity(const std::vector<std::string>& audiences, absl::Time now) const;
};

// The member's value if it is a string, and otherwise "".
std::string StringMember(const api::JsonValue& object, absl::string_view name);

// kInvalidArgument unless `url` is an https URL without credentials, query or fragment.
absl::Status CheckIssuerUrl(const std::string& url);
std::string DiscoveryUrlOf(absl::string_view issuer);

// A GET with the limits on time and size that suit a provider. `ca_pem` may be empty.
http::ClientRequest ProviderRequest(std::string url, std::string ca_pem);

// Returns the discovery document if it belongs to `issuer` and each of `endpoints` is an https URL.
absl::StatusOr<api::JsonValue> ParseDiscovery(const absl::StatusOr<http::ClientResponse>& response,
                                              const std::string& issuer,
                                              const std::vector<std::string>& endpoints);

}  // namespace skiff::client
