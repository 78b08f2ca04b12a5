// What Debian 12's objects and archives use of glibc 2.36 and glibc 2.28 lacks. The packages are
// linked against 2.28, so a function that is missing here fails the link. None is exported.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <locale.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// NOLINTBEGIN(readability-identifier-naming): the names are glibc's.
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

// Unlike glibc's, this leaves the parent's thread ID in the child's C library. The one caller's
// child makes only system calls.
HIDDEN pid_t _Fork(void) { return (pid_t)syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0); }

// For the "C" locale, newlocale returns a static object.
HIDDEN const char* strerrordesc_np(int number) {
  return strerror_l(number, newlocale(LC_ALL_MASK, "C", (locale_t)0));
}

// clang-format off
#define E(name) [name] = #name
HIDDEN const char* strerrorname_np(int number) {
  static const char* const names[] = {
      E(EPERM), E(ENOENT), E(ESRCH), E(EINTR), E(EIO), E(ENXIO), E(E2BIG), E(ENOEXEC), E(EBADF),
      E(ECHILD), E(EAGAIN), E(ENOMEM), E(EACCES), E(EFAULT), E(ENOTBLK), E(EBUSY), E(EEXIST),
      E(EXDEV), E(ENODEV), E(ENOTDIR), E(EISDIR), E(EINVAL), E(ENFILE), E(EMFILE), E(ENOTTY),
      E(ETXTBSY), E(EFBIG), E(ENOSPC), E(ESPIPE), E(EROFS), E(EMLINK), E(EPIPE), E(EDOM), E(ERANGE),
      E(EDEADLK), E(ENAMETOOLONG), E(ENOLCK), E(ENOSYS), E(ENOTEMPTY), E(ELOOP), E(ENOMSG),
      E(EIDRM), E(ECHRNG), E(EL2NSYNC), E(EL3HLT), E(EL3RST), E(ELNRNG), E(EUNATCH), E(ENOCSI),
      E(EL2HLT), E(EBADE), E(EBADR), E(EXFULL), E(ENOANO), E(EBADRQC), E(EBADSLT), E(EBFONT),
      E(ENOSTR), E(ENODATA), E(ETIME), E(ENOSR), E(ENONET), E(ENOPKG), E(EREMOTE), E(ENOLINK),
      E(EADV), E(ESRMNT), E(ECOMM), E(EPROTO), E(EMULTIHOP), E(EDOTDOT), E(EBADMSG), E(EOVERFLOW),
      E(ENOTUNIQ), E(EBADFD), E(EREMCHG), E(ELIBACC), E(ELIBBAD), E(ELIBSCN), E(ELIBMAX),
      E(ELIBEXEC), E(EILSEQ), E(ERESTART), E(ESTRPIPE), E(EUSERS), E(ENOTSOCK), E(EDESTADDRREQ),
      E(EMSGSIZE), E(EPROTOTYPE), E(ENOPROTOOPT), E(EPROTONOSUPPORT), E(ESOCKTNOSUPPORT),
      E(EOPNOTSUPP), E(EPFNOSUPPORT), E(EAFNOSUPPORT), E(EADDRINUSE), E(EADDRNOTAVAIL), E(ENETDOWN),
      E(ENETUNREACH), E(ENETRESET), E(ECONNABORTED), E(ECONNRESET), E(ENOBUFS), E(EISCONN),
      E(ENOTCONN), E(ESHUTDOWN), E(ETOOMANYREFS), E(ETIMEDOUT), E(ECONNREFUSED), E(EHOSTDOWN),
      E(EHOSTUNREACH), E(EALREADY), E(EINPROGRESS), E(ESTALE), E(EUCLEAN), E(ENOTNAM), E(ENAVAIL),
      E(EISNAM), E(EREMOTEIO), E(EDQUOT), E(ENOMEDIUM), E(EMEDIUMTYPE), E(ECANCELED), E(ENOKEY),
      E(EKEYEXPIRED), E(EKEYREVOKED), E(EKEYREJECTED), E(EOWNERDEAD), E(ENOTRECOVERABLE),
      E(ERFKILL), E(EHWPOISON)};
  return (size_t)number < sizeof names / sizeof *names ? names[number] : NULL;
}

#define S(name) [SIG##name] = #name
HIDDEN const char* sigabbrev_np(int number) {
  static const char* const names[] = {
      S(HUP), S(INT), S(QUIT), S(ILL), S(TRAP), S(ABRT), S(BUS), S(FPE), S(KILL), S(USR1), S(SEGV),
      S(USR2), S(PIPE), S(ALRM), S(TERM), S(STKFLT), S(CHLD), S(CONT), S(STOP), S(TSTP), S(TTIN),
      S(TTOU), S(URG), S(XCPU), S(XFSZ), S(VTALRM), S(PROF), S(WINCH), S(POLL), S(PWR), S(SYS)};
  return (size_t)number < sizeof names / sizeof *names ? names[number] : NULL;
}
// clang-format on

typedef int CloseFrom(posix_spawn_file_actions_t*, int);
static CloseFrom* system_close_from;
typedef int ClockWait(pthread_cond_t*, pthread_mutex_t*, clockid_t, const struct timespec*);
static ClockWait* system_clock_wait;

__attribute__((constructor(101))) static void FindSystemFunctions(void) {
  system_close_from = (CloseFrom*)dlsym(RTLD_DEFAULT, "posix_spawn_file_actions_addclosefrom_np");
  system_clock_wait = (ClockWait*)dlsym(RTLD_DEFAULT, "pthread_cond_clockwait");
  dlerror();  // A failed search leaves a message for the host program.
}

// Before glibc 2.34 this closes the descriptors that are open now. One that another thread opens
// without O_CLOEXEC before the spawn is inherited.
HIDDEN int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t* actions,
                                                    int first) {
  if (system_close_from != NULL) return system_close_from(actions, first);
  DIR* const descriptors = opendir("/proc/self/fd");
  if (descriptors == NULL) return errno;
  int error = 0;
  for (const struct dirent* entry; error == 0 && (entry = readdir(descriptors)) != NULL;) {
    const int fd = (int)strtol(entry->d_name, NULL, 10);
    if (entry->d_name[0] != '.' && fd >= first && fcntl(fd, F_GETFD) == 0) {
      error = posix_spawn_file_actions_addclose(actions, fd);
    }
  }
  closedir(descriptors);
  return error;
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
// NOLINTEND(readability-identifier-naming)
