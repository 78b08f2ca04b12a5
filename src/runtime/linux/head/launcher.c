/* `head launcher PADDING`: forks the shims of pods that have no namespaces of their own. A fork
 * costs a fraction of starting this program anew, which also needs a second process to detach.
 *
 * Standard output is a SOCK_SEQPACKET socket. A request is the command line of `head pod`, with a
 * descriptor to which the new shim writes an error or its readiness. The launcher exits when the
 * socket is closed or has been idle for a while, and its shims become children of init. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "head.h"

enum { kSocket = 1, kIdleMillis = 2000, kRequestMax = 4096 };
enum { kDirWord = 2, kGroupWord = 5, kWordCount = 6 };

static void launch(char* request, size_t size, int reply) {
  char* words[kWordCount];
  int count = 0;
  for (size_t at = 0; at < size && count < kWordCount; at += strlen(request + at) + 1) {
    words[count++] = request + at;
  }
  if (count != kWordCount) return;
  int group = open(words[kGroupWord], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  pid_t pid = group < 0 ? -1 : clone_into(0, group, &in_group);
  if (pid == 0) {
    (void)signal(SIGCHLD, SIG_DFL);
    dup2(reply, STDOUT_FILENO);
    dup2(reply, STDERR_FILENO);
    set_command_line(request, size);
    become_shim(words[kDirWord], words[kGroupWord], group, reply);
  }
  if (pid < 0) dprintf(reply, "%s: %s\n", group < 0 ? words[kGroupWord] : "fork", strerror(errno));
  if (group >= 0) close(group);
}

int run_launcher(void) {
  pid_t pid = fork();
  if (pid != 0) return pid < 0;
  setsid();
  prctl(PR_SET_NAME, "skiff-head");
  (void)signal(SIGCHLD, SIG_IGN); /* The kernel reaps the shims. */
  (void)signal(SIGPIPE, SIG_IGN);
  if (chdir("/") != 0) return 1;
  for (;;) {
    static char request[kRequestMax + 1];
    int given[kMostPassed];
    int count = 0;
    struct pollfd requests = {.fd = kSocket, .events = POLLIN};
    /* Requests that are already queued are still served; later ones fail in the sender. */
    if (poll(&requests, 1, kIdleMillis) == 0) shutdown(kSocket, SHUT_RD);
    ssize_t size = receive_with(kSocket, request, kRequestMax, given, &count);
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) return 0;
    request[size] = '\0';
    if (count == 1) launch(request, (size_t)size, given[0]);
    while (count > 0) close(given[--count]);
  }
}
