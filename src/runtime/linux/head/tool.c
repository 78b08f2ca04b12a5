/* `head tool NAME [ARGUMENT...]` runs the program that is open as descriptor 4, and writes its wait
 * status to descriptor 5. Skiff cannot wait for the program itself, because a host that ignores
 * SIGCHLD or reaps all children would take the status away. */
#define _GNU_SOURCE
#include <sys/wait.h>
#include <unistd.h>

#include "head.h"

enum { kToolProgram = 4, kToolStatus = 5 };

int run_tool(char** argv) {
  pid_t pid = fork();
  if (pid == 0) {
    dup2(kToolProgram, 3);
    close_range(4, ~0U, 0);
    execv("/proc/self/fd/3", argv);
    _exit(127);
  }
  close(STDIN_FILENO); /* A lock on this file must end with the program. */
  int status = 0;
  if (pid < 0 || waitpid(pid, &status, 0) != pid) return 1;
  return write(kToolStatus, &status, sizeof status) < 0;
}
