#define _GNU_SOURCE
#include "session_clients.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "session.h"

enum {
  kFrameBytes = kFrameHeaderBytes + kMaxPayloadBytes,
  kMaxInputBytes = kMaxClients * kInputWindowBytes
};

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct chunk {
  struct chunk* next;
  int type;
  size_t size;
  char bytes[];
};

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct client {
  int fd;
  int greeted;
  int leaving;        /* `out` holds its last frame. */
  struct chunk* next; /* NULL when it has caught up. */
  size_t lost;        /* Output that was dropped before it got there. */
  long ticket;        /* Its place in the queue for a turn; 0 if it does not wait. */
  int owed_turn;      /* It has the turn, and has not been told. */
  size_t unacknowledged;
  size_t in_size;
  size_t out_size;
  size_t out_sent;
  char in[kFrameBytes];
  char out[kFrameBytes];
};

static struct client* clients[kMaxClients];
static struct chunk* oldest;
static struct chunk* newest;
static size_t held_bytes;
static size_t dropped_bytes;
static int first_type;
static char first_text[1300];
static char last_text[64];
static char* input;
static size_t input_size;
static size_t input_taken;
static int input_ended;
static int has_turns;
static int (*admits_turn)(void);
static long last_ticket;
static struct client* holder; /* Of the turn. */

static int is_served(const struct client* c) { return !has_turns || c == holder; }

int add_client(int fd) {
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] != NULL) continue;
    struct client* c = clients[i] = calloc(1, sizeof *c);
    if (c == NULL) return -1;
    c->fd = fd;
    c->next = has_turns ? NULL : oldest;
    c->lost = has_turns ? 0 : dropped_bytes;
    return 0;
  }
  return -1;
}

static void drop_client(int i) {
  /* Not close() alone: the keeper may still hold a copy. */
  shutdown(clients[i]->fd, SHUT_RDWR);
  close(clients[i]->fd);
  if (holder == clients[i]) holder = NULL;
  free(clients[i]);
  clients[i] = NULL;
}

void take_turns(int (*admits)(void)) {
  has_turns = 1;
  admits_turn = admits;
}

int has_active_client(void) {
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] != NULL && (is_served(clients[i]) || clients[i]->ticket != 0)) return 1;
  }
  return 0;
}

int pass_turn(void) {
  if (holder != NULL) return 1;
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] == NULL || clients[i]->ticket == 0) continue;
    if (holder == NULL || clients[i]->ticket < holder->ticket) holder = clients[i];
  }
  if (holder == NULL) return 0;
  holder->ticket = 0;
  holder->owed_turn = 1;
  return 1;
}

void drop_waiting_clients(void) {
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] != NULL && clients[i] != holder) drop_client(i);
  }
}

int count_clients(void) {
  int count = 0;
  for (int i = 0; i < kMaxClients; ++i) count += clients[i] != NULL;
  return count;
}

int clients_caught_up(void) {
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] != NULL && clients[i]->next != NULL) return 0;
  }
  return 1;
}

void set_first_frame(int type, const char* text) {
  first_type = type;
  snprintf(first_text, sizeof first_text, "%s", text);
}

void set_last_frame(const char* text) { snprintf(last_text, sizeof last_text, "%s", text); }

static void drop_oldest(void) {
  struct chunk* chunk = oldest;
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] == NULL || clients[i]->next != chunk) continue;
    clients[i]->next = chunk->next;
    clients[i]->lost += chunk->size;
  }
  oldest = chunk->next;
  held_bytes -= sizeof *chunk + chunk->size;
  dropped_bytes += chunk->size;
  free(chunk);
}

void append_output(int type, const char* bytes, size_t size, size_t kept_bytes) {
  struct chunk* chunk = malloc(sizeof *chunk + size);
  if (chunk == NULL) _exit(1);
  *chunk = (struct chunk){.type = type, .size = size};
  memcpy(chunk->bytes, bytes, size);
  *(newest == NULL ? &oldest : &newest->next) = chunk;
  newest = chunk;
  held_bytes += sizeof *chunk + size;
  for (int i = 0; i < kMaxClients; ++i) {
    struct client* c = clients[i];
    if (c != NULL && c->next == NULL && is_served(c)) c->next = chunk;
  }
  while (held_bytes > kept_bytes && oldest != newest) drop_oldest();
}

const char* pending_input(size_t* size, int* ended) {
  *size = input_size - input_taken;
  *ended = input_ended;
  return *size == 0 ? "" : input + input_taken;
}

void consume_input(size_t size) {
  input_taken += size;
  if (input_taken == input_size) input_taken = input_size = 0;
}

