#include "images/stream_reader.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"

namespace skiff::images {
namespace {

constexpr size_t kMostUnreadBytes = 2 << 20;
constexpr absl::Duration kReadCancellationInterval = absl::Milliseconds(50);

}  // namespace

void StreamReader::Feed::Attach(std::function<void(bool)> pause) {
  if (!detached_) pause_ = std::move(pause);
}

void StreamReader::Feed::Push(std::string data) {
  {
    const MutexLock lock(&mutex_);
    if (detached_ || data.empty()) return;
    queued_bytes_ += data.size();
    pieces_.push_back(std::move(data));
    changed_.NotifyAll();
    if (queued_bytes_ < kMostUnreadBytes || std::exchange(paused_, true)) return;
  }
  if (pause_) pause_(true);
}

void StreamReader::Feed::End(absl::Status status) {
  const MutexLock lock(&mutex_);
  if (!end_) end_ = std::move(status);
  changed_.NotifyAll();
}

StreamReader::~StreamReader() {
  loop_->Post([feed = feed_] {
    feed->detached_ = true;
    feed->pause_ = nullptr;
  });
}

absl::Status StreamReader::Refill() {
  Feed& feed = *feed_;
  const MutexLock lock(&feed.mutex_);
  const auto ready = [&feed]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return !feed.pieces_.empty() || feed.end_.has_value();
  };
  do {
    if (cancellation_->cancelled()) return absl::CancelledError("it was cancelled");
  } while (!feed.changed_.AwaitFor(&feed.mutex_, kReadCancellationInterval, ready));
  if (feed.pieces_.empty()) return feed.end_.value_or(absl::OkStatus());
  current_ = std::move(feed.pieces_.front());
  unread_ = current_;
  feed.pieces_.pop_front();
  feed.queued_bytes_ -= current_.size();
  if (feed.queued_bytes_ < kMostUnreadBytes / 2 && std::exchange(feed.paused_, false)) {
    loop_->Post([resumed = feed_] {
      {
        const MutexLock again(&resumed->mutex_);
        if (resumed->paused_) return;  // The queue has filled again.
      }
      if (resumed->pause_) resumed->pause_(false);
    });
  }
  return absl::OkStatus();
}

absl::StatusOr<absl::string_view> StreamReader::Read(size_t most_bytes) {
  if (unread_.empty()) SKIFF_RETURN_IF_ERROR(Refill());
  const absl::string_view piece = unread_.substr(0, most_bytes);
  unread_.remove_prefix(piece.size());
  return piece;
}

absl::StatusOr<std::string> StreamReader::ReadLine(size_t most_bytes) {
  std::string line;
  while (line.size() <= most_bytes) {
    if (unread_.empty()) SKIFF_RETURN_IF_ERROR(Refill());
    if (unread_.empty()) return absl::InvalidArgumentError("the first line does not end");
    const absl::string_view piece = unread_.substr(0, unread_.find('\n'));
    absl::StrAppend(&line, piece);
    unread_.remove_prefix(piece.size());
    if (unread_.empty()) continue;
    unread_.remove_prefix(1);
    return line;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the first line is longer than ", most_bytes, " bytes"));
}

absl::StatusOr<std::string> StreamReader::ReadExactly(size_t bytes) {
  std::string out;
  while (out.size() < bytes) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, Read(bytes - out.size()));
    if (piece.empty()) return absl::InvalidArgumentError("the stream ends too early");
    absl::StrAppend(&out, piece);
  }
  return out;
}

}  // namespace skiff::images
