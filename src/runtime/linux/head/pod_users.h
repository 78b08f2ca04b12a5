/* The user namespace of a pod with hostUsers: false (pod_users.c, pod_root.c).
 *
 * The shim stays the host's root, because ID-mapped mounts, overlays and device nodes need that.
 * The pod's other namespaces belong to the user namespace, and all of its programs run in it.
 * Functions that return int give 0, or -1 and errno, unless they say otherwise. */
#ifndef SKIFF_POD_USERS_H
#define SKIFF_POD_USERS_H

#include <sys/types.h>

enum { kIdsPerPod = 65536 };

/* The pod's user namespace, or -1 if it has none. */
extern int pod_users;
/* The host's user and group ID of the pod's root. */
extern unsigned pod_root_id;

/* Reserves one of the ranges of IDs in `ranges`, which is "FIRST_ID,COUNT", for as long as this
 * process or a child of it has the reservation open. Exits on failure. */
void reserve_pod_ids(const char* ranges);

/* Closes this process's reservation and `pod_users`, if it has them. */
void release_pod_users(void);

/* As unshare(2). After reserve_pod_ids() it creates `pod_users`, which owns the new namespaces. */
int create_pod_namespaces(unsigned long flags);

/* As clone_into() with `flags`, of which CLONE_NEWPID must be one. The new process is in
 * `pod_users`, which owns its new namespaces, but it still has the host's user ID 0. */
pid_t clone_in_pod_users(unsigned long flags, int group);

/* Moves this process into `pod_users`. It keeps the host's IDs. */
int join_pod_users(void);
/* Then makes it the root of that namespace. */
int become_pod_root(void);
/* Both, for a program that enters a container. Does nothing in a pod without a user namespace. */
int enter_pod_users(void);

/* Gives those of three standard streams that are pipes to the pod's root, who could not otherwise
 * pass them on to the container's user. -1 stands for no stream. */
int give_pipes_to_pod(const int streams[3]);

/* Opens `pod_users` again in a child of the shim that has closed it and has not changed its
 * namespaces. Does nothing in a pod without a user namespace. */
int reopen_pod_users(void);

/* Makes this process create files as the pod's root, with the capabilities of the host's. */
int create_files_as_pod_root(void);

/* Mounts an ID-mapped copy of the directory over the directory. */
int map_directory(const char* path);
/* ID-maps a detached mount and the mounts below it. */
int map_tree(int tree);

/* `head pod-users DIR FIRST_ID`: tries an overlay over an ID-mapped DIR. Returns the exit code. */
int probe_pod_users(const char* dir, const char* first_id);

/* As clone_into(), for a container with the start script `script` and these standard streams.
 * Another process builds the container's root; see pod_root.c. `shared_memory` holds the pod's
 * /dev/shm. In the new process it is replaced with the socket that the step "enter-root" reads. */
pid_t clone_with_pod_root(unsigned long flags, int group, const char* script, const int streams[3],
                          int* shared_memory);

/* Executes a step of a script that needs `pod_users`. `trees` are the script's slots. Returns 0, or
 * -1 with the reason in `problem`, or 1 if there is no such step. */
int execute_pod_users_step(const char* op, char** words, int count, const int* trees, char* problem,
                           size_t size);

#endif
