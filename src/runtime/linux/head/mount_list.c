/* Reads the mount table with listmount(2) and statmount(2), which Linux has had since 6.8. Debian
 * 12's headers do not declare them. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "head.h"

enum { kStatmountCall = 457, kListmountCall = 458 };
enum { kUniqueMountId = 0x4000 }; /* STATX_MNT_ID_UNIQUE */
enum { kMountPoint = 0x10 };      /* STATMOUNT_MNT_POINT */
enum { kMostMounts = 16 };

struct MountRequest {
  uint32_t size;
  uint32_t unused;
  uint64_t mount_id;
  uint64_t parameter;
};

struct MountReply {
  uint32_t size;
  uint32_t unused;
  uint64_t mask;
  char before_mount_point[92];
  uint32_t mount_point; /* An offset into `strings`. */
  char after_mount_point[400];
  char strings[512];
};
_Static_assert(offsetof(struct MountReply, strings) == 512, "the layout of struct statmount");

static int is_mounted_on_directory(uint64_t mount_id) {
  struct MountRequest request = {sizeof request, 0, mount_id, kMountPoint};
  struct MountReply reply;
  struct statx info;
  return syscall(kStatmountCall, &request, &reply, sizeof reply, 0) == 0 &&
         (reply.mask & kMountPoint) != 0 &&
         statx(AT_FDCWD, reply.strings + reply.mount_point,
               AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, STATX_TYPE,
               &info) == 0 &&
         S_ISDIR(info.stx_mode);
}

int only_directories_mounted_below(int directory) {
  struct statx info;
  if (statx(directory, "", AT_EMPTY_PATH, kUniqueMountId, &info) != 0 ||
      (info.stx_mask & kUniqueMountId) == 0 || (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0) {
    return 0;
  }
  struct MountRequest request = {sizeof request, 0, info.stx_mnt_id, 0};
  uint64_t mounts[kMostMounts];
  long count = syscall(kListmountCall, &request, mounts, (size_t)kMostMounts, 0);
  if (count < 0 || count == kMostMounts) return 0;
  for (long i = 0; i < count; ++i) {
    if (!is_mounted_on_directory(mounts[i])) return 0;
  }
  return 1;
}
