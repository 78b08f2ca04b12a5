// Compresses a stream with gzip, by ISA-L.
//
// Threads: one at a time.
#pragma once

#include <isa-l/igzip_lib.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "base/status.h"

namespace skiff::runtime {

class GzipWriter {
 public:
  GzipWriter() {
    isal_deflate_init(stream_.get());
    stream_->gzip_flag = IGZIP_GZIP;
    stream_->level = 1;
    stream_->level_buf = scratch_.data();
    stream_->level_buf_size = static_cast<uint32_t>(scratch_.size());
  }

  // Returns the compressed bytes that are ready. An empty `piece` ends the stream.
  std::string Compress(absl::string_view piece) {
    stream_->next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(piece.data()));
    stream_->avail_in = static_cast<uint32_t>(piece.size());
    stream_->end_of_stream = piece.empty() ? 1 : 0;
    std::string out;
    do {
      stream_->next_out = buffer_.data();
      stream_->avail_out = static_cast<uint32_t>(buffer_.size());
      SKIFF_CHECK(isal_deflate(stream_.get()) == COMP_OK);
      out.append(reinterpret_cast<char*>(buffer_.data()), buffer_.size() - stream_->avail_out);
    } while (piece.empty() ? stream_->internal_state.state != ZSTATE_END : stream_->avail_in > 0);
    return out;
  }

 private:
  const std::unique_ptr<isal_zstream> stream_ = std::make_unique<isal_zstream>();
  std::vector<uint8_t> scratch_ = std::vector<uint8_t>(ISAL_DEF_LVL1_DEFAULT);
  std::vector<uint8_t> buffer_ = std::vector<uint8_t>(256 << 10);
};

}  // namespace skiff::runtime
