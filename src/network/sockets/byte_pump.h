// Moves the bytes of one direction of a connection between non-blocking sockets.
//
// Threads: the loop's, which has SIGPIPE blocked.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "base/unique_fd.h"

namespace skiff::network {

// A pump has a pipe only while bytes wait in it, so that an idle connection holds none. There are
// few, because no pod is charged for their memory.
class PipePool {
 public:
  struct Pipe {
    UniqueFd out;
    UniqueFd in;
  };
  // Returns nothing if all are in use, or the process has no descriptors left.
  std::optional<Pipe> Take();
  void Return(Pipe pipe, bool is_empty);

 private:
  std::vector<Pipe> spare_;
  size_t taken_ = 0;
};

class BytePump {
 public:
  enum class State {
    kNeedsInput,
    kNeedsRoom,
    kPaused,      // By Pause.
    kEnded,       // The source has ended, and the sink has got all and is shut down.
    kSinkFailed,  // The sink takes no more.
    kFailed,      // The source has failed, or the inspector has rejected its input.
  };
  // Gets the input, and appends to `out` what is to be sent. Returns false to end the connection.
  using Inspector = std::function<bool(absl::string_view input, std::string* out)>;

  explicit BytePump(PipePool* pipes) : pipes_(pipes) {}
  BytePump(const BytePump&) = delete;
  BytePump& operator=(const BytePump&) = delete;
  ~BytePump();

  // While this is set, bytes pass through it; otherwise they pass by splice(2) if a pipe is free.
  void set_inspecting(bool inspecting) { inspecting_ = inspecting; }
  // A paused pump still sends what it has.
  void set_paused(bool paused) { paused_ = paused; }
  // What is to be sent first.
  std::string* pending() { return &pending_; }

  // Moves a bounded amount. The last three states are final.
  State Run(int source, int sink, const Inspector& inspector);
  State state() const { return state_; }

 private:
  // These return nothing after progress.
  std::optional<State> Send(int sink);
  std::optional<State> Receive(int source, int sink, const Inspector& inspector);

  PipePool* const pipes_;
  State state_ = State::kNeedsInput;
  bool inspecting_ = false;
  bool paused_ = false;
  std::string pending_;
  std::optional<PipePool::Pipe> pipe_;
  size_t piped_ = 0;
};

}  // namespace skiff::network
