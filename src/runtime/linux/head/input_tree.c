/* As the other input steps, this reaches only what the container may write, whatever the names in
 * the archive are. The process exits after a failure, which closes the descriptors. */
#define _GNU_SOURCE
#include "input_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { kMagicBytes = 16, kHeaderBytes = 13, kCrcBytes = 4, kMaxDepth = 64 };

struct Unpacker {
  int archive;
  uid_t owner;
  gid_t group;
  int changes_owner;
  size_t begin; /* The unread part of `buffer`. */
  size_t end;
};

struct Entry {
  char type;
  mode_t mode;
  uint64_t size;
};

static char buffer[256 << 10];
static char name[NAME_MAX + 1];
static char target[PATH_MAX];

static int malformed(void) {
  errno = EBADMSG;
  return -1;
}

/* Consumes `size` bytes, and copies them to `memory` or to the file `fd` if either is given. */
static int take(struct Unpacker* from, uint64_t size, void* memory, int fd) {
  while (size > 0) {
    if (from->begin == from->end) {
      ssize_t filled = TEMP_FAILURE_RETRY(read(from->archive, buffer, sizeof buffer));
      if (filled <= 0) return filled == 0 ? malformed() : -1;
      from->begin = 0;
      from->end = (size_t)filled;
    }
    size_t count = from->end - from->begin < size ? from->end - from->begin : (size_t)size;
    if (memory != NULL) memory = mempcpy(memory, buffer + from->begin, count);
    if (fd >= 0) {
      ssize_t written = TEMP_FAILURE_RETRY(write(fd, buffer + from->begin, count));
      if (written < 0) return -1;
      count = (size_t)written;
    }
    from->begin += count;
    size -= count;
  }
  return 0;
}

static uint64_t little_endian(const unsigned char* bytes, int count) {
  uint64_t value = 0;
  while (count-- > 0) value = value << 8 | bytes[count];
  return value;
}

/* Also sets `name` and `target`. */
static int read_entry(struct Unpacker* from, struct Entry* entry) {
  unsigned char header[kHeaderBytes] = {0};
  if (take(from, sizeof header, header, -1) != 0) return -1;
  entry->type = (char)header[0];
  entry->mode = (mode_t)little_endian(header + 1, 2) & 0777;
  entry->size = little_endian(header + 5, 8);
  uint64_t name_bytes = little_endian(header + 3, 2);
  uint64_t target_bytes = entry->type == 'f' ? 0 : entry->size;
  if (name_bytes >= sizeof name || target_bytes >= sizeof target) return malformed();
  name[name_bytes] = target[target_bytes] = '\0';
  if (take(from, name_bytes, name, -1) != 0 || take(from, target_bytes, target, -1) != 0) return -1;
  return take(from, kCrcBytes, NULL, -1);
}

static int unpack_file(struct Unpacker* from, int dir, const struct Entry* entry) {
  const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
  int fd = openat(dir, name, flags, entry->mode);
  if (fd < 0 && errno == EEXIST && unlinkat(dir, name, 0) == 0) {
    fd = openat(dir, name, flags, entry->mode);
  }
  if (fd < 0 || (from->changes_owner && fchown(fd, from->owner, from->group) != 0) ||
      take(from, entry->size, NULL, fd) != 0 || close(fd) != 0) {
    return -1;
  }
  return take(from, kCrcBytes, NULL, -1);
}

static int unpack_link(const struct Unpacker* from, int dir) {
  if ((unlinkat(dir, name, 0) != 0 && errno != ENOENT) || symlinkat(target, dir, name) != 0) {
    return -1;
  }
  return fchownat(dir, name, from->owner, from->group, AT_SYMLINK_NOFOLLOW);
}

/* Unpacks the entries up to the directory's end. */
static int unpack_directory(struct Unpacker* from, int parent, const char* path, mode_t mode,
                            int depth) {
  if (depth >= kMaxDepth) return malformed();
  int created = mkdirat(parent, path, 0700) == 0;
  if (!created && errno != EEXIST) return -1;
  int dir = openat(parent, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return -1;
  for (struct Entry entry;;) {
    if (read_entry(from, &entry) != 0) return -1;
    if (entry.type == 'e') break;
    int result = entry.type == 'f'   ? unpack_file(from, dir, &entry)
                 : entry.type == 'l' ? unpack_link(from, dir)
                 : entry.type == 'd' ? unpack_directory(from, dir, name, entry.mode, depth + 1)
                                     : malformed();
    if (result != 0) return -1;
  }
  if (created && (fchmod(dir, mode) != 0 || fchown(dir, from->owner, from->group) != 0)) return -1;
  return close(dir);
}

int unpack_input_tree(int archive, const char* path, uid_t owner, gid_t group) {
  int changes_owner = owner != (uid_t)-1 && (owner != geteuid() || group != getegid());
  struct Unpacker from = {archive, owner, group, changes_owner, 0, 0};
  struct Entry root;
  if (take(&from, kMagicBytes, NULL, -1) != 0 || read_entry(&from, &root) != 0) return -1;
  if (root.type != 'd') return malformed();
  mode_t mask = umask(0);
  int result = unpack_directory(&from, AT_FDCWD, path, root.mode, 0);
  umask(mask);
  return result;
}
