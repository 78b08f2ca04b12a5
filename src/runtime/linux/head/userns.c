/* User namespaces, for a Skiff that runs as an ordinary user. Its own process has threads and
 * cannot create one.
 *
 * `head userns [NEWUIDMAP FIRST_UID NEWGIDMAP FIRST_GID COUNT]` creates a namespace whose root is
 * the calling user, followed by COUNT subordinate IDs, and sends its descriptor to standard output,
 * which is a socket. */
#define _GNU_SOURCE
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "head.h"
#include "pod_users.h"

int rootless;

static int write_own(const char* path, const char* text) {
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  if (fd < 0) return -1;
  ssize_t n = write(fd, text, strlen(text));
  int saved = errno;
  close(fd);
  errno = saved;
  return n < 0 ? -1 : 0;
}

int become_only_user(unsigned uid, unsigned gid) {
  char users[48];
  char groups[48];
  snprintf(users, sizeof users, "%u %u 1", uid, geteuid());
  snprintf(groups, sizeof groups, "%u %u 1", gid, getegid());
  if (unshare(CLONE_NEWUSER) != 0) return -1;
  /* The files in /proc of a process that is not dumpable belong to the host's root. */
  int dumpable = prctl(PR_GET_DUMPABLE);
  prctl(PR_SET_DUMPABLE, 1);
  int failed = write_own("/proc/self/setgroups", "deny") != 0 ||
               write_own("/proc/self/uid_map", users) != 0 ||
               write_own("/proc/self/gid_map", groups) != 0;
  int saved = errno;
  prctl(PR_SET_DUMPABLE, dumpable == 1);
  errno = saved;
  return failed ? -1 : 0;
}

void enter_user_namespace(const char* how) {
  if (isdigit(how[0])) {
    reserve_pod_ids(how);
    return;
  }
  rootless = 1;
  if (strcmp(how, "join") == 0 && setns(0, CLONE_NEWUSER) != 0) {
    die("cannot enter the user namespace");
  }
  if (strcmp(how, "self") == 0 && become_only_user(geteuid(), getegid()) != 0) {
    die("cannot create a user namespace");
  }
}

static void run_mapper(char* program, pid_t target, unsigned own, char* first, char* count) {
  char pid_text[16];
  char own_text[16];
  snprintf(pid_text, sizeof pid_text, "%d", target);
  snprintf(own_text, sizeof own_text, "%u", own);
  char* argv[] = {program, pid_text, "0", own_text, "1", "1", first, count, NULL};
  pid_t pid = fork();
  if (pid == 0) {
    execv(program, argv);
    die(program);
  }
  int status = 1;
  if (pid < 0 || waitpid(pid, &status, 0) != pid || status != 0) _exit(1);
}

/* Returns a process in a new namespace with subordinate IDs. It ends with this one. */
static pid_t start_mapped_process(char** words) {
  int ready[2];
  char done;
  if (pipe2(ready, O_CLOEXEC) != 0) die("pipe");
  pid_t pid = fork();
  if (pid == 0) {
    if (unshare(CLONE_NEWUSER) != 0) die("unshare");
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (write(ready[1], "r", 1) == 1) pause();
    _exit(0);
  }
  close(ready[1]);
  if (pid < 0 || read(ready[0], &done, 1) != 1) _exit(1);
  run_mapper(words[0], pid, geteuid(), words[1], words[4]);
  run_mapper(words[2], pid, getegid(), words[3], words[4]);
  return pid;
}

int create_user_namespace(int count, char** words) {
  pid_t pid = getpid();
  if (count == 5) {
    pid = start_mapped_process(words);
  } else if (become_only_user(0, 0) != 0) {
    die("cannot create a user namespace");
  }
  char path[64];
  snprintf(path, sizeof path, "/proc/%d/ns/user", pid);
  int space = open(path, O_RDONLY | O_CLOEXEC);
  if (space < 0) die(path);
  if (count == 5) {
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
  }
  /* AppArmor may grant the namespace and withhold its capabilities. */
  if ((count == 5 && setns(space, CLONE_NEWUSER) != 0) || unshare(CLONE_NEWNS) != 0) {
    die("cannot use a user namespace");
  }
  return send_with(1, "ok", space) != 0;
}
