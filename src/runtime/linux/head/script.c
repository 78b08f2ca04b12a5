/* What a container's process does to itself before it becomes the container's program: steps that
 * the manager wrote down, each a few system calls. The file is a sequence of steps; a step is the
 * count of its words (u32), then each word's length (u32), bytes and a zero byte. Numbers are in
 * host order: the file never leaves the machine. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/openat2.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec_error.h"
#include "head.h"
#include "hooks.h"
#include "host_devices.h"
#include "inputs.h"
#include "pod_users.h"

#ifndef AT_RECURSIVE
#define AT_RECURSIVE 0x8000 /* linux/fcntl.h, which glibc's own fcntl.h cannot be combined with */
#endif

enum { kMaxWords = 65536, kMaxTrees = 1000 }; /* A service gives seven variables. */

struct step {
  char* words[kMaxWords + 1];
  uint32_t sizes[kMaxWords];
  int count;
};

static char* argv_words[kMaxWords + 1];
static int argv_count;
static char* env_words[kMaxWords + 1];
static int env_count;
static int trees[kMaxTrees];
static int is_directory[kMaxTrees];
static int group = -1;
static int space_after_fork = -1;
static char problem[1024];

static int fail(const char* what) {
  if (problem[0] == '\0') snprintf(problem, sizeof problem, "%s: %s", what, strerror(errno));
  return -1;
}

int fail_step(const char* what) { return fail(what); }

static int say(const char* text) {
  snprintf(problem, sizeof problem, "%s", text);
  return -1;
}

int skip_if_absent(const char* path) {
  return errno == ENOENT || errno == ENOTDIR || errno == EACCES ? 0 : fail(path);
}

static int write_text(const char* path, const char* text) {
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  if (fd < 0) return fail(path);
  ssize_t n = write(fd, text, strlen(text));
  int saved = errno;
  close(fd);
  errno = saved;
  return n < 0 ? fail(path) : 0;
}

/* Opens a path that a pod, an image or a volume may have shaped. Links are the container's own, but
 * those in /proc that lead to other processes' files, and so out of the container, are refused. */
static int open_inside(const char* path, int flags, mode_t mode) {
  struct open_how how = {
      .flags = (uint64_t)(flags | O_CLOEXEC), .mode = mode, .resolve = RESOLVE_NO_MAGICLINKS};
  return (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);
}

/* The directory `path`, unless it is there. `path` is cut in two meanwhile. */
static int make_directory(char* path) {
  char* slash = strrchr(path, '/');
  const char* name = slash == NULL ? path : slash + 1;
  if (*name == '\0') return 0;
  if (slash != NULL) *slash = '\0';
  int parent = open_inside(slash == NULL   ? "."
                           : slash == path ? "/"
                                           : path,
                           O_PATH | O_DIRECTORY, 0);
  if (slash != NULL) *slash = '/';
  if (parent < 0) return fail(path);
  int result = mkdirat(parent, name, 0755) != 0 && errno != EEXIST ? fail(path) : 0;
  close(parent);
  return result;
}

/* Every directory on the way to the absolute `path`, as mkdir -p; `path` itself if `leaf`. */
static int make_directories(const char* path, int leaf) {
  char copy[PATH_MAX];
  if (strlen(path) >= sizeof copy) return say("a path is too long");
  strcpy(copy, path);
  /* The parent nearly always exists. */
  char* slash = strrchr(copy, '/');
  if (slash != NULL) *slash = '\0';
  int parent = slash == NULL || slash == copy ? -1 : open_inside(copy, O_PATH | O_DIRECTORY, 0);
  if (slash != NULL) *slash = '/';
  if (parent >= 0) close(parent);
  for (char* at = copy + 1; parent < 0 && *at != '\0'; ++at) {
    if (*at != '/') continue;
    *at = '\0';
    if (make_directory(copy) != 0) return -1;
    *at = '/';
  }
  return leaf ? make_directory(copy) : 0;
}

