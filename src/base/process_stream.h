// The standard streams of a process that runs elsewhere: what exec and attach hold of a
// container's, and port-forward of a connection into a pod (its output is what the port sends, its
// input what the port is sent). Runtimes make them, nodes hand them on, the API server puts them on
// the wire.
//
//   stream->Write("ls\n");  …  sink.on_output(Output::kStdout, "bin\n")  …  sink.on_end(0)
//
// Both ways have flow control, so that a fast side never fills the memory for a slow one.
//
// Threads: calls from the thread of the executor that was named when it was opened; the sink is
// called there too, never from within a call.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/unique_fd.h"

namespace skiff {

enum class Output { kStdout, kStderr };

struct ProcessSink {
  // Some bytes, never none. With a terminal everything is stdout.
  std::function<void(Output from, std::string data)> on_output;
  // No more output comes, though input is still taken: a port that closed its half. Not called for
  // processes, whose end is on_end. May be empty.
  std::function<void()> on_output_end;
  // Write takes more again, after it said false. May be empty.
  std::function<void()> on_drained;
  // The last call, after all output. The process's exit code (128 + signal when a signal ended it;
  // 0 for a connection that both sides closed, and for a detached attach), or why nobody knows:
  // kUnavailable, the node or the runtime went away.
  std::function<void(absl::StatusOr<int> exit_code)> on_end;
};

// Destroying it hangs up: the command and what it started get SIGHUP, and who does not heed it
// finds stdin at its end and nobody reading; a container that was attached to goes on. On the
// executor nothing is called after that.
class ProcessStream {
 public:
  virtual ~ProcessStream() = default;
  // For stdin. False: what waits is enough; it was taken, but the next should wait for on_drained.
  // Nothing happens if stdin was not asked for or is closed.
  virtual bool Write(std::string data) = 0;
  // stdin ends after what was written. A terminal's does not: there an end is a character (^D).
  virtual void CloseInput() = 0;
  // While paused no output is read, and the process comes to wait for its reader.
  virtual void PauseOutput(bool paused) = 0;
  // Of the terminal, in characters. Nothing happens without one.
  virtual void Resize(uint16_t columns, uint16_t rows) = 0;
};

// What of a process is wanted.
struct ProcessRequest {
  std::vector<std::string> command;  // Empty: the container's own first process (attach).
  bool stdin = false;
  bool stdout = true;
  bool stderr = true;  // Not with a terminal, which has one output.
  bool tty = false;
  bool ends_with_input = false;  // Of an attach: once its input has ended, it is over.
  // Of a sandbox session: a runtime in this process takes this socket and serves the session on it,
  // so that no byte passes through the stream. A node in another process leaves it alone.
  std::shared_ptr<UniqueFd> session_socket = nullptr;
};

// Gets the stream, or why there is none, before anything of its sink is called.
using ProcessStarted = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<ProcessStream>>) &&>;

}  // namespace skiff
