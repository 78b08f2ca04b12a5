// ProcessStreams over descriptors: the pipes or the terminal of a process in a container, or a
// connection into a pod.
//
// Threads: Open from any; the destructor not on the loop.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "base/process_stream.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"

namespace skiff::runtime {

// Sets `count` descriptors aside for a stream, until the last copy of what it returns is gone. All
// streams of this process together may have a quarter of the files that it may open: whoever may
// open streams must not keep the store from its files. kResourceExhausted.
absl::StatusOr<std::shared_ptr<void>> ReserveDescriptors(int count);

// The manager's ends; those that are not valid are not wanted.
struct StreamEnds {
  UniqueFd input;
  UniqueFd output;
  UniqueFd error;
  UniqueFd terminal;  // Has a size.
  // Who tells how the process ended, in the words of head/keep.c. Without one this is a connection,
  // which ends when both its halves have.
  UniqueFd keeper;
  bool ends_with_input = false;    // Once all input is written, it is over, with exit code 0.
  bool ends_with_process = false;  // As with a terminal, later output of its children is lost.
  std::shared_ptr<void> reserved;  // For all of these.
};

class DescriptorStreams {
 public:
  // `loop` outlives it.
  explicit DescriptorStreams(UvExecutor* loop);
  // Hangs up on what is open, whose users are told: kUnavailable.
  ~DescriptorStreams();

  void Open(StreamEnds ends, Executor* executor, ProcessSink sink, ProcessStarted started);

 private:
  class PolledFd;
  class Stream;
  struct State;

  UvExecutor* const loop_;
  const std::shared_ptr<State> state_;
};

}  // namespace skiff::runtime
