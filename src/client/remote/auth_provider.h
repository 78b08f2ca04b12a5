// The auth-providers of a kubeconfig, which predate exec plugins:
//
//   oidc   sends `id-token`, and renews it with `refresh-token` (OpenID Connect Core, section 12)
//   gcp    sends `access-token`, and renews it by running `cmd-path`
//   azure  sends `access-token` until it expires
//
// Threads: any. ProviderCredential blocks.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "api/json_value.h"
#include "client/remote/credential.h"
#include "client/remote/kubeconfig.h"
#include "http/client.h"

namespace skiff::client {

// `provider` is the user's field. kUnimplemented: the name is none of the three.
absl::StatusOr<AuthProvider> ParseAuthProvider(const api::JsonValue& provider,
                                               const std::string& kubeconfig_path);

// Returns the provider's token. Renews it first if it has expired, or if the server has `rejected`
// it and it can be renewed. New tokens are stored in `provider`. Those of oidc are also written to
// the kubeconfig file if possible, because an issuer may accept each refresh token only once.
absl::StatusOr<Credential> ProviderCredential(AuthProvider* provider, absl::Time now, bool rejected,
                                              http::Cancellation* cancellation);

}  // namespace skiff::client
