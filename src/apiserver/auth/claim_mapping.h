// Turns the claims of a verified ID token into a user, by an issuer's mappings and rules.
//
// Threads: any; pure.
#pragma once

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "apiserver/auth/authentication_config.h"
#include "apiserver/auth/user.h"

namespace skiff::apiserver {

// kUnauthenticated: a mapping or rule fails, or the name or a group starts with "system:".
absl::StatusOr<UserPtr> UserOfClaims(const JwtIssuerConfig& issuer, const api::JsonValue& claims);

}  // namespace skiff::apiserver
