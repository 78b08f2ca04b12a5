/* The head of a pod: the one small process that holds a pod's namespaces, starts and reaps its
 * containers, writes their output to log files and their ends to disk. It has no parent but init,
 * so the manager that started it may crash, be upgraded or be killed; a new one finds everything in
 * the pod's directory:
 *
 *   head.pid             "PID STARTTIME": this process (its start time as in /proc/PID/stat)
 *   head.sock            where it takes orders: one SOCK_SEQPACKET message each, answered by one
 *   NAME.ATTEMPT.run     "PID START_NS": a container was started; blank while it is being started
 *   NAME.ATTEMPT.wait    the space that is reserved for the next record
 *   NAME.ATTEMPT.exit    "CODE SIGNAL FINISH_NS CAUSE LOST SIZE": it ended. CAUSE is why it was
 *                        stopped, LOST the bytes that its log lacks, SIZE that of the last log file
 *
 * What a container's process does before it becomes the container's program is a script of steps
 * that the manager wrote (script.c); nothing here decides anything.
 *
 * It is started as `head pod DIR FLAGS HOSTNAME GROUP [USERNS]`. `head enter` only does what that
 * order means, for a pod whose head is older than the order. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "output.h"
#include "pod_users.h"
#include "record.h"
#include "run_limits.h"

enum { kMaxContainers = 64, kMessageMax = 8192, kMaxWords = 16, kRetryMillis = 1000 };

struct container {
  pid_t pid; /* 0: a free place */
  char name[256];
  int attempt;
  char kill_file[512]; /* What is left of it when its first process ends; empty: nothing can be. */
  char ways[4];        /* As in start()'s WAYS. */
  int input;           /* Its terminal, or the end of its stdin that is written to; or -1. */
  int mounts;          /* Its mount namespace, or -1. See record_exit(). */
  struct record run;
  struct record exit;
  struct output output;
  struct run_limits limits;
};

static struct container* containers[kMaxContainers];
static int epoll_fd;
static const char* pod_dir;
static int shared_memory = -1; /* Keeps the pod's /dev/shm; -1 if the pod uses the host's. */
static pid_t pause_pid;        /* 0: the pod's containers do not share their pids. */

static long long pod_deadline; /* When its containers are stopped; 0 for never. */
static int stopping;           /* The host is shutting down. */

static long long now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  return now.tv_sec * 1000000000LL + now.tv_nsec;
}

/* Written beside and renamed over: a reader sees all of it or nothing. */
static int write_record(const char* path, const char* text) {
  char temporary[600];
  snprintf(temporary, sizeof temporary, "%s.tmp", path);
  int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return -1;
  size_t size = strlen(text);
  int ok = write(fd, text, size) == (ssize_t)size;
  close(fd);
  return ok ? rename(temporary, path) : -1;
}

void watch(struct watch* w, unsigned events) {
  struct epoll_event event = {.events = events, .data.ptr = w};
  /* The shim cannot go on without it: the container would block on its output for ever. */
  while (!w->watched) {
    w->watched = epoll_ctl(epoll_fd, EPOLL_CTL_ADD, w->fd, &event) == 0;
    if (w->watched || (errno != ENOMEM && errno != ENOSPC)) return;
    poll(NULL, 0, 100);
  }
}

void unwatch(struct watch* w) {
  if (w->watched) epoll_ctl(epoll_fd, EPOLL_CTL_DEL, w->fd, NULL);
  w->watched = 0;
}

/* Call it before the first process is reaped: until then, no other group can have its number. */
static void kill_remaining_processes(const struct container* c) {
  if (c->kill_file[0] == '\0') return;
  int fd = strcmp(c->kill_file, "-") == 0 ? -1 : open(c->kill_file, O_WRONLY | O_CLOEXEC);
  if (fd < 0 || write(fd, "1", 1) != 1) kill(-c->pid, SIGKILL);
  if (fd >= 0) close(fd);
}

