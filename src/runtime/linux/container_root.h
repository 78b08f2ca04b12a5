// The files of a running container, as its first process sees them. Paths are untrusted, and the
// container may change its files meanwhile: the kernel resolves every path inside the root
// (openat2(2), RESOLVE_IN_ROOT). Nothing in /proc or /sys is read or written.
//
// Threads: any; blocks on disk.
#pragma once

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/container_call.h"
#include "base/unique_fd.h"
#include "runtime/image/byte_stream.h"
#include "runtime/linux/user.h"

namespace skiff::runtime {

// The results have the formats of base/container_call.h. kNotFound: the path does not exist.
// kInvalidArgument: a part of it is not a directory.
class ContainerRoot {
 public:
  // `process` is the process's open directory in /proc.
  static absl::StatusOr<ContainerRoot> Of(const UniqueFd& process);

  // Resolves USER[:GROUP] with the container's current /etc/passwd and /etc/group.
  absl::StatusOr<User> FindUser(const std::string& text) const;

  absl::StatusOr<std::string> Stat(const std::string& path) const;
  // This object must outlive the sources.
  absl::StatusOr<ByteSource> Pack(const std::string& path) const;
  absl::StatusOr<ByteSource> PackRootFileSystem() const;
  absl::Status Unpack(const ContainerCall& call, const ByteSource& tar) const;

 private:
  ContainerRoot(UniqueFd mounts, UniqueFd root)
      : mounts_(std::move(mounts)), root_(std::move(root)) {}
  // Returns an O_PATH descriptor.
  absl::StatusOr<UniqueFd> Open(const std::string& path, int flags) const;
  std::string ReadTable(const std::string& path) const;
  std::string ResolveLink(const std::string& path, const UniqueFd& link) const;
  absl::Status CheckSameType(const std::string& path, bool is_directory) const;

  UniqueFd mounts_;  // Keeps the volumes mounted if the container ends.
  UniqueFd root_;
};

}  // namespace skiff::runtime
