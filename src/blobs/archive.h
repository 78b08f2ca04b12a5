// The format in which trees and Jobs' outputs are stored. It has no times or owners, so equal trees
// have equal digests, and a checksum for each entry, so one file can be read without the others.
//
// After the line "skiff-archive-1" come entries. Numbers are little-endian.
//
//   type (1)  mode (2)  name length (2)  size (8)  name  [text]  CRC-32 (4)  [content  CRC-32 (4)]
//
// A link or an error has `size` bytes of text, and a file that many of content. A directory is
// followed by its children and an entry of type kEnd; another one ends the archive. A name at the
// top level is a path, such as "out/model" or "."; any other name is a single component.
// runtime/linux/head/input_tree.c also reads this format.
//
// Threads: one at a time for each object.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "blobs/blob_store.h"

namespace skiff::blobs {

inline constexpr int kMaxTreeDepth = 64;
inline constexpr int64_t kMaxTreeEntries = 1000000;

using ByteSink = std::function<absl::Status(absl::string_view)>;

enum class EntryType : char {
  kDirectory = 'd',
  kFile = 'f',
  kLink = 'l',
  kError = 'x',  // Stands for an output that could not be stored.
  kEnd = 'e',
};

struct ArchiveEntry {
  EntryType type = EntryType::kEnd;
  uint32_t mode = 0;
  std::string name;
  std::string path;  // With the names of its directories, except ".".
  int depth = 0;     // 0 at the top level. A directory's kEnd has the directory's.
  int64_t size = 0;  // Of a file.
  std::string text;  // The target of a link, or the error.
};

// Whether a link at that depth of a tree stays inside it, whatever the tree's other links are.
bool LinkStaysInside(absl::string_view target, int depth);

class ArchiveWriter {
 public:
  // Fills the buffer with some bytes, and returns their number.
  using Fill = absl::FunctionRef<absl::StatusOr<size_t>(char* buffer, size_t size)>;

  // Without a sink, the writer only counts, and reads no content.
  explicit ArchiveWriter(ByteSink sink);

  // For any type but kFile.
  absl::Status Add(EntryType type, absl::string_view name = "", uint32_t mode = 0,
                   absl::string_view text = "");
  // kAborted: `fill` returned 0 before `size` bytes.
  absl::Status AddFile(absl::string_view name, uint32_t mode, int64_t size, Fill fill);
  absl::Status AddFile(absl::string_view name, uint32_t mode, absl::string_view content);
  absl::Status Finish();

  bool only_counts() const { return sink_ == nullptr; }
  int64_t bytes() const { return bytes_; }

 private:
  absl::Status AddHeader(EntryType type, absl::string_view name, uint32_t mode, int64_t size,
                         absl::string_view text);
  absl::Status Append(absl::string_view bytes);
  absl::Status Flush();

  const ByteSink sink_;
  std::unique_ptr<char[]> buffer_;
  size_t used_ = 0;
  int64_t bytes_ = 0;
};

// Every error of the format is kDataLoss. No name that it returns leads out of the archive.
class ArchiveReader {
 public:
  // `blob` outlives the reader.
  explicit ArchiveReader(BlobReader* blob) : blob_(blob) {}

  // Returns nothing after the last entry. Skips what has not been read of a file.
  absl::StatusOr<std::optional<ArchiveEntry>> Next();
  // Returns the next piece of the current file, valid until the next call; empty at its end. The
  // checksum is verified before the last piece is returned.
  absl::StatusOr<absl::string_view> ReadContent();
  absl::StatusOr<std::string> ReadWholeFile();
  // Goes on to the entry with that path. kNotFound has the recorded error, if there is one.
  absl::StatusOr<ArchiveEntry> Find(absl::string_view path);

  int64_t position() const { return position_; }

 private:
  absl::StatusOr<absl::string_view> ReadSome(int64_t most);
  absl::Status ReadExactly(size_t size, std::string* out);
  absl::StatusOr<ArchiveEntry> ReadEntry();

  BlobReader* const blob_;
  int64_t position_ = 0;
  absl::string_view window_;  // The bytes from `position_` on that the last read returned.
  std::vector<std::string> directories_;
  int64_t entries_ = 0;
  int64_t content_left_ = 0;
  bool in_file_ = false;
  uint32_t content_crc_ = 0;
  std::string last_piece_;
};

// Writes the directory that `reader` has just returned as an archive whose only top-level entry is
// ".". kNotFound: it has an error entry.
absl::Status CopyDirectory(const ArchiveEntry& directory, ArchiveReader* reader,
                           ArchiveWriter* writer);

}  // namespace skiff::blobs
