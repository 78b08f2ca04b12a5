/* The user of one command or file session, from the container's /etc/passwd and /etc/group. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <linux/capability.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "session.h"

enum { kMaxGroups = 256, kMaxTableBytes = 1 << 20 };

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct identity {
  long uid; /* -1 until it is known, */
  long gid; /* and so is this. */
  char name[256];
  char home[PATH_MAX];
  gid_t groups[kMaxGroups]; /* The first is for `gid`. */
  size_t group_count;
};

/* Returns -1 unless `text` is a valid ID. */
static long parse_id(const char* text) {
  size_t digits = strspn(text, "0123456789");
  if (digits == 0 || digits > 10 || text[digits] != '\0') return -1;
  return atol(text) <= INT_MAX ? atol(text) : -1;
}

static FILE* open_table(const char* path) {
  struct stat info;
  int fd = open_regular(path, O_RDONLY, 0);
  if (fd < 0) return NULL;
  if (fstat(fd, &info) == 0 && info.st_size <= kMaxTableBytes) return fdopen(fd, "r");
  close(fd);
  return NULL;
}

/* As for an image's user, a number without an entry is in group 0. */
static void find_user(const char* user, struct identity* out) {
  FILE* table = open_table("/etc/passwd");
  out->uid = parse_id(user);
  for (struct passwd* row; table != NULL && (row = fgetpwent(table)) != NULL;) {
    if (out->uid >= 0 ? row->pw_uid != out->uid : strcmp(row->pw_name, user) != 0) continue;
    if (row->pw_uid > INT_MAX || row->pw_gid > INT_MAX) continue;
    out->uid = row->pw_uid;
    out->gid = row->pw_gid;
    snprintf(out->name, sizeof out->name, "%s", row->pw_name);
    if (row->pw_dir != NULL && row->pw_dir[0] != '\0') {
      snprintf(out->home, sizeof out->home, "HOME=%s", row->pw_dir);
    }
    break;
  }
  if (table != NULL) fclose(table);
}

/* `group` replaces the user's own, unless it is NULL. */
static void find_groups(const char* group, struct identity* out) {
  FILE* table = open_table("/etc/group");
  if (group != NULL) out->gid = parse_id(group);
  for (struct group* row; table != NULL && (row = fgetgrent(table)) != NULL;) {
    if (row->gr_gid > INT_MAX) continue;
    if (group != NULL && out->gid < 0 && strcmp(row->gr_name, group) == 0) out->gid = row->gr_gid;
    for (char** member = row->gr_mem; member != NULL && *member != NULL; ++member) {
      if (strcmp(*member, out->name) != 0 || out->group_count == kMaxGroups) continue;
      out->groups[out->group_count++] = row->gr_gid;
    }
  }
  if (table != NULL) fclose(table);
}

char* expand_home(const char* path) {
  static char expanded[PATH_MAX];
  static struct identity owner;
  size_t length = path[0] == '~' ? strcspn(path, "/") : 0;
  const char* home = length == 1 ? env_value("HOME") : NULL;
  if (length > 1 && length < sizeof owner.name) {
    owner.home[0] = '\0';
    find_user(strndupa(path + 1, length - 1), &owner);
    if (owner.home[0] != '\0') home = owner.home + strlen("HOME=");
  }
  int size = snprintf(expanded, sizeof expanded, "%s%s", home == NULL ? "" : home,
                      home == NULL ? path : path + length);
  errno = ENAMETOOLONG;
  return size < (int)sizeof expanded ? expanded : NULL;
}

char* switch_user(const char* user) {
  static struct identity who = {.home = "HOME=/", .group_count = 1};
  char name[256];
  const char* colon = strchr(user, ':');
  snprintf(name, sizeof name, "%.*s", (int)strcspn(user, ":"), user);
  find_user(name, &who);
  find_groups(colon == NULL ? NULL : colon + 1, &who);
  errno = ESRCH;
  if (who.uid < 0 || who.gid < 0) return NULL;
  uid_t uid = (uid_t)who.uid;
  gid_t gid = who.groups[0] = (gid_t)who.gid;
  if (uid == geteuid() && gid == getegid()) return who.home;
  /* Programs open /dev/stdout and /dev/stderr by name. */
  for (int fd = 0; fd <= 2; ++fd) {
    struct stat info;
    if (fstat(fd, &info) != 0 || !S_ISFIFO(info.st_mode)) continue;
    if (fchown(fd, uid, gid) != 0) break; /* The descriptors themselves still work. */
  }
  int changed = setgroups(who.group_count, who.groups) == 0 && setresgid(gid, gid, gid) == 0 &&
                setresuid(uid, uid, uid) == 0;
  return changed ? who.home : NULL;
}

int drop_effective_capabilities(void) {
  struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
  struct __user_cap_data_struct sets[2];
  if (geteuid() == 0) return 0;
  if (syscall(SYS_capget, &header, sets) != 0) return -1;
  sets[0].effective = sets[1].effective = 0;
  return (int)syscall(SYS_capset, &header, sets);
}
