/* The requests that concern a whole sandbox: its lifetime, its usage, and killing its processes. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "session.h"

enum { kInitDescriptors = 32, kHaltPauseMicros = 1000, kHaltTries = 30000 };
enum { kClaimTries = 10000, kCommandTries = 2000, kHaltPollMillis = 10 };

/* Returns the text of a small file after a newline. It is valid until the next call. */
static const char* read_text(int directory, const char* name) {
  static char text[16 << 10] = "\n";
  int fd = openat(directory, name, O_RDONLY | O_CLOEXEC);
  ssize_t size = fd < 0 ? 0 : read(fd, text + 1, sizeof text - 2);
  text[size < 0 ? 1 : size + 1] = '\0';
  if (fd >= 0) close(fd);
  return text;
}

static int is_claim_pending(void) {
  const char* line = strstr(read_text(kInside, "status"), "\nShdPnd:");
  return line != NULL && (strtoull(line + strlen("\nShdPnd:"), NULL, 16) >> (kClaimSignal - 1) & 1);
}

/* Returns a copy of the descriptor of init.c's timer, or exits. A signal could not carry the time:
 * with rt_sigqueueinfo(2), the sandbox's own code could forge the sender. */
static int open_lifetime_timer(const struct session_place* place) {
  struct itimerspec left;
  for (int i = 0; i < kClaimTries && is_claim_pending(); ++i) usleep(kHaltPauseMicros);
  for (int number = 0; number < kInitDescriptors; ++number) {
    int fd = (int)syscall(SYS_pidfd_getfd, place->container, number, 0);
    if (fd < 0 && errno != EBADF) end_session("reach the timer of the sandbox's first process");
    if (fd >= 0 && timerfd_gettime(fd, &left) == 0) return fd;
    if (fd >= 0) close(fd);
  }
  _exit(send_failure(EINVAL, "the container's first process is not that of a sandbox", 0) != 0);
}

void set_lifetime(const struct session_place* place, long long millis) {
  const struct itimerspec left = {.it_value = {millis / 1000, millis % 1000 * 1000000}};
  if (timerfd_settime(open_lifetime_timer(place), 0, &left, NULL) != 0)
    end_session("set the timer");
  _exit(send_frame(kFrameOk, "", 0) != 0);
}

/* Returns the number after `label`, which begins with a newline, or -1. */
static long long read_number(int directory, const char* name, const char* label) {
  const char* found = strstr(read_text(directory, name), label);
  long long number = -1;
  return found != NULL && sscanf(found + strlen(label), "%lld", &number) == 1 ? number : -1;
}

static int open_directory_of(const char* path) {
  const char* slash = strrchr(path, '/');
  return slash == NULL ? -1 : open(strndupa(path, (size_t)(slash - path)), O_PATH | O_CLOEXEC);
}

/* As the kubelet's working set. */
static long long memory_bytes(const struct session_place* place) {
  int group = open_directory_of(place->oom_file);
  long long used = read_number(group, "memory.current", "\n");
  const char* label = used < 0 ? "\ntotal_inactive_file " : "\ninactive_file ";
  if (used < 0) used = read_number(group, "memory.usage_in_bytes", "\n");
  long long inactive = read_number(group, "memory.stat", label);
  return used < 0 || inactive < 0 ? used : used > inactive ? used - inactive : 0;
}

static long long walked_bytes;

static int add_file(const char* path, const struct stat* info, int type, struct FTW* position) {
  (void)path;
  (void)position;
  if (type == FTW_NS) return 0;
  long long links = S_ISREG(info->st_mode) && info->st_nlink > 1 ? (long long)info->st_nlink : 1;
  walked_bytes += info->st_blocks * 512 / links;
  return 0;
}

/* `upper` is a link if the pod has a file system of its own (scratch_dir.h). */
static long long disk_bytes(const struct session_place* place) {
  struct stat info;
  struct statvfs disk;
  if (fchdir(open_directory_of(place->commands_dir)) != 0 || lstat("upper", &info) != 0) return -1;
  if (S_ISLNK(info.st_mode)) {
    if (statvfs("upper", &disk) != 0) return -1;
    return (long long)(disk.f_blocks - disk.f_bfree) * (long long)disk.f_frsize;
  }
  return nftw("upper", add_file, 64, FTW_PHYS | FTW_MOUNT) == 0 ? walked_bytes : -1;
}

void report_usage(const struct session_place* place) {
  char text[96];
  long long cpu = read_number(open(place->group, O_PATH | O_CLOEXEC), "cpu.stat", "\nusage_usec ");
  long long memory = memory_bytes(place);
  long long disk = disk_bytes(place);
  if (disk < 0) end_session("measure the files");
  snprintf(text, sizeof text, "%lld %lld %lld", cpu, memory, disk);
  _exit(send_frame(kFrameOk, text, strlen(text)) != 0);
}

/* Whether the container's first process is process 1 of a PID namespace below this one. */
static int has_own_pid_namespace(void) {
  const char* line = strstr(read_text(kInside, "status"), "\nNSpid:\t");
  if (line == NULL) return 0;
  line += strlen("\nNSpid:\t");
  size_t length = strcspn(line, "\n");
  return length > 2 && strncmp(line + length - 2, "\t1", 2) == 0;
}