/* Returns whether a record could not be written yet. */
static int flush_records(void) {
  int pending = 0;
  for (int i = 0; i < kMaxContainers && containers[i] != NULL; ++i) {
    pending |= flush_record(&containers[i]->run);
    pending |= flush_record(&containers[i]->exit);
  }
  return pending;
}

static void record_exit(struct container* c, int status) {
  char text[96];
  int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
  int code = signal != 0 ? 128 + signal : WEXITSTATUS(status);
  snprintf(text, sizeof text, "exit %d", code);
  end_output(&c->output, text);
  if (c->input >= 0) close(c->input);
  int cause = c->limits.cause == kNotStopped && stopping ? kStoppedByShutdown : c->limits.cause;
  snprintf(c->exit.text, sizeof c->exit.text, "%d %d %lld %d %lld %lld\n", code, signal, now_ns(),
           cause, c->output.log.lost, c->output.log.size);
  end_limits(&c->limits, now_ns());
  flush_records();
  /* The last holder of a mount namespace waits while it is torn down. Had that been the container,
   * its exit would have been reported later. */
  if (c->mounts >= 0) close(c->mounts);
  c->pid = 0;
}

static void reap(void) {
  for (;;) {
    siginfo_t ended = {0};
    if (waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0) return;
    /* Its containers went with it, and none can be started any more. */
    if (ended.si_pid == pause_pid) _exit(1);
    struct container* c = NULL;
    for (int i = 0; i < kMaxContainers; ++i) {
      if (containers[i] != NULL && containers[i]->pid == ended.si_pid) c = containers[i];
    }
    if (c != NULL) kill_remaining_processes(c);
    int status = 0;
    waitpid(ended.si_pid, &status, 0);
    if (c != NULL) record_exit(c, status);
  }
}

static struct container* free_place(void) {
  for (int i = 0; i < kMaxContainers; ++i) {
    struct container* c = containers[i];
    if (c == NULL) return containers[i] = malloc(sizeof *c);
    if (c->pid == 0 && c->run.fd < 0 && c->exit.fd < 0) return c;
  }
  return NULL;
}

/* Between the head and a new container: [0] is read from. The terminal's is a socket. */
enum { kIn, kOut, kErr, kStarting, kTerminal, kWays };

static int open_ways(const char* wanted, int ways[kWays][2]) {
  memset(ways, -1, sizeof(int[kWays][2]));
  if (pipe2(ways[kStarting], O_CLOEXEC) != 0) return -1;
  if (strchr(wanted, 't') != NULL) {
    return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ways[kTerminal]);
  }
  if (pipe2(ways[kOut], O_CLOEXEC) != 0 || pipe2(ways[kErr], O_CLOEXEC) != 0) return -1;
  return strchr(wanted, 'i') != NULL ? pipe2(ways[kIn], O_CLOEXEC) : 0;
}

static void close_end(int* fd) {
  if (*fd >= 0) close(*fd);
  *fd = -1;
}

static _Noreturn void fail_to_become(int fd) {
  dprintf(fd, "cannot set up the standard streams: %s", strerror(errno));
  _exit(127);
}

