// Decides whether an object that has left the manifest directory may be deleted.
//
// Threads: any but an event loop's; the function blocks on the API.
#pragma once

#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "api/object.h"
#include "operations/manifests/manifest_files.h"

namespace skiff::sdk {
class Objects;
}  // namespace skiff::sdk

namespace skiff::operations::manifests {

// "true" on the objects that the directory has created, unless their manifests set another value.
inline constexpr char kPruneAnnotation[] = "skiff.dev/prune";

// Returns why `live` must stay, or "" if it may be deleted. `declared` are the objects that any
// server's files still hold, each with its effective namespace.
absl::StatusOr<std::string> ReasonToKeep(sdk::Objects* objects, const ObjectId& id,
                                         const api::Object& live,
                                         const std::set<ObjectId>& declared);

// The same, but considers only the stored data that would be deleted with `live`.
absl::StatusOr<std::string> ReasonToKeepData(sdk::Objects* objects, const ObjectId& id,
                                             const api::Object& live);

}  // namespace skiff::operations::manifests
