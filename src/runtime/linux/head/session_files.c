/* Serves the file requests of a session. The process is in the container's mount namespace and
 * cgroups and has its user's rights, so the kernel resolves every path inside the container's root
 * and checks permissions, whatever links the container swaps meanwhile. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "session.h"

enum { kSendfileBytes = 1 << 20, kMaxRemoveDepth = 512 };

static char buffer[256 << 10];

/* The functions below return 0, or -1 and errno. This one keeps errno. */
static int closing(int fd, int result) {
  int error = errno;
  close(fd);
  errno = error;
  return result;
}

static int send_entry(const struct stat* info, const char* name, const char* target) {
  int size = snprintf(buffer, sizeof buffer, "%u %lld %lld %u %u%c%s%c%s", info->st_mode,
                      (long long)info->st_size, (long long)info->st_mtime, info->st_uid,
                      info->st_gid, 0, name, 0, target);
  return send_frame(kFrameEntry, buffer, (size_t)size + 1);
}

static int send_status_of(int fd, struct stat* info) {
  return fstat(fd, info) != 0 ? -1 : send_entry(info, "", "");
}

static int stat_file(const char* path) {
  struct stat info;
  int fd = open_in_root(path, O_PATH, 0);
  return fd < 0 ? -1 : closing(fd, send_status_of(fd, &info));
}

static int list_directory(const char* path) {
  int fd = open_in_root(path, O_RDONLY | O_DIRECTORY | O_NONBLOCK, 0);
  if (fd < 0) return -1;
  DIR* entries = fdopendir(fd);
  if (entries == NULL) return closing(fd, -1);
  for (struct dirent* each; errno = 0, (each = readdir(entries)) != NULL;) {
    struct stat info;
    char target[PATH_MAX] = "";
    if (strcmp(each->d_name, ".") == 0 || strcmp(each->d_name, "..") == 0) continue;
    if (fstatat(fd, each->d_name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
      if (errno == ENOENT) continue;
      break;
    }
    if (S_ISLNK(info.st_mode) && readlinkat(fd, each->d_name, target, sizeof target - 1) < 0) {
      target[0] = '\0';
    }
    if (send_entry(&info, each->d_name, target) != 0) break;
  }
  int error = errno;
  closedir(entries);
  errno = error;
  return error == 0 ? 0 : -1;
}

/* Sends a frame of kSendfileBytes without copying them. */
static int send_pages(int fd) {
  char header[kFrameHeaderBytes];
  encode_header(header, kFrameData, kSendfileBytes);
  if (write_exactly(kClient, header, sizeof header) != 0) return -1;
  for (size_t left = kSendfileBytes; left > 0;) {
    ssize_t n = sendfile(kClient, fd, NULL, left);
    if (n < 0 && errno == EINVAL) { /* The file system cannot splice. */
      n = read(fd, buffer, left < sizeof buffer ? left : sizeof buffer);
      if (n > 0 && write_exactly(kClient, buffer, (size_t)n) != 0) return -1;
    }
    if (n > 0) {
      left -= (size_t)n;
      continue;
    }
    /* The frame must be completed before the failure can be sent. */
    int error = n == 0 ? ESTALE : errno;
    memset(buffer, 0, sizeof buffer);
    for (size_t part; left > 0; left -= part) {
      part = left < sizeof buffer ? left : sizeof buffer;
      if (write_exactly(kClient, buffer, part) != 0) return -1;
    }
    errno = error;
    return -1;
  }
  return 0;
}

static int read_file(const char* path) {
  struct stat info;
  int fd = open_regular(path, O_RDONLY, 0);
  if (fd < 0) return -1;
  if (send_status_of(fd, &info) != 0) return closing(fd, -1);
  for (off_t left = info.st_size; left >= kSendfileBytes; left -= kSendfileBytes) {
    if (send_pages(fd) != 0) return closing(fd, -1);
  }
  /* The files of /proc and /sys do not know their size. */
  for (ssize_t n; (n = read(fd, buffer, sizeof buffer)) != 0;) {
    if (n < 0 || send_frame(kFrameData, buffer, (size_t)n) != 0) return closing(fd, -1);
  }
  return closing(fd, 0);
}

/* Opens the directory that holds `path`, and points `name` at the last component. */
static int open_parent(char* path, const char** name) {
  size_t size = strlen(path);
  while (size > 1 && path[size - 1] == '/') path[--size] = '\0';
  char* slash = strrchr(path, '/');
  *name = slash == NULL ? path : slash + 1;
  if (slash == NULL || slash == path) {
    return open_in_root(slash == NULL ? "." : "/", O_PATH | O_DIRECTORY, 0);
  }
  *slash = '\0';
  int fd = open_in_root(path, O_PATH | O_DIRECTORY, 0);
  *slash = '/';
  return fd;
}

static int ensure_directory(char* path, mode_t mode) {
  const char* name;
  int fd = open_in_root(path, O_PATH | O_DIRECTORY, 0);
  if (fd >= 0) return closing(fd, 0);
  if (errno != ENOENT || (fd = open_parent(path, &name)) < 0) return -1;
  if (closing(fd, mkdirat(fd, name, mode)) == 0) return 0;
  /* Another process may have created it since. */
  if (errno != EEXIST || (fd = open_in_root(path, O_PATH | O_DIRECTORY, 0)) < 0) return -1;
  return closing(fd, 0);
}

static int make_parents(char* path) {
  for (char* at = path + 1; *path != '\0' && *at != '\0'; ++at) {
    if (*at != '/' || at[-1] == '/' || at[strspn(at, "/")] == '\0') continue;
    *at = '\0';
    int result = ensure_directory(path, 0755);
    *at = '/';
    if (result != 0) return -1;
  }
  return 0;
}

/* After a failed write, the rest of the content is read and dropped. */
static int receive_content(int fd) {
  int error = 0;
  for (char header[kFrameHeaderBytes];;) {
    if (read_exactly(kClient, header, sizeof header) != 0) _exit(1);
    if (header[0] == kFrameDataEnd) break;
    if (header[0] != kFrameData) _exit(1);
    for (size_t left = payload_size(header), part; left > 0; left -= part) {
      part = left < sizeof buffer ? left : sizeof buffer;
      if (read_exactly(kClient, buffer, part) != 0) _exit(1);
      if (error == 0 && write_exactly(fd, buffer, part) != 0) error = errno;
    }
  }
  errno = error;
  return error == 0 ? 0 : -1;
}

/* An empty `mode` leaves an existing file's alone. `modified` may be empty too. */
static int write_file(char* path, const char* mode, const char* modified) {
  mode_t bits = *mode == '\0' ? 0644 : (mode_t)atoi(mode) & 07777;
  int fd = open_regular(path, O_WRONLY | O_CREAT, bits);
  if (fd < 0 && errno == ENOENT && make_parents(path) == 0) {
    fd = open_regular(path, O_WRONLY | O_CREAT, bits);
  }
  struct stat info;
  if (fd < 0) return -1;
  /* On ext4, truncating even an empty file makes close() write the new content out. */
  if (fstat(fd, &info) != 0 ||
      (*mode != '\0' && (info.st_mode & 07777) != bits && fchmod(fd, bits) != 0) ||
      (info.st_size > 0 && ftruncate(fd, 0) != 0) || send_frame(kFrameOk, "", 0) != 0 ||
      receive_content(fd) != 0) {
    return closing(fd, -1);
  }
  /* Only the owner may set the time; the content is what matters. */
  const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = atoll(modified)}};
  if (*modified != '\0') futimens(fd, times);
  return close(fd);
}

