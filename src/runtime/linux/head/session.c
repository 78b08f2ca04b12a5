/* The script steps of a sandbox, and the dispatch of a session's first request. */
#define _GNU_SOURCE
#include "session.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static struct request request;
static int serves_files;
static volatile sig_atomic_t files_keeper;
static char* command_group; /* Replaces the container's cgroup, unless it is NULL. */

pid_t fork_keeper(const int streams[3], int* channel) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) end_session("socketpair");
  pid_t pid = fork();
  if (pid < 0) end_session("fork");
  if (pid > 0) {
    close(ends[1]);
    *channel = ends[0];
    return pid;
  }
  for (int i = 0; i < 3; ++i) {
    if (dup2(streams[i], i) < 0) _exit(127);
  }
  if (dup3(ends[1], kChannel, O_CLOEXEC) < 0) _exit(127);
  close(kReport);
  close(kScript);
  close_range(kInside + 1, ~0U, 0);
  return 0;
}

int parse_start_error(const char* text, const char** why) {
  int error = 0;
  int used = 0;
  if (sscanf(text, "err #%d %n", &error, &used) == 1 && used > 0) {
    *why = text + used;
    return error;
  }
  *why = text + strlen("err ");
  if (strstr(*why, strerror(EAGAIN)) == NULL) return EIO;
  *why = "cannot create a process: the PID limit has been reached";
  return EAGAIN;
}

struct sockaddr_un command_address(const char* commands_dir, const char* name, long id) {
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  int size =
      *name == '\0'
          ? snprintf(address.sun_path, sizeof address.sun_path, "%s/%ld", commands_dir, id)
          : snprintf(address.sun_path, sizeof address.sun_path, "%s/@%s", commands_dir, name);
  if (strchr(name, '/') != NULL || size >= (int)sizeof address.sun_path) {
    errno = EINVAL;
    end_session("the command's name");
  }
  return address;
}

