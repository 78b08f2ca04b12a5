/* The first process of a sandbox, so that its image needs no program that waits. It reaps orphans
 * and exits when the lifetime has ended, which therefore holds while Skiff is not running. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "session.h"

/* execve drops the shim's memory, and the capabilities of a user other than root. kReport stays
 * open, so the container counts as started only once run_init() has protected itself. */
void start_init(char* seconds) {
  static char name[] = "skiff-init";
  char* argv[] = {name, seconds, NULL};
  char* env[] = {NULL};
  if (fcntl(kReport, F_SETFD, 0) == 0) execve("/proc/self/exe", argv, env);
  dprintf(kReport, "start the sandbox's init process: %s", strerror(errno));
  _exit(127);
}

int run_init(const char* seconds) {
  prctl(PR_SET_DUMPABLE, 0); /* The sandbox's processes cannot trace this one. */
  prctl(PR_SET_NAME, "skiff-init");
  sigset_t mask;
  sigemptyset(&mask);
  sigaddset(&mask, SIGCHLD);
  sigaddset(&mask, SIGTERM);
  sigprocmask(SIG_SETMASK, &mask, NULL);
  struct itimerspec lifetime = {.it_value.tv_sec = atol(seconds)}; /* 0 is no limit. */
  struct pollfd waits[] = {{.fd = signalfd(-1, &mask, 0), .events = POLLIN},
                           {.fd = timerfd_create(CLOCK_BOOTTIME, 0), .events = POLLIN}};
  if (waits[0].fd < 0 || timerfd_settime(waits[1].fd, 0, &lifetime, NULL) != 0) {
    dprintf(kReport, "set the sandbox's lifetime: %s", strerror(errno));
    return 127;
  }
  close(kReport);
  for (;;) {
    struct signalfd_siginfo info;
    if (poll(waits, 2, -1) < 0) {
      if (errno == EINTR) continue;
      return 1;
    }
    if (waits[1].revents != 0) return kLifetimeExitCode;
    if (read(waits[0].fd, &info, sizeof info) != sizeof info) continue;
    /* A sender outside the PID namespace has the PID 0. `kill 1` in the sandbox does nothing. */
    if (info.ssi_signo == SIGTERM && info.ssi_pid == 0) return 0;
    while (waitpid(-1, NULL, WNOHANG) > 0) {
    }
  }
}
