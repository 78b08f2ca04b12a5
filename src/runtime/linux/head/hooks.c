/* A hook expects the host's file system as its root, and the container's, with all its mounts, at
 * the path that the bundle names. A container's mounts are made after pivot_root, so its process
 * keeps a copy of the host's mounts and pivots back to it while the hooks run. */
#define _GNU_SOURCE
#include "hooks.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#ifndef AT_RECURSIVE
#define AT_RECURSIVE 0x8000
#endif

/* The shim serves nothing else meanwhile, and the runtime waits 30 seconds for a start. */
enum { kAllHooksMillis = 20000, kShownOutput = 600 };

static int host_tree = -1;
static long long hooks_deadline;

static long long monotonic_millis(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

/* hook-keep-host: copies the host's mounts, before the root changes. */
static int keep_host(void) {
  host_tree = (int)syscall(SYS_open_tree, AT_FDCWD, "/",
                           OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
  return host_tree < 0 ? -1 : 0;
}

/* hook-enter-host ROOTFS: makes that copy the root, with the present root at the absolute path
 * ROOTFS. The step "pivot" undoes it. */
static int enter_host(const char* rootfs) {
  if (syscall(SYS_move_mount, host_tree, "", AT_FDCWD, "/", MOVE_MOUNT_F_EMPTY_PATH) != 0 ||
      fchdir(host_tree) != 0 || close(host_tree) != 0) {
    return -1;
  }
  /* The runtime has resolved the links in the path, so it stays below the working directory. */
  return (int)syscall(SYS_pivot_root, ".", rootfs + 1);
}

/* Returns a file with the container's state. `head` is that JSON object up to the value of "pid",
 * which is this process's number in the /proc that the hook sees. */
static int open_state(const char* head) {
  char pid[32] = "";
  if (readlink("/proc/self", pid, sizeof pid - 1) <= 0) snprintf(pid, sizeof pid, "%d", getpid());
  int file = memfd_create("state", MFD_CLOEXEC);
  if (file < 0 || dprintf(file, "%s%s}", head, pid) < 0 || lseek(file, 0, SEEK_SET) != 0) return -1;
  return file;
}

static _Noreturn void become_hook(const char* path, char** argv, char** env, int state,
                                  int output) {
  if (dup2(state, 0) == 0 && dup2(output, 1) == 1 && dup2(output, 2) == 2) {
    close_range(3, ~0U, 0);
    setpgid(0, 0);
    execve(path, argv, env);
  }
  dprintf(2, "%s", strerror(errno));
  _exit(127);
}

/* Returns the hook's wait status, or -1 if it had to be killed. */
static int await_hook(pid_t pid, long long timeout_millis) {
  if (hooks_deadline == 0) hooks_deadline = monotonic_millis() + kAllHooksMillis;
  long long left = hooks_deadline - monotonic_millis();
  if (timeout_millis > 0 && timeout_millis < left) left = timeout_millis;
  struct pollfd exited = {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
  int in_time = poll(&exited, 1, left > 0 ? (int)left : 0) == 1;
  close(exited.fd);
  /* Also after a success, so that no privileged child of the hook stays in the container. */
  if (kill(-pid, SIGKILL) != 0 && !in_time) kill(pid, SIGKILL);
  int status = 0;
  return waitpid(pid, &status, 0) == pid && in_time ? status : -1;
}

/* hook-run STATE TIMEOUT PATH ARGC ARG… "" VARIABLE… */
static int run_hook(char** w, int count, char* problem, size_t size) {
  char** argv = w + 4;
  int argc = atoi(w[3]);
  argv[argc] = w[count] = NULL;
  int state = open_state(w[0]);
  int output = memfd_create("output", MFD_CLOEXEC);
  pid_t pid = state < 0 || output < 0 ? -1 : fork();
  if (pid < 0) return -1;
  if (pid == 0) become_hook(w[2], argv, argv + argc + 1, state, output);
  int status = await_hook(pid, atoll(w[1]) * 1000);
  char text[kShownOutput + 1] = "";
  off_t end = lseek(output, 0, SEEK_END);
  ssize_t n = pread(output, text, kShownOutput, end > kShownOutput ? end - kShownOutput : 0);
  while (n > 0 && text[n - 1] == '\n') text[--n] = '\0';
  close(state);
  close(output);
  if (status == 0) return 0;
  if (status < 0) {
    snprintf(problem, size, "hook %s timed out: %s", w[2], text);
  } else {
    snprintf(problem, size, "hook %s failed with exit code %d: %s", w[2],
             WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status), text);
  }
  return -1;
}

int execute_hook_step(const char* op, char** words, int count, char* problem, size_t size) {
  int result = -1;
  errno = EINVAL;
  if (strcmp(op, "hook-keep-host") == 0 && count == 0) result = keep_host();
  if (strcmp(op, "hook-enter-host") == 0 && count == 1) result = enter_host(words[0]);
  if (strcmp(op, "hook-run") == 0 && count >= 6) result = run_hook(words, count, problem, size);
  if (result != 0 && problem[0] == '\0') snprintf(problem, size, "%s: %s", op, strerror(errno));
  return result;
}