/* mkdir PATH: makes it, unless the image has it. A link there would lead what is mounted on it
 * away from where later steps look for it. */
static int do_mkdir(char** w) {
  struct stat info;
  if (mkdir(w[0], 0755) == 0) return 0;
  if (errno != EEXIST || lstat(w[0], &info) != 0) return fail(w[0]);
  if (S_ISDIR(info.st_mode)) return 0;
  snprintf(problem, sizeof problem, "%s of the image is not a directory", w[0]);
  return -1;
}

/* mount SOURCE TARGET TYPE FLAGS DATA: TARGET is made if missing. */
static int do_mount(char** w) {
  if (make_directories(w[1], 1) != 0) return -1;
  if (mount(w[0], w[1], w[2], strtoul(w[3], NULL, 10), w[4]) != 0) return fail(w[1]);
  return 0;
}

/* Without root, a subPath is staged as a symbolic link to "//" and its resolved path. Another
 * container can write to the volume, so that path must still be free of links. */
static int open_source(const char* path) {
  char target[PATH_MAX] = "";
  if (rootless && readlink(path, target, sizeof target - 1) < 0 && errno != EINVAL) return -1;
  if (strncmp(target, "///", 3) != 0) return open(path, O_PATH | O_CLOEXEC);
  struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS};
  return (int)syscall(SYS_openat2, AT_FDCWD, target, &how, sizeof how);
}

/* tree SLOT SOURCE RECURSIVE: remembers a copy of a mount tree from before the root changed. */
static int do_tree(char** w) {
  int slot = atoi(w[0]);
  struct stat info;
  if (slot < 0 || slot >= kMaxTrees) return say("too many mounts in one container");
  unsigned flags = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC;
  if (w[2][0] == '1') flags |= AT_RECURSIVE;
  if (stat(w[1], &info) != 0) return fail(w[1]);
  int source = rootless ? open_source(w[1]) : AT_FDCWD;
  if (rootless && source < 0) return fail(w[1]);
  trees[slot] = (int)syscall(SYS_open_tree, source, rootless ? "" : w[1], flags | AT_EMPTY_PATH);
  if (trees[slot] < 0) return fail(w[1]);
  if (rootless) close(source);
  is_directory[slot] = S_ISDIR(info.st_mode);
  return 0;
}

/* pod-shm SLOT: like "tree", for the pod's /dev/shm. */
static int do_pod_shm(char** w) {
  int slot = atoi(w[0]);
  if (slot < 0 || slot >= kMaxTrees) return say("too many mounts in one container");
  trees[slot] = clone_shared_memory(kSharedMemory);
  if (trees[slot] < 0) return fail("/dev/shm");
  is_directory[slot] = 1;
  close(kSharedMemory);
  return 0;
}

