// Asks registries about logins, tags and manifests, without storing anything.
//
// The errors are those of RegistrySession, with the endpoint's URL.
//
// Threads: any; blocks.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/image_reference.h"
#include "runtime/image/manifest.h"
#include "runtime/image/registry_config.h"

namespace skiff::runtime {

// Asks the registry itself, never a mirror. kPermissionDenied: it rejects the credential.
absl::Status CheckRegistryLogin(const RegistryConfig& config, const std::string& registry,
                                const RegistryCredential& credential,
                                http::Cancellation* cancellation);

// Endpoints and credentials are tried in the order of a pull.
struct RegistryQuery {
  const RegistryConfig& config;
  ImageReference image;
  std::vector<RegistryCredential> credentials;
  http::Cancellation* cancellation;
};

absl::StatusOr<std::vector<std::string>> ListRemoteTags(const RegistryQuery& query);

struct RemoteImage {
  std::string manifest;  // The outermost manifest or index.
  std::vector<Platform> platforms;
};
absl::StatusOr<RemoteImage> DescribeRemoteImage(const RegistryQuery& query);

}  // namespace skiff::runtime
