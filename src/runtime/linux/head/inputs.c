/* These steps run either after pivot_root, while the image is the only mount, or as the
 * container's user. In both cases a path reaches only what the container may write. */
#define _GNU_SOURCE
#include "inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "input_tree.h"
#include "pod_users.h"

/* The directory in which the kubelet has staged the inputs. */
static int source = -1;
/* The owner of what is created; -1 leaves it to the kernel. */
static uid_t owner = (uid_t)-1;
static gid_t group = (gid_t)-1;
static int overlay_is_mounted = 0;
static int skips_next_step = 0;

/* Creates the missing directories of `path`, up to its last slash. */
static int make_parents(char* path) {
  for (char* slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
    *slash = '\0';
    int result = mkdir(path, 0755) == 0 ? lchown(path, owner, group) : errno == EEXIST ? 0 : -1;
    *slash = '/';
    if (result != 0) return -1;
  }
  return 0;
}

/* The process exits after a failed step, which closes the descriptors. */
static int copy_file(const char* name, char* path) {
  if (make_parents(path) != 0 || (unlink(path) != 0 && errno != ENOENT)) return -1;
  int from = openat(source, name, O_RDONLY | O_CLOEXEC);
  int to = from < 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0755);
  if (to < 0 || fchown(to, owner, group) != 0) return -1;
  ssize_t copied;
  while ((copied = sendfile(to, from, NULL, 1 << 20)) != 0) {
    if (copied < 0 && errno != EINTR) return -1;
  }
  close(from);
  return close(to);
}

static int copy_tree(const char* name, char* path) {
  int from = make_parents(path) != 0 ? -1 : openat(source, name, O_RDONLY | O_CLOEXEC);
  return from < 0 || unpack_input_tree(from, path, owner, group) != 0 ? -1 : close(from);
}

/* Some file systems cannot hold an upper directory, and the inputs are copied there. */
static int try_overlay(const char* target, const char* options, const char* marker) {
  overlay_is_mounted = mount("overlay", target, "overlay", 0, options) == 0;
  return overlay_is_mounted ? mkdir(marker, 0700) : 0;
}

static int redirect_stdin(const char* name) {
  int from = openat(source, name, O_RDONLY | O_CLOEXEC);
  return from < 0 || dup2(from, 0) != 0 ? -1 : close(from);
}

int give_cwd_to_input_owner(void) {
  if (owner == (uid_t)-1 || chown(".", owner, group) == 0) return 0;
  return errno == EPERM ? 0 : -1; /* An NFS server with root_squash chooses the owner itself. */
}

/* input-source DIR       opens the staging directory
 * input-owner UID GID    sets the owner for the next two steps
 * input-map-owner        turns that owner from IDs of the pod's user namespace into the host's
 * input-parents PATH     creates the missing directories of PATH
 * input-file NAME PATH   copies a staged file to PATH, replacing what is there
 * input-tree NAME PATH   unpacks a staged archive into the directory PATH
 * input-overlay DIR OPTIONS MARKER   tries to mount an overlay, and creates MARKER if it could
 * input-skip-if-mounted  then leaves out the next of these steps
 * input-stdin NAME       makes a staged file standard input
 * input-end              closes the staging directory */
int execute_input_step(const char* op, char** words, int count, char* problem, size_t size) {
  int result = -1;
  const char* action = "execute the step";
  errno = EINVAL;
  if (skips_next_step) {
    result = skips_next_step = 0;
  } else if (strcmp(op, "input-skip-if-mounted") == 0 && count == 0) {
    skips_next_step = overlay_is_mounted;
    result = 0;
  } else if (strcmp(op, "input-overlay") == 0 && count == 3) {
    action = "create";
    result = try_overlay(words[0], words[1], words[2]);
  } else if (strcmp(op, "input-tree") == 0 && count == 2 && words[1][0] != '\0') {
    action = "write the input directory";
    result = copy_tree(words[0], words[1]);
  } else if (strcmp(op, "input-source") == 0 && count == 1) {
    action = "open the inputs in";
    result = source = open(words[0], O_PATH | O_DIRECTORY | O_CLOEXEC);
  } else if (strcmp(op, "input-owner") == 0 && count == 2) {
    owner = (uid_t)strtoul(words[0], NULL, 10);
    group = (gid_t)strtoul(words[1], NULL, 10);
    result = 0;
  } else if (strcmp(op, "input-map-owner") == 0 && count == 0) {
    owner += pod_root_id;
    group += pod_root_id;
    result = 0;
  } else if (strcmp(op, "input-parents") == 0 && count == 1 && words[0][0] != '\0') {
    action = "create the directories of";
    result = make_parents(words[0]);
  } else if (strcmp(op, "input-file") == 0 && count == 2 && words[1][0] != '\0') {
    action = "write the input file";
    result = copy_file(words[0], words[1]);
  } else if (strcmp(op, "input-stdin") == 0 && count == 1) {
    action = "open";
    result = redirect_stdin(words[0]);
  } else if (strcmp(op, "input-end") == 0 && count == 0) {
    result = close(source);
  }
  if (result >= 0) return 0;
  snprintf(problem, size, "cannot %s \"%.800s\": %s", action, count > 0 ? words[count - 1] : op,
           strerror(errno));
  return -1;
}
