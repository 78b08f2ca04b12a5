#include "http/gzip.h"

#include <isa-l.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace skiff::http {
namespace {

constexpr size_t kLeastBytes = 128 << 10;
constexpr size_t kTurnBytes = 1 << 20;  // Of input; about two milliseconds.
constexpr size_t kOutputBytes = 64 << 10;

class Compression : public std::enable_shared_from_this<Compression> {
 public:
  Compression(Executor* executor, Response response, std::function<void(Response)> done)
      : executor_(executor), response_(std::move(response)), done_(std::move(done)) {
    isal_deflate_init(&stream_);
    stream_.gzip_flag = IGZIP_GZIP;
    stream_.level = 1;
    stream_.level_buf = memory_.data();
    stream_.level_buf_size = static_cast<uint32_t>(memory_.size());
  }

  void Turn() {
    size_t taken = 0;
    while (taken < kTurnBytes && next_ < response_.body.size()) taken += TakeSome();
    if (next_ < response_.body.size()) {
      executor_->Post([self = shared_from_this()] { self->Turn(); });
      return;
    }
    stream_.end_of_stream = 1;
    Deflate();
    response_.body = {std::make_shared<const std::string>(std::move(output_))};
    response_.headers.emplace_back("Content-Encoding", "gzip");
    response_.headers.emplace_back("Vary", "Accept-Encoding");
    done_(std::move(response_));
  }

 private:
  // Compresses what is left of the next piece of the body, but no more than a turn's share of it.
  size_t TakeSome() {
    const absl::string_view piece = *response_.body[next_];
    const size_t size = std::min(piece.size() - offset_, kTurnBytes);
    // The stream reads its input only.
    stream_.next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(piece.data() + offset_));
    stream_.avail_in = static_cast<uint32_t>(size);
    Deflate();
    offset_ += size;
    if (offset_ == piece.size()) {
      ++next_;
      offset_ = 0;
    }
    return size;
  }

  // All the input that the stream has been given; the last time also what it still holds back.
  void Deflate() {
    do {
      const size_t before = output_.size();
      output_.resize(before + kOutputBytes);
      stream_.next_out = reinterpret_cast<uint8_t*>(output_.data() + before);
      stream_.avail_out = kOutputBytes;
      isal_deflate(&stream_);
      output_.resize(output_.size() - stream_.avail_out);
    } while (stream_.avail_out == 0);
  }

  Executor* const executor_;
  Response response_;
  const std::function<void(Response)> done_;
  std::vector<uint8_t> memory_ = std::vector<uint8_t>(ISAL_DEF_LVL1_DEFAULT);
  isal_zstream stream_;
  size_t next_ = 0;    // Piece of the body,
  size_t offset_ = 0;  // and how much of it is done.
  std::string output_;
};

}  // namespace

bool WantsGzip(const Request& request, const Response& response) {
  if (request.method != "GET" || response.status != 200) return false;
  if (response.body_bytes() < kLeastBytes) return false;
  return request.HeaderHas("accept-encoding", "gzip");
}

void Gzip(Executor* executor, Response response, std::function<void(Response)> done) {
  std::make_shared<Compression>(executor, std::move(response), std::move(done))->Turn();
}

}  // namespace skiff::http