/* In the child: standard streams, then the script, which ends in execve. */
static void become(const char* script, int ways[kWays][2]) {
  int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (null < 0) fail_to_become(ways[kStarting][1]);
  const int streams[] = {ways[kIn][0], ways[kOut][1], ways[kErr][1]};
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  for (int i = 0; i < 3; ++i) {
    if (dup2(streams[i] < 0 ? null : streams[i], i) < 0) fail_to_become(ways[kStarting][1]);
  }
  int reporting = fcntl(ways[kStarting][1], F_DUPFD_CLOEXEC, kSharedMemory + 1);
  if (reporting < 0) fail_to_become(ways[kStarting][1]);
  int channel = fcntl(ways[kTerminal][1], F_DUPFD_CLOEXEC, kSharedMemory + 1);
  int memory = fcntl(shared_memory, F_DUPFD_CLOEXEC, kSharedMemory + 1);
  /* Nothing else of the head's: a working directory of /proc/self/fd/N would lead there. */
  close_range(kChannel, kSharedMemory, 0);
  if (dup3(reporting, kReport, O_CLOEXEC) < 0) _exit(127);
  if (channel >= 0 && dup3(channel, kChannel, O_CLOEXEC) < 0) _exit(127);
  if (memory >= 0 && dup3(memory, kSharedMemory, O_CLOEXEC) < 0) _exit(127);
  close_range(kSharedMemory + 1, ~0U, 0);
  setsid();
  report(run_script(open(script, O_RDONLY | O_CLOEXEC)));
  _exit(127);
}

/* The container runs: what it writes is listened to from now on. */
static void take_over(struct container* c, int ways[kWays][2]) {
  int fds[kMostPassed];
  int count = 0;
  char text[32];
  c->input = -1;
  if (ways[kTerminal][0] >= 0) {
    receive_with(ways[kTerminal][0], text, sizeof text, fds, &count);
    if (count == 1) c->input = fcntl(fds[0], F_DUPFD_CLOEXEC, 0);
    open_output(&c->output, count == 1 ? fds[0] : -1, -1);
    return;
  }
  open_output(&c->output, ways[kOut][0], ways[kErr][0]);
  c->input = ways[kIn][1];
  ways[kOut][0] = ways[kErr][0] = ways[kIn][1] = -1;
}

static struct container* running(const char* name) {
  for (int i = 0; i < kMaxContainers; ++i) {
    struct container* c = containers[i];
    if (c != NULL && c->pid > 0 && strcmp(c->name, name) == 0) return c;
  }
  return NULL;
}

