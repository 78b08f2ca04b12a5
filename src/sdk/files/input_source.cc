#include "sdk/files/input_source.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "blobs/tree_packer.h"

namespace skiff::sdk {
namespace {

constexpr size_t kSourceBufferBytes = 256 << 10;
constexpr int kUploadAttempts = 3;

// Opens the file at the first read, because opening a FIFO waits for its writer.
ReadCallback ReaderOfPath(const std::string& path) {
  return [path, fd = std::make_shared<UniqueFd>()](char* buffer,
                                                   size_t size) -> absl::StatusOr<size_t> {
    if (!fd->valid()) fd->Reset(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    const ssize_t count = fd->valid() ? TEMP_FAILURE_RETRY(read(fd->get(), buffer, size)) : -1;
    if (count < 0) return ErrnoStatus(errno, path);
    return static_cast<size_t>(count);
  };
}

// Returns whether the stream has ended. It stops early once `sink` has got more than `most` bytes.
absl::StatusOr<bool> PumpStream(const ReadCallback& read, int64_t most,
                                const blobs::ByteSink& sink) {
  const auto buffer = std::make_unique_for_overwrite<char[]>(kSourceBufferBytes);
  while (most >= 0) {
    SKIFF_ASSIGN_OR_RETURN(const size_t count, read(buffer.get(), kSourceBufferBytes));
    if (count == 0) return true;
    if (count > kSourceBufferBytes) {
      return absl::InvalidArgumentError("the stream's callback returned more bytes than fit");
    }
    SKIFF_RETURN_IF_ERROR(sink({buffer.get(), count}));
    most -= static_cast<int64_t>(count);
  }
  return false;
}

blobs::ByteSink AppendTo(std::string* out) {
  return [out](absl::string_view data) {
    out->append(data.data(), data.size());
    return absl::OkStatus();
  };
}

}  // namespace

absl::StatusOr<InputSource> InputSource::Open(const Input& input) {
  if (input.kind == Input::Kind::kBytes) return InputSource(input.text);
  if (input.kind == Input::Kind::kStream && input.read != nullptr) {
    return InputSource(Form::kStream, "", input.read, blobs::kUnknownSize);
  }
  if (input.kind != Input::Kind::kPath) {
    return absl::InvalidArgumentError("it must be bytes, a path or a stream");
  }
  const std::string& path = input.text;
  if (path.find('\0') != std::string::npos) {
    return absl::InvalidArgumentError("its path has a zero byte");
  }
  struct stat info {};
  if (stat(path.c_str(), &info) != 0) return ErrnoStatus(errno, path);
  if (S_ISREG(info.st_mode)) return InputSource(Form::kFile, path, nullptr, info.st_size);
  if (!S_ISDIR(info.st_mode)) {
    return InputSource(Form::kStream, "", ReaderOfPath(path), blobs::kUnknownSize);
  }
  blobs::ArchiveWriter counter(nullptr);
  SKIFF_RETURN_IF_ERROR(blobs::PackTree(path, &counter));
  return InputSource(Form::kTree, path, nullptr, counter.bytes());
}

absl::Status InputSource::Buffer(int64_t bytes) {
  if (read_ == nullptr) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const bool ended,
                         PumpStream(read_, bytes - std::ssize(buffered_), AppendTo(&buffered_)));
  if (!ended) return absl::OkStatus();
  read_ = nullptr;
  size_ = std::ssize(buffered_);
  return absl::OkStatus();
}

absl::Status InputSource::WriteTo(const blobs::ByteSink& sink) const {
  if (form_ == Form::kTree) {
    blobs::ArchiveWriter writer(sink);
    return blobs::PackTree(path_, &writer);
  }
  if (form_ == Form::kFile) return PumpStream(ReaderOfPath(path_), INT64_MAX, sink).status();
  const absl::string_view in_memory = form_ == Form::kGiven ? given_ : buffered_;
  for (size_t at = 0; at < in_memory.size(); at += kSourceBufferBytes) {
    SKIFF_RETURN_IF_ERROR(sink(in_memory.substr(at, kSourceBufferBytes)));
  }
  return read_ == nullptr ? absl::OkStatus() : PumpStream(read_, INT64_MAX, sink).status();
}

absl::StatusOr<std::string> InputSource::ReadAll() const {
  std::string content;
  SKIFF_RETURN_IF_ERROR(WriteTo(AppendTo(&content)));
  return content;
}

absl::StatusOr<blobs::LeasedBlob> StoreBlob(
    blobs::BlobStore* store, const std::string& name_space, int64_t size,
    absl::FunctionRef<absl::Status(const blobs::ByteSink&)> produce, ProgressReporter* progress) {
  const int64_t start = progress->bytes();
  bool server_aborted = false;  // A callback of the caller may return that code too.
  const auto from_server = [&](const absl::Status& status) {
    server_aborted = absl::IsAborted(status) && progress->Tick().ok();
    return status;
  };
  const auto attempt = [&]() -> absl::StatusOr<blobs::LeasedBlob> {
    server_aborted = false;
    SKIFF_RETURN_IF_ERROR(progress->MoveTo(start));
    SKIFF_ASSIGN_OR_RETURN(
        const std::unique_ptr<blobs::BlobWriter> writer,
        store->Create(name_space, size, [progress] { return progress->Tick(); }));
    SKIFF_RETURN_IF_ERROR(produce([&](absl::string_view data) {
      SKIFF_RETURN_IF_ERROR(from_server(writer->Write(data)));
      return progress->MoveTo(progress->bytes() + std::ssize(data));
    }));
    absl::StatusOr<blobs::LeasedBlob> finished = writer->Finish();
    SKIFF_RETURN_IF_ERROR(from_server(finished.status()));
    return finished;
  };
  absl::StatusOr<blobs::LeasedBlob> blob = attempt();
  for (int count = 1; count < kUploadAttempts; ++count) {
    if (!absl::IsAborted(blob.status()) || size == blobs::kUnknownSize) break;
    blob = attempt();
  }
  // To a caller, kAborted would mean a conflict between two writes.
  if (server_aborted) return absl::UnavailableError(blob.status().message());
  return blob;
}

}  // namespace skiff::sdk
