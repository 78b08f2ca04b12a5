// Reads registry settings: the node's file in the format of k3s' registries.yaml, and the
// credentials in a pod's pull secrets.
//
// Threads: any; ReadRegistriesFile blocks on disk.
#pragma once

#include <string>
#include <vector>

#include "api/json_value.h"
#include "api/object.h"
#include "runtime/image/registry_config.h"

namespace skiff::node {

// Also reads the certificates that the file names; relative paths start at its directory. An empty
// `path` gives the defaults. kNotFound, kInvalidArgument: naming the file and the field.
absl::StatusOr<runtime::RegistryConfig> ReadRegistriesFile(const std::string& path);

struct PullCredentials {
  std::vector<runtime::RegistryCredential> credentials;  // The most specific entry first.
  std::vector<std::string> problems;  // One for each unusable Secret or entry, without its content.
};

// Returns what `secrets` hold for the image. Credential helpers are ignored: a pod must not choose
// programs for the node to run.
PullCredentials CredentialsFor(const ImageReference& image,
                               const std::vector<api::ObjectPtr>& secrets);

// The same for the "auths" of Docker's config.json.
PullCredentials CredentialsInDockerConfig(const ImageReference& image,
                                          const api::JsonValue& config);

// "https://index.docker.io/v1/" -> "docker.io"; "r.example/v2/team" -> "r.example/team"
std::string NormalizeCredentialKey(absl::string_view key);

}  // namespace skiff::node
