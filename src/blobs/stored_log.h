// The format in which a finished container's log is stored: frames of a kind (1 byte), a length
// (4 bytes, big-endian) and that many bytes, in the order in which the container wrote them.
//
// Threads: one at a time for each object.
#pragma once

#include <string>

#include "blobs/archive.h"

namespace skiff::blobs {

enum class LogFrame : char {
  kStdout = 'o',
  kStderr = 'e',
  kLosses = 'n',  // Lines that begin with "skiff: ", and say what the log lacks.
};

class LogEncoder {
 public:
  explicit LogEncoder(ByteSink sink) : sink_(std::move(sink)) {}

  absl::Status Add(LogFrame kind, absl::string_view bytes);
  absl::Status Flush();

 private:
  const ByteSink sink_;
  std::string buffer_;
  size_t frame_at_ = 0;  // Of the last frame in `buffer_`, which grows while its kind is added.
};

struct DecodedLog {
  std::string output;  // Both streams.
  std::string out;
  std::string err;
  std::string losses;
};

// kDataLoss.
absl::StatusOr<DecodedLog> DecodeLog(absl::string_view frames);

}  // namespace skiff::blobs
