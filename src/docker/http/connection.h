// One client's socket: blocking reads of requests and their bodies, and blocking writes.
//
// Threads: one reader at a time; Write, Close and the callbacks' registration from any.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/mutex.h"
#include "base/unique_fd.h"
#include "http/client.h"
#include "http/parser.h"

namespace skiff::docker {

class Connection {
 public:
  explicit Connection(UniqueFd socket);
  ~Connection();

  int fd() const { return socket_.get(); }

  // Reads the next request up to its body. kCancelled: the client has closed the connection.
  // kInvalidArgument: the request is malformed.
  absl::StatusOr<http::Request> ReadHead();
  // These two return bytes that stay valid until the next read, and nothing at the end.
  absl::StatusOr<absl::string_view> ReadBody();
  absl::string_view ReadRaw();

  // Sends all pieces, with no other thread's bytes between them. kCancelled.
  absl::Status Write(std::initializer_list<absl::string_view> pieces);

  // Ends all reads and writes, cancels cancellation(), and runs the callbacks. Idempotent.
  void Close();
  http::Cancellation* cancellation() { return &cancellation_; }
  // As Exchange::OnClose. Returns the key for RemoveCallback.
  uint64_t AddCallback(std::function<void()> callback);
  void RemoveCallback(uint64_t key);

 private:
  // Appends to input_. Returns false at the end.
  bool Receive();
  // Gives input_ to the parser, and answers "Expect: 100-continue".
  http::RequestParser::State Parse();

  const UniqueFd socket_;
  http::RequestParser parser_;
  std::string input_;     // Received, and not yet parsed.
  std::string pending_;   // Of the body: parsed, and not yet returned.
  std::string returned_;  // What the last read returned.
  bool in_body_ = false;

  http::Cancellation cancellation_;
  Mutex write_mutex_;
  Mutex callback_mutex_;
  bool closed_ ABSL_GUARDED_BY(callback_mutex_) = false;
  uint64_t last_key_ ABSL_GUARDED_BY(callback_mutex_) = 0;
  std::map<uint64_t, std::function<void()>> callbacks_ ABSL_GUARDED_BY(callback_mutex_);
};

}  // namespace skiff::docker
