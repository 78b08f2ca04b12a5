/* Creates a pod's user namespace, and moves processes and mounts into it. */
#define _GNU_SOURCE
#include "pod_users.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/nsfs.h>
#include <linux/securebits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "head.h"

/* A shim locks the bytes of this empty file whose offsets are its pod's IDs. The reservation thus
 * holds among all clusters of the host, outlives Skiff, and ends with the pod. */
static const char kReservations[] = "/run/skiff-pod-ids.lock";

/* Above the descriptors that a new process assigns by number. */
enum { kLowestFreeDescriptor = 32 };

int pod_users = -1;
unsigned pod_root_id;
static int reservation = -1;

void reserve_pod_ids(const char* ranges) {
  char* rest;
  unsigned long first = strtoul(ranges, &rest, 10);
  unsigned long count = *rest == ',' ? strtoul(rest + 1, NULL, 10) : 0;
  reservation = open(kReservations, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  if (reservation < 0) die(kReservations);
  /* A random start makes it unlikely that a pod gets the IDs of one that has just ended. */
  unsigned start = 0;
  if (getrandom(&start, sizeof start, GRND_NONBLOCK) < 0) start = (unsigned)getpid();
  for (unsigned long i = 0; i < count; ++i) {
    pod_root_id = (unsigned)(first + (start + i) % count * kIdsPerPod);
    struct flock range = {.l_type = F_WRLCK, .l_start = pod_root_id, .l_len = kIdsPerPod};
    if (fcntl(reservation, F_OFD_SETLK, &range) == 0) return;
    if (errno != EAGAIN && errno != EACCES) die(kReservations);
  }
  dprintf(2, "all %lu ranges of user IDs for pods with hostUsers: false are in use\n", count);
  _exit(1);
}

void release_pod_users(void) {
  if (reservation >= 0) close(reservation);
  if (pod_users >= 0) close(pod_users);
  reservation = pod_users = -1;
  pod_root_id = 0;
}

static int write_id_map(pid_t pid, const char* name) {
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
  int file = open(path, O_WRONLY | O_CLOEXEC);
  if (file < 0) return -1;
  int written = dprintf(file, "0 %u %d\n", pod_root_id, kIdsPerPod);
  close(file);
  return written < 0 ? -1 : 0;
}

/* The first process of the user namespace. It creates the other namespaces once its IDs are mapped,
 * so that their files in /proc belong to the pod's root, and answers with an errno. */
static _Noreturn void hold_namespaces(int parent, unsigned long flags) {
  char go;
  if (read(parent, &go, 1) != 1) _exit(1);
  int error = become_pod_root() == 0 && unshare((int)flags) == 0 ? 0 : errno;
  _exit(write(parent, &error, sizeof error) < 0 || read(parent, &go, 1) < 0);
}

static int adopt_namespaces(pid_t holder, int channel, unsigned long flags) {
  char path[64];
  int error = ESRCH;
  if (write_id_map(holder, "uid_map") != 0 || write_id_map(holder, "gid_map") != 0) return -1;
  if (send(channel, "g", 1, MSG_NOSIGNAL) != 1 || read(channel, &error, sizeof error) < 0)
    return -1;
  errno = error;
  if (error != 0) return -1;
  snprintf(path, sizeof path, "/proc/%d/ns/user", holder);
  int space = open(path, O_RDONLY | O_CLOEXEC);
  if (space < 0) return -1;
  pod_users = fcntl(space, F_DUPFD_CLOEXEC, kLowestFreeDescriptor);
  close(space);
  if (pod_users < 0) return -1;
  if (flags == 0) return 0;
  int process = (int)syscall(SYS_pidfd_open, holder, 0);
  if (process < 0 || setns(process, (int)flags) != 0) return -1;
  return close(process);
}

int create_pod_namespaces(unsigned long flags) {
  if (pod_root_id == 0) return flags == 0 ? 0 : unshare((int)flags);
  int ends[2];
  int unused;
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return -1;
  pid_t holder = clone_into(CLONE_NEWUSER, -1, &unused);
  if (holder < 0) return -1;
  close(ends[holder == 0 ? 0 : 1]);
  if (holder == 0) hold_namespaces(ends[1], flags);
  int result = adopt_namespaces(holder, ends[0], flags);
  int error = errno;
  close(ends[0]);
  waitpid(holder, NULL, 0);
  errno = error;
  return result;
}

/* A PID namespace belongs to the user namespace of its creator, and the shim could not leave that
 * again. So a short-lived child creates the process, as its own sibling. */
pid_t clone_in_pod_users(unsigned long flags, int group) {
  struct {
    pid_t pid;
    int error;
  } result = {-1, ESRCH};
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return -1;
  pid_t creator = fork();
  if (creator == 0) {
    close(ends[0]);
    if (join_pod_users() == 0) result.pid = clone_into(flags | CLONE_PARENT, group, &in_group);
    result.error = errno;
    if (result.pid != 0) _exit(write(ends[1], &result, sizeof result) < 0);
    close(ends[1]);
    return 0;
  }
  if (creator < 0) result.error = errno;
  close(ends[1]);
  if (creator > 0 && read(ends[0], &result, sizeof result) < 0) result.error = errno;
  close(ends[0]);
  if (creator > 0) waitpid(creator, NULL, 0);
  errno = result.error;
  return result.pid;
}

/* While a process is not dumpable, no capability in the pod's namespace allows tracing it. */
int join_pod_users(void) {
  prctl(PR_SET_DUMPABLE, 0);
  return setns(pod_users, CLONE_NEWUSER);
}

int become_pod_root(void) {
  if (setgroups(0, NULL) != 0 || setresgid(0, 0, 0) != 0 || setresuid(0, 0, 0) != 0) return -1;
  return prctl(PR_SET_DUMPABLE, 0); /* A change of user resets it to fs.suid_dumpable. */
}

int enter_pod_users(void) {
  static const int streams[3] = {0, 1, 2};
  if (pod_users < 0) return 0;
  return give_pipes_to_pod(streams) == 0 && join_pod_users() == 0 ? become_pod_root() : -1;
}

int give_pipes_to_pod(const int streams[3]) {
  for (int i = 0; i < 3; ++i) {
    struct stat info;
    if (fstat(streams[i], &info) != 0 || !S_ISFIFO(info.st_mode)) continue;
    if (fchown(streams[i], pod_root_id, pod_root_id) != 0) return -1;
  }
  return 0;
}

int reopen_pod_users(void) {
  if (pod_users < 0) return 0;
  int owned = open("/proc/self/ns/ipc", O_RDONLY | O_CLOEXEC);
  int owner = owned < 0 ? -1 : ioctl(owned, NS_GET_USERNS);
  if (owner < 0 || dup3(owner, pod_users, O_CLOEXEC) < 0) return -1;
  close(owned);
  return close(owner);
}

/* An ID-mapped mount rejects new files of a user that it does not map, such as the host's root. */
int create_files_as_pod_root(void) {
  if (prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP) != 0) return -1;
  setfsgid(pod_root_id);
  setfsuid(pod_root_id);
  return 0;
}

int map_tree(int tree) {
  struct mount_attr attributes = {.attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (unsigned)pod_users};
  return mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &attributes, sizeof attributes);
}

int map_directory(const char* path) {
  int tree = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
  if (tree < 0 || map_tree(tree) != 0 ||
      move_mount(tree, "", AT_FDCWD, path, MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS) != 0) {
    return -1;
  }
  return close(tree);
}

int probe_pod_users(const char* dir, const char* first_id) {
  pod_root_id = (unsigned)strtoul(first_id, NULL, 10);
  if (access(kReservations, W_OK) != 0 && access("/run", W_OK) != 0) die(kReservations);
  if (create_pod_namespaces(0) != 0) die("cannot create a user namespace");
  if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_PRIVATE | MS_REC, NULL) != 0) {
    die("cannot create a mount namespace");
  }
  if (map_directory(dir) != 0 || chdir(dir) != 0) die("cannot create an ID-mapped mount");
  if (mount("tmpfs", "/proc", "tmpfs", 0, "size=4k") != 0 ||
      mount("overlay", "/proc", "overlay", 0, "lowerdir=.:/proc") != 0) {
    die("cannot mount an overlay of ID-mapped layers");
  }
  return 0;
}
