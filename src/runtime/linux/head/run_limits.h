/* The time and disk limits of a container. The shim enforces them, so that they hold while no
 * kubelet runs. Times are nanoseconds since 1970, as in the records; 0 means never. */
#ifndef SKIFF_HEAD_RUN_LIMITS_H
#define SKIFF_HEAD_RUN_LIMITS_H

#include <sys/types.h>

/* Why a container was stopped. The exit record stores the number; see runtime::StopCause. */
enum { kNotStopped = 0, kStoppedByTime = 2, kStoppedByDisk = 3, kStoppedByShutdown = 4 };

/* NOLINTNEXTLINE(readability-identifier-naming): the shim follows the naming of C. */
struct run_limits {
  int stop_signal;
  long long grace_ns;
  long long stop_at; /* The end of its running time. */
  long long disk_bytes;
  int syncs_files;
  int cause;
  long long kill_at;
  long long measure_at;
  long long sync_at;
  char dir[300]; /* Of the attempt, relative to the pod's. */
};

/* `text` is "SIGNAL GRACE_NS RUN_NS DISK_BYTES SYNC", or empty for no limits. */
void begin_limits(struct run_limits* limits, const char* text, const char* name, int attempt,
                  long long started);

/* Sends the stop signal unless it has been sent, and SIGKILL at `kill_at` at the latest. */
void stop_container(struct run_limits* limits, pid_t pid, int cause, long long kill_at);

/* Call when the container has exited. */
void end_limits(struct run_limits* limits, long long now);

/* Writes the files of an exited container to the disk, if that is still due. */
void sync_files(struct run_limits* limits);

/* Does what is due, and returns when to call it again. `pid` is 0 after the exit, and `deadline`
 * is the pod's. */
long long enforce_limits(struct run_limits* limits, pid_t pid, long long deadline, long long now);

long long earlier_time(long long a, long long b);

#endif