/* The container's process, once it has become its program; or -1, and `answer` says why not. */
static pid_t spawn(char** args, const char* script, int ways[kWays][2], char* answer, size_t size) {
  int in_pods = strcmp(args[5], "pod") == 0;
  const char* target = strncmp(args[5], "of ", 3) == 0 ? args[5] + 3 : NULL;
  if (in_pods && pause_pid == 0) {
    pid_t held = start_pause(pod_dir);
    if (held > 0) pause_pid = held;
  }
  pid_t pid = -1;
  int ready = !in_pods || pause_pid > 0;
  if (target != NULL) {
    /* Only this process reaps it: its number is no other's. */
    struct container* other = running(target);
    errno = ESRCH;
    ready = other != NULL && bear_children_with(other->pid) == 0;
  }
  if (ready) {
    int group = open(args[7], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    unsigned long flags = strtoul(args[4], NULL, 10);
    const int streams[] = {ways[kIn][0], ways[kOut][1], ways[kErr][1]};
    pid = pod_users < 0 ? clone_into(flags, group, &in_group)
                        : clone_with_pod_root(flags, group, script, streams, &shared_memory);
    if (pid == 0) become(script, ways);
    int error = errno;
    if (group >= 0) close(group);
    /* Or all containers that come after it were parts of the target as well. */
    if (target != NULL && bear_children_with(getpid()) != 0) _exit(1);
    errno = error;
  }
  if (pid < 0) {
    int exhausted = errno == EAGAIN || errno == ENOMEM || errno == EMFILE || errno == ENFILE;
    snprintf(answer, size, "%s cannot make the container's namespaces: %s",
             exhausted ? "busy" : "err", strerror(errno));
    return -1;
  }
  for (int i = 0; i < kWays; ++i) close_end(&ways[i][i == kIn ? 0 : 1]);
  /* Silence means that execve took place. */
  ssize_t n = read(ways[kStarting][0], answer + 4, size - 5);
  if (n <= 0) return pid;
  memcpy(answer, "err ", 4);
  answer[4 + n] = '\0';
  waitpid(pid, NULL, 0);
  return -1;
}

/* "start\0NAME\0ATTEMPT\0LOG\0FLAGS\0PIDS\0KILL\0GROUP\0WAYS\0LIMITS\0": FLAGS has the CLONE_NEW…
 * bits of the container's own namespaces; PIDS is "pod" if it shares its pids with the pod's
 * others, "of NAME" if with that container alone; KILL, if not empty, is the file that kills what
 * its first process leaves behind; GROUP is the directory of its v2 control group. WAYS has a "t"
 * if its script makes it a terminal, an "i" if its stdin is there for those who attach, an "o" if
 * the first of them is the only one, whose end is stdin's. LIMITS are those of open_log(). The
 * answer starts with "busy" if the host lacked a resource; the same attempt may then be ordered
 * again. Two more words may follow: the text of begin_limits(), and the pod's deadline. */
static void start(char** args, char* answer, size_t size) {
  struct container* c = free_place();
  if (c == NULL) {
    snprintf(answer, size, "err too many containers in one pod");
    return;
  }
  memset(c, 0, sizeof *c);
  int ways[kWays][2];
  char path[600];
  snprintf(c->name, sizeof c->name, "%s", args[1]);
  c->run.fd = c->exit.fd = c->output.log.fd = -1;
  snprintf(c->kill_file, sizeof c->kill_file, "%s", args[6]);
  snprintf(c->ways, sizeof c->ways, "%s", args[8]);
  c->attempt = atoi(args[2]);
  snprintf(path, sizeof path, "%s.%d.script", c->name, c->attempt);
  long long started = now_ns();
  pid_t pid = -1;
  if (open_ways(c->ways, ways) != 0 || open_log(&c->output.log, args[3], args[9]) != 0 ||
      reserve_record(&c->exit, c->name, c->attempt, "wait", "exit") != 0 ||
      reserve_record(&c->run, c->name, c->attempt, "run", "run") != 0) {
    snprintf(answer, size, "busy cannot create the container's log and records: %s",
             strerror(errno));
  } else {
    pid = spawn(args, path, ways, answer, size);
  }
  set_terminal_size("");
  if (pid > 0) {
    /* A long copy of the inputs is no part of the running time. */
    if (now_ns() - started > 1000000000) started = now_ns();
    take_over(c, ways);
    pass_on_attached(&c->output);
    c->pid = pid;
    begin_limits(&c->limits, args[10], args[1], c->attempt, started);
    pod_deadline = atoll(args[11]);
    snprintf(path, sizeof path, "/proc/%d/ns/mnt", pid);
    c->mounts = open(path, O_RDONLY | O_CLOEXEC);
    snprintf(c->run.text, sizeof c->run.text, "%d %lld\n", pid, started);
    flush_record(&c->run);
    snprintf(answer, size, "ok %d %lld", pid, started);
  } else {
    pass_on_attached(NULL);
    close_end(&c->output.log.fd);
    discard_record(&c->run);
    discard_record(&c->exit);
  }
  for (int i = 0; i < kWays; ++i) {
    close_end(&ways[i][0]);
    close_end(&ways[i][1]);
  }
}

/* "reopen\0NAME\0": its log was renamed; what it writes from now on goes to a new one. */
static void reopen(const char* name, char* answer, size_t size) {
  struct container* c = running(name);
  if (c == NULL) {
    snprintf(answer, size, "gone");
    return;
  }
  if (reopen_log(&c->output.log) != 0) {
    snprintf(answer, size, "err cannot reopen it: %s", strerror(errno));
    return;
  }
  snprintf(answer, size, "ok");
}

/* "stop\0NAME\0CAUSE\0GRACE_NS\0": as stop_container(). */
static void stop(char** args, char* answer, size_t size) {
  reap(); /* A container that has exited by itself was not stopped. */
  struct container* c = running(args[1]);
  if (c != NULL) stop_container(&c->limits, c->pid, atoi(args[2]), now_ns() + atoll(args[3]));
  snprintf(answer, size, c == NULL ? "gone" : "ok");
}

/* Returns the timeout for epoll_wait. It is short, because the clock may be set meanwhile. */
static int do_timed_work(void) {
  long long now = now_ns();
  long long next = 0;
  for (int i = 0; i < kMaxContainers && containers[i] != NULL; ++i) {
    struct container* c = containers[i];
    next = earlier_time(next, enforce_limits(&c->limits, c->pid, pod_deadline, now));
  }
  int has_pending_records = flush_records();
  if (next == 0) return has_pending_records ? kRetryMillis : -1;
  long long millis = (next - now) / 1000000 + 1;
  return millis > kRetryMillis ? kRetryMillis : (int)millis;
}

/* "records\0NAME\0ATTEMPT\0": answers "ok ", then the run record and the exit record as far as they
 * are known, even if they could not be written; or "gone" if all that is known is on disk. */
static void tell_records(const char* name, int attempt, char* answer, size_t size) {
  reap();
  snprintf(answer, size, "gone");
  for (int i = 0; i < kMaxContainers && containers[i] != NULL; ++i) {
    const struct container* c = containers[i];
    if (c->attempt != attempt || strcmp(c->name, name) != 0 || c->run.text[0] == '\0') continue;
    snprintf(answer, size, "ok %s%s", c->run.text, c->exit.text);
  }
}

/* "attach\0NAME\0INPUT\0", with descriptors for its stdout and its stderr and with a channel, which
 * is told how the container ends as by a keeper: from now on they get what it writes. INPUT is "1"
 * if its stdin is wanted. The answer is "ok", or "stdin", "terminal" or "terminal stdin" with that
 * descriptor, which is returned; else -1. */
static int join_in(char** args, const int* given, int count, char* answer, size_t size) {
  struct container* c = running(args[1]);
  if (c == NULL || count != 3 || attach(&c->output, given[0], given[1], given[2]) != 0) {
    snprintf(answer, size, c == NULL ? "gone" : "err cannot attach");
    return -1;
  }
  int has_terminal = strchr(c->ways, 't') != NULL;
  snprintf(answer, size, "ok");
  if (c->input < 0 || (!has_terminal && args[2][0] != '1')) return -1;
  snprintf(answer, size, "%s%s", has_terminal ? "terminal" : "",
           strchr(c->ways, 'i') == NULL ? ""
           : has_terminal               ? " stdin"
                                        : "stdin");
  int input = c->input;
  if (has_terminal || strchr(c->ways, 'o') == NULL) return fcntl(input, F_DUPFD_CLOEXEC, 0);
  c->input = -1;
  return input;
}

/* "enter\0", with what let_in() is given. */
static void admit(const int* given, int count, char* answer, size_t size) {
  if (count != kMostPassed) errno = EBADF;
  if (count == kMostPassed && let_in(given) == 0) {
    snprintf(answer, size, "ok");
  } else {
    snprintf(answer, size, "err %s", strerror(errno));
  }
}

/* The order waits on the socket that is standard output, and the answer goes there. */
static int admit_for_another(void) {
  char answer[256];
  int given[kMostPassed];
  int count;
  receive_with(1, answer, sizeof answer, given, &count);
  admit(given, count, answer, sizeof answer);
  return send(1, answer, strlen(answer), MSG_NOSIGNAL) < 0;
}

static void serve(struct watch* client) {
  static char message[kMessageMax];
  static char answer[4096];
  int given[kMostPassed];
  int given_count;
  for (;;) {
    ssize_t n = receive_with(client->fd, message, sizeof message - 1, given, &given_count);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return;
    if (n <= 0) {
      unwatch(client);
      close(client->fd);
      free(client);
      return;
    }
    message[n] = '\0';
    char* args[kMaxWords] = {message};
    for (int i = 1; i < kMaxWords; ++i) args[i] = message + n;
    int count = 1;
    int returned = -1;
    for (ssize_t i = 0; i + 1 < n && count < kMaxWords; ++i) {
      if (message[i] == '\0') args[count++] = message + i + 1;
    }
    if (count >= 9 && strcmp(args[0], "start") == 0) {
      start(args, answer, sizeof answer);
    } else if (count >= 2 && strcmp(args[0], "reopen") == 0) {
      reopen(args[1], answer, sizeof answer);
    } else if (count >= 3 && strcmp(args[0], "records") == 0) {
      tell_records(args[1], atoi(args[2]), answer, sizeof answer);
    } else if (count >= 4 && strcmp(args[0], "stop") == 0) {
      stop(args, answer, sizeof answer);
    } else if (count >= 2 && strcmp(args[0], "deadline") == 0) {
      pod_deadline = atoll(args[1]);
      snprintf(answer, sizeof answer, "ok");
    } else if (strcmp(args[0], "enter") == 0) {
      admit(given, given_count, answer, sizeof answer);
    } else if (count >= 3 && strcmp(args[0], "attach") == 0) {
      returned = join_in(args, given, given_count, answer, sizeof answer);
    } else if (given_count == 3 && strcmp(args[0], "attach-next") == 0) {
      if (count >= 2) set_terminal_size(args[1]);
      int failed = attach_next(given[0], given[1], given[2]);
      snprintf(answer, sizeof answer, failed ? "err cannot attach" : "ok");
    } else {
      snprintf(answer, sizeof answer, "err an order that this head does not know");
    }
    while (given_count > 0) close(given[--given_count]);
    if (returned < 0) {
      send(client->fd, answer, strlen(answer), MSG_NOSIGNAL);
    } else {
      send_with(client->fd, answer, returned);
      close(returned);
    }
  }
}

static void welcome(struct watch* listener) {
  int fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
  struct watch* client = fd < 0 ? NULL : malloc(sizeof *client);
  if (client == NULL) {
    if (fd >= 0) close(fd);
    if (errno != EAGAIN) poll(NULL, 0, 10); /* The listener stays readable. */
    return;
  }
  *client = (struct watch){.fd = fd, .ready = serve};
  watch(client, EPOLLIN);
}

/* Whether a process is init, or a user's instance of systemd. */
static int is_service_manager(unsigned pid) {
  if (pid == 1) return 1;
  char path[32];
  char name[16] = "";
  snprintf(path, sizeof path, "/proc/%u/comm", pid);
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return 0;
  ssize_t size = read(fd, name, sizeof name - 1);
  close(fd);
  return size > 0 && strcmp(name, "systemd\n") == 0;
}

static int has_running_container(void) {
  for (int i = 0; i < kMaxContainers; ++i) {
    if (containers[i] != NULL && containers[i]->pid > 0) return 1;
  }
  return 0;
}

/* At shutdown, a service manager sends SIGTERM to every process and waits 90 seconds for those
 * that remain. The shim then exits after its last container. It ignores SIGTERM from any other
 * sender, so that `pkill skiff` leaves pods alone. */
static void on_signal(struct watch* signals) {
  struct signalfd_siginfo info;
  while (read(signals->fd, &info, sizeof info) > 0) {
    if (info.ssi_signo == SIGTERM && is_service_manager(info.ssi_pid)) stopping = 1;
  }
  if (access("head.pid", F_OK) != 0 && errno == ENOENT) _exit(0);
  reap();
  if (!stopping || has_running_container()) return;
  for (int i = 0; i < kMaxContainers && containers[i] != NULL; ++i) {
    sync_files(&containers[i]->limits);
  }
  _exit(0);
}

static void bring_up_loopback(void) {
  int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  struct ifreq request;
  memset(&request, 0, sizeof request);
  strcpy(request.ifr_name, "lo");
  request.ifr_flags = IFF_UP | IFF_RUNNING;
  if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &request) != 0) die("cannot bring up the pod's loopback");
  close(fd);
}

