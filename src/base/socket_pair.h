// A connected pair of Unix sockets that keep message boundaries, for talking to a child process.
#pragma once

#include <sys/socket.h>

#include <array>
#include <cerrno>

#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff {

inline absl::Status MakeSocketPair(UniqueFd* ours, UniqueFd* theirs) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return ErrnoStatus(errno, "socketpair");
  }
  ours->Reset(ends[0]);
  theirs->Reset(ends[1]);
  return absl::OkStatus();
}

}  // namespace skiff