static int is_empty_directory(int fd) {
  DIR* entries = fdopendir(openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (entries == NULL) return 0;
  struct dirent* entry;
  errno = 0;
  do {
    entry = readdir(entries);
  } while (entry != NULL && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
  int empty = entry == NULL && errno == 0;
  closedir(entries);
  return empty;
}

static int open_target(const char* wanted, int directory);

/* image-volume SLOT PATH: SLOT holds an empty host directory for the image's VOLUME at PATH. If
 * PATH is empty in the image, that directory takes its owner and mode; it is not on overlayfs, as
 * Docker in Docker requires. Otherwise SLOT gets a mount of PATH itself, which needs no copy and
 * stays writable when the root becomes read-only. With "SLOT,keep" it always does; older shims
 * ignore that suffix. */
static int do_image_volume(char** w) {
  int slot = atoi(w[0]);
  struct stat info;
  int path = open_inside(w[1], O_PATH, 0);
  int keep = strstr(w[0], ",keep") != NULL;
  if (path < 0 && errno != ENOENT) return fail(w[1]);
  if (path < 0 && !keep) return 0;
  if (path < 0 && (path = open_target(w[1], 1)) < 0) return -1;
  if (fstat(path, &info) != 0) return fail(w[1]);
  if (!keep && is_empty_directory(path)) {
    if (fchownat(trees[slot], ".", info.st_uid, info.st_gid, 0) != 0 ||
        fchmodat(trees[slot], ".", info.st_mode & 07777, 0) != 0) {
      return fail(w[1]);
    }
  } else {
    close(trees[slot]);
    trees[slot] =
        (int)syscall(SYS_open_tree, path, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);
    if (trees[slot] < 0) return fail(w[1]);
    is_directory[slot] = S_ISDIR(info.st_mode);
  }
  close(path);
  return 0;
}

/* Replaces the first dangling symbolic link in `path`, which has PATH_MAX bytes, by its target.
 * Returns whether there was one. */
static int expand_dangling_link(char* path) {
  for (size_t end = 1, length = strlen(path); end <= length; ++end) {
    if (path[end] != '/' && path[end] != '\0') continue;
    char prefix[PATH_MAX];
    snprintf(prefix, sizeof prefix, "%.*s", (int)end, path);
    int fd = open_inside(prefix, O_PATH, 0);
    if (fd >= 0) {
      close(fd);
      continue;
    }
    char link[PATH_MAX];
    ssize_t size = errno == ENOENT ? readlink(prefix, link, sizeof link) : -1;
    if (size <= 0) return 0;
    const char* slash = strrchr(prefix, '/');
    size_t kept = link[0] == '/' || slash == NULL ? 0 : (size_t)(slash - prefix) + 1;
    if (kept + (size_t)size + length - end >= PATH_MAX) return 0;
    memmove(path + kept + size, path + end, length - end + 1);
    memcpy(path + kept, link, (size_t)size);
    return 1;
  }
  return 0;
}

/* Opens where a tree is to be mounted; makes it if missing. As with runc, a dangling link on the
 * way gets its target created: many images link /var/run or /etc/resolv.conf into an empty /run. */
static int open_target(const char* wanted, int directory) {
  char path[PATH_MAX];
  if (strlen(wanted) >= sizeof path) return say("a path is too long");
  int existing = open_inside(wanted, O_PATH, 0);
  if (existing >= 0) return existing;
  strcpy(path, wanted);
  for (int links = 0; links < 40 && expand_dangling_link(path); ++links) {
  }
  if (make_directories(path, directory) != 0) return -1;
  int target = open_inside(path, O_PATH, 0);
  if (target < 0 && errno == ENOENT && !directory) {
    int made = open_inside(path, O_CREAT | O_RDONLY | O_NONBLOCK | O_NOCTTY, 0644);
    if (made >= 0) close(made);
    target = open_inside(path, O_PATH, 0);
  }
  return target < 0 ? fail(path) : target;
}

/* attach SLOT TARGET READ_ONLY PROPAGATION: puts it into the new root, where every name, and every
 * link on the way, is the container's own. What it may do is settled before, for another container
 * with the same volume may change where TARGET leads at any time. PROPAGATION is 0 for
 * private, 1 for slave, and 2 to stay a peer of the source; older shims read 2 as 0. */
static int do_attach(char** w) {
  int slot = atoi(w[0]);
  struct mount_attr attributes = {.attr_set = w[2][0] == '1' ? MOUNT_ATTR_RDONLY : 0,
                                  .propagation = w[3][0] == '1' ? MS_SLAVE : MS_PRIVATE};
  if (w[3][0] == '2') attributes.propagation = MS_SHARED;
  if (syscall(SYS_mount_setattr, trees[slot], "", AT_EMPTY_PATH | AT_RECURSIVE, &attributes,
              sizeof attributes) != 0) {
    return fail(w[1]);
  }
  int target = open_target(w[1], is_directory[slot]);
  if (target < 0) return -1;
  int moved = (int)syscall(SYS_move_mount, trees[slot], "", target, "",
                           MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
  if (moved != 0) fail(w[1]);
  close(target);
  close(trees[slot]);
  return moved;
}

/* pivot ROOT: the mount at ROOT becomes /, and what was / is gone. */
static int do_pivot(char** w) {
  if (chdir(w[0]) != 0) return fail(w[0]);
  if (syscall(SYS_pivot_root, ".", ".") != 0) return fail("pivot_root");
  if (umount2(".", MNT_DETACH) != 0) return fail("umount the old root");
  if (chdir("/") != 0) return fail("/");
  return 0;
}

/* device PATH MAJOR-MINOR MODE */
static int do_device(char** w) {
  if (mknod(w[0], S_IFCHR | 0666, (dev_t)strtoul(w[1], NULL, 10)) != 0) return fail(w[0]);
  if (chmod(w[0], 0666) != 0) return fail(w[0]);
  return 0;
}

/* node PATH MODE MAJOR-MINOR UID GID: a device node, unless PATH exists. */
static int do_node(char** w) {
  mode_t mode = (mode_t)strtoul(w[1], NULL, 10);
  /* Outside /dev, the image may have put a link on the way. */
  if (make_directories(w[0], 0) != 0) return -1;
  char* slash = strrchr(w[0], '/');
  *slash = '\0';
  int parent = open_inside(slash == w[0] ? "/" : w[0], O_PATH | O_DIRECTORY, 0);
  *slash = '/';
  if (parent < 0) return fail(w[0]);
  close(parent);
  if (mknod(w[0], mode, (dev_t)strtoull(w[2], NULL, 10)) != 0) {
    return errno == EEXIST ? 0 : fail(w[0]);
  }
  uid_t uid = (uid_t)strtoul(w[3], NULL, 10);
  gid_t gid = (gid_t)strtoul(w[4], NULL, 10);
  /* With hostUsers: false, a file outside /dev can belong only to the pod's IDs. */
  int owned = chown(w[0], uid, gid) == 0 ||
              (errno == EOVERFLOW && chown(w[0], pod_root_id + uid, pod_root_id + gid) == 0);
  return owned && chmod(w[0], mode & 07777) == 0 ? 0 : fail(w[0]);
}

/* console: mounts the terminal that is standard input at /dev/console. */
static int do_console(void) {
  int tree =
      (int)syscall(SYS_open_tree, 0, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);
  if (tree < 0) return fail("/dev/console");
  int target = open_target("/dev/console", 0);
  if (target < 0) return -1;
  if (syscall(SYS_move_mount, tree, "", target, "",
              MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) != 0) {
    return fail("/dev/console");
  }
  close(target);
  close(tree);
  return 0;
}

/* mask PATH: hides it, if it exists: a directory under an empty read-only tmpfs, a file under
 * /dev/null, which must still be what the step "device" made. */
static int do_mask(char** w) {
  struct stat info;
  if (lstat(w[0], &info) != 0) return skip_if_absent(w[0]);
  int result = S_ISDIR(info.st_mode)
                   ? mount("tmpfs", w[0], "tmpfs", MS_RDONLY | MS_NOSUID | MS_NODEV, "size=0k")
                   : mount("/dev/null", w[0], NULL, MS_BIND, NULL);
  return result != 0 ? fail(w[0]) : 0;
}

/* readonly PATH: as it is, but read-only, if it exists. */
static int do_readonly(char** w) {
  struct stat info;
  if (lstat(w[0], &info) != 0) return skip_if_absent(w[0]);
  if (mount(w[0], w[0], NULL, MS_BIND | MS_REC, NULL) != 0) return fail(w[0]);
  struct mount_attr attributes = {.attr_set = MOUNT_ATTR_RDONLY};
  if (syscall(SYS_mount_setattr, AT_FDCWD, w[0], AT_RECURSIVE, &attributes, sizeof attributes) !=
      0) {
    return fail(w[0]);
  }
  return 0;
}

/* caps BOUNDING EFFECTIVE (masks): drops what is not in them from every set. Before the user
 * changes. */
static int do_bounding(char** w) {
  unsigned long long bounding = strtoull(w[0], NULL, 10);
  for (int cap = 0; cap < 64; ++cap) {
    if ((bounding >> cap & 1) != 0 || prctl(PR_CAPBSET_DROP, cap, 0, 0, 0) == 0) continue;
    /* The kernel's capabilities end at the first that cannot be read. */
    return prctl(PR_CAPBSET_READ, cap, 0, 0, 0) < 0 ? 0 : fail("drop a capability");
  }
  return 0;
}

static int do_capabilities(char** w) {
  unsigned long long mask = strtoull(w[0], NULL, 10);
  struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
  struct __user_cap_data_struct data[2];
  for (int i = 0; i < 2; ++i) {
    uint32_t half = (uint32_t)(mask >> (32 * i));
    data[i].effective = data[i].permitted = half;
    data[i].inheritable = 0;
  }
  prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
  if (syscall(SYS_capset, &header, data) != 0) return fail("capabilities");
  return 0;
}

/* user UID GID GROUP… */
static int do_user(char** w, int count) {
  gid_t groups[256];
  int n = 0;
  if (count - 2 > 256) return say("too many supplementary groups");
  for (int i = 2; i < count; ++i) groups[n++] = (gid_t)strtoul(w[i], NULL, 10);
  uid_t uid = (uid_t)strtoul(w[0], NULL, 10);
  gid_t gid = (gid_t)strtoul(w[1], NULL, 10);
  /* Programs open /dev/stdout and /dev/stderr by name: pipes and terminals must be their own. */
  for (int fd = 0; fd <= 2; ++fd) {
    struct stat info;
    if (fstat(fd, &info) != 0 || (!S_ISFIFO(info.st_mode) && !isatty(fd))) continue;
    if (fchown(fd, uid, info.st_gid) != 0) return fail("standard streams");
  }
  /* Capabilities are kept across the change of user, and then set to exactly what is wanted. */
  prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0);
  if (setgroups((size_t)n, groups) != 0) return fail("supplementary groups");
  if (setresgid(gid, gid, gid) != 0) return fail("group");
  if (setresuid(uid, uid, uid) != 0) return fail("user");
  return 0;
}

/* seccomp FILTER: an array of struct sock_filter. */
static int do_seccomp(char* bytes, uint32_t size) {
  struct sock_fprog program = {.len = (unsigned short)(size / sizeof(struct sock_filter)),
                               .filter = (struct sock_filter*)(void*)bytes};
  if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &program) != 0) return fail("seccomp");
  return 0;
}