static int make_link(char* path, const char* target) {
  const char* name;
  int parent = open_parent(path, &name);
  if (parent < 0) return -1;
  if (unlinkat(parent, name, 0) != 0 && errno != ENOENT) return closing(parent, -1);
  return closing(parent, symlinkat(target, parent, name));
}

static int remove_entry(int parent, const char* name, int depth) {
  if (unlinkat(parent, name, 0) == 0) return 0;
  if (errno != EISDIR) return -1;
  errno = ELOOP;
  if (depth == kMaxRemoveDepth) return -1;
  int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return -1;
  DIR* entries = fdopendir(fd);
  if (entries == NULL) return closing(fd, -1);
  int error = 0;
  for (struct dirent* each; error == 0 && (each = readdir(entries)) != NULL;) {
    if (strcmp(each->d_name, ".") == 0 || strcmp(each->d_name, "..") == 0) continue;
    if (remove_entry(fd, each->d_name, depth + 1) != 0 && errno != ENOENT) error = errno;
  }
  closedir(entries);
  errno = error;
  return error != 0 ? -1 : unlinkat(parent, name, AT_REMOVEDIR);
}

static int remove_tree(char* path) {
  const char* name;
  int parent = open_parent(path, &name);
  if (parent < 0) return -1;
  errno = EINVAL;
  int refused = *name == '\0' || strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
  return closing(parent, refused ? -1 : remove_entry(parent, name, 0));
}

static int serve_request(const struct request* request) {
  const char* op = value_of(request, "op");
  char* path = expand_home(value_of(request, "path")); /* The calls below edit it. */
  if (path == NULL) return -1;
  const char* mode = value_of(request, "mode");
  if (strcmp(op, "stat") == 0) return stat_file(path);
  if (strcmp(op, "readdir") == 0) return list_directory(path);
  if (strcmp(op, "read") == 0) return read_file(path);
  if (strcmp(op, "write") == 0) return write_file(path, mode, value_of(request, "arg"));
  if (strcmp(op, "symlink") == 0) return make_link(path, value_of(request, "target"));
  if (strcmp(op, "remove") == 0) return remove_tree(path);
  errno = EOPNOTSUPP;
  if (strcmp(op, "mkdir") != 0 || make_parents(path) != 0) return -1;
  return ensure_directory(path, *mode == '\0' ? 0755 : (mode_t)atoi(mode) & 07777);
}

void serve_files(void) {
  struct request request = {NULL, 0};
  umask(0);
  send_frame(kFrameOk, "", 0);
  while (read_request(&request) == 0) {
    if (serve_request(&request) == 0) {
      send_frame(kFrameOk, "", 0);
    } else if (errno == ENXIO || errno == ESTALE) {
      send_failure(errno, errno == ENXIO ? "Not a regular file" : "It shrank during the read", 0);
    } else {
      send_failure(errno, "", 1);
    }
  }
  end_session("read the request");
}
