/* A program that enters a container (exec), and the process of ours that stays outside with it: its
 * keeper, a child of the head. The manager has the other end of a SOCK_SEQPACKET socket, kChannel,
 * on which the keeper says
 *
 *   "terminal"           with the descriptor of its other side, if there is one
 *   "ok" or "err WHY"    whether the program was started
 *   "exit CODE SIGNAL"   CODE is 128 + SIGNAL if a signal ended it
 *
 * and hears one byte: a signal for the program and what it started. When the manager hangs up, or
 * is gone, that is SIGHUP. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "head.h"
#include "pod_users.h"

enum { kDevptsMagic = 0x1cd1 };

static int kept; /* In the program's process, to whose end of kReport the keeper listens. */

static void tell(const char* text) { send(kChannel, text, strlen(text), MSG_NOSIGNAL); }

static void enter(const int* given) {
  static const int places[kMostPassed] = {0, 1, 2, kChannel, kScript, kInside};
  int moved[kMostPassed];
  setsid();
  for (int i = 0; i < kMostPassed; ++i) moved[i] = fcntl(given[i], F_DUPFD, kInside + 1);
  for (int i = 0; i < kMostPassed; ++i) {
    if (moved[i] < 0 || dup2(moved[i], places[i]) < 0) _exit(127);
  }
  close(kReport);
  close_range(kInside + 1, ~0U, 0);
  fcntl(kChannel, F_SETFD, FD_CLOEXEC);
  const char* why = run_script(kScript);
  if (kept) {
    report(why);
  } else {
    char text[1200];
    snprintf(text, sizeof text, "err %s", why);
    tell(text);
  }
  _exit(127);
}

int let_in(const int* given) {
  /* A keeper is none of the pod's processes, where they share their pids. */
  int shared = open("/proc/self/ns/pid_for_children", O_RDONLY | O_CLOEXEC);
  int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
  if (shared >= 0 && own >= 0) setns(own, CLONE_NEWPID);
  pid_t pid = fork();
  if (pid == 0) enter(given);
  int saved = errno;
  if (shared >= 0 && own >= 0) setns(shared, CLONE_NEWPID);
  if (shared >= 0) close(shared);
  if (own >= 0) close(own);
  errno = saved;
  return pid < 0 ? -1 : 0;
}

/* Until the program runs: execve closes the pipe without a word. */
static int await_start(void) {
  char text[1200] = "err ";
  size_t used = 4;
  while (used < sizeof text - 1) {
    ssize_t n = read(kReport, text + used, sizeof text - 1 - used);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) break;
    used += (size_t)n;
  }
  text[used] = '\0';
  close(kReport);
  tell(used == 4 ? "ok" : text);
  return used == 4;
}

static void keep(pid_t pid) {
  /* The program's alone: who reads and writes there sees it end. */
  close_range(0, 2, 0);
  close_range(kChannel + 1, ~0U, 0);
  int status = 0;
  struct pollfd wait[] = {{.fd = kChannel, .events = POLLIN},
                          {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN}};
  int started = await_start();
  while (started && wait[1].fd >= 0 && wait[1].revents == 0) {
    if (poll(wait, 2, -1) < 0 || wait[0].revents == 0) continue;
    char signal = SIGHUP;
    if (recv(kChannel, &signal, 1, 0) <= 0) wait[0].fd = -1;
    wait[0].revents = 0;
    kill(-pid, signal);
    kill(-pid, SIGCONT); /* What is stopped goes on to hear it. */
  }
  while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
  }
  char text[32];
  snprintf(text, sizeof text, "exit %d %d",
           WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status),
           WIFSIGNALED(status) ? WTERMSIG(status) : 0);
  if (started) tell(text);
  _exit(0);
}

int fork_kept(int group, int space) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return -1;
  pid_t pid = clone_into(0, group, &in_group);
  if (pid < 0) return -1;
  /* First, because either descriptor may have the number of kReport. */
  int entered = pid > 0 || in_group || group < 0 ? 0 : join_group(group);
  if (pid == 0 && entered == 0 && space >= 0) entered = setns(space, 0);
  if (pid == 0 && entered == 0) entered = enter_pod_users();
  int saved = errno;
  int end = ends[pid > 0 ? 0 : 1];
  if (end != kReport && dup3(end, kReport, O_CLOEXEC) < 0) _exit(127);
  if (pid > 0) keep(pid);
  kept = 1;
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  setsid();
  close_range(kChannel + 1, ~0U, 0);
  errno = saved;
  return entered;
}

static struct winsize terminal_size;

void set_terminal_size(const char* text) {
  char* rest;
  terminal_size.ws_row = (unsigned short)strtoul(text, &rest, 10);
  terminal_size.ws_col = (unsigned short)strtoul(rest, NULL, 10);
}

int open_terminal(void) {
  int other = open("/dev/pts/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (other < 0) return -1;
  /* Whoever has rights in the container may have put something else there. */
  struct statfs system;
  if (fstatfs(other, &system) != 0 || system.f_type != kDevptsMagic) {
    errno = ENOTTY;
    return -1;
  }
  int unlocked = 0;
  if (ioctl(other, TIOCSPTLCK, &unlocked) != 0) return -1;
  ioctl(other, TIOCSWINSZ, &terminal_size);
  /* By descriptor, for the name of its number may be something else's. */
  int own = ioctl(other, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
  if (own < 0 || dup2(own, 0) < 0 || dup2(own, 1) < 0 || dup2(own, 2) < 0) return -1;
  close(own);
  if (ioctl(0, TIOCSCTTY, 0) != 0 || send_with(kChannel, "terminal", other) != 0) return -1;
  close(other);
  return 0;
}