/* Whether this process is in the namespace that `fd` has opened at `path`. A user namespace may not
 * enter a namespace of the host, not even the one that it is in. */
static int is_own_namespace(int fd, const char* path) {
  char own[64];
  struct stat here, wanted;
  snprintf(own, sizeof own, "/proc/self/ns%s", strrchr(path, '/'));
  return stat(own, &here) == 0 && fstat(fd, &wanted) == 0 && here.st_ino == wanted.st_ino;
}

/* setns PATH */
static int do_setns(char** w) {
  int fd = open(w[0], O_RDONLY | O_CLOEXEC);
  if (fd < 0) return fail(w[0]);
  int result = setns(fd, 0);
  if (result != 0 && errno == EPERM && is_own_namespace(fd, w[0])) result = 0;
  close(fd);
  return result != 0 ? fail(w[0]) : 0;
}

/* setns-after-fork PATH: the child of "fork" enters this namespace once it is in its cgroup, and
 * then the pod's user namespace if there is one. */
static int do_setns_after_fork(char** w) {
  if (reopen_pod_users() != 0) return fail("the pod's user namespace");
  int fd = open(w[0], O_RDONLY | O_CLOEXEC);
  if (fd < 0) return fail(w[0]);
  if (is_own_namespace(fd, w[0])) return close(fd);
  space_after_fork = fd;
  return 0;
}

