/* Keeps a sandbox for a pool until the pool's owner claims it. The sandbox ends if the client goes
 * away before that. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "session.h"

/* Returns the file's content after a newline, or NULL and errno. The caller frees it. */
static char* read_lines(const char* path) {
  struct stat info;
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return NULL;
  char* text = fstat(fd, &info) == 0 ? calloc((size_t)info.st_size + 2, 1) : NULL;
  if (text != NULL && read_exactly(fd, text + 1, (size_t)info.st_size) != 0) {
    free(text);
    text = NULL;
  }
  if (text != NULL) text[0] = '\n';
  close(fd);
  return text;
}

/* The record "image-name" beside the commands' directory has the beginning of a line of the node's
 * image index, and then the path of that index. A container without it has an image that is named
 * by its content. */
static int image_name_has_moved(const char* commands_dir) {
  char path[600];
  snprintf(path, sizeof path, "%.*s/image-name", (int)(strrchr(commands_dir, '/') - commands_dir),
           commands_dir);
  char* entry = read_lines(path);
  if (entry == NULL) return errno != ENOENT;
  char* index_path = strchr(entry + 1, '\n');
  char* index = NULL;
  if (index_path != NULL) {
    *index_path = '\0';
    index = read_lines(index_path + 1);
  }
  int moved = index == NULL || strstr(index, entry) == NULL;
  free(index);
  free(entry);
  return moved;
}

static int signal_init(const struct session_place* place, int number) {
  return (int)syscall(SYS_pidfd_send_signal, place->container, number, NULL, 0);
}

int await_request(const struct session_place* place, struct request* request) {
  struct pollfd waits[] = {{.fd = kClient, .events = POLLIN},
                           {.fd = place->container, .events = POLLIN}};
  if (poll(waits, 2, -1) < 0 || waits[1].revents != 0) _exit(1);
  return read_request(request);
}

void reserve_sandbox(const struct session_place* place, struct request* request) {
  if (send_frame(kFrameOk, "", 0) != 0 || await_request(place, request) != 0 ||
      strcmp(value_of(request, "op"), "claim") != 0) {
    _exit(signal_init(place, kAbandonSignal) != 0);
  }
  if (image_name_has_moved(place->commands_dir)) {
    signal_init(place, kAbandonSignal);
    _exit(send_failure(ESTALE, "the name of its image stands for another image now", 0) != 0);
  }
  if (signal_init(place, kClaimSignal) != 0) end_session("claim the sandbox");
  if (send_frame(kFrameOk, "", 0) != 0) _exit(1);
}
