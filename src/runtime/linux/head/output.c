/* What a container writes: to its log, and to who is attached to it (kubectl attach). Who is
 * attached and reads slowly holds the container back, as its terminal would. */
#define _GNU_SOURCE
#include "output.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
  /* Of one stream, until the head looks after the others. */
  kMostAtOnce = 64 * 1024,
  /* When its container has ended. A pipe holds no more (pipe-max-size); what still comes then is
   * from somebody who found it in /proc, and may never end. */
  kMostAtEnd = 1024 * 1024
};

/* What one who is attached has yet to be sent of one stream. */
struct outlet {
  struct watch watch; /* Watched while something waits. */
  struct attached* owner;
  char* data;
  size_t size; /* Of what waits, */
  size_t sent; /* of which this has gone. */
};

struct attached {
  struct watch channel;  /* The manager's. When it hangs up, this ends. */
  struct output* output; /* Null: it has ended, and what waits is still to be sent. */
  struct outlet out[2];
  char end[32]; /* What to say then. */
  struct attached* next;
};

/* One line of the CRI log format: "2026-01-02T15:04:05.123456789Z stdout F text". */
static void log_line(const struct stream* s, char tag, const char* text, size_t size) {
  char head[80];
  struct timespec now;
  struct tm utc;
  clock_gettime(CLOCK_REALTIME, &now);
  gmtime_r(&now.tv_sec, &utc);
  size_t n = strftime(head, sizeof head, "%Y-%m-%dT%H:%M:%S", &utc);
  n += (size_t)snprintf(head + n, sizeof head - n, ".%09ldZ %s %c ", now.tv_nsec, s->name, tag);
  static char line[kLineMax + 128];
  memcpy(line, head, n);
  memcpy(line + n, text, size);
  line[n + size] = '\n';
  append_to_log(&s->owner->log, line, n + size + 1, size + (tag == 'F'));
}

static void log_lines(struct stream* s) {
  char* start = s->line;
  char* newline;
  while ((newline = memchr(start, '\n', s->used - (size_t)(start - s->line))) != NULL) {
    log_line(s, 'F', start, (size_t)(newline - start));
    start = newline + 1;
  }
  s->used -= (size_t)(start - s->line);
  memmove(s->line, start, s->used);
  if (s->used == sizeof s->line) {
    log_line(s, 'P', s->line, s->used);
    s->used = 0;
  }
}

static int waits(const struct outlet* o) { return o->sent < o->size; }

static void close_outlet(struct outlet* o) {
  unwatch(&o->watch);
  if (o->watch.fd >= 0) close(o->watch.fd);
  o->watch.fd = -1;
  o->size = o->sent = 0;
}

/* Nothing of `a` is there afterwards. */
static void let_go(struct attached* a) {
  if (a->output != NULL) {
    struct attached** at = &a->output->attached;
    while (*at != a) at = &(*at)->next;
    *at = a->next;
  }
  for (int i = 0; i < 2; ++i) {
    close_outlet(&a->out[i]);
    free(a->out[i].data);
  }
  unwatch(&a->channel);
  close(a->channel.fd);
  free(a);
}

/* Sends what the reader takes. */
static void flush_outlet(struct outlet* o) {
  while (waits(o)) {
    ssize_t n = write(o->watch.fd, o->data + o->sent, o->size - o->sent);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) {
      watch(&o->watch, EPOLLOUT);
      return;
    }
    if (n < 0) {
      close_outlet(o); /* Nobody reads it. */
      return;
    }
    o->sent += (size_t)n;
  }
  unwatch(&o->watch);
  o->size = o->sent = 0;
}

static void put(struct outlet* o, const char* data, size_t size) {
  if (o->watch.fd < 0) return;
  char* bytes = realloc(o->data, o->size + size);
  if (bytes == NULL) {
    close_outlet(o);
    return;
  }
  o->data = bytes;
  memcpy(bytes + o->size, data, size);
  o->size += size;
  flush_outlet(o);
}

/* Whether somebody has yet to take what was read of this stream. */
static int held(const struct stream* s) {
  for (const struct attached* a = s->owner->attached; a != NULL; a = a->next) {
    if (waits(&a->out[s->which])) return 1;
  }
  return 0;
}

/* Takes what the stream has, up to about `most` bytes, and, unless it `ends`, while those who are
 * attached take it too. 0 when it has ended. */
