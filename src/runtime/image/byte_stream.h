// The stages through which a layer's bytes flow: files, queues between threads, decompression.
//
// Threads: a ByteSource belongs to one thread; a ByteQueue joins one writer and one reader.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/mutex.h"

namespace skiff::runtime {

// Returns the next bytes, which stay valid until the next call. Empty: the end. May block.
using ByteSource = std::function<absl::StatusOr<absl::string_view>()>;

// Reads `fd` from its position; it may be a pipe. The caller keeps the descriptor open.
ByteSource ReadFrom(int fd);

absl::Status WriteAllTo(int fd, absl::string_view bytes);

// Hands the decompressed content of `source` to `sink`, and stops at the first error of either.
// The format is detected: gzip (by ISA-L), zstd, xz, bzip2, or none. kInvalidArgument: the
// compressed data is corrupt or truncated.
absl::Status Decompress(const ByteSource& source,
                        absl::FunctionRef<absl::Status(absl::string_view)> sink);

// A bounded queue of bytes.
class ByteQueue {
 public:
  // Blocks while the queue is full. Returns false, and drops the bytes, after Abandon().
  bool Write(absl::string_view bytes);
  // Ends the stream. The reader gets `status` after the queued bytes, if it is an error.
  void Close(absl::Status status);

  // Blocks until there are bytes or the stream has ended. The queue outlives the source.
  ByteSource AsSource();
  // The reader will read no more.
  void Abandon();

 private:
  absl::StatusOr<absl::string_view> Read();

  std::string current_;  // The reader's.
  Mutex mutex_;
  CondVar changed_;
  std::deque<std::string> chunks_ ABSL_GUARDED_BY(mutex_);
  size_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<absl::Status> end_ ABSL_GUARDED_BY(mutex_);
  bool abandoned_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace skiff::runtime
