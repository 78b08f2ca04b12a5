#define _GNU_SOURCE
#include "log_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { kNameMax = 4096 + 32 };

static int create(const char* path, int flags) {
  return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | flags, 0640);
}

int open_log(struct log_file* log, const char* path, const char* limits) {
  char* rest;
  snprintf(log->path, sizeof log->path, "%s", path);
  log->max_bytes = strtoll(limits, &rest, 10);
  long files = strtol(rest, NULL, 10);
  log->max_files = files < 2 ? 2 : files > kMaxLogFiles ? kMaxLogFiles : (int)files;
  log->fd = -1;
  return reopen_log(log);
}

int reopen_log(struct log_file* log) {
  int fd = create(log->path, 0);
  if (fd < 0) return -1;
  if (log->fd >= 0) close(log->fd);
  log->fd = fd;
  log->size = lseek(fd, 0, SEEK_END);
  return 0;
}

static void record_dropped(const struct log_file* log) {
  char name[kNameMax];
  snprintf(name, sizeof name, "%s.dropped", log->path);
  /* In place: the number only grows, and a reader never finds the file empty. */
  int fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
  if (fd < 0) return;
  dprintf(fd, "%lld", log->dropped);
  close(fd);
}

/* Frees the name PATH.1, unless an earlier rotation that failed has done so. */
static void shift_older_files(struct log_file* log) {
  char from[kNameMax];
  char to[kNameMax];
  snprintf(from, sizeof from, "%s.1", log->path);
  if (access(from, F_OK) != 0) return;
  int last = log->max_files - 1;
  snprintf(to, sizeof to, "%s.%d", log->path, last);
  if (unlink(to) == 0) {
    log->dropped += log->visible[last];
    record_dropped(log);
  }
  for (int number = last; number > 1; --number) {
    snprintf(from, sizeof from, "%s.%d", log->path, number - 1);
    snprintf(to, sizeof to, "%s.%d", log->path, number);
    rename(from, to);
    log->visible[number] = log->visible[number - 1];
  }
}

static int rotate(struct log_file* log) {
  char next[kNameMax];
  char first[kNameMax];
  snprintf(next, sizeof next, "%s.next", log->path);
  snprintf(first, sizeof first, "%s.1", log->path);
  shift_older_files(log);
  int fd = create(next, O_TRUNC);
  if (fd < 0) return -1;
  /* With a link, a reader finds a file at the log's own name at all times. */
  int kept = link(log->path, first) == 0 || rename(log->path, first) == 0;
  if (!kept || rename(next, log->path) != 0) {
    if (kept && rename(first, log->path) == 0) unlink(first);
    close(fd);
    return -1;
  }
  close(log->fd);
  log->fd = fd;
  log->size = 0;
  log->visible[1] = log->visible[0];
  log->visible[0] = 0;
  return 0;
}

void append_to_log(struct log_file* log, const char* line, size_t size, size_t visible) {
  int full = log->max_bytes > 0 && log->size > 0 && log->size + (long long)size > log->max_bytes;
  ssize_t written = full && rotate(log) != 0 ? -1 : write(log->fd, line, size);
  if (written != (ssize_t)size) log->lost += (long long)visible;
  if (written == (ssize_t)size) {
    log->size += written;
    log->visible[0] += (long long)visible;
  } else if (written > 0 && ftruncate(log->fd, log->size) != 0) {
    log->size += written;
  }
}
