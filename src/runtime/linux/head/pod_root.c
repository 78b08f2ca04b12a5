/* Starts a container in a pod with a user namespace. It takes two processes.
 *
 * The container's own process is in the user namespace from its creation, so that this owns its PID
 * namespace. It runs NAME.N.script, and waits at the step "enter-root".
 *
 * The builder is the host's root, inside that PID namespace. It runs NAME.N/root-script, which
 * mounts the container's file system. It then enters the user namespace and copies its mount
 * namespace, which locks every mount: no capability in the pod can uncover a masked path or make a
 * read-only volume writable (mount_namespaces(7)). The shim passes the copy to the container. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "head.h"
#include "pod_users.h"

enum { kRootChannel = kSharedMemory, kRootScript = kSharedMemory + 1, kTtyGroup = 5 };
static const char kBuilt[] = "ok";

static _Noreturn void run_builder(int script, int shim, int shared_memory) {
  static const int places[] = {kRootScript, kReport, kSharedMemory};
  int moved[] = {script, shim, shared_memory};
  for (int i = 0; i < 3; ++i) moved[i] = fcntl(moved[i], F_DUPFD, kRootScript + 1);
  for (int i = 0; i < 3; ++i) {
    if (dup2(moved[i], places[i]) < 0) _exit(1);
  }
  close(kChannel);
  close_range(kRootScript + 1, ~0U, 0);
  int ready = reopen_pod_users() == 0 && create_files_as_pod_root() == 0;
  const char* why = ready ? run_script(kRootScript) : strerror(errno);
  if (why[0] == '\0' && (join_pod_users() != 0 || unshare(CLONE_NEWNS) != 0)) why = strerror(errno);
  report(why[0] == '\0' ? kBuilt : why);
  char end;
  _exit(read(kReport, &end, 1) < 0);
}

static int open_mount_namespace(pid_t pid) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/ns/mnt", pid);
  return open(path, O_RDONLY | O_CLOEXEC);
}

/* Sends `channel` the finished mount namespace, or the reason why there is none. */
static void pass_on_root(pid_t builder, int from_builder, int channel) {
  /* The last holder of the builder's first namespace waits for its teardown. That is the shim, once
   * the container has gone on. */
  int first = open_mount_namespace(builder);
  char text[1100] = "the process that mounts the container's file system was killed";
  ssize_t size = read(from_builder, text, sizeof text - 1);
  if (size > 0) text[size] = '\0';
  int built = strcmp(text, kBuilt) == 0;
  int root = built ? open_mount_namespace(builder) : -1;
  if (built && root < 0) snprintf(text, sizeof text, "mount namespace: %s", strerror(errno));
  kill(builder, SIGKILL);
  waitpid(builder, NULL, 0);
  if (root < 0) {
    send(channel, text, strlen(text), MSG_NOSIGNAL);
  } else {
    send_with(channel, text, root);
    close(root);
  }
  if (first >= 0) close(first);
}

/* `container` is 0 if the shim's children are in the container's PID namespace already. */
static void build_root(pid_t container, int group, int script, int shared_memory, int channel) {
  int ends[2] = {-1, -1};
  pid_t builder = -1;
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0 &&
      (container == 0 || bear_children_with(container) == 0)) {
    builder = clone_into(CLONE_NEWNS, group, &in_group);
    if (builder == 0) run_builder(script, ends[1], shared_memory);
  }
  char text[128];
  snprintf(text, sizeof text, "cannot mount the container's file system: %s", strerror(errno));
  if (container != 0 && bear_children_with(getpid()) != 0) _exit(1);
  close(ends[1]);
  if (builder > 0) {
    pass_on_root(builder, ends[0], channel);
  } else {
    send(channel, text, strlen(text), MSG_NOSIGNAL);
  }
  close(ends[0]);
}

