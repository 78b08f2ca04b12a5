/* Inside the head. */
#ifndef SKIFF_HEAD_H
#define SKIFF_HEAD_H

#include <sys/types.h>

/* Descriptors of a process that is to become a program in a container. */
enum {
  kReport = 3,  /* Where it says why it does not: silence means that execve took place. */
  kChannel = 4, /* Of one that enters, its keeper's way to the manager, */
  kScript = 5,  /* what it is to do, */
  kInside = 6,  /* and the directory in /proc of a process that is in there. */
  kMostPassed = 6,
  kSharedMemory = 5 /* Of a new container: what create_shared_memory() returned. */
};

/* A descriptor that the head's loop waits for. What `ready` does may end this and others. */
struct watch {
  int fd;
  void (*ready)(struct watch* self);
  int watched;
};
/* Begins and ends to wait for `events` of epoll's; again is nothing. */
void watch(struct watch* w, unsigned events);
void unwatch(struct watch* w);

/* A new process with clone3's `flags`, born into the v2 control group whose directory `group` is
 * open, if that is not -1. To move there later would make every fork of the machine wait for a
 * grace period (cgroup_threadgroup_rwsem). Where the kernel cannot (before 5.7), *born_inside is 0
 * and the process is where its parent is. */
pid_t clone_into(unsigned long flags, int group, int* born_inside);

/* Moves the calling process into the group. 0, or -1 and errno. */
int join_group(int group);

/* Whether this process was born into its control group, so that the step "join" has nothing to do.
 */
extern int in_group;

/* Executes the steps that are in this file, the last of which is execve, and closes it. Returns
 * only on failure: what failed, and why. */
const char* run_script(int file);

/* Executes one step, with one word or with none if `word` is NULL. Returns NULL, or what failed. */
const char* run_step(const char* op, char* word);
/* Returns a variable of the program that the script is about to execute, or NULL. */
const char* env_value(const char* name);

/* Sees each step of a script first (session.c). Returns 1 if the step needs nothing more. */
int session_step(char** words, int count);

/* `skiff-init SECONDS`, the first process of a sandbox (init.c). Returns the exit code. */
int run_init(const char* seconds);

/* Writes to kReport. */
void report(const char* why);

/* Lets a program enter a container (keep.c). `given`: kMostPassed descriptors, its standard streams
 * and what is to be its kChannel, kScript and kInside. They stay the caller's. 0 once it is under
 * way, or -1 and errno. */
int let_in(const int* given);

/* In the keeper that let_in() made: the program's process goes on, born into `group` as by
 * clone_into, in a session of its own and with nothing open but its standard streams, kReport and
 * kChannel. It then enters the namespace `space`, unless that is -1. The keeper never returns. 0,
 * or -1 and errno. */
int fork_kept(int group, int space);

/* Makes a new pseudo terminal of the mount namespace's own devpts the standard streams and the
 * controlling terminal of this session, and sends its other side to kChannel. 0, or -1 and errno.
 */
int open_terminal(void);

/* Sets the size of the terminals that this process and its children open: "ROWS COLUMNS", or "". */
void set_terminal_size(const char* text);

/* A message with a descriptor, which stays the caller's. 0, or -1 and errno. */
int send_with(int socket, const char* text, int fd);

/* As recv() that does not wait, and into `fds` the `count` descriptors that came along, at
 * most kMostPassed. */
ssize_t receive_with(int socket, char* text, size_t size, int* fds, int* count);

/* Starts the process that holds a pid namespace, and makes it that of the caller's later children.
 * `dir`: any directory. -1 if it cannot. */
pid_t start_pause(const char* dir);

/* This process stays where it is; its children from now on see the processes that `pid` sees. -1,
 * and errno, if they do not. */
int bear_children_with(pid_t pid);

/* Creates the pod's /dev/shm (shm.c) and returns the descriptor that keeps it. `dir` is any
 * directory. On failure returns -1 with errno, and the process must exit. */
int create_shared_memory(const char* dir);

/* Returns a detached mount of the /dev/shm that `space` keeps. Fails like the above. */
int clone_shared_memory(int space);

/* `head guard` (guard.c). Returns the exit code. */
int guard_program(const char* log, char** argv);

/* `head tool` (tool.c). Returns the exit code. */
int run_tool(char** argv);

/* `head launcher` (launcher.c). Returns the exit code. */
int run_launcher(void);

/* Moves this process into new namespaces for a pod, with their defaults. Exits on failure. */
void create_configured_namespaces(unsigned long flags);

/* Makes a child of the launcher the shim of the pod in `dir`. It has the new namespaces of `flags`
 * already. `group` is `group_dir`, opened. It writes an error to standard error, or one byte to
 * `ready`. */
_Noreturn void become_shim(const char* dir, unsigned long flags, const char* hostname,
                           const char* group_dir, int group, int ready);

/* Replaces this process's command line, as far as the old one has space. */
void set_command_line(const char* text, size_t size);

/* Records errno and `what` as the reason why a script has failed, and returns -1 (script.c). */
int fail_step(const char* what);

/* For a step that has failed to look at an optional `path`. Returns 0 if errno says that the
 * container cannot reach that path either, and otherwise the result of fail_step (script.c). */
int skip_if_absent(const char* path);

/* Returns 1 if `directory` is the root of a mount, and every mount below it is on a directory.
 * Returns 0 otherwise, or if the kernel cannot tell (mount_list.c). */
int only_directories_mounted_below(int directory);

/* Whether the shim runs as an ordinary user (userns.c). */
extern int rootless;

/* `head userns`, with the words that follow. Returns the exit code. */
int create_user_namespace(int count, char** words);

/* Sets `rootless`. `how` is "join" for the user namespace that is standard input, "self" for a new
 * one in which the user keeps their IDs, or "none". For root, it is instead the argument of
 * reserve_pod_ids(). Exits on failure. */
void enter_user_namespace(const char* how);

/* Moves into a new user namespace that maps only the caller, to these IDs. 0, or -1 and errno. */
int become_only_user(unsigned uid, unsigned gid);

/* Makes this process's command line, which names paths of the machine, "pause". */
void forget_words(void);

/* Prints `what` with errno's text to standard error and ends the process. */
void die(const char* what);

#endif
