// Finds images as Docker names them, and reads the credentials that clients send.
//
// Threads: any; blocks on the disk.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/image_reference.h"
#include "docker/http/json.h"
#include "runtime/image/image_store.h"
#include "runtime/image/registry_config.h"

namespace skiff::docker {

// By name, digest, ID, or unique prefix of an ID. kNotFound: "No such image: NAME:TAG".
absl::StatusOr<runtime::Image> FindImage(const runtime::ImageStore& store, absl::string_view name);

// The image's whole configuration document. Its member "config" has Env, Cmd, Labels, ExposedPorts,
// Healthcheck and the rest.
absl::StatusOr<Json> ReadImageConfig(const runtime::ImageStore& store, const std::string& id);

// "docker.io/library/web:v1" becomes "web:v1".
std::string FamiliarName(absl::string_view reference);

// Gives the image one more name, and takes that name from any other image. `name` is as a client
// writes it, and gets ":latest" if it has no tag. kInvalidArgument: it is malformed.
absl::Status TagImage(runtime::ImageStore* store, const std::string& id, absl::string_view name);

// As ParseReference, with the words that clients expect in the error.
absl::StatusOr<ImageReference> ParseImageName(absl::string_view name);

// Returns the store's spelling of a name for a new image. kInvalidArgument: also for a digest.
absl::StatusOr<std::string> ParseNewTag(absl::string_view name);

// Joins the two parameters that name an image. `tag` may be empty or a digest; otherwise it
// replaces a tag in `name`.
std::string JoinNameAndTag(absl::string_view name, absl::string_view tag);

// Refuses a parameter `platform`, such as "linux/arm64", unless it is empty or this machine's.
absl::Status CheckNativePlatform(absl::string_view platform);

// Reads the object {"username","password","auth","identitytoken","registrytoken"}.
runtime::RegistryCredential ReadRegistryCredential(const Json& auth);
// Returns the canonical registry of a "serveraddress", such as "https://index.docker.io/v1/".
std::string RegistryOfAddress(absl::string_view address);
// Reads the header X-Registry-Auth, which has one credential or none.
absl::StatusOr<std::vector<runtime::RegistryCredential>> ParseRegistryAuth(
    absl::string_view header);
// Reads the header X-Registry-Config of a build. The keys are canonical registries.
absl::StatusOr<std::map<std::string, runtime::RegistryCredential>> ParseRegistryConfig(
    absl::string_view header);

}  // namespace skiff::docker
