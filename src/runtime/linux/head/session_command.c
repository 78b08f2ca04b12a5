/* Supervises one command of a session from outside the container, so that the command cannot
 * interfere, and its timeout and output need neither Skiff nor the client.
 *
 * The command gets a cgroup of its own below the container's. cgroup.kill therefore reaches every
 * descendant, also one that has left the session or lost its parent. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "session.h"
#include "session_clients.h"

enum {
  kKeptOutputBytes = 1 << 20, /* Of a background command. */
  kKeptCommands = 64,         /* A background command that has ended stays until so many follow. */
  /* Processes that the command leaves behind may hold its pipes. They are waited for this long,
   * and then only what a pipe can hold is still read. */
  kDrainMillis = 100,
  kDrainBytes = 1 << 20,
  kKillWaitMillis = 5000,
  kTerminalEndMillis = 50 /* How often a terminal whose input has ended is checked. */
};

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct output {
  int fd;
  int type;
  int complete; /* Anything further is read and dropped. */
  size_t drained;
};

static const struct session_place* place;
static const struct request* request;
static char group[PATH_MAX]; /* Empty without cgroups; the process group must do then. */
static int group_events = -1;
static pid_t keeper;
static int channel = -1;
static int input = -1;
static int terminal = -1;
static struct output outputs[2] = {{.fd = -1, .type = kFrameData},
                                   {.fd = -1, .type = kFrameErrorData}};
static long id;    /* 0 for a foreground command. */
static int shared; /* It has a name, and `id` only tells it from others of that name. */
static long long next_terminal_end; /* 0 until the input of a terminal has ended. */
static int listener = -1;
static struct sockaddr_un address = {.sun_family = AF_UNIX};
static long long deadline;  /* 0 if there is none. */
static long long exited_at; /* 0 while the command's first process runs. */
static long oom_kills_before;
static int started, killed, timed_out, oom_killed, finished, expired;
static int exit_code = 128 + SIGKILL;
static int exit_signal = SIGKILL;

static long long now_millis(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000LL + now.tv_nsec / 1000000 + 1;
}

static void close_fd(int* fd) {
  if (*fd >= 0) close(*fd);
  *fd = -1;
}

/* Returns the number after `label` in a cgroup file, or 0. */
static long read_counter(int fd, const char* label) {
  char text[512] = "";
  const char* found = pread(fd, text, sizeof text - 1, 0) > 0 ? strstr(text, label) : NULL;
  return found == NULL ? 0 : atol(found + strlen(label));
}

static long count_oom_kills(void) {
  int fd = open(place->oom_file, O_RDONLY | O_CLOEXEC);
  long count = read_counter(fd, "oom_kill ");
  close_fd(&fd);
  return count;
}

static int open_in_group(const char* name, int flags) {
  char path[PATH_MAX + 32];
  snprintf(path, sizeof path, "%s/%s", group, name);
  return group[0] == '\0' ? -1 : open(path, flags | O_CLOEXEC);
}

static void send_signal(int number) {
  char byte = (char)number;
  send(channel, &byte, 1, MSG_NOSIGNAL | MSG_DONTWAIT);
  if (number != SIGKILL) return;
  killed = 1;
  int fd = open_in_group("cgroup.kill", O_WRONLY);
  if (fd >= 0) write_exactly(fd, "1", 1);
  close_fd(&fd);
}

static void on_control(int type, const char* text) {
  struct winsize window = {0};
  if (type == kFrameSignal && atoi(text) > 0 && atoi(text) < NSIG) send_signal(atoi(text));
  if (type == kFrameResize && sscanf(text, "%hu %hu", &window.ws_col, &window.ws_row) == 2) {
    ioctl(terminal, TIOCSWINSZ, &window);
  }
}

static _Noreturn void leave(void) {
  if (listener >= 0) unlink(address.sun_path);
  if (group[0] != '\0') rmdir(group);
  _exit(0);
}

static _Noreturn void refuse(const char* what) {
  send_failure(errno, what, 1);
  leave();
}

static int open_counter(void) {
  char path[sizeof address.sun_path];
  mkdir(place->commands_dir, 0700);
  snprintf(path, sizeof path, "%s/counter", place->commands_dir);
  int counter = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (counter < 0) refuse("record the command");
  return counter;
}

static void listen_for_calls(void) {
  int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0 || bind(fd, (struct sockaddr*)&address, sizeof address) != 0) {
    refuse("record the command");
  }
  listener = fd;
  if (listen(listener, 64) != 0) refuse("record the command");
}

