#include "runtime/image/byte_stream.h"

#include <archive.h>
#include <isa-l/igzip_lib.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/write_fully.h"

namespace skiff::runtime {
namespace {

constexpr size_t kChunkBytes = 256 << 10;
constexpr size_t kMaxQueuedBytes = 2 << 20;

using ByteSink = absl::FunctionRef<absl::Status(absl::string_view)>;

// RFC 1952. A file may hold several members, as eStargz layers do.
absl::Status InflateGzip(const ByteSource& source, ByteSink sink) {
  const auto state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  state->crc_flag = ISAL_GZIP;
  std::vector<uint8_t> output(kChunkBytes);
  bool output_was_full = false;
  while (true) {
    const bool member_ended = state->block_state == ISAL_BLOCK_FINISH;
    if (state->avail_in == 0 && (member_ended || !output_was_full)) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view input, source());
      if (input.empty()) {
        return member_ended ? absl::OkStatus()
                            : absl::InvalidArgumentError("the gzip data is truncated");
      }
      state->next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(input.data()));
      state->avail_in = static_cast<uint32_t>(input.size());
    }
    if (member_ended) {
      for (; state->avail_in > 0 && *state->next_in == 0; --state->avail_in) ++state->next_in;
      if (state->avail_in == 0) continue;  // Zeros may pad the file.
      isal_inflate_reset(state.get());
      state->crc_flag = ISAL_GZIP;
    }
    state->next_out = output.data();
    state->avail_out = kChunkBytes;
    if (isal_inflate(state.get()) != ISAL_DECOMP_OK) {
      return absl::InvalidArgumentError("the gzip data is corrupt");
    }
    output_was_full = state->avail_out == 0;
    SKIFF_RETURN_IF_ERROR(
        sink({reinterpret_cast<const char*>(output.data()), kChunkBytes - state->avail_out}));
  }
}

absl::Status DecompressByLibarchive(const ByteSource& source, ByteSink sink) {
  struct Input {
    const ByteSource& source;
    absl::Status status;
  } input{source, absl::OkStatus()};
  const auto read = [](archive*, void* data, const void** out) -> la_ssize_t {
    auto* const from = static_cast<Input*>(data);
    const auto bytes = from->source();
    from->status.Update(bytes.status());
    if (!bytes.ok()) return -1;
    *out = bytes->data();
    return static_cast<la_ssize_t>(bytes->size());
  };
  const std::unique_ptr<archive, decltype(&archive_read_free)> reader(archive_read_new(),
                                                                      &archive_read_free);
  archive_read_support_filter_zstd(reader.get());
  archive_read_support_filter_xz(reader.get());
  archive_read_support_filter_bzip2(reader.get());
  archive_read_support_format_raw(reader.get());
  archive_read_support_format_empty(reader.get());
  archive_entry* entry = nullptr;
  int result = archive_read_open2(reader.get(), &input, nullptr, read, nullptr, nullptr);
  if (result == ARCHIVE_OK) result = archive_read_next_header(reader.get(), &entry);
  while (result == ARCHIVE_OK) {
    const void* block = nullptr;
    size_t size = 0;
    la_int64_t offset = 0;
    result = archive_read_data_block(reader.get(), &block, &size, &offset);
    if (result == ARCHIVE_OK) SKIFF_RETURN_IF_ERROR(sink({static_cast<const char*>(block), size}));
  }
  if (result == ARCHIVE_EOF || !input.status.ok()) return input.status;
  const char* const why = archive_error_string(reader.get());
  return absl::InvalidArgumentError(
      absl::StrCat("the compressed data is corrupt: ", why != nullptr ? why : "it ends early"));
}

}  // namespace

ByteSource ReadFrom(int fd) {
  return
      [fd, buffer = std::string(kChunkBytes, '\0')]() mutable -> absl::StatusOr<absl::string_view> {
        while (true) {
          const ssize_t n = read(fd, buffer.data(), buffer.size());
          if (n >= 0) return absl::string_view(buffer.data(), static_cast<size_t>(n));
          if (errno != EINTR) return ErrnoStatus(errno, "read");
        }
      };
}

absl::Status WriteAllTo(int fd, absl::string_view bytes) {
  return WriteFully(fd, bytes) ? absl::OkStatus() : ErrnoStatus(errno, "write");
}

absl::Status Decompress(const ByteSource& source, ByteSink sink) {
  std::string head;
  bool ended = false;
  while (head.size() < 1024 && !ended) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view bytes, source());
    head.append(bytes.data(), bytes.size());
    ended = bytes.empty();
  }
  bool replayed = false;
  const ByteSource whole = [&]() -> absl::StatusOr<absl::string_view> {
    if (!std::exchange(replayed, true)) return absl::string_view(head);
    return ended ? absl::string_view() : source();
  };
  return absl::StartsWith(head, "\x1f\x8b\x08") ? InflateGzip(whole, sink)
                                                : DecompressByLibarchive(whole, sink);
}

bool ByteQueue::Write(absl::string_view bytes) {
  std::string chunk(bytes);
  const MutexLock lock(&mutex_);
  changed_.Await(&mutex_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return abandoned_ || queued_bytes_ < kMaxQueuedBytes;
  });
  if (abandoned_ || chunk.empty()) return !abandoned_;
  queued_bytes_ += chunk.size();
  chunks_.push_back(std::move(chunk));
  changed_.NotifyAll();
  return true;
}

void ByteQueue::Close(absl::Status status) {
  const MutexLock lock(&mutex_);
  end_ = std::move(status);
  changed_.NotifyAll();
}

ByteSource ByteQueue::AsSource() {
  return [this] { return Read(); };
}

void ByteQueue::Abandon() {
  const MutexLock lock(&mutex_);
  abandoned_ = true;
  changed_.NotifyAll();
}

absl::StatusOr<absl::string_view> ByteQueue::Read() {
  const MutexLock lock(&mutex_);
  changed_.Await(&mutex_, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    return !chunks_.empty() || end_.has_value();
  });
  if (chunks_.empty()) {
    SKIFF_RETURN_IF_ERROR(end_.value_or(absl::OkStatus()));
    return absl::string_view();
  }
  current_ = std::move(chunks_.front());
  chunks_.pop_front();
  queued_bytes_ -= current_.size();
  // Waking the writer for every chunk would cost a context switch each.
  if (queued_bytes_ <= kMaxQueuedBytes / 2) changed_.NotifyAll();
  return absl::string_view(current_);
}

}  // namespace skiff::runtime
