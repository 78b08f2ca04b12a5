#include "base/exit_pause.h"

#include <dlfcn.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <unistd.h>
#include <uv.h>

#include <atomic>
#include <mutex>
#include <vector>

#include "absl/time/clock.h"
#include "base/exit_status.h"

// NOLINTBEGIN(readability-identifier-naming): the linker and the C++ ABI define these names.
extern "C" {
extern void* __dso_handle __attribute__((visibility("hidden")));
int __cxa_thread_atexit_impl(void (*destroy)(void*), void* object, void* library);

// capi/CMakeLists.txt directs the library's registrations of destructors to these two functions.
// Static objects are never destroyed, because threads and exit handlers may still use them.
int __wrap___cxa_atexit(void (*)(void*), void*, void*) { return 0; }

// The main thread's thread-local objects would be destroyed before the host's exit handlers run.
int __wrap___cxa_thread_atexit(void (*destroy)(void*), void* object, void* library) {
  return gettid() == getpid() ? 0 : __cxa_thread_atexit_impl(destroy, object, library);
}
}
// NOLINTEND(readability-identifier-naming)

namespace skiff {
namespace {

// Work may be blocked on something that never comes, such as a callback that waits for the host.
constexpr int kLongestWaitAtExitMs = 500;
constexpr int kLongestExitPauseMs = 10'000;
constexpr int kExitPollMs = 2;

// Hosts call exit from signal handlers, so the exiting thread never waits for a lock.
struct ExitState {
  std::atomic<bool> paused = false;
  std::atomic<int> active_threads = 0;
  std::mutex mutex;  // Guards `loops`.
  std::vector<uv_async_t*> loops;
};

ExitState* exit_state = nullptr;  // Never destroyed. A forked child has a new one.
bool has_shared_dependencies = false;
std::atomic<bool> dependencies_destroyed = false;
thread_local bool has_active_work = false;
thread_local bool is_exiting_thread = false;

bool TryWakeLoopsForExit() {
  const std::unique_lock lock(exit_state->mutex, std::try_to_lock);
  if (!lock) return false;
  for (uv_async_t* wake : exit_state->loops) uv_async_send(wake);
  return true;
}

void BeginExitPause() {
  if (!has_shared_dependencies) return;
  dependencies_destroyed = true;
  is_exiting_thread = true;
  if (exit_state->paused.exchange(true)) return;
  bool woken = false;
  for (int waited = 0; waited < kLongestWaitAtExitMs; waited += kExitPollMs) {
    if (exit_state->active_threads <= (has_active_work ? 1 : 0)) return;
    woken = woken || TryWakeLoopsForExit();
    absl::SleepFor(absl::Milliseconds(kExitPollMs));
  }
}

// Exit handlers run in reverse order. This one is registered after the destructors of Skiff's
// dependencies, and before every handler that the host registers once Skiff is loaded.
// Constructors of priority 101 create the dependencies' lazily initialized objects before it.
__attribute__((constructor(102))) void InstallExitPause() {
  exit_state = new ExitState();
  pthread_atfork(nullptr, nullptr, [] { exit_state = new ExitState(); });
  Dl_info own{}, dependency{};
  has_shared_dependencies = dladdr(&exit_state, &own) != 0 &&
                            dladdr(uv_version_string(), &dependency) != 0 &&
                            own.dli_fbase != dependency.dli_fbase;
  // A direct call would reach __wrap___cxa_atexit.
  const auto add =
      reinterpret_cast<decltype(&__wrap___cxa_atexit)>(dlsym(RTLD_DEFAULT, "__cxa_atexit"));
  if (add != nullptr) add([](void*) { BeginExitPause(); }, nullptr, &__dso_handle);
}

}  // namespace

bool DependenciesAreDestroyed() { return dependencies_destroyed; }

absl::Status CheckDependenciesExist() {
  if (!dependencies_destroyed) return absl::OkStatus();
  return absl::UnavailableError(
      "the process is exiting and has destroyed libraries that Skiff needs: register this exit "
      "handler after loading Skiff and after the first use of OpenSSL");
}

ActiveWork::ActiveWork() {
  has_active_work = true;
  ++exit_state->active_threads;
  PauseIfExiting();
}

ActiveWork::~ActiveWork() {
  --exit_state->active_threads;
  has_active_work = false;
}

void PauseIfExiting() {
  if (!exit_state->paused || !has_active_work || is_exiting_thread) return;
  --exit_state->active_threads;
  for (int waited = 0; exit_state->paused; waited += kExitPollMs) {
    if (waited >= kLongestExitPauseMs) exit_state->paused = false;
    absl::SleepFor(absl::Milliseconds(kExitPollMs));
  }
  ++exit_state->active_threads;
}

void ResumeForExitingThread() {
  if (exit_state->paused && is_exiting_thread) exit_state->paused = false;
}

void AddLoopForExit(uv_async_s* wake) {
  const std::lock_guard lock(exit_state->mutex);
  exit_state->loops.push_back(wake);
}

void RemoveLoopForExit(uv_async_s* wake) {
  ResumeForExitingThread();
  const std::lock_guard lock(exit_state->mutex);
  std::erase(exit_state->loops, wake);
}

void PrepareOpensslForExit() {
  [[maybe_unused]] static const bool kPrepared =
      OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr) == 1 &&
      OPENSSL_atexit(BeginExitPause) == 1;
}

}  // namespace skiff