/* The size of the file "counter" is the last ID. O_APPEND makes each offset unique. */
static void register_background(void) {
  int counter = open_counter();
  if (write_exactly(counter, "+", 1) != 0) refuse("record the command");
  id = lseek(counter, 0, SEEK_CUR);
  close(counter);
  address = command_address(place->commands_dir, "", id);
  listen_for_calls();
  int old =
      call_command(command_address(place->commands_dir, "", id - kKeptCommands), "expire", -1);
  close_fd(&old);
}

/* The client connects again, and that resumes an idle sandbox or reports the pause. */
static int admits_turn(void) {
  set_has_client(place, 1);
  return !is_paused(place);
}

/* A supervisor that was killed has left its socket. The lock lets only one successor replace it. */
static void register_shared(void) {
  int lock = open_counter();
  if (flock(lock, LOCK_EX) != 0) refuse("record the command");
  int running = call_command(address, "probe", -1);
  if (running < 0 && errno == ECONNREFUSED) unlink(address.sun_path);
  close_fd(&running);
  listen_for_calls();
  close(lock);
  shared = 1;
  id = (long)now_millis();
  take_turns(admits_turn);
}

/* A shared command that has ended keeps its name until a client is about to learn of the end. */
static void serve_turns(void) {
  if (!shared || !pass_turn() || !finished || listener < 0) return;
  unlink(address.sun_path);
  close_fd(&listener);
  drop_waiting_clients();
  expired = 1;
}

static int keeps_output(void) { return id != 0 && !shared; }

