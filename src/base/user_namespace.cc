#include "base/user_namespace.h"

#include <linux/nsfs.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <exception>

#include "base/status.h"
#include "base/unique_fd.h"

namespace skiff {
namespace {

constexpr size_t kNamespaceChildStackBytes = 8 << 20;

// The child uses the thread-local storage of the suspended thread.
thread_local bool in_namespace_child = false;

struct NamespaceJob {
  int user;
  int network;
  int mount;
  absl::FunctionRef<absl::Status()> work;
  absl::Status result;
};

int RunNamespaceJob(void* argument) {
  auto* job = static_cast<NamespaceJob*>(argument);
  if (setns(job->user, CLONE_NEWUSER) != 0 ||
      (job->network >= 0 && setns(job->network, CLONE_NEWNET) != 0) ||
      (job->mount >= 0 && setns(job->mount, CLONE_NEWNS) != 0)) {
    job->result = ErrnoStatus(errno, "enter the user namespace");
    return 0;
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  try {
    job->result = job->work();
  } catch (const std::exception& error) {
    job->result = absl::InternalError(error.what());
  }
  return 0;
}

}  // namespace

bool Rootless() { return in_namespace_child || geteuid() != 0; }

bool InUserNamespace() { return in_namespace_child; }

absl::Status RunInNamespace(int user, int network, int mount,
                            absl::FunctionRef<absl::Status()> work) {
  SKIFF_CHECK(!in_namespace_child);
  NamespaceJob job{user, network, mount, work,
                   absl::InternalError("the process in the user namespace was killed")};
  void* const stack = mmap(nullptr, kNamespaceChildStackBytes, PROT_READ | PROT_WRITE,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
  if (stack == MAP_FAILED) return ErrnoStatus(errno, "allocate a stack");
  // The host's signal handlers must not run in the child, and its end sends no SIGCHLD.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  in_namespace_child = true;
  const pid_t child = clone(RunNamespaceJob, static_cast<char*>(stack) + kNamespaceChildStackBytes,
                            CLONE_VM | CLONE_VFORK | CLONE_FILES, &job);
  in_namespace_child = false;
  if (child < 0) {
    job.result = ErrnoStatus(errno, "start a process in the user namespace");
  } else {
    waitpid(child, nullptr, __WCLONE);
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  munmap(stack, kNamespaceChildStackBytes);
  return job.result;
}

absl::Status RunInOwnedNetwork(int network, absl::FunctionRef<absl::Status()> work) {
  struct stat wanted {};
  struct stat own {};
  if (fstat(network, &wanted) == 0 && stat("/proc/thread-self/ns/net", &own) == 0 &&
      wanted.st_ino == own.st_ino) {
    return work();
  }
  const UniqueFd owner(ioctl(network, NS_GET_USERNS));
  if (!owner.valid()) return ErrnoStatus(errno, "find the owner of a network namespace");
  return RunInNamespace(owner.get(), network, -1, work);
}

}  // namespace skiff
