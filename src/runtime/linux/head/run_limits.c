#define _GNU_SOURCE
#include "run_limits.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const long long kSecond = 1000000000;
enum {
  kMeasureSeconds = 10,
  kEvictionGraceSeconds = 2,
  /* A kubelet that runs stores the files and ends the shim sooner, so this costs it no sync. */
  kSyncSeconds = 5,
  kDeepestMeasured = 128,
  /* Each file delays the next measurement, so that a large tree leaves time for the logs. */
  kPauseNanosPerFile = 100000
};

long long earlier_time(long long a, long long b) { return a == 0 || (b != 0 && b < a) ? b : a; }

static int is_due(long long at, long long now) { return at != 0 && now >= at; }

/* Returns the bytes in use below a directory. Follows no link. What cannot be read counts as 0. */
static long long disk_usage(int parent, const char* name, int depth, long long* files) {
  int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  DIR* dir = fd < 0 ? NULL : fdopendir(fd);
  if (dir == NULL) {
    if (fd >= 0) close(fd);
    return 0;
  }
  long long bytes = 0;
  for (const struct dirent* entry; (entry = readdir(dir)) != NULL;) {
    struct stat info;
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
        fstatat(fd, entry->d_name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
      continue;
    }
    ++*files;
    int is_dir = S_ISDIR(info.st_mode);
    bytes += info.st_blocks * 512LL / (is_dir || info.st_nlink < 2 ? 1 : (long long)info.st_nlink);
    if (is_dir && depth < kDeepestMeasured)
      bytes += disk_usage(fd, entry->d_name, depth + 1, files);
  }
  closedir(dir);
  return bytes;
}

void begin_limits(struct run_limits* limits, const char* text, const char* name, int attempt,
                  long long started) {
  long long run_ns = 0;
  *limits = (struct run_limits){.stop_signal = SIGTERM};
  sscanf(text, "%d %lld %lld %lld %d", &limits->stop_signal, &limits->grace_ns, &run_ns,
         &limits->disk_bytes, &limits->syncs_files);
  if (run_ns > 0) limits->stop_at = started + run_ns;
  if (limits->disk_bytes > 0) limits->measure_at = started + kMeasureSeconds * kSecond;
  snprintf(limits->dir, sizeof limits->dir, "%s.%d", name, attempt);
}

void stop_container(struct run_limits* limits, pid_t pid, int cause, long long kill_at) {
  limits->kill_at = earlier_time(limits->kill_at, kill_at);
  if (limits->cause != kNotStopped) return;
  limits->cause = cause;
  kill(pid, limits->stop_signal);
}

void end_limits(struct run_limits* limits, long long now) {
  if (limits->syncs_files) limits->sync_at = now + kSyncSeconds * kSecond;
}

/* The marker tells a kubelet after a reboot that the files are whole (output_files.cc). */
void sync_files(struct run_limits* limits) {
  if (limits->sync_at == 0) return;
  limits->sync_at = 0;
  int dir = open(limits->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return;
  int marker = syncfs(dir) == 0 ? openat(dir, "synced", O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
  if (marker >= 0) {
    close(marker);
    fsync(dir);
  }
  close(dir);
}

long long enforce_limits(struct run_limits* limits, pid_t pid, long long deadline, long long now) {
  if (pid == 0) {
    if (is_due(limits->sync_at, now)) sync_files(limits);
    return limits->sync_at;
  }
  long long stop_at = earlier_time(limits->stop_at, deadline);
  if (limits->cause == kNotStopped && is_due(stop_at, now)) {
    stop_container(limits, pid, kStoppedByTime, now + limits->grace_ns);
  }
  if (limits->cause == kNotStopped && is_due(limits->measure_at, now)) {
    long long files = 0;
    if (disk_usage(AT_FDCWD, limits->dir, 0, &files) > limits->disk_bytes) {
      stop_container(limits, pid, kStoppedByDisk, now + kEvictionGraceSeconds * kSecond);
    }
    limits->measure_at = now + kMeasureSeconds * kSecond + files * kPauseNanosPerFile;
  }
  if (limits->cause == kNotStopped) return earlier_time(stop_at, limits->measure_at);
  /* The container's other processes end with its first one. */
  if (is_due(limits->kill_at, now)) limits->kill_at = kill(pid, SIGKILL) == 0 ? 0 : now + kSecond;
  return limits->kill_at;
}
