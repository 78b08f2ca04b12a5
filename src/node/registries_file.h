// Reads registry settings: the node's file in the format of k3s' registries.yaml, and the
// credentials in a pod's pull secrets.
//
// Threads: any; ReadRegistriesFile blocks on disk.
#pragma once

#include <string>
#include <vector>

#include "api/object.h"
#include "runtime/image/registry_config.h"

namespace skiff::node {

// Also reads the certificates that the file names; relative paths start at its directory. An empty
// `path` gives the defaults. kNotFound, kInvalidArgument: naming the file and the field.
absl::StatusOr<runtime::RegistryConfig> ReadRegistriesFile(const std::string& path);

// Returns the credentials that `secrets` hold for the image, the most specific entry first. Secrets
// of other types than dockerconfigjson and dockercfg, and malformed ones, are ignored. So are
// credential helpers: a pod must not choose programs for the node to run.
std::vector<runtime::RegistryCredential> CredentialsFor(const ImageReference& image,
                                                        const std::vector<api::ObjectPtr>& secrets);

}  // namespace skiff::node
