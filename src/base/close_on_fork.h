// Marks the descriptors that a forked child of the host program must not keep. UniqueFd marks its
// own; call these for descriptors that another library opens. fork_safety.h acts on the marks.
//
// Linux has no FD_CLOFORK. The mark is the I/O signal of the open file description (F_SETSIG in
// fcntl(2)), which has no effect on a file without an owner. The kernel drops it with the file, so
// unlike a table of numbers it needs no lock and never refers to a descriptor of the host.
//
// Threads: any.
#pragma once

#include <fcntl.h>

#include <cerrno>
#include <csignal>

namespace skiff {

enum class OnFork {
  // A container that is given such a file and sets O_ASYNC gets the usual signal.
  kClose = SIGIO,
  // For a descriptor whose number the host knows: the child has /dev/null there.
  kReplace = SIGURG,
  // For a directory: the child also closes every file that is open below it.
  kCloseTree = SIGWINCH,
};

// Ignores negative and O_PATH descriptors, and preserves errno.
inline void MarkForFork(int fd, OnFork action = OnFork::kClose) {
  if (fd < 0) return;
  const int error = errno;
  fcntl(fd, F_SETSIG, static_cast<int>(action));
  errno = error;
}

}  // namespace skiff