/* Best effort: a user namespace may not map the range, and /proc/sys may be read-only. */
static void try_sysctl(const char* path, const char* value) {
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  ssize_t ignored = write(fd, value, strlen(value));
  (void)ignored;
  close(fd);
}

/* As with containerd 2, any user may listen on a low port and send ICMP echo requests. */
static void set_network_defaults(void) {
  bring_up_loopback();
  try_sysctl("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
  try_sysctl("/proc/sys/net/ipv4/ping_group_range", "0 2147483647");
}

static int listen_here(void) {
  int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  strcpy(address.sun_path, "head.sock");
  unlink(address.sun_path);
  if (fd < 0 || bind(fd, (struct sockaddr*)&address, sizeof address) != 0 || listen(fd, 8) != 0) {
    die("head.sock");
  }
  return fd;
}

static int write_pid_record(void) {
  char stat[1024];
  int fd = open("/proc/self/stat", O_RDONLY | O_CLOEXEC);
  if (fd < 0) return -1;
  ssize_t n = read(fd, stat, sizeof stat - 1);
  close(fd);
  if (n <= 0) return -1;
  stat[n] = '\0';
  /* Field 22, counted from after the command's name, which may hold anything. */
  char* at = strrchr(stat, ')');
  for (int field = 2; at != NULL && field < 22; ++field) at = strchr(at + 1, ' ');
  char text[96];
  snprintf(text, sizeof text, "%d %llu\n", getpid(), at == NULL ? 0 : strtoull(at, NULL, 10));
  return write_record("head.pid", text);
}

static void loop(int listener, int ready) {
  sigset_t mask;
  sigfillset(&mask);
  sigprocmask(SIG_SETMASK, &mask, NULL);
  sigemptyset(&mask);
  sigaddset(&mask, SIGCHLD);
  sigaddset(&mask, SIGIO);
  sigaddset(&mask, SIGTERM);
  struct watch signals = {.fd = signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK),
                          .ready = on_signal};
  struct watch orders = {.fd = listener, .ready = welcome};
  epoll_fd = epoll_create1(EPOLL_CLOEXEC);
  /* A pod whose directory is gone has nobody who could find it: its head ends, and it with it.
   * dnotify, for the kernel counts it against no limit, as it does inotify's instances. */
  int here = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  fcntl(here, F_NOTIFY, DN_DELETE | DN_MULTISHOT);
  watch(&orders, EPOLLIN);
  watch(&signals, EPOLLIN);
  if (!orders.watched || !signals.watched || here < 0 || write_pid_record() != 0) {
    die("cannot start the pod's shim");
  }
  /* Whoever started the shim waits for the end of its output. */
  if (dup2(0, 1) < 0 || dup2(0, 2) < 0) _exit(1);
  ssize_t ignored = write(ready, "r", 1);
  (void)ignored;
  close(ready);
  signal(SIGPIPE, SIG_DFL); /* The launcher ignores it: the reader of `ready` may have died. */
  for (;;) {
    /* One by one: what is called for the first may end the second. */
    struct epoll_event event;
    if (epoll_wait(epoll_fd, &event, 1, do_timed_work()) != 1) continue;
    struct watch* w = event.data.ptr;
    w->ready(w);
  }
}

