// Counts the bytes of one call's transfers, and reports them to its ProgressCallback.
//
// Threads: one at a time.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/clock.h"
#include "skiff/files.h"

namespace skiff::sdk {

class ProgressReporter {
 public:
  // `callback` may be empty, and outlives the reporter.
  explicit ProgressReporter(const ProgressCallback& callback) : callback_(callback) {}

  // A negative size makes the total unknown.
  void Expect(int64_t bytes) { total_ = bytes < 0 || total_ < 0 ? -1 : total_ + bytes; }
  int64_t bytes() const { return bytes_; }

  // These return the callback's error, and go on returning it.
  absl::Status MoveTo(int64_t bytes) {
    bytes_ = bytes;
    return Tick();
  }
  absl::Status Tick() {
    if (callback_ == nullptr || !error_.ok()) return error_;
    const absl::Duration now = SystemClock().Monotonic();
    if (now - reported_at_ < absl::Milliseconds(100)) return error_;
    reported_at_ = now;
    // Equal numbers mean the end.
    return error_ = callback_({bytes_, total_ < 0 ? total_ : std::max(total_, bytes_ + 1)});
  }
  absl::Status Finish() {
    if (callback_ == nullptr || !error_.ok()) return error_;
    return error_ = callback_({bytes_, bytes_});
  }

 private:
  const ProgressCallback& callback_;
  int64_t bytes_ = 0;
  int64_t total_ = 0;
  absl::Duration reported_at_ = SystemClock().Monotonic();
  absl::Status error_;
};

}  // namespace skiff::sdk
