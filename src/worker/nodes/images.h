// Where a data directory keeps its images: one store for all the nodes of this machine.
//
// Threads: any; opening blocks on disk. The store may be open in several processes at once.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "base/status.h"
#include "node/config/registries_file.h"
#include "runtime/file_tree.h"
#include "runtime/image/image_export.h"
#include "runtime/image/image_puller.h"
#include "runtime/image/image_store.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::worker {

// For the command line, which reads Docker's config.json as a node reads a pull secret.
using node::CredentialsInDockerConfig;
using node::NormalizeCredentialKey;
using node::PullCredentials;

// Opens the images of the data directory, which is made if it is missing. Errors are those of
// runtime::ImageStore::Open.
inline absl::StatusOr<std::unique_ptr<runtime::ImageStore>> OpenImages(absl::string_view data_dir) {
  return runtime::ImageStore::Open(absl::StrCat(data_dir, "/images"));
}

// `registries_file` may be empty. Errors are those of node::ReadRegistriesFile.
inline absl::StatusOr<std::unique_ptr<runtime::ImagePuller>> MakePuller(
    runtime::ImageStore* store, const std::string& registries_file) {
  SKIFF_ASSIGN_OR_RETURN(runtime::RegistryConfig config, node::ReadRegistriesFile(registries_file));
  return std::make_unique<runtime::ImagePuller>(store, std::move(config));
}

// Deletes a directory in which containers have written, also without root.
inline absl::Status RemoveContainerFiles(const std::string& directory) {
  return runtime::AsFileOwner([&] { return runtime::RemoveTree(directory); });
}

}  // namespace skiff::worker
