// Applies the file of ClusterOptions::authentication_config to the API's authenticator.
//
// Threads: any; blocks on disk.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "apiserver/auth/authenticator.h"
#include "base/log.h"
#include "store/store.h"

namespace skiff::server {

struct SignInOptions {
  std::string path;
  std::string own_issuer;  // Of ServiceAccount tokens.
  std::string cluster_domain;
  // For a provider behind a Service. Called on any thread until OidcAuthenticator::Stop.
  std::function<std::shared_ptr<const store::Snapshot>()> state;
};

// kInvalidArgument names the file and the field. It does not wait for the providers.
absl::Status ConfigureSignIn(SignInOptions options, const Logger& logger,
                             apiserver::Authenticator* authenticator);

}  // namespace skiff::server
