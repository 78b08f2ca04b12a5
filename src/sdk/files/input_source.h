// The caller's side of an input: its bytes, file, directory or stream; and storing it as a blob.
//
// Threads: one at a time; the calls block.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "blobs/archive.h"
#include "sdk/files/progress.h"
#include "skiff/files.h"

namespace skiff::sdk {

class InputSource {
 public:
  // `content` outlives the source.
  explicit InputSource(absl::string_view content) : given_(content), size_(std::ssize(content)) {}
  // `input` is of the kind kBytes, kPath or kStream, and outlives the source. A directory is
  // checked and measured; no content is read.
  static absl::StatusOr<InputSource> Open(const Input& input);

  bool is_tree() const { return form_ == Form::kTree; }
  // Of a tree, that of its archive. blobs::kUnknownSize for a stream that has not ended.
  int64_t size() const { return size_; }
  bool IsAtMost(int64_t bytes) const { return size_ != blobs::kUnknownSize && size_ <= bytes; }

  // Reads a stream into memory until it ends or more than `bytes` are there.
  absl::Status Buffer(int64_t bytes);
  // A stream of unknown size can be written only once.
  absl::Status WriteTo(const blobs::ByteSink& sink) const;
  absl::StatusOr<std::string> ReadAll() const;

 private:
  enum class Form { kGiven, kFile, kTree, kStream };

  InputSource(Form form, std::string path, ReadCallback read, int64_t size)
      : form_(form), path_(std::move(path)), read_(std::move(read)), size_(size) {}

  Form form_ = Form::kGiven;
  absl::string_view given_;
  std::string path_;
  ReadCallback read_;  // Empty once the stream has ended.
  std::string buffered_;
  int64_t size_ = 0;
};

// Stores what `produce` writes. Unless `size` is unknown, it begins again if the server has lost
// the upload.
absl::StatusOr<blobs::LeasedBlob> StoreBlob(
    blobs::BlobStore* store, const std::string& name_space, int64_t size,
    absl::FunctionRef<absl::Status(const blobs::ByteSink&)> produce, ProgressReporter* progress);

}  // namespace skiff::sdk
