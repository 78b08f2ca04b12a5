/* The record of a container's start or exit. Its space on disk is reserved before the container
 * starts, so that a full disk cannot hide either. */
#ifndef SKIFF_HEAD_RECORD_H
#define SKIFF_HEAD_RECORD_H

enum { kRecordSize = 96 };

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct record {
  int fd;                 /* -1 once the record is written or discarded. */
  char path[300];         /* Where the space is reserved. */
  char final_path[300];   /* The name that it gets when it is written. */
  char text[kRecordSize]; /* Empty until it is known. */
};

/* Creates the file NAME.ATTEMPT.SUFFIX, filled with spaces. Returns 0, or -1 and errno. */
int reserve_record(struct record* r, const char* name, int attempt, const char* suffix,
                   const char* final_suffix);

/* Writes `text` if it is known and not on disk yet. Returns whether it has to be called again. */
int flush_record(struct record* r);

/* Removes a record that will not be written. */
void discard_record(struct record* r);

#endif
