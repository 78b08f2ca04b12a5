// Lets a thread of this process stand in for the process behind a ProcessStream: it reads the
// stream's stdin and writes its stdout by blocking calls.
//
// Threads: one at a time.
#pragma once

#include <atomic>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/unique_fd.h"
#include "runtime/linux/descriptor_stream.h"

namespace skiff::runtime {

class CallChannel {
 public:
  // Calls fail with kUnavailable once `*keep_going` is false.
  explicit CallChannel(const std::atomic<bool>* keep_going) : keep_going_(keep_going) {}

  // Returns the other ends, for DescriptorStreams::Open.
  absl::StatusOr<StreamEnds> Connect();

  // As a ByteSource.
  absl::StatusOr<absl::string_view> Read();
  // An error means that the client has left.
  absl::Status Write(absl::string_view bytes);
  // Ends the stream with `result`, as base/container_call.h describes.
  void Finish(const absl::Status& result);

 private:
  absl::Status Await(const UniqueFd& socket, short event) const;

  const std::atomic<bool>* const keep_going_;
  UniqueFd input_;
  UniqueFd output_;
  UniqueFd error_;
  UniqueFd keeper_;
  std::string buffer_;
};

}  // namespace skiff::runtime
