/* What the files of a sandbox session share. session_protocol.h describes the protocol.
 *
 * The shim forks one process for a session, with the client's socket as standard input. That
 * process stays outside the container. For a command or for files it forks a child, which goes on
 * with the script of an ordinary exec (keep.c) and reports to its parent instead of the runtime. */
#ifndef SKIFF_SESSION_H
#define SKIFF_SESSION_H

#include <signal.h>
#include <stddef.h>
#include <sys/types.h>
#include <sys/un.h>

#include "head.h"
#include "session_protocol.h"

enum { kClient = 0 };

/* To the first process of a pool's sandbox: its lifetime begins, or it is to exit. */
enum { kClaimSignal = SIGUSR1, kAbandonSignal = SIGUSR2 };

/* KEY=VALUE words, each ended by a zero byte. */
/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct request {
  char* words;
  size_t size;
};

/* The words of the step "session". */
/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct session_place {
  const char* commands_dir; /* Has a socket for each background command. */
  const char* group;        /* The container's v2 cgroup; empty if there is none. */
  const char* oom_file;     /* The cgroup file that counts the container's OOM kills. */
  int container;            /* A pidfd of the container's first process. */
};

/* ---- session_io.c. These calls block; 0, or -1 and errno. ---- */

int write_exactly(int fd, const void* bytes, size_t size);
int read_exactly(int fd, void* bytes, size_t size);
void encode_header(char* header, int type, size_t size);
size_t payload_size(const char* header);
int send_frame(int type, const void* payload, size_t size);
/* Sends the errno `error`. The message is `what`, followed by the error's text if `explain`. */
int send_failure(int error, const char* what, int explain);
/* Sends errno with `what`, and exits. */
_Noreturn void end_session(const char* what);

/* Frees the previous words, and reads the client's next request. */
int read_request(struct request* request);
/* Returns the first value of `key` after the value `after`, which may be NULL; or NULL. */
char* next_value(const struct request* request, const char* key, const char* after);
/* Returns the first value of `key`, or "". */
char* value_of(const struct request* request, const char* key);

/* Opens a path in the container. Links in /proc that lead to a process's files are refused. */
int open_in_root(const char* path, int flags, mode_t mode);
/* The same for a regular file, without blocking. EISDIR for a directory, ENXIO for other types. */
int open_regular(const char* path, int flags, mode_t mode);

/* ---- the other files ---- */

/* Forks the keeper, with `streams` as its standard streams. Returns its PID and sets `channel`; in
 * the keeper, returns 0. Exits on failure. */
pid_t fork_keeper(const int streams[3], int* channel);
/* Splits a keeper's message "err WHY" into an errno, which is returned, and `why`. */
int parse_start_error(const char* text, const char** why);
/* Returns the address of the shared command `name`, or if that is empty of the background command
 * `id`. Exits if the name is not valid. */
struct sockaddr_un command_address(const char* commands_dir, const char* name, long id);
/* Connects to a command and sends it `text`, with `fd` unless that is -1. Returns the connection,
 * or -1. */
int call_command(struct sockaddr_un address, const char* text, int fd);

/* Runs the request "exec" and exits. Returns only in the keeper, with the command's cgroup. */
char* supervise_command(const struct session_place* place, const struct request* request);

/* As read_request, but exits if the container ends first. */
int await_request(const struct session_place* place, struct request* request);

/* Serves the request "reserve". Returns once the client has claimed the sandbox; else exits. */
void reserve_sandbox(const struct session_place* place, struct request* request);

/* Serves file requests in the container, and exits. */
_Noreturn void serve_files(void);

/* Serves the request "connect", and exits. */
_Noreturn void serve_port(int port);

/* Serve the requests "lifetime", "usage" and "halt", and exit. */
_Noreturn void set_lifetime(const struct session_place* place, long long millis);
_Noreturn void report_usage(const struct session_place* place);
_Noreturn void halt_sandbox(const struct session_place* place, int only_if_paused);

/* What a process does in the sandbox. Each is a byte of the container's directory, on which the
 * process has a lock until it exits. A halt sends kEndFilesSignal to those that serve files. */
enum { kHalts, kServesFiles, kRunsCommand };
enum { kEndFilesSignal = SIGUSR1 };
/* Announces `work`, unless that is -1, and returns whether the sandbox is halted. */
int is_halted(const struct session_place* place, int work);

/* Opens the directory of the container's attempt, at a number above kInside. */
int open_container_directory(const struct session_place* place);

/* Says whether this process serves a client, which keeps the sandbox from being idle. */
void set_has_client(const struct session_place* place, int has_client);
int is_paused(const struct session_place* place);
/* Returns a descriptor whose flock(2) keeps new sessions waiting, or -1 unless the sandbox is
 * paused and has no other client. */
int lock_out_clients_if_paused(const struct session_place* place);
/* Sends kFailurePaused and returns 1 if the sandbox is paused. */
int refuse_if_paused(const struct session_place* place);
/* Serves the request "awake". Returns only after kFrameOk. */
void confirm_awake(const struct session_place* place);

/* Replaces "~" or "~USER" at the beginning of a path, as a shell does. The result is valid until
 * the next call. NULL and errno: it is too long. */
char* expand_home(const char* path);
/* Changes to "USER" or "USER:GROUP", by name or number. Returns "HOME=DIR", or NULL and errno:
 * ESRCH if the container has no such name. */
char* switch_user(const char* user);
/* Clears the effective capabilities unless the user is root. 0, or -1 and errno. */
int drop_effective_capabilities(void);

/* The step "init": executes this program as `skiff-init SECONDS`. */
_Noreturn void start_init(char* seconds);

#endif
