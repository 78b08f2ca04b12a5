// Kubernetes' AuthenticationConfiguration (apiserver.config.k8s.io), validated and with its CEL
// expressions compiled.
//
// Threads: any; immutable.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "cel/cel.h"

namespace skiff::apiserver {

// The types of the variables `claims` and `user`.
const cel::Type& OidcClaimsType();
const cel::Type& OidcUserType();

// A mapping or a rule. It has a claim, an expression, or neither if it was left out.
struct ClaimSource {
  std::string field;  // Its place in the file, for errors.
  std::string claim;
  std::string prefix;
  std::string required_value;
  std::string expression;
  std::shared_ptr<const cel::Program> program;
  std::string message;
};

struct JwtIssuerConfig {
  std::string url;
  std::string discovery_url;
  std::string ca_pem;  // Empty: the host's trust store.
  std::vector<std::string> audiences;
  ClaimSource username;
  ClaimSource groups;
  ClaimSource uid;
  std::vector<std::pair<std::string, ClaimSource>> extra;
  std::vector<ClaimSource> claim_rules;
  std::vector<ClaimSource> user_rules;
};

struct AuthenticationConfig {
  std::vector<JwtIssuerConfig> issuers;
  // The only paths that take requests without credentials. Unset: all, subject to RBAC.
  std::optional<std::set<std::string, std::less<>>> anonymous_paths;

  // `own_issuer` is that of ServiceAccount tokens. kInvalidArgument names the field.
  static absl::StatusOr<AuthenticationConfig> Parse(absl::string_view yaml,
                                                    absl::string_view own_issuer);
};

}  // namespace skiff::apiserver
