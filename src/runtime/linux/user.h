// Whom a container runs as, from what the pod and the image say.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/image/image_store.h"
#include "runtime/runtime.h"

namespace skiff::runtime {

struct User : ContainerUser {
  std::string home = "/";  // Where the image says so, else the root.
};

// Names are looked up in the image's own /etc/passwd and /etc/group, read without leaving its root.
// kInvalidArgument: run_as_non_root and it would be root; kFailedPrecondition: a name that the
// image does not have.
absl::StatusOr<User> ResolveUser(const ContainerSpec& container, const Image& image);
// The same for the USER[:GROUP] of an image, and the content of those two files.
absl::StatusOr<User> ResolveUser(const ContainerSpec& container, const std::string& image_user,
                                 const std::string& passwd, const std::string& group);

}  // namespace skiff::runtime
