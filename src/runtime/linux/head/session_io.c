/* Frames, requests and paths of a sandbox session. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "session.h"

int write_exactly(int fd, const void* bytes, size_t size) {
  for (size_t done = 0; done < size;) {
    ssize_t n = write(fd, (const char*)bytes + done, size - done);
    if (n < 0 && errno != EINTR) return -1;
    if (n > 0) done += (size_t)n;
  }
  return 0;
}

int read_exactly(int fd, void* bytes, size_t size) {
  for (size_t done = 0; done < size;) {
    ssize_t n = read(fd, (char*)bytes + done, size - done);
    if (n == 0) errno = EPIPE;
    if (n <= 0 && errno != EINTR) return -1;
    if (n > 0) done += (size_t)n;
  }
  return 0;
}

void encode_header(char* header, int type, size_t size) {
  uint32_t length = htonl((uint32_t)size);
  header[0] = (char)type;
  memcpy(header + 1, &length, sizeof length);
}

size_t payload_size(const char* header) {
  uint32_t length;
  memcpy(&length, header + 1, sizeof length);
  return ntohl(length);
}

int send_frame(int type, const void* payload, size_t size) {
  char header[kFrameHeaderBytes];
  encode_header(header, type, size);
  if (write_exactly(kClient, header, sizeof header) != 0) return -1;
  return write_exactly(kClient, payload, size);
}

int send_failure(int error, const char* what, int explain) {
  char text[2048];
  snprintf(text, sizeof text, "%d %.1500s%s%s", error, what, explain && *what != '\0' ? ": " : "",
           explain ? strerror(error) : "");
  return send_frame(kFrameFailure, text, strlen(text));
}

void end_session(const char* what) {
  send_failure(errno, what, 1);
  _exit(1);
}

static int is_known_word(const char* word) {
  static const char* const kKeys[] = {
      "op=",   "arg=",  "env=",  "cwd=",        "user=",   "timeout=", "stdin=", "tty=",
      "port=", "path=", "mode=", "background=", "target=", "id=",      "name="};
  for (size_t i = 0; i < sizeof kKeys / sizeof *kKeys; ++i) {
    if (strncmp(word, kKeys[i], strlen(kKeys[i])) == 0) return 1;
  }
  return 0;
}

int read_request(struct request* request) {
  char header[kFrameHeaderBytes];
  free(request->words);
  request->words = NULL;
  if (read_exactly(kClient, header, sizeof header) != 0) return -1;
  size_t size = request->size = payload_size(header);
  errno = EPROTO;
  if (header[0] != kFrameRequest || size == 0 || size > kMaxRequestBytes) return -1;
  char* words = request->words = malloc(size);
  if (words == NULL || read_exactly(kClient, words, size) != 0) return -1;
  errno = EPROTO;
  if (words[size - 1] != '\0') return -1;
  errno = EOPNOTSUPP;
  for (char* word = words; word < words + size; word += strlen(word) + 1) {
    if (!is_known_word(word)) return -1;
  }
  return 0;
}

char* next_value(const struct request* request, const char* key, const char* after) {
  size_t length = strlen(key);
  size_t at = after == NULL ? 0 : (size_t)(after - request->words) + strlen(after) + 1;
  for (; at < request->size; at += strlen(request->words + at) + 1) {
    char* word = request->words + at;
    if (strncmp(word, key, length) == 0 && word[length] == '=') return word + length + 1;
  }
  return NULL;
}

char* value_of(const struct request* request, const char* key) {
  static char empty[1];
  char* value = next_value(request, key, NULL);
  return value == NULL ? empty : value;
}

int open_in_root(const char* path, int flags, mode_t mode) {
  struct open_how how = {
      .flags = (uint64_t)(flags | O_CLOEXEC), .mode = mode, .resolve = RESOLVE_NO_MAGICLINKS};
  return (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);
}

int open_regular(const char* path, int flags, mode_t mode) {
  struct stat info;
  int fd = open_in_root(path, flags | O_NONBLOCK | O_NOCTTY, mode);
  if (fd < 0) return -1;
  int error = fstat(fd, &info) != 0   ? errno
              : S_ISREG(info.st_mode) ? 0
              : S_ISDIR(info.st_mode) ? EISDIR
                                      : ENXIO;
  if (error == 0) return fd;
  close(fd);
  errno = error;
  return -1;
}
