/* The pod's /dev/shm. The shim keeps the tmpfs as a detached mount, so the host's mount table never
 * shows it and it is freed when the shim exits. Kernels before 6.15 cannot clone a detached mount;
 * there it is the root of an otherwise empty mount namespace, which is slower to set up. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "head.h"

/* What setns(2) into another mount namespace replaces. */
struct MountContext {
  int space;
  int root;
  int cwd;
};

static int save_context(struct MountContext* saved) {
  saved->space = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
  saved->root = open("/", O_PATH | O_CLOEXEC);
  saved->cwd = open(".", O_PATH | O_CLOEXEC);
  return saved->space < 0 || saved->root < 0 || saved->cwd < 0 ? -1 : 0;
}

static int restore_context(const struct MountContext* saved) {
  if (setns(saved->space, CLONE_NEWNS) != 0 || fchdir(saved->root) != 0 || chroot(".") != 0 ||
      fchdir(saved->cwd) != 0) {
    return -1;
  }
  close(saved->space);
  close(saved->root);
  close(saved->cwd);
  return 0;
}

static int can_clone_detached_mounts(void) {
  struct utsname system;
  if (uname(&system) != 0) return 0;
  char* rest;
  long major = strtol(system.release, &rest, 10);
  return major > 6 || (major == 6 && strtol(rest + 1, NULL, 10) >= 15);
}

static int create_detached_mount(void) {
  int context = fsopen("tmpfs", FSOPEN_CLOEXEC);
  if (context < 0) return -1;
  int tree = -1;
  if (fsconfig(context, FSCONFIG_SET_STRING, "source", "shm", 0) == 0 &&
      fsconfig(context, FSCONFIG_SET_STRING, "mode", "1777", 0) == 0 &&
      fsconfig(context, FSCONFIG_SET_STRING, "size", "64m", 0) == 0 &&
      fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0) {
    tree =
        fsmount(context, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC);
  }
  close(context);
  return tree;
}

int create_shared_memory(const char* dir) {
  int detached = can_clone_detached_mounts() ? create_detached_mount() : -1;
  if (detached >= 0) return detached;
  struct MountContext saved;
  if (save_context(&saved) != 0 || unshare(CLONE_NEWNS) != 0) return -1;
  int space = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
  if (space < 0 || mount(NULL, "/", NULL, MS_PRIVATE | MS_REC, NULL) != 0 ||
      mount("shm", dir, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=1777,size=64m") != 0 ||
      chdir(dir) != 0 || syscall(SYS_pivot_root, ".", ".") != 0 || umount2(".", MNT_DETACH) != 0) {
    return -1;
  }
  return restore_context(&saved) == 0 ? space : -1;
}

int clone_shared_memory(int space) {
  struct stat info;
  if (fstat(space, &info) == 0 && S_ISDIR(info.st_mode)) {
    return open_tree(space, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH);
  }
  struct MountContext saved;
  if (save_context(&saved) != 0 || setns(space, CLONE_NEWNS) != 0) return -1;
  int tree = (int)syscall(SYS_open_tree, AT_FDCWD, "/", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
  return tree >= 0 && restore_context(&saved) == 0 ? tree : -1;
}
