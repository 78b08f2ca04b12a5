/* A container's log file. The shim rotates it, so that it stays bounded while Skiff is stopped.
 * node/logs/log_files.h describes the files, and reads them. */
#ifndef SKIFF_HEAD_LOG_FILE_H
#define SKIFF_HEAD_LOG_FILE_H

#include <stddef.h>

enum { kMaxLogFiles = 32 };

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct log_file {
  int fd;
  char path[4096];
  long long max_bytes; /* Of one file; 0 if the log is not rotated. */
  int max_files;
  long long size;                  /* Of the current file. */
  long long visible[kMaxLogFiles]; /* What a reader sees of each file, the current one first. */
  long long dropped;               /* The same for all files that were deleted. */
  long long lost;                  /* The same for lines that could not be written. */
};

/* `limits` is "BYTES FILES", or empty. Returns 0, or -1 and errno. */
int open_log(struct log_file* log, const char* path, const char* limits);

/* Continues in a new file, after the log was renamed. Returns 0, or -1 and errno. */
int reopen_log(struct log_file* log);

/* Appends a line, of which a reader sees `visible` bytes. On a full disk, the whole line is lost.
 */
void append_to_log(struct log_file* log, const char* line, size_t size, size_t visible);

#endif