/* Runs in the sandbox's PID namespace, where -1 stands for all but process 1 and the caller. */
static _Noreturn void kill_all(void) {
  if (getppid() != 0) _exit(1); /* A parent outside the namespace has the PID 0. */
  for (int i = 0; i < kHaltTries; ++i) {
    if (kill(-1, SIGKILL) != 0) _exit(errno != ESRCH);
    usleep(kHaltPauseMicros);
  }
  _exit(1);
}

int open_container_directory(const struct session_place* place) {
  const char* path = place->commands_dir;
  const char* slash = strrchr(path, '/');
  if (slash == NULL) return -1;
  int low = open(strndupa(path, (size_t)(slash - path)), O_RDONLY | O_CLOEXEC);
  int fd = fcntl(low, F_DUPFD_CLOEXEC, kInside + 1); /* The numbers below have fixed meanings. */
  close(low);
  return fd;
}

/* Returns a descriptor with the lock for `work`, or -1. */
static int announce(const struct session_place* place, int work) {
  int fd = open_container_directory(place);
  struct flock lock = {.l_type = F_RDLCK, .l_start = work, .l_len = 1};
  return work < 0 || fcntl(fd, F_SETLK, &lock) == 0 ? fd : -1;
}

/* Returns another process that has announced `work`, or 0. */
static pid_t find_worker(int fd, int work) {
  struct flock lock = {.l_type = F_WRLCK, .l_start = work, .l_len = 1};
  return fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK && lock.l_pid > 0 ? lock.l_pid
                                                                                    : 0;
}

int is_halted(const struct session_place* place, int work) {
  int fd = announce(place, work);
  int halted = find_worker(fd, kHalts) != 0;
  if (work < 0) close(fd);
  return halted;
}

/* Returns whether the sandbox has no process left but the first, and no file session. */
static int end_work(int locks) {
  for (int i = 0; i < kHaltTries; ++i, usleep(kHaltPauseMicros)) {
    pid_t files = find_worker(locks, kServesFiles);
    if (files != 0) {
      kill(files, kEndFilesSignal);
      continue;
    }
    /* Its command may not have entered the PID namespace yet. */
    int has_keeper = i < kCommandTries && find_worker(locks, kRunsCommand) != 0;
    int status = 0;
    pid_t child = fork();
    if (child == 0) kill_all();
    if (child < 0 || waitpid(child, &status, 0) < 0) return 0;
    if (WIFSIGNALED(status)) continue; /* By another halt. */
    if (status != 0 || !has_keeper) return status == 0;
  }
  return 0;
}

/* Returns the time that was left, which is zero only if the timer was not set. */
static struct itimerspec pause_timer(int timer) {
  static const struct itimerspec kNever;
  struct itimerspec before = kNever;
  struct itimerspec left = kNever;
  struct pollfd expiry = {.fd = timer, .events = POLLIN};
  timerfd_gettime(timer, &before);
  int was_set =
      before.it_value.tv_sec != 0 || before.it_value.tv_nsec != 0 || poll(&expiry, 1, 0) > 0;
  timerfd_settime(timer, 0, &kNever, &left);
  if (was_set && left.it_value.tv_sec == 0 && left.it_value.tv_nsec == 0) left.it_value.tv_nsec = 1;
  return left;
}

/* The halt lasts until the client sends something or goes away. If it sends kFrameOk, the pod has
 * been deleted, and the halt lasts as long as the container. */
void halt_sandbox(const struct session_place* place, int only_if_paused) {
  if (!has_own_pid_namespace()) {
    _exit(send_failure(EINVAL, "the sandbox shares its PID namespace", 0) != 0);
  }
  prctl(PR_SET_DUMPABLE, 0);
  signal(SIGCHLD, SIG_DFL);
  signal(SIGPIPE, SIG_IGN);
  int timer = open_lifetime_timer(place);
  int lockout = only_if_paused ? lock_out_clients_if_paused(place) : -1;
  if (only_if_paused && lockout < 0) _exit(send_failure(ECANCELED, "it is in use", 0) != 0);
  int locks = announce(place, kHalts);
  if (locks < 0) end_session("lock the container's directory");
  if (lockout >= 0) flock(lockout, LOCK_UN); /* Closing it would drop the announcement too. */
  if (setns(openat(kInside, "ns/pid", O_RDONLY | O_CLOEXEC), CLONE_NEWPID) != 0) {
    end_session("enter the PID namespace");
  }
  const struct itimerspec left = pause_timer(timer);
  int halted = end_work(locks);
  struct pollfd waits[] = {{.fd = kClient, .events = POLLIN},
                           {.fd = place->container, .events = POLLIN}};
  char type = 0;
  if (halted && send_frame(kFrameOk, "", 0) == 0) TEMP_FAILURE_RETRY(poll(waits, 2, -1));
  if (!halted) send_failure(EIO, "some processes did not end after SIGKILL", 0);
  int is_final = waits[0].revents != 0 && read(kClient, &type, 1) == 1 && type == kFrameOk;
  /* Of two halts, only the first has found the timer running, and restarts it after both. */
  int has_timer = left.it_value.tv_sec != 0 || left.it_value.tv_nsec != 0;
  if (!is_final && has_timer && find_worker(locks, kHalts) != 0) {
    close(locks);
    close(kClient);
    while (is_halted(place, -1) && poll(&waits[1], 1, kHaltPollMillis) <= 0) {
    }
  }
  if (has_timer) timerfd_settime(timer, 0, &left, NULL);
  if (is_final) TEMP_FAILURE_RETRY(poll(&waits[1], 1, -1));
  close(locks);
  _exit(0);
}
