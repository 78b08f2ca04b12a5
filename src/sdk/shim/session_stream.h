// The client's side of one sandbox session (runtime/linux/head/session_protocol.h): frames on a
// stream socket. Whatever arrives is treated as untrusted.
//
// Threads: one at a time.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/unique_fd.h"
#include "runtime/linux/head/session_protocol.h"

namespace skiff::sdk {

// Write and read the kFrameHeaderBytes that begin a frame.
std::string FrameHeader(char type, size_t size);
size_t FramePayloadSize(const char* header);

// Returns an error for `error_number` whose Kubernetes reason is the number's name, such as
// "ENOENT". The bindings make their language's file errors from it.
absl::Status SandboxErrno(int error_number, const std::string& message);

// Returns kAborted with that Kubernetes reason.
absl::Status AbortedBecause(const std::string& reason, const std::string& message);
absl::Status SandboxPaused();
// Returns the Kubernetes reason of an error of this file.
std::string ReasonOfSandboxError(const absl::Status& status);
// Explains the error with which an older shim rejects a request. Other errors stay as they are.
absl::Status BlameOldShim(absl::Status status, absl::string_view action);

// The error of a session that ended early or sent nonsense. It is kUnavailable.
absl::Status SessionBroken(absl::string_view why);
bool IsSessionBroken(const absl::Status& status);

// Returns a connected pair of stream sockets with large buffers.
absl::Status MakeSessionSockets(UniqueFd* one, UniqueFd* other);

// Parses numbers that spaces separate. It is an error if there are fewer than `count`.
absl::StatusOr<std::vector<int64_t>> ParseSessionNumbers(absl::string_view text, size_t count);

class SessionRequest {
 public:
  explicit SessionRequest(absl::string_view op) { Add("op", op); }
  SessionRequest& Add(absl::string_view key, const absl::AlphaNum& value);
  // kInvalidArgument: a name is empty or has "=".
  absl::Status AddEnvironment(const std::map<std::string, std::string>& env);

  // kInvalidArgument: a value has a zero byte, or the request is too long.
  absl::Status Check() const;
  const std::string& bytes() const { return bytes_; }

 private:
  std::string bytes_;
  std::string key_with_zero_;
};

struct SessionFrame {
  char type = 0;
  std::string payload;
};

class SessionStream {
 public:
  // How long a peer may be silent when it owes a response.
  static constexpr absl::Duration kStallLimit = absl::Minutes(2);

  explicit SessionStream(UniqueFd socket) : socket_(std::move(socket)) {}

  int fd() const { return socket_.get(); }
  UniqueFd Release() { return std::move(socket_); }

  absl::Status Send(char type, absl::string_view payload = "");
  absl::Status Send(const SessionRequest& request);
  // Sends the header of a frame, whose payload the caller then writes to fd().
  absl::Status SendHeader(char type, size_t size);
  absl::Status AwaitWritable() const;

  // Reads exactly one frame. kFrameFailure becomes its error. The payload of kFrameData is left to
  // ReadPayload, and `data_size` gets its size; it is an error if that is null.
  absl::StatusOr<SessionFrame> Receive(size_t* data_size = nullptr);
  absl::Status ReadPayload(char* bytes, size_t size);
  // Receives kFrameOk, and returns its payload.
  absl::StatusOr<std::string> ReceiveOk();
  // Receives a frame of any type if all of it has arrived; else its type is 0. It is not to be
  // mixed with the calls above afterwards.
  absl::StatusOr<SessionFrame> ReceiveNow();

 private:
  absl::Status SendBytes(absl::string_view bytes);
  absl::Status AwaitReady(int event) const;

  UniqueFd socket_;
  std::string partial_;  // Of ReceiveNow.
};

// The way to one sandbox's shim, for objects that may outlive the sandbox's handle. Any thread may
// call both functions, which block.
struct ShimAccess {
  std::function<absl::StatusOr<SessionStream>()> open;
  // Returns what the caller is to see for an error of a session, such as why the sandbox has ended.
  std::function<absl::Status(absl::Status)> explain;
};

}  // namespace skiff::sdk
