// The user namespace in which an ordinary user is root, and the IDs that it maps.
//
// Root is the calling user. IDs from 1 on are the user's subordinate IDs (subuid(5)) if there are
// any and newuidmap is installed. Otherwise only root is mapped, and ownership is squashed: every
// file belongs to the calling user.
//
// Threads: any; calls block for a few milliseconds.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/unique_fd.h"

namespace skiff::runtime {

struct UserNamespace {
  UniqueFd fd;
  int64_t ids = 1;  // User and group IDs from 0 to ids - 1 are mapped.
};

// Returns the namespace that this process holds, or creates one if it holds none. kPermissionDenied
// says why the host refuses; UserNamespaceRemedy() has the fix.
absl::StatusOr<std::shared_ptr<const UserNamespace>> OpenUserNamespace();
// Opens the user namespace of a process.
absl::StatusOr<std::shared_ptr<const UserNamespace>> UserNamespaceOf(int64_t pid);

std::string UserNamespaceRemedy();
std::string SubordinateIdsRemedy();

// Runs `work` with the right to own and change every file of containers: directly for root, and
// otherwise in the user namespace. Calls may be nested.
absl::Status AsFileOwner(absl::FunctionRef<absl::Status()> work);

// Within AsFileOwner: returns `id` if files can have that owner, and otherwise 0.
uint32_t MappedId(int64_t id);

// The full name of an overlayfs attribute such as "opaque". Without root, overlays are mounted with
// the option userxattr.
std::string OverlayXattr(const char* name);

// Returns the path of a program in $PATH or the system's directories; empty if there is none.
std::string FindProgram(const std::string& name);

}  // namespace skiff::runtime
