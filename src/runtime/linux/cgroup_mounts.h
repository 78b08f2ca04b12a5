// Chooses one mount of each cgroup hierarchy. A hierarchy can be mounted several times, as when
// /sys is bound into a chroot or a container.
//
// Threads: any; pure.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace skiff::runtime {

struct CgroupMount {
  std::string path;
  bool v2 = false;
  std::vector<std::string> options;  // Of the file system; for v1 they name its controllers.
};

// Parses the text of /proc/self/mountinfo (proc(5)). Mounts that a later mount hides are ignored.
// Of the others it prefers, in this order, a writable mount, a mount of the hierarchy's root, one
// below /sys/fs/cgroup, and the earliest.
std::vector<CgroupMount> ChooseCgroupMounts(absl::string_view mountinfo);

}  // namespace skiff::runtime