static void describe(int peer) {
  char entry[4096];
  size_t size = (size_t)snprintf(entry, sizeof entry, "%ld %d %d %d %d %d", id, finished, exit_code,
                                 exit_signal, timed_out, oom_killed);
  for (char* word = NULL; size + 2 < sizeof entry && (word = next_value(request, "arg", word));) {
    ++size;
    snprintf(entry + size, sizeof entry - size, "%s", word);
    size += strlen(entry + size);
  }
  send(peer, entry, size + 1, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* The caller is another session's process, which sends its message at once. */
static void answer_call(void) {
  char text[16] = "";
  int fds[kMostPassed];
  int count = 0;
  struct pollfd peer = {.fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC), .events = POLLIN};
  if (peer.fd < 0) return;
  if (poll(&peer, 1, 5000) == 1) receive_with(peer.fd, text, sizeof text - 1, fds, &count);
  if (strcmp(text, "expire") == 0) expired = 1;
  if (strcmp(text, "describe") == 0) describe(peer.fd);
  if (strcmp(text, "attach") == 0 && count == 1) {
    set_has_client(place, 1); /* Before the caller, which holds the lock so far, can exit. */
    int added = add_client(fds[0]) == 0;
    send(peer.fd, added ? "ok" : "no", 2, MSG_NOSIGNAL | MSG_DONTWAIT);
    count -= added;
  }
  while (count > 0) close(fds[--count]);
  close(peer.fd);
}

/* When the container ends, its processes get SIGKILL. That is not a result of the command. */
static int container_is_ending(void) {
  char root[8];
  struct pollfd container = {.fd = place->container, .events = POLLIN};
  return poll(&container, 1, 20) == 1 ||
         (readlinkat(kInside, "root", root, sizeof root) < 0 && errno == ENOENT);
}

static void on_exit_of_command(void) {
  close_fd(&channel);
  waitpid(keeper, NULL, 0);
  if (!killed && (!started || exit_signal == SIGKILL) && container_is_ending()) leave();
  oom_killed = !killed && exit_code == 128 + SIGKILL && count_oom_kills() > oom_kills_before;
  if (killed) send_signal(SIGKILL); /* The first one may have come before the command began. */
  exited_at = now_millis();
  group_events = open_in_group("cgroup.events", O_RDONLY);
  expired |= !started;
}

static void hear_keeper(void) {
  char text[1300] = "";
  char frame[1300];
  int fds[kMostPassed];
  int count;
  const char* why;
  ssize_t n = receive_with(channel, text, sizeof text - 1, fds, &count);
  if (n < 0 && errno == EAGAIN) return;
  if (count == 1 && strcmp(text, "terminal") == 0) {
    terminal = fds[0];
    fcntl(terminal, F_SETFL, O_NONBLOCK);
    outputs[0].fd = fcntl(terminal, F_DUPFD_CLOEXEC, 0);
    input = fcntl(terminal, F_DUPFD_CLOEXEC, 0);
  } else if (strcmp(text, "ok") == 0) {
    started = 1;
    snprintf(frame, sizeof frame, "%ld", id);
    set_first_frame(kFrameOk, frame);
  } else {
    if (!started) {
      int error = parse_start_error(n > 4 ? text : "err the command was killed as it began", &why);
      snprintf(frame, sizeof frame, "%d %.1200s", error, why);
      set_first_frame(kFrameFailure, frame);
    }
    sscanf(text, "exit %d %d", &exit_code, &exit_signal);
    on_exit_of_command();
  }
}

static void feed_input(void) {
  size_t size;
  int ended;
  const char* bytes = pending_input(&size, &ended);
  if (!started) return;
  ssize_t n = size == 0 ? 0 : write(input, bytes, size);
  if (n < 0 && errno == EAGAIN) return;
  /* Input that nobody reads is lost, as in a broken pipe. */
  consume_input(n < 0 ? size : (size_t)n);
  if (input < 0 || (n >= 0 && (!ended || (size_t)n < size))) return;
  /* A terminal has no end of input, only the character for it. */
  if (terminal >= 0 && write(input, "\x04", 1) < 0 && errno == EAGAIN) return;
  if (terminal >= 0) next_terminal_end = now_millis() + kTerminalEndMillis;
  close_fd(&input);
}

/* Ctrl-D ends only one read, only at the start of a line, and is lost if the program leaves the
 * canonical mode before it reads. So it is repeated whenever the terminal has nothing to read. In
 * raw mode it is an ordinary byte, and is sent only once. */
static void repeat_terminal_end(void) {
  static int sent_in_raw_mode;
  struct termios mode;
  if (next_terminal_end == 0 || exited_at != 0 || now_millis() < next_terminal_end) return;
  next_terminal_end = now_millis() + kTerminalEndMillis;
  struct pollfd peer = {.fd = ioctl(terminal, TIOCGPTPEER, O_RDONLY | O_NOCTTY | O_CLOEXEC),
                        .events = POLLIN};
  if (peer.fd >= 0 && tcgetattr(terminal, &mode) == 0) {
    int raw = (mode.c_lflag & ICANON) == 0;
    sent_in_raw_mode &= raw;
    if (!sent_in_raw_mode && poll(&peer, 1, 0) == 0 && write(terminal, "\x04", 1) == 1) {
      sent_in_raw_mode = raw;
    }
  }
  close_fd(&peer.fd);
}

static int is_draining(void) { return exited_at != 0 && now_millis() >= exited_at + kDrainMillis; }

/* A command waits for its client, unless it is in the background. */
static int may_read(const struct output* o) {
  return o->fd >= 0 && (o->complete || keeps_output() || clients_caught_up());
}

static void read_output(struct output* o) {
  static char bytes[kMaxPayloadBytes];
  ssize_t n = read(o->fd, bytes, sizeof bytes);
  if (n == 0 || (n < 0 && errno != EAGAIN)) close_fd(&o->fd);
  if (o->complete) return;
  if (n > 0) append_output(o->type, bytes, (size_t)n, keeps_output() ? kKeptOutputBytes : 0);
  if (!is_draining()) return;
  if (n > 0) o->drained += (size_t)n;
  o->complete = n <= 0 || o->drained > kDrainBytes;
}

static void finish_if_over(int populated) {
  char text[64];
  if (finished || exited_at == 0) return;
  if (killed && populated && now_millis() < exited_at + kKillWaitMillis) return;
  for (int i = 0; i < 2; ++i) {
    if (outputs[i].fd >= 0 && !outputs[i].complete) return;
  }
  finished = 1;
  close_fd(&input);
  if (terminal >= 0) close_fd(&outputs[0].fd);
  close_fd(&terminal);
  snprintf(text, sizeof text, "%d %d %d %d", exit_code, exit_signal, timed_out, oom_killed);
  set_last_frame(text);
}

/* Returns the timeout for poll(). */
static int next_timeout(void) {
  long long until = killed ? 0 : deadline;
  if (next_terminal_end != 0 && (until == 0 || next_terminal_end < until))
    until = next_terminal_end;
  if (exited_at != 0) {
    until = finished ? 0 : exited_at + (is_draining() ? kKillWaitMillis : kDrainMillis);
    for (int i = 0; i < 2 && is_draining(); ++i) {
      if (may_read(&outputs[i]) && !outputs[i].complete) return 0;
    }
    if (until <= now_millis()) return finished ? -1 : kDrainMillis;
  }
  long long left = until - now_millis();
  return until == 0 ? -1 : left < 0 ? 0 : left > INT_MAX ? INT_MAX : (int)left;
}

static _Noreturn void supervise(void) {
  enum {
    kKeeper = kMaxClients,
    kContainer,
    kListener,
    kEvents,
    kInput,
    kOutputs,
    kWaits = kOutputs + 2
  };
  for (struct pollfd waits[kWaits];;) {
    size_t unwritten;
    int ended;
    int populated = read_counter(group_events, "populated ") != 0;
    feed_input();
    repeat_terminal_end();
    finish_if_over(populated);
    serve_turns();
    flush_clients(waits);
    serve_turns(); /* The client that had the turn may have gone. */
    if (shared) flush_clients(waits);
    int is_alone = count_clients() == 0;
    set_has_client(place, has_active_client());
    if (exited_at == 0 && !killed) {
      timed_out = deadline != 0 && now_millis() >= deadline;
      if (timed_out || (is_alone && id == 0)) send_signal(SIGKILL);
    }
    if (finished && is_alone && !populated && outputs[0].fd < 0 && outputs[1].fd < 0 &&
        (id == 0 || expired)) {
      leave();
    }
    pending_input(&unwritten, &ended);
    waits[kKeeper] = (struct pollfd){.fd = channel, .events = POLLIN};
    waits[kContainer] = (struct pollfd){.fd = place->container, .events = POLLIN};
    waits[kListener] = (struct pollfd){.fd = listener, .events = POLLIN};
    waits[kEvents] = (struct pollfd){.fd = populated ? group_events : -1, .events = POLLPRI};
    waits[kInput] =
        (struct pollfd){.fd = started && (unwritten > 0 || ended) ? input : -1, .events = POLLOUT};
    for (int i = 0; i < 2; ++i) {
      waits[kOutputs + i] =
          (struct pollfd){.fd = may_read(&outputs[i]) ? outputs[i].fd : -1, .events = POLLIN};
    }
    if (poll(waits, kWaits, next_timeout()) < 0 && errno != EINTR) {
      send_signal(SIGKILL);
      leave();
    }
    if (waits[kContainer].revents != 0) leave();
    if (waits[kKeeper].revents != 0) hear_keeper();
    if (waits[kInput].revents & POLLHUP) close_fd(&input);
    read_clients(waits, on_control);
    if (waits[kListener].revents != 0) answer_call();
    for (int i = 0; i < 2; ++i) {
      if (!may_read(&outputs[i]) || (waits[kOutputs + i].revents == 0 && !is_draining())) continue;
      read_output(&outputs[i]);
      flush_clients(waits);
    }
  }
}

/* Returns the command's end of a new pipe. `own_end` is 0 if this process reads. */
static int make_pipe(int own_end, int* own) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) refuse("pipe");
  *own = ends[own_end];
  fcntl(*own, F_SETFL, O_NONBLOCK);
  return ends[1 - own_end];
}

