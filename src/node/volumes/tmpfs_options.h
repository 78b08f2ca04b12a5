// The mount options that a pod's annotation gives its emptyDir volumes in memory.
//
// Threads: any; ApplyToDirectory blocks on the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "api/types.h"

namespace skiff::node {

struct TmpfsOptions {
  unsigned long flags = 0;  // Of mount(2). They are 0 for a volume that the annotation lacks.
  std::optional<uint32_t> mode;
  std::optional<uint32_t> uid;
  std::optional<uint32_t> gid;

  // The rest of the data for mount(2); each option has a leading comma.
  std::string MountData() const;
  // Sets the owner and mode of the directory that replaces a tmpfs without root. Call it within
  // AsFileOwner.
  absl::Status ApplyToDirectory(const std::string& dir) const;
};

// kInvalidArgument: the annotation is malformed, or the node cannot apply it. `on_host` is set for
// a pod of the RuntimeClass process.
absl::StatusOr<TmpfsOptions> TmpfsOptionsOf(const corev1::Pod& pod, const std::string& volume,
                                            bool on_host);

}  // namespace skiff::node
