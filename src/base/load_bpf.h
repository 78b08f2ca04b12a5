// Loads a BPF program, also on a thread of the host program that receives signals.
//
// Threads: any.
#pragma once

#include <linux/bpf.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

namespace skiff {

// Returns the program's descriptor, or -1 and errno. The kernel's verifier gives up with EAGAIN if
// a signal is pending, so signals are blocked meanwhile. A stop cannot be, and the load is
// repeated.
inline int LoadBpfProgram(bpf_attr* attributes) {
  constexpr int kAttempts = 5;
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  int fd = -1;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    fd = static_cast<int>(syscall(SYS_bpf, BPF_PROG_LOAD, attributes, sizeof *attributes));
    if (fd >= 0 || errno != EAGAIN) break;
  }
  const int error = errno;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  errno = error;
  return fd;
}

}  // namespace skiff
