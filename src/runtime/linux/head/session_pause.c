/* A session's part in pausing a sandbox; ../container_freezer.cc has the kubelet's. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "session.h"

/* flock(2) locks are apart from the record locks that session_control.c has on the directory. Its
 * modification time shows the kubelet a client that has come and gone. */
void set_has_client(const struct session_place* place, int has_client) {
  static int directory = -1;
  static int is_locked;
  if (is_locked == has_client) return;
  if (directory < 0) directory = open_container_directory(place);
  futimens(directory, NULL);
  if (TEMP_FAILURE_RETRY(flock(directory, has_client ? LOCK_SH : LOCK_UN)) == 0) {
    is_locked = has_client;
  }
}

int is_paused(const struct session_place* place) {
  char path[PATH_MAX];
  char state = '0';
  if (place->group[0] == '\0') return 0;
  snprintf(path, sizeof path, "%s/" SKIFF_PAUSED_GROUP "/cgroup.freeze", place->group);
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return 0;
  int paused = read(fd, &state, 1) == 1 && state == '1';
  close(fd);
  return paused;
}

int refuse_if_paused(const struct session_place* place) {
  if (!is_paused(place)) return 0;
  send_failure(kFailurePaused, "it is paused", 0);
  return 1;
}

int lock_out_clients_if_paused(const struct session_place* place) {
  set_has_client(place, 0);
  int directory = open_container_directory(place);
  if (flock(directory, LOCK_EX | LOCK_NB) == 0 && is_paused(place)) return directory;
  close(directory);
  return -1;
}

/* A halt for being idle cannot begin while this session lasts. */
void confirm_awake(const struct session_place* place) {
  if (refuse_if_paused(place)) _exit(0);
  if (is_halted(place, -1)) _exit(send_failure(kFailureHalted, "it is being stopped", 0) != 0);
  if (send_frame(kFrameOk, "", 0) != 0) _exit(1);
}
