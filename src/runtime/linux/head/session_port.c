/* Relays a session to a TCP port on the loopback interface of the container's network. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "session.h"

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct direction {
  int from; /* -1 after its end. */
  int to;
  size_t size;
  size_t sent;
  char bytes[kMaxPayloadBytes];
};

static int enter_network(void) {
  struct stat own, wanted;
  int space = openat(kInside, "ns/net", O_RDONLY | O_CLOEXEC);
  if (space < 0 || fstat(space, &wanted) != 0 || stat("/proc/self/ns/net", &own) != 0) return -1;
  return own.st_ino == wanted.st_ino ? 0 : setns(space, CLONE_NEWNET);
}

static int dial(const void* address, socklen_t size) {
  struct timeval limit = {.tv_sec = 10};
  int fd = socket(((const struct sockaddr*)address)->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return -1;
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  if (connect(fd, (const struct sockaddr*)address, size) == 0) return fd;
  int error = errno == EINPROGRESS ? ETIMEDOUT : errno;
  close(fd);
  errno = error;
  return -1;
}

/* IPv4 first, then IPv6, as clients that ask for "localhost". */
static int dial_localhost(int port) {
  struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
  struct sockaddr_in6 v6 = {
      .sin6_family = AF_INET6, .sin6_port = v4.sin_port, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
  v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  int fd = dial(&v4, sizeof v4);
  int error = errno;
  if (fd < 0) fd = dial(&v6, sizeof v6);
  errno = error;
  return fd;
}

static void move_bytes(struct direction* d) {
  if (d->size == 0) {
    ssize_t n = recv(d->from, d->bytes, sizeof d->bytes, MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN) return;
    if (n <= 0) {
      shutdown(d->to, SHUT_WR);
      d->from = -1;
      return;
    }
    d->size = (size_t)n;
  }
  ssize_t n = send(d->to, d->bytes + d->sent, d->size - d->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (n < 0 && errno != EAGAIN) {
    shutdown(d->from, SHUT_RD);
    d->from = -1;
  }
  if (n > 0) d->sent += (size_t)n;
  if (d->sent == d->size) d->sent = d->size = 0;
}

void serve_port(int port) {
  static struct direction directions[2];
  const int on = 1;
  errno = EINVAL;
  if (port < 1 || port > 65535 || enter_network() != 0) end_session("enter the network");
  int server = dial_localhost(port);
  if (server < 0) end_session("");
  setsockopt(server, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (send_frame(kFrameOk, "", 0) != 0) _exit(1);
  directions[0].from = directions[1].to = kClient;
  directions[0].to = directions[1].from = server;
  while (directions[0].from >= 0 || directions[1].from >= 0) {
    /* Once the client has closed both halves, nothing more needs to be read for it. */
    struct pollfd waits[3] = {[2] = {.fd = directions[0].from < 0 ? kClient : -1}};
    for (int i = 0; i < 2; ++i) {
      const struct direction* d = &directions[i];
      waits[i].fd = d->from < 0 || d->size == 0 ? d->from : d->to;
      waits[i].events = d->size == 0 ? POLLIN : POLLOUT;
    }
    if (poll(waits, 3, -1) < 0 || waits[2].revents != 0) break;
    for (int i = 0; i < 2; ++i) {
      if (waits[i].revents != 0) move_bytes(&directions[i]);
    }
  }
  _exit(0);
}
