/* `head guard LOG PROGRAM [ARGUMENT...]` runs a program until the socket that is standard input is
 * shut down or closed at its other end, which also happens when Skiff is killed. The socket closes
 * here when the program has ended. Neither process is a child of Skiff. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "head.h"

int guard_program(const char* log, char** argv) {
  int out = open(log, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (out < 0 || dup2(out, 1) < 0 || dup2(out, 2) < 0) return 1;
  pid_t guard = fork();
  if (guard != 0) return guard < 0;
  setsid();
  if (chdir("/") != 0) die("/");
  pid_t pid = fork();
  if (pid == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), 0);
    execv(argv[0], argv);
    die(argv[0]);
  }
  if (pid < 0) die("fork");
  struct pollfd wait[] = {{.fd = 0, .events = POLLIN},
                          {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN}};
  while (poll(wait, 2, -1) < 0) {
  }
  kill(pid, SIGKILL);
  waitpid(pid, NULL, 0);
  return 0;
}
