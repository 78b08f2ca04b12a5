/* `head launcher PADDING`: forks shims. A fork costs a fraction of starting this program anew,
 * which also needs a second process to detach.
 *
 * Standard output is a SOCK_SEQPACKET socket. A request is the command line of `head pod`, with a
 * descriptor to which the new shim writes an error or its readiness. The launcher exits when the
 * socket is closed or has been idle for a while, and its shims become children of init.
 *
 * All requests to one launcher ask for the same kinds of namespaces. It creates the next pod's
 * while it waits, and leaves them before it forks another shim. If it cannot, it exits,
 * and the descriptors of the queued requests close without an answer. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "head.h"
#include "pod_users.h"

enum { kSocket = 1, kIdleMillis = 2000, kPauseMillis = 4, kRequestMax = 4096 };
enum { kDirWord = 2, kFlagsWord = 3, kHostnameWord = 4, kGroupWord = 5, kIdsWord = 6, kWords = 7 };

static unsigned long flags;
static char id_ranges[64]; /* Empty for pods without a user namespace. */
static int prepared;       /* This process is in namespaces that no pod has had. */

/* A new namespace of these kinds inherits settings from the current one, which must therefore not
 * be a pod's. */
static struct {
  unsigned long flag;
  const char* path;
  int fd;
} host_namespaces[] = {{CLONE_NEWNET, "/proc/self/ns/net", -1},
                       {CLONE_NEWUTS, "/proc/self/ns/uts", -1}};
enum { kHostNamespaces = sizeof host_namespaces / sizeof *host_namespaces };

static void prepare_namespaces(void) {
  for (int i = 0; i < kHostNamespaces; ++i) {
    if ((flags & host_namespaces[i].flag) == 0) continue;
    int* fd = &host_namespaces[i].fd;
    if (*fd >= 0 && setns(*fd, 0) != 0) _exit(1);
    if (*fd < 0 && (*fd = open(host_namespaces[i].path, O_RDONLY | O_CLOEXEC)) < 0) _exit(1);
  }
  release_pod_users();
  if (id_ranges[0] != '\0') reserve_pod_ids(id_ranges);
  /* A helper process is addressed by its PID, and so the kernel must not reap it. */
  (void)signal(SIGCHLD, SIG_DFL);
  create_configured_namespaces(flags);
  (void)signal(SIGCHLD, SIG_IGN); /* The kernel reaps the shims. */
  while (waitpid(-1, NULL, WNOHANG) > 0) {
  }
  prepared = 1;
}

static void launch(char* request, size_t size, int reply) {
  char* words[kWords] = {[kIdsWord] = ""};
  int count = 0;
  for (size_t at = 0; at < size && count < kWords; at += strlen(request + at) + 1) {
    words[count++] = request + at;
  }
  if (count <= kGroupWord) return;
  if (!prepared) {
    flags = strtoul(words[kFlagsWord], NULL, 10);
    snprintf(id_ranges, sizeof id_ranges, "%s", words[kIdsWord]);
    prepare_namespaces();
  }
  int group = open(words[kGroupWord], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  pid_t pid = group < 0 ? -1 : clone_into(0, group, &in_group);
  if (pid == 0) {
    (void)signal(SIGCHLD, SIG_DFL);
    dup2(reply, STDOUT_FILENO);
    dup2(reply, STDERR_FILENO);
    for (int i = 0; i < kHostNamespaces; ++i) close(host_namespaces[i].fd);
    set_command_line(request, size);
    become_shim(words[kDirWord], flags, words[kHostnameWord], words[kGroupWord], group, reply);
  }
  if (pid < 0) dprintf(reply, "%s: %s\n", group < 0 ? words[kGroupWord] : "fork", strerror(errno));
  if (group >= 0) close(group);
}

int run_launcher(void) {
  pid_t pid = fork();
  if (pid != 0) return pid < 0;
  setsid();
  prctl(PR_SET_NAME, "skiff-head");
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
    if (!prepared || flags == 0) continue;
    /* The new shim usually runs on this processor, and its pod's link needs the lock that a new
     * network namespace takes. So the next namespaces wait, unless a request needs them. */
    poll(&requests, 1, kPauseMillis);
    prepare_namespaces();
  }
}