/* join DIR: this process goes into the v2 control group, unless it was born there. */
static int do_join(char** w) {
  if (in_group) return 0;
  int fd = open(w[0], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0 || join_group(fd) != 0) return fail(w[0]);
  close(fd);
  return 0;
}

/* group DIR: remembers the v2 control group for the process that "fork" makes, when this name
 * cannot be seen any more. */
static int do_group(char** w) {
  group = open(w[0], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  return group < 0 ? fail(w[0]) : 0;
}

/* fork: the child goes on, in the control group; the parent keeps it. After setns into a pid
 * namespace. */
static int do_fork(void) {
  if (fork_kept(group, space_after_fork) != 0) return fail("fork");
  return prctl(PR_SET_PDEATHSIG, SIGKILL);
}

/* Errors of exec are worded as every container runtime words them. */
static const char* exec_error(void) {
  switch (errno) {
    case ENOENT:
      return "no such file or directory";
    case EACCES:
      return "permission denied";
    case ENOEXEC:
      return "exec format error";
    case ENOTDIR:
      return "not a directory";
    case E2BIG:
      return "argument list too long";
    default:
      return strerror(errno);
  }
}

static int fail_cwd(const char* path) {
  snprintf(problem, sizeof problem, "chdir to workingDir \"%s\": %s", path, exec_error());
  return -1;
}

/* The working directory was named by whoever wrote the pod or the image: a name like
 * /proc/self/fd/3 must not have led to something of the machine that is open here. */
static int check_cwd(const char* path) {
  char real[PATH_MAX];
  /* "(unreachable)…" in that case, which only the system call says. */
  if (syscall(SYS_getcwd, real, sizeof real) > 0 && real[0] == '/') return 0;
  snprintf(problem, sizeof problem, "workingDir \"%s\" is outside of the container", path);
  return -1;
}

static int do_env(char* word) {
  if (env_count >= kMaxWords) return say("too many environment variables");
  env_words[env_count++] = word;
  return 0;
}

/* setenv NAME=VALUE: in place of what NAME was so far. */
static int do_setenv(char* word) {
  size_t size = strcspn(word, "=") + 1;
  for (int i = 0; i < env_count; ++i) {
    if (strncmp(env_words[i], word, size) != 0) continue;
    env_words[i] = word;
    return 0;
  }
  return do_env(word);
}

const char* env_value(const char* name) {
  size_t size = strlen(name);
  for (int i = 0; i < env_count; ++i) {
    if (strncmp(env_words[i], name, size) == 0 && env_words[i][size] == '=') {
      return env_words[i] + size + 1;
    }
  }
  return NULL;
}

/* exec: argv[0] is looked up in the container's own PATH, as a shell would. */
static int do_exec(void) {
  argv_words[argv_count] = NULL;
  env_words[env_count] = NULL;
  if (argv_count == 0) return say("no command specified");
  const char* program = argv_words[0];
  if (strchr(program, '/') != NULL) {
    execve(program, argv_words, env_words);
    if (report_missing_interpreter(program, program, problem, sizeof problem)) return -1;
    snprintf(problem, sizeof problem, "exec: \"%s\": %s", program, exec_error());
    return -1;
  }
  const char* path = env_value("PATH");
  if (path == NULL) path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  const char* cause = "executable file not found in $PATH";
  while (*path != '\0') {
    size_t size = strcspn(path, ":");
    char full[PATH_MAX];
    snprintf(full, sizeof full, "%.*s/%s", size == 0 ? 1 : (int)size, size == 0 ? "." : path,
             program);
    execve(full, argv_words, env_words);
    if (report_missing_interpreter(program, full, problem, sizeof problem)) return -1;
    if (errno == EACCES || errno == E2BIG || errno == ENOEXEC) cause = exec_error();
    path += size;
    if (*path == ':') ++path;
  }
  snprintf(problem, sizeof problem, "exec: \"%s\": %s", program, cause);
  return -1;
}

/* remount-ro PATH: the mount at PATH itself, nothing below it. */
static int do_remount_ro(char** w) {
  struct mount_attr attributes = {.attr_set = MOUNT_ATTR_RDONLY};
  if (syscall(SYS_mount_setattr, AT_FDCWD, w[0], 0, &attributes, sizeof attributes) != 0) {
    return fail(w[0]);
  }
  return 0;
}

/* limit RESOURCE SOFT HARD */
static int do_limit(char** w) {
  struct rlimit limit = {strtoull(w[1], NULL, 10), strtoull(w[2], NULL, 10)};
  /* Without CAP_SYS_RESOURCE a hard limit cannot be raised: what there is must do. */
  setrlimit(atoi(w[0]), &limit);
  return 0;
}

/* The steps that build the container's file system. */
static int execute_file_system_step(const char* op, char** w, int n) {
  if (strcmp(op, "mount") == 0 && n == 5) return do_mount(w);
  if (strcmp(op, "tree") == 0 && n == 3) return do_tree(w);
  if (strcmp(op, "pod-shm") == 0 && n == 1) return do_pod_shm(w);
  if (strcmp(op, "image-volume") == 0 && n == 2) return do_image_volume(w);
  if (strcmp(op, "attach") == 0 && n == 4) return do_attach(w);
  if (strcmp(op, "pivot") == 0 && n == 1) return do_pivot(w);
  if (strcmp(op, "mkdir") == 0 && n == 1) return do_mkdir(w);
  if (strcmp(op, "symlink") == 0 && n == 2) {
    return symlink(w[0], w[1]) != 0 && errno != EEXIST ? fail(w[1]) : 0;
  }
  if (strcmp(op, "device") == 0 && n == 2) return do_device(w);
  if (strcmp(op, "node") == 0 && n == 5) return do_node(w);
  if (strcmp(op, "console") == 0 && n == 0) return do_console();
  if (strcmp(op, "own-dev") == 0 && n == 0) return copy_host_devices(NULL);
  if (strcmp(op, "overlay-dev") == 0 && n == 1) return copy_host_devices(w[0]);
  if (strcmp(op, "try-proc") == 0 && n == 0) {
    /* Refused where parts of the host's /proc are hidden, as inside another container. */
    return mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, ""), 0;
  }
  if (strcmp(op, "mask") == 0 && n == 1) return do_mask(w);
  if (strcmp(op, "readonly") == 0 && n == 1) return do_readonly(w);
  if (strcmp(op, "remount-ro") == 0 && n == 1) return do_remount_ro(w);
  int result = execute_pod_users_step(op, w, n, trees, problem, sizeof problem);
  return result > 0 ? say("a step that this head does not know") : result;
}