char* supervise_command(const struct session_place* where, const struct request* asked) {
  int streams[] = {1, 1, 1}; /* /dev/null */
  place = where;
  request = asked;
  const char* name = value_of(request, "name");
  if (*name != '\0') {
    address = command_address(place->commands_dir, name, 0);
    register_shared();
  }
  if (place->group[0] != '\0') {
    snprintf(group, sizeof group, "%s/command-%d-%lld", place->group, getpid(), now_millis());
    if (mkdir(group, 0755) != 0) refuse("create the command's cgroup");
    if (refuse_if_paused(place)) leave(); /* A later pause finds the cgroup. */
  }
  if (!shared && *value_of(request, "background") != '\0') register_background();
  if (*value_of(request, "tty") == '\0') {
    if (*value_of(request, "stdin") != '\0') streams[0] = make_pipe(1, &input);
    streams[1] = make_pipe(0, &outputs[0].fd);
    streams[2] = make_pipe(0, &outputs[1].fd);
  }
  long long timeout = atoll(value_of(request, "timeout"));
  if (timeout > 0 && timeout < LLONG_MAX / 2) deadline = now_millis() + timeout;
  oom_kills_before = count_oom_kills();
  keeper = fork_keeper(streams, &channel);
  if (keeper == 0) return group[0] == '\0' ? NULL : group;
  for (int i = 0; i < 3; ++i) {
    if (streams[i] != 1) close(streams[i]);
  }
  if (add_client(kClient) != 0) _exit(1);
  supervise();
}
