// Protects a call from the state of the host program's thread that makes it, and the host from the
// signals that the call raises (docs/decisions/host-process-isolation.md).
//
// Threads: any.
#pragma once

#include <csignal>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "base/exit_pause.h"

namespace skiff {

// Opens /dev/null for reading on each of the descriptors 0 to 2 that is closed. Otherwise one of
// Skiff's files would get that number and the host's output, and libuv would abort on closing it.
// Costs one system call when all three are open.
void ReserveStandardDescriptors();

// While this exists, a write of this thread to a closed pipe or beyond RLIMIT_FSIZE only fails.
// The destructor discards the SIGPIPE or SIGXFSZ, unless the host had blocked that signal itself.
class WithoutWriteSignals {
 public:
  WithoutWriteSignals();
  ~WithoutWriteSignals();  // Preserves errno.
  WithoutWriteSignals(const WithoutWriteSignals&) = delete;
  WithoutWriteSignals& operator=(const WithoutWriteSignals&) = delete;

 private:
  sigset_t blocked_{};
};

// Whether enough of this thread's stack is free for any call. False in a coroutine, whose stack
// size is unknown.
bool HasLargeStack();

// Runs `call` on a new thread, waits for it, and rethrows its exception. If no thread can start,
// the call runs on this one.
void RunOnNewThread(absl::FunctionRef<void()> call);

// Returns the result of `call`, which runs on this thread unless its stack is small.
template <typename Call>
auto OnLargeStack(Call call) -> decltype(call()) {
  ResumeForExitingThread();
  if (HasLargeStack()) return call();
  std::optional<decltype(call())> result;
  RunOnNewThread([&] { result.emplace(call()); });
  return *std::move(result);
}

// As OnLargeStack, for a call that may open or write files.
template <typename Call>
auto GuardHostCall(Call call) -> decltype(call()) {
  ReserveStandardDescriptors();
  const WithoutWriteSignals guard;
  return OnLargeStack(std::move(call));
}

}  // namespace skiff
