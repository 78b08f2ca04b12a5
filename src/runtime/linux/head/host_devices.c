#define _GNU_SOURCE
#include "host_devices.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "head.h"

/* Mounts an entry of the host's /dev, which is open in `from`, on the same name in /dev. */
static int bind_device(int from, const char* name) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "/dev/%s", name);
  int tree =
      (int)syscall(SYS_open_tree, from, name, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
  if (tree < 0) return errno == ENOENT ? 0 : fail_step(path);
  int moved = (int)syscall(SYS_move_mount, tree, "", AT_FDCWD, path, MOVE_MOUNT_F_EMPTY_PATH);
  close(tree);
  return moved != 0 ? fail_step(path) : 0;
}

/* One entry of the machine's /dev, in /dev. What is open in `from` is still the machine's. */
static int copy_device(int from, const char* name) {
  char path[PATH_MAX];
  char target[PATH_MAX];
  struct stat info;
  snprintf(path, sizeof path, "/dev/%s", name);
  if (fstatat(from, name, &info, AT_SYMLINK_NOFOLLOW) != 0) return skip_if_absent(path);
  if (S_ISLNK(info.st_mode)) {
    ssize_t n = readlinkat(from, name, target, sizeof target - 1);
    if (n < 0) return skip_if_absent(path);
    target[n] = '\0';
    return symlink(target, path) != 0 ? fail_step(path) : 0;
  }
  if (!rootless && (S_ISCHR(info.st_mode) || S_ISBLK(info.st_mode))) {
    if (mknod(path, info.st_mode, info.st_rdev) != 0) return fail_step(path);
    /* Most nodes are root's, with a mode that the umask leaves alone. */
    if (info.st_uid == 0 && info.st_gid == getegid() && (info.st_mode & 07022) == 0) return 0;
    if (chown(path, info.st_uid, info.st_gid) != 0) return fail_step(path);
    return chmod(path, info.st_mode & 07777) != 0 ? fail_step(path) : 0;
  }
  int made = S_ISDIR(info.st_mode) ? mkdir(path, 0755) : mknod(path, S_IFREG | 0600, 0);
  return made != 0 ? fail_step(path) : bind_device(from, name);
}

/* The layer is named as ".", because its path may contain the separators of mount options. */
static int mount_overlay_on_dev(const char* layer) {
  int before = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
  int mounted = before >= 0 && chdir(layer) == 0 &&
                mount("overlay", "/dev", "overlay", MS_NOSUID, "lowerdir=.:/dev") == 0;
  if (before >= 0 && fchdir(before) != 0) return fail_step("working directory");
  close(before);
  return mounted;
}

/* An overlay shows neither the mounts in its layers nor their later changes. */
static int needs_bind(int from, const struct dirent* entry, int only_directories) {
  struct statx info;
  if (entry->d_type != DT_CHR && entry->d_type != DT_BLK) return entry->d_type != DT_LNK;
  return !only_directories && (statx(from, entry->d_name, AT_SYMLINK_NOFOLLOW, 0, &info) != 0 ||
                               (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0);
}

int copy_host_devices(const char* layer) {
  int from = open("/dev", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (from < 0) return fail_step("/dev");
  int only_directories = layer != NULL && only_directories_mounted_below(from);
  int overlaid = layer == NULL ? 0 : mount_overlay_on_dev(layer);
  if (overlaid < 0) return -1;
  if (!overlaid &&
      mount("tmpfs", "/dev", "tmpfs", MS_NOSUID | MS_STRICTATIME, "mode=755,size=4m") != 0) {
    return fail_step("/dev");
  }
  DIR* entries = fdopendir(dup(from));
  int result = entries == NULL ? fail_step("/dev") : 0;
  while (result == 0) {
    errno = 0;
    struct dirent* entry = readdir(entries);
    if (entry == NULL) {
      if (errno != 0) result = fail_step("/dev");
      break;
    }
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
    if (overlaid && !needs_bind(from, entry, only_directories)) continue;
    result = overlaid ? bind_device(from, entry->d_name) : copy_device(from, entry->d_name);
  }
  if (entries != NULL) closedir(entries);
  close(from);
  return result;
}
