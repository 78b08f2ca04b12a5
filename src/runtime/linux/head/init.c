/* The first process of a sandbox, so that its image needs no program that waits. It reaps orphans
 * and exits when the lifetime has ended, which therefore holds while Skiff is not running.
 *
 * Its argument is "LIFETIME", or "LIFETIME,WAIT" for a sandbox of a pool, both in seconds. Such a
 * sandbox waits that long to be claimed, and its lifetime begins then. */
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
  char* rest;
  struct itimerspec lifetime = {.it_value.tv_sec = strtol(seconds, &rest, 10)}; /* 0: no limit. */
  int unclaimed = *rest == ',';
  struct itimerspec first = lifetime;
  if (unclaimed) {
    first.it_value.tv_sec = strtol(rest + 1, NULL, 10);
    sigaddset(&mask, kClaimSignal);
    sigaddset(&mask, kAbandonSignal);
  }
  sigprocmask(SIG_SETMASK, &mask, NULL);
  struct pollfd waits[] = {{.fd = signalfd(-1, &mask, 0), .events = POLLIN},
                           {.fd = timerfd_create(CLOCK_BOOTTIME, 0), .events = POLLIN}};
  if (waits[0].fd < 0 || timerfd_settime(waits[1].fd, 0, &first, NULL) != 0) {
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
    if (waits[1].revents != 0) return unclaimed ? kUnclaimedExitCode : kLifetimeExitCode;
    /* A claim stays pending until the timer is set, which is what set_lifetime() waits for. */
    sigset_t pending;
    if (unclaimed && sigpending(&pending) == 0 && sigismember(&pending, kClaimSignal)) {
      unclaimed = 0;
      if (timerfd_settime(waits[1].fd, 0, &lifetime, NULL) != 0) return 1;
    }
    if (read(waits[0].fd, &info, sizeof info) != sizeof info) continue;
    /* Both count only before the claim, and the sandbox's own code runs only after it. */
    if (unclaimed && info.ssi_signo == kAbandonSignal) return kUnclaimedExitCode;
    if (unclaimed && info.ssi_signo == kClaimSignal) {
      unclaimed = 0;
      if (timerfd_settime(waits[1].fd, 0, &lifetime, NULL) != 0) return 1;
    }
    /* A sender outside the PID namespace has the PID 0. `kill 1` in the sandbox does nothing. */
    if (info.ssi_signo == SIGTERM && info.ssi_pid == 0) return unclaimed ? kUnclaimedExitCode : 0;
    while (waitpid(-1, NULL, WNOHANG) > 0) {
    }
  }
}