static int pump(struct stream* s, size_t most, int ends) {
  for (size_t taken = 0; taken < most && (ends || !held(s));) {
    ssize_t n = read(s->watch.fd, s->line + s->used, sizeof s->line - s->used);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return errno == EAGAIN;
    if (n == 0) return 0;
    for (struct attached* a = s->owner->attached; a != NULL; a = a->next) {
      put(&a->out[s->which], s->line + s->used, (size_t)n);
    }
    s->used += (size_t)n;
    taken += (size_t)n;
    log_lines(s);
  }
  return 1;
}

static void close_stream(struct stream* s) {
  if (s->watch.fd < 0) return;
  if (s->used > 0) log_line(s, 'P', s->line, s->used);
  s->used = 0;
  unwatch(&s->watch);
  close(s->watch.fd);
  s->watch.fd = -1;
}

static void on_stream(struct watch* w) {
  struct stream* s = (struct stream*)w;
  if (!pump(s, kMostAtOnce, 0)) {
    close_stream(s);
  } else if (held(s)) {
    unwatch(w);
  }
}

/* Those who are attached may have taken what a stream was held for. */
static void resume(struct output* o) {
  for (int i = 0; i < 2; ++i) {
    struct stream* s = &o->streams[i];
    if (s->watch.fd >= 0 && !held(s)) watch(&s->watch, EPOLLIN);
  }
}

static void finish_if_sent(struct attached* a) {
  if (a->output != NULL || waits(&a->out[0]) || waits(&a->out[1])) return;
  send(a->channel.fd, a->end, strlen(a->end), MSG_NOSIGNAL);
  let_go(a);
}

static void on_outlet(struct watch* w) {
  struct attached* a = ((struct outlet*)w)->owner;
  flush_outlet((struct outlet*)w);
  if (a->output != NULL) resume(a->output);
  finish_if_sent(a);
}

static void on_channel(struct watch* w) {
  struct attached* a = (struct attached*)w;
  struct output* output = a->output;
  let_go(a);
  if (output != NULL) resume(output);
}

static void open_stream(struct output* o, int which, int fd) {
  struct stream* s = &o->streams[which];
  s->watch = (struct watch){.fd = fd, .ready = on_stream};
  s->owner = o;
  s->which = which;
  s->name = which == 0 ? "stdout" : "stderr";
  s->used = 0;
  if (fd < 0) return;
  fcntl(fd, F_SETFL, O_NONBLOCK);
  watch(&s->watch, EPOLLIN);
}

void open_output(struct output* o, int out, int err) {
  o->attached = NULL;
  open_stream(o, 0, out);
  open_stream(o, 1, err);
}

void end_output(struct output* o, const char* end) {
  for (int i = 0; i < 2; ++i) {
    if (o->streams[i].watch.fd >= 0) pump(&o->streams[i], kMostAtEnd, 1);
    close_stream(&o->streams[i]);
  }
  close(o->log.fd);
  for (struct attached *a = o->attached, *next; a != NULL; a = next) {
    next = a->next;
    a->output = NULL;
    snprintf(a->end, sizeof a->end, "%s", end);
    finish_if_sent(a);
  }
  o->attached = NULL;
}

int attach(struct output* o, int out, int err, int channel) {
  struct attached* a = calloc(1, sizeof *a);
  const int fds[] = {fcntl(out, F_DUPFD_CLOEXEC, 3), fcntl(err, F_DUPFD_CLOEXEC, 3)};
  int own = fcntl(channel, F_DUPFD_CLOEXEC, 3);
  if (a == NULL || fds[0] < 0 || fds[1] < 0 || own < 0) {
    for (int i = 0; i < 2; ++i) close(fds[i]);
    close(own);
    free(a);
    return -1;
  }
  for (int i = 0; i < 2; ++i) {
    fcntl(fds[i], F_SETFL, O_NONBLOCK);
    a->out[i].watch = (struct watch){.fd = fds[i], .ready = on_outlet};
    a->out[i].owner = a;
  }
  a->channel = (struct watch){.fd = own, .ready = on_channel};
  watch(&a->channel, EPOLLIN);
  a->output = o;
  a->next = o->attached;
  o->attached = a;
  return 0;
}

/* Has no streams, only the clients of attach_next(). */
static struct output next_output;

int attach_next(int out, int err, int channel) {
  next_output.streams[0].watch.fd = next_output.streams[1].watch.fd = -1;
  return attach(&next_output, out, err, channel);
}

void pass_on_attached(struct output* o) {
  while (o == NULL && next_output.attached != NULL) let_go(next_output.attached);
  if (o == NULL) return;
  o->attached = next_output.attached;
  next_output.attached = NULL;
  for (struct attached* a = o->attached; a != NULL; a = a->next) a->output = o;
}
