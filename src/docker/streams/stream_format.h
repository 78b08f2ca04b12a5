// The formats of the Engine API's streams: frames, log lines and detach keys.
//
// Threads: pure functions and plain values.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/process_stream.h"

namespace skiff::docker {

// Appends `data` as it is if `raw`, and otherwise after a header with its stream and length.
void AppendFrame(bool raw, Output from, absl::string_view data, std::string* out);

// Turns the records of a log in CRI format into frames, one for each record.
class LogFormatter {
 public:
  struct Options {
    bool raw = false;
    bool timestamps = false;
    bool details = false;  // A line has no attributes, but clients expect the space after them.
    absl::Time until = absl::InfiniteFuture();
  };
  explicit LogFormatter(Options options) : options_(options) {}

  // `records` may begin and end anywhere.
  std::string Format(absl::string_view records);
  // Whether a record was later than `until`.
  bool done() const { return done_; }

 private:
  void FormatRecord(absl::string_view record, std::string* out);

  const Options options_;
  std::string pending_;
  bool in_line_[2] = {false, false};  // For stdout and stderr: the last record had no newline.
  bool done_ = false;
};

// Finds the key sequence with which a user leaves a terminal.
class DetachKeys {
 public:
  // `text` is like "ctrl-a,x"; "" is "ctrl-p,ctrl-q". kInvalidArgument.
  static absl::StatusOr<DetachKeys> Parse(absl::string_view text);

  // Returns the input for the process. It holds back what may be the start of the sequence.
  std::string Filter(absl::string_view input);
  bool detached() const { return matched_ == keys_.size(); }

 private:
  DetachKeys() = default;

  std::string keys_;
  size_t matched_ = 0;
};

}  // namespace skiff::docker