static void put_frame(struct client* c, int type, const char* payload, size_t size) {
  encode_header(c->out, type, size);
  memcpy(c->out + kFrameHeaderBytes, payload, size);
  c->out_size = kFrameHeaderBytes + size;
  c->out_sent = 0;
}

static void put_count(struct client* c, int type, size_t* count) {
  char text[32];
  put_frame(c, type, text, (size_t)snprintf(text, sizeof text, "%zu", *count));
  *count = 0;
}

/* Returns 0 if there is nothing to send. */
static int put_next_frame(struct client* c) {
  if (first_type == 0) return 0;
  if (!c->greeted) {
    put_frame(c, first_type, first_text, strlen(first_text));
    c->greeted = 1;
    c->leaving = first_type == kFrameFailure;
  } else if (c->owed_turn) {
    put_frame(c, kFrameTurn, "", 0);
    c->owed_turn = 0;
  } else if (c->unacknowledged > 0 && input_size == 0) {
    put_count(c, kFrameCredit, &c->unacknowledged);
  } else if (c->lost > 0) {
    put_count(c, kFrameLost, &c->lost);
  } else if (c->next != NULL) {
    put_frame(c, c->next->type, c->next->bytes, c->next->size);
    c->next = c->next->next;
  } else if (last_text[0] != '\0' && is_served(c)) {
    put_frame(c, kFrameExit, last_text, strlen(last_text));
    c->leaving = 1;
  } else {
    return 0;
  }
  return 1;
}

/* Returns -1 when the client is to be dropped. */
static int flush_client(struct client* c) {
  for (;;) {
    if (c->out_sent == c->out_size && c->leaving) return -1;
    if (c->out_sent == c->out_size && !put_next_frame(c)) return 0;
    ssize_t n =
        send(c->fd, c->out + c->out_sent, c->out_size - c->out_sent, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n < 0) return errno == EAGAIN ? 0 : -1;
    c->out_sent += (size_t)n;
  }
}

void flush_clients(struct pollfd* waits) {
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] != NULL && flush_client(clients[i]) != 0) drop_client(i);
    const struct client* c = clients[i];
    waits[i] = (struct pollfd){.fd = c == NULL ? -1 : c->fd, .events = POLLIN};
    if (c != NULL && c->out_sent < c->out_size) waits[i].events |= POLLOUT;
  }
}

static int queue_input(struct client* c, const char* bytes, size_t size) {
  c->unacknowledged += size;
  if (c->unacknowledged > kInputWindowBytes || input_size + size > kMaxInputBytes) return -1;
  if (input_ended) return 0;
  if (input == NULL) input = malloc(kMaxInputBytes); /* Only the pages in use are resident. */
  if (input == NULL) return -1;
  memcpy(input + input_size, bytes, size);
  input_size += size;
  return 0;
}

static void end_input(struct client* c) {
  input_ended |= !has_turns;
  if (c != holder) return;
  holder = NULL;
  c->next = NULL;
}

static int read_client(struct client* c, void (*control)(int, const char*)) {
  ssize_t n = recv(c->fd, c->in + c->in_size, sizeof c->in - c->in_size, MSG_DONTWAIT);
  if (n <= 0) return n < 0 && errno == EAGAIN ? 0 : -1;
  c->in_size += (size_t)n;
  while (c->in_size >= kFrameHeaderBytes) {
    size_t size = payload_size(c->in);
    const char* payload = c->in + kFrameHeaderBytes;
    if (size > kMaxPayloadBytes) return -1;
    if (c->in_size < kFrameHeaderBytes + size) break;
    if (c->in[0] == kFrameData) {
      if (!is_served(c) || queue_input(c, payload, size) != 0) return -1;
    } else if (c->in[0] == kFrameTurn) {
      if (has_turns && !admits_turn()) return -1;
      c->ticket = ++last_ticket;
    } else if (c->in[0] == kFrameDataEnd) {
      end_input(c);
    } else {
      char text[32] = "";
      memcpy(text, payload, size < sizeof text ? size : sizeof text - 1);
      control(c->in[0], text);
    }
    c->in_size -= kFrameHeaderBytes + size;
    memmove(c->in, payload + size, c->in_size);
  }
  return 0;
}

void read_clients(const struct pollfd* waits, void (*control)(int, const char*)) {
  for (int i = 0; i < kMaxClients; ++i) {
    if (clients[i] == NULL || (waits[i].revents & ~POLLOUT) == 0) continue;
    if (read_client(clients[i], control) != 0) drop_client(i);
  }
}