static int execute(struct step* s) {
  char** w = s->words + 1;
  const char* op = s->words[0];
  int n = s->count - 1;
  if (strcmp(op, "arg") == 0 && n == 1) {
    if (argv_count >= kMaxWords) return say("too many arguments");
    argv_words[argv_count++] = w[0];
    return 0;
  }
  if (strcmp(op, "env") == 0 && n == 1) return do_env(w[0]);
  if (strcmp(op, "setenv") == 0 && n == 1) return do_setenv(w[0]);
  if (strcmp(op, "write") == 0 && n == 2) return write_text(w[0], w[1]);
  if (strcmp(op, "trywrite") == 0 && n == 2) return write_text(w[0], w[1]), problem[0] = '\0', 0;
  if (strcmp(op, "unshare") == 0 && n == 1) {
    return unshare((int)strtoul(w[0], NULL, 10)) != 0 ? fail("unshare") : 0;
  }
  if (strcmp(op, "slave") == 0 && n == 0) {
    return mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) != 0 ? fail("/") : 0;
  }
  if (strcmp(op, "limit") == 0 && n == 3) return do_limit(w);
  if (strcmp(op, "bounding") == 0 && n == 1) return do_bounding(w);
  if (strcmp(op, "caps") == 0 && n == 1) return do_capabilities(w);
  if (strcmp(op, "user") == 0 && n >= 2) return do_user(w, n);
  if (strcmp(op, "only-user") == 0 && n == 2) {
    return become_only_user(atoi(w[0]), atoi(w[1])) != 0 ? fail("user namespace") : 0;
  }
  if (strcmp(op, "nonewprivs") == 0 && n == 0) {
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ? fail("no_new_privs") : 0;
  }
  if (strcmp(op, "seccomp") == 0 && n == 1) return do_seccomp(w[0], s->sizes[1]);
  if (strcmp(op, "deathsig") == 0 && n == 0) {
    return prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 ? fail("parent death signal") : 0;
  }
  if (strcmp(op, "setns") == 0 && n == 1) return do_setns(w);
  if (strcmp(op, "setns-after-fork") == 0 && n == 1) return do_setns_after_fork(w);
  if (strcmp(op, "join") == 0 && n == 1) return do_join(w);
  if (strcmp(op, "group") == 0 && n == 1) return do_group(w);
  if (strcmp(op, "fork") == 0 && n == 0) return do_fork();
  if (strcmp(op, "terminal-size") == 0 && n == 1) return set_terminal_size(w[0]), 0;
  if (strcmp(op, "terminal") == 0 && n == 0) return open_terminal() != 0 ? fail("terminal") : 0;
  if (strcmp(op, "cwd") == 0 && n == 1) {
    if (chdir(w[0]) == 0) return check_cwd(w[0]);
    if (errno != ENOENT) return fail_cwd(w[0]);
    if (make_directories(w[0], 1) != 0 || chdir(w[0]) != 0) return fail_cwd(w[0]);
    if (check_cwd(w[0]) != 0) return -1;
    return give_cwd_to_input_owner() != 0 ? fail_cwd(w[0]) : 0;
  }
  if (strcmp(op, "cd") == 0 && n == 1) {
    return chdir(w[0]) != 0 ? fail_cwd(w[0]) : check_cwd(w[0]);
  }
  if (strcmp(op, "exec") == 0 && n == 0) return do_exec();
  if (strncmp(op, "input-", 6) == 0) return execute_input_step(op, w, n, problem, sizeof problem);
  if (strncmp(op, "hook-", 5) == 0) return execute_hook_step(op, w, n, problem, sizeof problem);
  return execute_file_system_step(op, w, n);
}

