#define _GNU_SOURCE
#include "record.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int reserve_record(struct record* r, const char* name, int attempt, const char* suffix,
                   const char* final_suffix) {
  char blank[kRecordSize];
  memset(blank, ' ', sizeof blank);
  snprintf(r->path, sizeof r->path, "%s.%d.%s", name, attempt, suffix);
  snprintf(r->final_path, sizeof r->final_path, "%s.%d.%s", name, attempt, final_suffix);
  r->text[0] = '\0';
  r->fd = open(r->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (r->fd < 0) return -1;
  errno = ENOSPC; /* For a short write. */
  return write(r->fd, blank, sizeof blank) == (ssize_t)sizeof blank ? 0 : -1;
}

int flush_record(struct record* r) {
  size_t size = strlen(r->text);
  if (r->fd < 0 || size == 0) return 0;
  /* A copy-on-write file system may need new space even for this. */
  if (pwrite(r->fd, r->text, size, 0) != (ssize_t)size) return 1;
  if (strcmp(r->path, r->final_path) != 0 && rename(r->path, r->final_path) != 0 &&
      errno != ENOENT) {
    return 1;
  }
  close(r->fd);
  r->fd = -1;
  return 0;
}

void discard_record(struct record* r) {
  if (r->fd < 0) return;
  unlink(r->path);
  close(r->fd);
  r->fd = -1;
}