void report(const char* why) {
  ssize_t ignored = write(kReport, why, strlen(why));
  (void)ignored;
}

void die(const char* what) {
  dprintf(2, "%s: %s\n", what, strerror(errno));
  _exit(1);
}

/* The shim itself. It writes one byte to `ready` once head.pid exists. */
static _Noreturn void serve_pod(int listener, const char* group_dir, int group, int ready) {
  /* Away from what a service manager kills together with the process that started it. */
  if (group >= 0 && !in_group && join_group(group) != 0) die(group_dir);
  close(group);
  setsid();
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  /* A pod that is short of memory loses a container, not what holds it. Containers write their own
   * value, which is higher; without CAP_SYS_RESOURCE this one stays as it is. */
  int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
  ssize_t unscored = write(score, "-998", 4);
  (void)unscored;
  close(score);
  int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (null < 0 || dup2(null, 0) < 0) die("/dev/null");
  loop(listener, ready);
  _exit(0);
}

void create_configured_namespaces(unsigned long flags) {
  if (create_pod_namespaces(flags) != 0) die("cannot make the pod's namespaces");
  if (flags & CLONE_NEWNET) set_network_defaults();
}

/* Returns the shim's listening socket. */
static int set_up_pod(const char* dir, unsigned long flags, const char* hostname) {
  if (chdir(dir) != 0) die(dir);
  pod_dir = dir;
  if (flags & CLONE_NEWIPC) {
    shared_memory = create_shared_memory(dir);
    if (shared_memory < 0) die("cannot create the pod's /dev/shm");
  }
  if ((flags & CLONE_NEWUTS) && sethostname(hostname, strlen(hostname)) != 0) die("hostname");
  return listen_here();
}