const char* run_step(const char* op, char* word) {
  static struct step s;
  s.words[0] = (char*)op;
  s.words[1] = word;
  s.count = word == NULL ? 1 : 2;
  return execute(&s) == 0 ? NULL : problem;
}

/* The whole file, in memory that is never freed: execve takes care of it. */
static char* read_all(int file, size_t* size) {
  struct stat info;
  if (fstat(file, &info) != 0) return NULL;
  char* bytes = malloc((size_t)info.st_size + 1);
  *size = 0;
  while (bytes != NULL && *size < (size_t)info.st_size) {
    ssize_t n = pread(file, bytes + *size, (size_t)info.st_size - *size, (off_t)*size);
    if (n <= 0) return NULL;
    *size += (size_t)n;
  }
  close(file);
  return bytes;
}

const char* run_script(int file) {
  /* What is in the container already may not look at this process, nor at what it has open. */
  prctl(PR_SET_DUMPABLE, 0);
  umask(022); /* As runc: the umask that Skiff was started with stays outside. */
  size_t size = 0;
  static struct step s;
  char* bytes = read_all(file, &size);
  size_t at = 0;
  int result = bytes == NULL ? fail("script") : 0;
  while (result == 0 && at + 4 <= size) {
    uint32_t count;
    memcpy(&count, bytes + at, 4);
    at += 4;
    if (count == 0 || count > kMaxWords) {
      result = say("the script is damaged");
      break;
    }
    s.count = (int)count;
    for (uint32_t i = 0; i < count; ++i) {
      memcpy(&s.sizes[i], bytes + at, 4);
      s.words[i] = bytes + at + 4;
      at += 4 + (size_t)s.sizes[i] + 1;
    }
    result = session_step(s.words, s.count) ? 0 : execute(&s);
  }
  return problem;
}
