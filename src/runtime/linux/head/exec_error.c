#define _GNU_SOURCE
#include "exec_error.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int report_missing_interpreter(const char* program, const char* path, char* problem, size_t size) {
  if (errno != ENOENT) return 0;
  int exists = access(path, F_OK) == 0;
  char line[256] = "";
  int fd = exists ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
  int is_script = fd >= 0 && read(fd, line, sizeof line - 1) > 2 && strncmp(line, "#!", 2) == 0;
  if (fd >= 0) close(fd);
  if (is_script) {
    const char* name = line + 2 + strspn(line + 2, " \t");
    int length = (int)strcspn(name, " \t\r\n");
    /* The kernel takes the carriage return of a Windows line ending as part of the name. */
    snprintf(problem, size,
             "exec: \"%.500s\": no such file or directory: its interpreter \"%.*s%s\" is missing",
             program, length, name, name[length] == '\r' ? "\\r" : "");
  } else if (exists) {
    snprintf(problem, size,
             "exec: \"%.500s\": no such file or directory: its interpreter (the dynamic loader) "
             "is missing",
             program);
  }
  errno = ENOENT;
  return exists;
}
