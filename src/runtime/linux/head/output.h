/* What a container writes: to its log, and to who is attached to it. */
#ifndef SKIFF_HEAD_OUTPUT_H
#define SKIFF_HEAD_OUTPUT_H

#include <stddef.h>

#include "head.h"
#include "log_file.h"

enum { kLineMax = 16 * 1024 };

struct attached;

struct stream {
  struct watch watch; /* fd is -1 when it has ended. */
  struct output* owner;
  int which; /* 0: stdout, 1: stderr. */
  const char* name;
  size_t used; /* Of a line that is not at its end. */
  char line[kLineMax];
};

struct output {
  struct log_file log;
  struct stream streams[2];
  struct attached* attached;
};

/* Begins to write what comes from `out` and `err`, which it keeps, to o->log. `err` may be -1.
 */
void open_output(struct output* o, int out, int err);

/* Takes what there still is, closes everything, and says `end` on the channels of those who are
 * attached. */
void end_output(struct output* o, const char* end);

/* From now on `out` and `err` get what is written, too, until the other end of `channel` is closed
 * or the container has ended. They stay the caller's. 0, or -1 and errno. */
int attach(struct output* o, int out, int err, int channel);

/* The order "attach-next": as attach(), to the container that the shim starts next. Its one word is
 * for set_terminal_size(). */
int attach_next(int out, int err, int channel);

/* Attaches those clients to `o`, which has just been opened. NULL lets them go. */
void pass_on_attached(struct output* o);

#endif
