#include "blobs/stored_log.h"

#include "absl/strings/str_cat.h"

namespace skiff::blobs {
namespace {

constexpr size_t kFrameHeaderBytes = 5;
constexpr size_t kLogBufferBytes = 128 << 10;

}  // namespace

absl::Status LogEncoder::Add(LogFrame kind, absl::string_view bytes) {
  if (bytes.empty()) return absl::OkStatus();
  if (buffer_.empty() || buffer_[frame_at_] != static_cast<char>(kind)) {
    frame_at_ = buffer_.size();
    buffer_.append(kFrameHeaderBytes, static_cast<char>(kind));
  }
  absl::StrAppend(&buffer_, bytes);
  const size_t length = buffer_.size() - frame_at_ - kFrameHeaderBytes;
  for (size_t i = 1; i < kFrameHeaderBytes; ++i) {
    buffer_[frame_at_ + i] = static_cast<char>(length >> 8 * (kFrameHeaderBytes - 1 - i));
  }
  return buffer_.size() < kLogBufferBytes ? absl::OkStatus() : Flush();
}

absl::Status LogEncoder::Flush() { return sink_(std::exchange(buffer_, "")); }

absl::StatusOr<DecodedLog> DecodeLog(absl::string_view frames) {
  const auto damaged = [] { return absl::DataLossError("the stored log is damaged"); };
  DecodedLog log;
  while (!frames.empty()) {
    if (frames.size() < kFrameHeaderBytes) return damaged();
    const auto kind = static_cast<LogFrame>(frames[0]);
    size_t length = 0;
    for (size_t i = 1; i < kFrameHeaderBytes; ++i) {
      length = length << 8 | static_cast<unsigned char>(frames[i]);
    }
    const absl::string_view bytes = frames.substr(kFrameHeaderBytes, length);
    if (bytes.size() != length) return damaged();
    frames.remove_prefix(kFrameHeaderBytes + length);
    if (kind == LogFrame::kLosses) {
      absl::StrAppend(&log.losses, bytes);
    } else if (kind == LogFrame::kStdout || kind == LogFrame::kStderr) {
      absl::StrAppend(&log.output, bytes);
      absl::StrAppend(kind == LogFrame::kStdout ? &log.out : &log.err, bytes);
    } else {
      return damaged();
    }
  }
  return log;
}

}  // namespace skiff::blobs