int call_command(struct sockaddr_un address, const char* text, int fd) {
  struct timeval limit = {.tv_sec = 10};
  int peer = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (peer < 0) return -1;
  setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  setsockopt(peer, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  if (connect(peer, (struct sockaddr*)&address, sizeof address) == 0 &&
      (fd < 0 ? write_exactly(peer, text, strlen(text)) : send_with(peer, text, fd)) == 0) {
    return peer;
  }
  close(peer);
  return -1;
}

/* With SO_RCVTIMEO, recv fails with EINTR after the process was stopped or frozen. */
static ssize_t receive_reply(int peer, char* reply, size_t size) {
  return TEMP_FAILURE_RETRY(recv(peer, reply, size, 0));
}

static _Noreturn void list_commands(const char* commands_dir) {
  static char entry[kMaxPayloadBytes];
  DIR* sockets = opendir(commands_dir);
  if (sockets == NULL && errno != ENOENT) end_session("list the commands");
  for (struct dirent* each; sockets != NULL && (each = readdir(sockets)) != NULL;) {
    long id = atol(each->d_name);
    int peer = id > 0 ? call_command(command_address(commands_dir, "", id), "describe", -1) : -1;
    if (peer < 0) continue;
    ssize_t size = receive_reply(peer, entry, sizeof entry);
    if (size < 0 && errno == EAGAIN) {
      errno = ETIMEDOUT;
      end_session("list the commands");
    }
    if (size > 0) send_frame(kFrameEntry, entry, (size_t)size);
    close(peer);
  }
  _exit(send_frame(kFrameOk, "", 0) != 0);
}

/* The command's own process takes over the client's socket. */
static _Noreturn void attach_command(const char* commands_dir) {
  char answer[8] = "";
  int peer = call_command(
      command_address(commands_dir, value_of(&request, "name"), atol(value_of(&request, "id"))),
      "attach", kClient);
  if (peer < 0 || receive_reply(peer, answer, sizeof answer - 1) <= 0) {
    send_failure(ESRCH, "there is no such background command", 0);
  } else if (strcmp(answer, "ok") != 0) {
    send_failure(EMFILE, "too many clients are attached to the command", 0);
  }
  _exit(0);
}

static void refuse_if_halted(const struct session_place* place, int work) {
  if (is_halted(place, work)) _exit(send_failure(0, "the sandbox is being stopped", 0) != 0);
}

static void end_files(int number) {
  (void)number;
  if (files_keeper > 0) kill(files_keeper, SIGKILL);
}

/* Returns only in the keeper. The parent reports a failed start, and ends a process that is still
 * there when the client has left. */
static void supervise_files(const struct session_place* place) {
  static const int kStreams[] = {kClient, 1, 2};
  int channel;
  sigset_t ending;
  sigemptyset(&ending);
  sigaddset(&ending, kEndFilesSignal);
  signal(kEndFilesSignal, end_files);
  sigprocmask(SIG_UNBLOCK, &ending, NULL);
  refuse_if_halted(place, kServesFiles);
  pid_t keeper = fork_keeper(kStreams, &channel);
  if (keeper == 0) return;
  files_keeper = keeper;
  struct pollfd waits[] = {{.fd = channel, .events = POLLIN}, {.fd = kClient}};
  while (poll(waits, 2, -1) < 0 || waits[1].revents == 0) {
    char text[1300] = "";
    const char* why;
    if (recv(channel, text, sizeof text - 1, 0) <= 0) break;
    if (strncmp(text, "err ", 4) != 0) continue;
    int error = parse_start_error(text, &why);
    send_failure(error, why, 0);
  }
  files_keeper = 0;
  kill(keeper, SIGKILL); /* Its child has PR_SET_PDEATHSIG. */
  waitpid(keeper, NULL, 0);
  _exit(0);
}

static const char* next_op(const struct session_place* place) {
  if (await_request(place, &request) != 0) end_session("read the request");
  return value_of(&request, "op");
}

/* session COMMANDS_DIR GROUP OOM_FILE PID: serves the client. Returns only in a keeper. */
static void begin_session(char** w) {
  /* For the runtime, the stream is from now on open exactly as long as the socket is. */
  send(kChannel, "ok", 2, MSG_NOSIGNAL);
  send(kChannel, "exit 0", 6, MSG_NOSIGNAL);
  prctl(PR_SET_NAME, "skiff-session");
  struct session_place place = {w[0], w[1], w[2], (int)syscall(SYS_pidfd_open, atoi(w[3]), 0)};
  /* If the process in kInside still exists, its PID has not been reused. */
  if (place.container < 0 || faccessat(kInside, "stat", F_OK, 0) != 0) _exit(1);
  set_has_client(&place, 1);
  const char* op = next_op(&place);
  if (strcmp(op, "reserve") == 0) {
    reserve_sandbox(&place, &request);
    set_has_client(&place, 0); /* The handle keeps the session for a call that may never come. */
    op = next_op(&place);
    set_has_client(&place, 1);
  }
  if (strcmp(op, "awake") == 0) {
    confirm_awake(&place);
    op = next_op(&place);
  }
  int needs_processes =
      strcmp(op, "attach") == 0 || strcmp(op, "connect") == 0 || strcmp(op, "files") == 0;
  if (needs_processes && refuse_if_paused(&place)) _exit(0);
  if (strcmp(op, "list") == 0) list_commands(place.commands_dir);
  if (strcmp(op, "attach") == 0) attach_command(place.commands_dir);
  if (strcmp(op, "lifetime") == 0 || strcmp(op, "exec") == 0) refuse_if_halted(&place, -1);
  if (strcmp(op, "lifetime") == 0) set_lifetime(&place, atoll(value_of(&request, "timeout")));
  if (strcmp(op, "usage") == 0) report_usage(&place);
  if (strcmp(op, "halt") == 0) halt_sandbox(&place, *value_of(&request, "mode") != '\0');
  if (strcmp(op, "connect") == 0) serve_port(atoi(value_of(&request, "port")));
  if (strcmp(op, "exec") == 0) {
    command_group = supervise_command(&place, &request);
    if (is_halted(&place, kRunsCommand)) _exit(127);
  } else if (strcmp(op, "files") == 0) {
    serves_files = 1;
    supervise_files(&place);
  } else {
    errno = EOPNOTSUPP;
    end_session(op);
  }
}

static _Noreturn void fail_to_start(int error, const char* why) {
  dprintf(kReport, "#%d %.1100s", error, why);
  _exit(127);
}

/* After a search of PATH, errno is only that of the last directory. */
static int errno_of_exec(const char* why) {
  const char* cause = strrchr(why, ':') == NULL ? why : strrchr(why, ':');
  if (strcmp(cause, ": permission denied") == 0) return EACCES;
  if (strcmp(cause, ": argument list too long") == 0) return E2BIG;
  return strcmp(cause, ": exec format error") == 0 ? ENOEXEC : ENOENT;
}

static void run_or_fail(const char* op, char* word) {
  errno = E2BIG; /* The steps that fail without a system call have run out of room. */
  const char* why = run_step(op, word);
  if (why != NULL) fail_to_start(strcmp(op, "exec") == 0 ? errno_of_exec(why) : errno, why);
}

static void become_user(const char* user) {
  char* home = switch_user(user);
  if (home == NULL) {
    char why[512];
    int error = errno;
    snprintf(why, sizeof why, "cannot run as user \"%.200s\": %s", user,
             error == ESRCH ? "the container has no such user or group" : strerror(error));
    fail_to_start(error == ESRCH ? EINVAL : error, why);
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL); /* A change of user clears it. */
  run_or_fail("setenv", home);
}

static void open_sized_terminal(const char* size) {
  static char term[] = "TERM=xterm";
  struct winsize window = {0};
  run_or_fail("terminal", NULL);
  sscanf(size, "%hu %hu", &window.ws_col, &window.ws_row);
  ioctl(0, TIOCSWINSZ, &window);
  run_or_fail("setenv", term);
}

/* session-run: the last step, in the container and with its rights. */
static _Noreturn void run_in_container(void) {
  if (*value_of(&request, "user") != '\0') become_user(value_of(&request, "user"));
  /* The fs.suid_dumpable setting applies again after a change of user. */
  prctl(PR_SET_DUMPABLE, 0);
  if (drop_effective_capabilities() != 0) fail_to_start(errno, "cannot drop capabilities");
  if (serves_files) {
    close_range(kReport, ~0U, 0);
    serve_files();
  }
  char* cwd = expand_home(value_of(&request, "cwd"));
  if (cwd == NULL) fail_to_start(errno, "the working directory's path is too long");
  if (*cwd != '\0') run_or_fail("cd", cwd);
  if (*value_of(&request, "tty") != '\0') open_sized_terminal(value_of(&request, "tty"));
  for (char* word = NULL; (word = next_value(&request, "env", word)) != NULL;) {
    run_or_fail("setenv", word);
  }
  for (char* word = NULL; (word = next_value(&request, "arg", word)) != NULL;) {
    run_or_fail("arg", word);
  }
  run_or_fail("exec", NULL);
  _exit(127);
}

int session_step(char** words, int count) {
  const char* op = words[0];
  if (strcmp(op, "init") == 0 && count == 2) start_init(words[1]);
  if (strcmp(op, "session") == 0 && count == 5) {
    begin_session(words + 1);
    return 1;
  }
  if (request.words == NULL) return 0;
  if (strcmp(op, "session-run") == 0) run_in_container();
  if (strcmp(op, "group") == 0 && count == 2 && command_group != NULL) words[1] = command_group;
  /* The container's processes cannot see, stop or kill the process that serves files. */
  return serves_files && strcmp(op, "setns") == 0 && count == 2 &&
         strstr(words[1], "/ns/pid") != NULL;
}
