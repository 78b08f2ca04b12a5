// What Debian 12's objects and archives use of glibc 2.36 and glibc 2.28 lacks. The packages are
// linked against 2.28, so a function that is missing here fails the link. None is exported.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define HIDDEN __attribute__((visibility("hidden")))
#define ALIAS(name) __attribute__((alias(#name)))

// The C++ library skips atomic operations while this is true.
HIDDEN char __libc_single_threaded = 0;

// On both architectures glibc's struct stat is the kernel's, and the same as struct stat64.
HIDDEN int fstatat(int directory, const char* path, void* result, int flags) {
  return (int)syscall(SYS_newfstatat, directory, path, result, flags);
}
HIDDEN int stat(const char* path, void* result) { return fstatat(AT_FDCWD, path, result, 0); }
HIDDEN int lstat(const char* path, void* result) {
  return fstatat(AT_FDCWD, path, result, AT_SYMLINK_NOFOLLOW);
}
HIDDEN int fstat(int fd, void* result) { return (int)syscall(SYS_fstat, fd, result); }
HIDDEN int fstatat64(int directory, const char* path, void* result, int flags) ALIAS(fstatat);
HIDDEN int stat64(const char* path, void* result) ALIAS(stat);
HIDDEN int lstat64(const char* path, void* result) ALIAS(lstat);
HIDDEN int fstat64(int fd, void* result) ALIAS(fstat);

HIDDEN int mknodat(int directory, const char* path, mode_t mode, dev_t device) {
  if (device > UINT32_MAX) {
    errno = EINVAL;
    return -1;
  }
  return (int)syscall(SYS_mknodat, directory, path, mode, (uint32_t)device);
}
HIDDEN int mknod(const char* path, mode_t mode, dev_t device) {
  return mknodat(AT_FDCWD, path, mode, device);
}

HIDDEN pid_t gettid(void) { return (pid_t)syscall(SYS_gettid); }

HIDDEN ssize_t getdents64(int fd, void* buffer, size_t size) {
  return syscall(SYS_getdents64, fd, buffer, size);
}

HIDDEN int close_range(unsigned first, unsigned last, int flags) {
  return (int)syscall(SYS_close_range, first, last, flags);
}

HIDDEN void arc4random_buf(void* buffer, size_t size) {
  for (char* next = buffer; size > 0;) {
    const ssize_t count = syscall(SYS_getrandom, next, size, 0);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) abort();  // As glibc does: the caller cannot be told.
    next += count;
    size -= (size_t)count;
  }
}
HIDDEN uint32_t arc4random(void) {
  uint32_t value;
  arc4random_buf(&value, sizeof value);
  return value;
}

typedef int ClockWait(pthread_cond_t*, pthread_mutex_t*, clockid_t, const struct timespec*);
static ClockWait* system_clock_wait;

__attribute__((constructor(101))) static void FindSystemFunctions(void) {
  system_clock_wait = (ClockWait*)dlsym(RTLD_DEFAULT, "pthread_cond_clockwait");
  dlerror();  // A failed search leaves a message for the host program.
}

// Before glibc 2.30 the deadline becomes one of the real-time clock. If that clock is set forward,
// the wait ends early, which callers must expect anyway; if it is set back, the wait ends late.
HIDDEN int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                  clockid_t clock, const struct timespec* deadline) {
  if (system_clock_wait != NULL) return system_clock_wait(condition, mutex, clock, deadline);
  enum { kBillion = 1000000000 };
  struct timespec now;
  struct timespec real;
  clock_gettime(clock, &now);
  clock_gettime(CLOCK_REALTIME, &real);
  const long nanoseconds = real.tv_nsec + deadline->tv_nsec - now.tv_nsec + kBillion;
  real.tv_sec += deadline->tv_sec - now.tv_sec - 1 + nanoseconds / kBillion;
  real.tv_nsec = nanoseconds % kBillion;
  return pthread_cond_timedwait(condition, mutex, &real);
}