/* The process that the manager waits for: makes the namespaces, leaves the head behind, reports it.
 */
static int boot(const char* dir, unsigned long flags, const char* hostname, const char* group_dir) {
  setsid();
  prctl(PR_SET_NAME, "skiff-head");
  create_configured_namespaces(flags);
  int listener = set_up_pod(dir, flags, hostname);
  int ready[2];
  if (pipe2(ready, O_CLOEXEC) != 0) die("pipe");
  int group = open(group_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (group < 0 && group_dir[0] != '\0') die(group_dir);
  pid_t pid = clone_into(0, group, &in_group);
  if (pid < 0) die("fork");
  if (pid > 0) {
    char done;
    close(ready[1]);
    if (read(ready[0], &done, 1) != 1) _exit(1);
    dprintf(1, "%d\n", pid);
    _exit(0);
  }
  close(ready[0]);
  serve_pod(listener, group_dir, group, ready[1]);
}

void become_shim(const char* dir, unsigned long flags, const char* hostname, const char* group_dir,
                 int group, int ready) {
  serve_pod(set_up_pod(dir, flags, hostname), group_dir, group, ready);
}

/* The words that this program was started with, as /proc shows them. */
static char* words;
static size_t words_size;

void set_command_line(const char* text, size_t size) {
  memset(words, 0, words_size);
  memcpy(words, text, size < words_size ? size : words_size);
}

void forget_words(void) { set_command_line("pause", strlen("pause")); }

int main(int argc, char** argv) {
  words = argv[0];
  words_size = (size_t)(argv[argc - 1] + strlen(argv[argc - 1]) - argv[0]);
  if (argc == 2 && strcmp(argv[0], "skiff-init") == 0) return run_init(argv[1]);
  if (argc >= 3 && strcmp(argv[1], "tool") == 0) return run_tool(argv + 2);
  umask(umask(0) | 022);
  /* What the host left open is not a pod's business, nor is this program itself. */
  close_range(3, ~0U, 0);
  if (argc == 2 && strcmp(argv[1], "enter") == 0) return admit_for_another();
  if (argc == 3 && strcmp(argv[1], "launcher") == 0) return run_launcher();
  if (argc >= 2 && strcmp(argv[1], "userns") == 0) return create_user_namespace(argc - 2, argv + 2);
  if (argc == 4 && strcmp(argv[1], "pod-users") == 0) return probe_pod_users(argv[2], argv[3]);
  if (argc >= 4 && strcmp(argv[1], "guard") == 0) return guard_program(argv[2], argv + 3);
  if ((argc != 6 && argc != 7) || strcmp(argv[1], "pod") != 0) return 2;
  if (argc == 7) enter_user_namespace(argv[6]);
  return boot(argv[2], strtoul(argv[3], NULL, 10), argv[4], argv[5]);
}