pid_t clone_with_pod_root(unsigned long flags, int group, const char* script, const int streams[3],
                          int* shared_memory) {
  char path[640];
  snprintf(path, sizeof path, "%.*s/root-script", (int)(strrchr(script, '.') - script), script);
  int root_script = open(path, O_RDONLY | O_CLOEXEC);
  int ends[2] = {-1, -1};
  int own_pids = (flags & CLONE_NEWPID) != 0;
  pid_t pid = -1;
  if (root_script >= 0 && give_pipes_to_pod(streams) == 0 &&
      socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0) {
    pid = own_pids ? clone_in_pod_users(CLONE_NEWPID, group) : clone_into(0, group, &in_group);
  }
  if (pid == 0) {
    if (!own_pids && join_pod_users() != 0) _exit(127);
    *shared_memory = ends[1];
    return 0;
  }
  int error = errno;
  if (pid > 0) build_root(own_pids ? pid : 0, group, root_script, *shared_memory, ends[0]);
  close(ends[0]);
  close(ends[1]);
  close(root_script);
  errno = error;
  return pid;
}

/* enter-root: becomes the pod's root in the mount namespace that the builder has made. */
static int do_enter_root(char* problem, size_t size) {
  struct pollfd wait = {.fd = kRootChannel, .events = POLLIN};
  int given[kMostPassed];
  int count = 0;
  while (poll(&wait, 1, -1) < 0 && errno == EINTR) {
  }
  ssize_t n = receive_with(kRootChannel, problem, size - 1, given, &count);
  problem[n > 0 && count == 0 ? n : 0] = '\0';
  if (n == 0) errno = EPIPE;
  if (count != 1 || setns(given[0], CLONE_NEWNS) != 0) return -1;
  close(given[0]);
  close(kRootChannel);
  return become_pod_root();
}

static int write_value(const char* path, const char* value) {
  int file = open(path, O_WRONLY | O_CLOEXEC);
  if (file < 0) return -1;
  ssize_t written = write(file, value, strlen(value));
  close(file);
  return written < 0 ? -1 : 0;
}

/* pod-sysctl PATH VALUE. Only the host's root may write those of an IPC namespace before Linux 6.9,
 * and only the pod's root since then. */
static int do_sysctl(char** w) {
  if (write_value(w[0], w[1]) == 0) return 0;
  return errno == EACCES && become_pod_root() == 0 ? write_value(w[0], w[1]) : -1;
}

/* pod-devpts: mounts /dev/pts with the pod's group tty. */
static int do_devpts(void) {
  char options[96];
  snprintf(options, sizeof options, "newinstance,ptmxmode=0666,mode=0620,gid=%u",
           pod_root_id + kTtyGroup);
  return mount("devpts", "/dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, options);
}

/* idmap PATH: ID-maps a directory in place.
 * idmap-tree SLOT NAME: ID-maps what the step "tree" has opened; NAME is for the error.
 * own-tree SLOT: gives the root of a slot to the pod's root. */
int execute_pod_users_step(const char* op, char** w, int n, const int* trees, char* problem,
                           size_t size) {
  int result;
  if (strcmp(op, "idmap") == 0 && n == 1) {
    result = map_directory(w[0]);
  } else if (strcmp(op, "idmap-tree") == 0 && n == 2) {
    result = map_tree(trees[atoi(w[0])]);
  } else if (strcmp(op, "own-tree") == 0 && n == 1) {
    result = fchownat(trees[atoi(w[0])], "", pod_root_id, pod_root_id, AT_EMPTY_PATH);
  } else if (strcmp(op, "pod-devpts") == 0 && n == 0) {
    result = do_devpts();
  } else if (strcmp(op, "pod-sysctl") == 0 && n == 2) {
    result = do_sysctl(w);
  } else if (strcmp(op, "enter-root") == 0 && n == 0) {
    result = do_enter_root(problem, size);
  } else {
    return 1;
  }
  if (result == 0 || problem[0] != '\0') return result;
  if (strncmp(op, "idmap", strlen("idmap")) == 0) {
    snprintf(problem, size,
             "cannot ID-map %s: %s; with hostUsers: false, its file system and those mounted below "
             "it must support ID-mapped mounts",
             w[n - 1], strerror(errno));
  } else {
    snprintf(problem, size, "%s: %s", n == 2 ? w[0] : op, strerror(errno));
  }
  return -1;
}
