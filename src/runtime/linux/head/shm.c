/* The pod's /dev/shm. The shim keeps the tmpfs as the root of an otherwise empty mount namespace,
 * so the host's mount table never shows it and it is freed when the shim exits. A detached mount
 * would be simpler, but kernels before 6.15 cannot clone one. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/syscall.h>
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

int create_shared_memory(const char* dir) {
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
  struct MountContext saved;
  if (save_context(&saved) != 0 || setns(space, CLONE_NEWNS) != 0) return -1;
  int tree = (int)syscall(SYS_open_tree, AT_FDCWD, "/", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
  return tree >= 0 && restore_context(&saved) == 0 ? tree : -1;
}
