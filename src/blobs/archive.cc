#include "blobs/archive.h"

#include <isa-l/crc.h>

#include <algorithm>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace skiff::blobs {
namespace {

constexpr absl::string_view kArchiveMagic = "skiff-archive-1\n";
constexpr size_t kEntryHeaderBytes = 13;
constexpr size_t kCrcBytes = 4;
constexpr size_t kArchiveBufferBytes = 256 << 10;
constexpr int64_t kMaxEntryTextBytes = 16 << 10;

uint32_t UpdateCrc(uint32_t crc, absl::string_view bytes) {
  return crc32_gzip_refl(crc, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
}

void AppendLittleEndian(uint64_t value, size_t bytes, std::string* out) {
  for (size_t i = 0; i < bytes; ++i) out->push_back(static_cast<char>(value >> (8 * i)));
}

uint64_t LittleEndianValue(absl::string_view bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    value |= uint64_t{static_cast<unsigned char>(bytes[i])} << (8 * i);
  }
  return value;
}

absl::Status DamagedArchive(absl::string_view what) {
  return absl::DataLossError(absl::StrCat("the stored files are damaged: ", what));
}

bool IsEntryName(absl::string_view name, bool top_level) {
  if (name.empty() || name.find('\0') != absl::string_view::npos) return false;
  if (!top_level) return name.find('/') == absl::string_view::npos && name != "." && name != "..";
  if (name == ".") return true;
  for (const absl::string_view part : absl::StrSplit(name.substr(name[0] == '/' ? 1 : 0), '/')) {
    if (!IsEntryName(part, /*top_level=*/false)) return false;
  }
  return true;
}

}  // namespace

// A ".." after another name could follow a link, so it may only lead the target.
bool LinkStaysInside(absl::string_view target, int depth) {
  if (depth == 0 || target.empty() || target.front() == '/') return false;
  int levels = depth - 1;
  for (const absl::string_view part : absl::StrSplit(target, '/', absl::SkipEmpty())) {
    if (part == ".") continue;
    if (part != "..") {
      levels = 0;
    } else if (--levels < 0) {
      return false;
    }
  }
  return true;
}

ArchiveWriter::ArchiveWriter(ByteSink sink) : sink_(std::move(sink)) {
  if (!only_counts()) buffer_ = std::make_unique_for_overwrite<char[]>(kArchiveBufferBytes);
  Append(kArchiveMagic).IgnoreError();  // It fits the buffer.
}

absl::Status ArchiveWriter::Add(EntryType type, absl::string_view name, uint32_t mode,
                                absl::string_view text) {
  text = text.substr(0, kMaxEntryTextBytes);
  return AddHeader(type, name, mode, static_cast<int64_t>(text.size()), text);
}

absl::Status ArchiveWriter::AddFile(absl::string_view name, uint32_t mode, int64_t size,
                                    Fill fill) {
  SKIFF_RETURN_IF_ERROR(AddHeader(EntryType::kFile, name, mode, size, ""));
  // A sparse file may claim any size.
  bytes_ += std::min(size, INT64_MAX / 2 - bytes_);
  uint32_t crc = 0;
  for (int64_t left = only_counts() ? 0 : size; left > 0;) {
    if (used_ == kArchiveBufferBytes) SKIFF_RETURN_IF_ERROR(Flush());
    char* const free = buffer_.get() + used_;
    SKIFF_ASSIGN_OR_RETURN(const size_t count, fill(free, std::min(kArchiveBufferBytes - used_,
                                                                   static_cast<size_t>(left))));
    if (count == 0) return absl::AbortedError(absl::StrCat(name, " changed while it was read"));
    crc = UpdateCrc(crc, {free, count});
    used_ += count;
    left -= static_cast<int64_t>(count);
  }
  std::string trailer;
  AppendLittleEndian(crc, kCrcBytes, &trailer);
  return Append(trailer);
}

absl::Status ArchiveWriter::AddFile(absl::string_view name, uint32_t mode,
                                    absl::string_view content) {
  return AddFile(name, mode, static_cast<int64_t>(content.size()),
                 [&content](char* buffer, size_t size) -> absl::StatusOr<size_t> {
                   content.remove_prefix(content.copy(buffer, size));
                   return size;
                 });
}

absl::Status ArchiveWriter::Finish() {
  SKIFF_RETURN_IF_ERROR(Add(EntryType::kEnd));
  return only_counts() ? absl::OkStatus() : Flush();
}

absl::Status ArchiveWriter::AddHeader(EntryType type, absl::string_view name, uint32_t mode,
                                      int64_t size, absl::string_view text) {
  std::string header(1, static_cast<char>(type));
  AppendLittleEndian(mode & 0777, 2, &header);
  AppendLittleEndian(name.size(), 2, &header);
  AppendLittleEndian(static_cast<uint64_t>(size), 8, &header);
  absl::StrAppend(&header, name, text);
  AppendLittleEndian(UpdateCrc(0, header), kCrcBytes, &header);
  return Append(header);
}

absl::Status ArchiveWriter::Append(absl::string_view bytes) {
  bytes_ += static_cast<int64_t>(bytes.size());
  if (only_counts()) return absl::OkStatus();
  if (bytes.size() > kArchiveBufferBytes - used_) SKIFF_RETURN_IF_ERROR(Flush());
  used_ += bytes.copy(buffer_.get() + used_, bytes.size());
  return absl::OkStatus();
}

absl::Status ArchiveWriter::Flush() { return sink_({buffer_.get(), std::exchange(used_, 0)}); }

absl::StatusOr<absl::string_view> ArchiveReader::ReadSome(int64_t most) {
  if (window_.empty()) {
    if (position_ >= blob_->size()) return DamagedArchive("the archive is cut short");
    SKIFF_ASSIGN_OR_RETURN(window_,
                           blob_->ReadAt(position_, std::max<int64_t>(most, kArchiveBufferBytes)));
  }
  const absl::string_view piece = window_.substr(0, static_cast<size_t>(most));
  window_.remove_prefix(piece.size());
  position_ += static_cast<int64_t>(piece.size());
  return piece;
}

absl::Status ArchiveReader::ReadExactly(size_t size, std::string* out) {
  while (size > 0) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, ReadSome(static_cast<int64_t>(size)));
    out->append(piece.data(), piece.size());
    size -= piece.size();
  }
  return absl::OkStatus();
}

absl::StatusOr<ArchiveEntry> ArchiveReader::ReadEntry() {
  std::string bytes;
  SKIFF_RETURN_IF_ERROR(ReadExactly(kEntryHeaderBytes, &bytes));
  ArchiveEntry entry;
  entry.type = static_cast<EntryType>(bytes[0]);
  entry.mode = static_cast<uint32_t>(LittleEndianValue(bytes.substr(1, 2))) & 0777;
  const size_t name_bytes = LittleEndianValue(bytes.substr(3, 2));
  const uint64_t size = LittleEndianValue(bytes.substr(5, 8));
  const bool is_file = entry.type == EntryType::kFile;
  if (size > static_cast<uint64_t>(is_file ? blob_->size() - position_ : kMaxEntryTextBytes)) {
    return DamagedArchive("an entry is too long");
  }
  const size_t text_bytes = is_file ? 0 : size;
  SKIFF_RETURN_IF_ERROR(ReadExactly(name_bytes + text_bytes + kCrcBytes, &bytes));
  const absl::string_view all = bytes;
  const size_t crc_at = all.size() - kCrcBytes;
  if (UpdateCrc(0, all.substr(0, crc_at)) != LittleEndianValue(all.substr(crc_at))) {
    return DamagedArchive("the checksum of an entry is wrong");
  }
  entry.name = bytes.substr(kEntryHeaderBytes, name_bytes);
  entry.text = bytes.substr(kEntryHeaderBytes + name_bytes, text_bytes);
  entry.size = is_file ? static_cast<int64_t>(size) : 0;
  return entry;
}

absl::StatusOr<std::optional<ArchiveEntry>> ArchiveReader::Next() {
  if (position_ == 0) {
    std::string magic;
    SKIFF_RETURN_IF_ERROR(ReadExactly(kArchiveMagic.size(), &magic));
    if (magic != kArchiveMagic) return DamagedArchive("it is not an archive");
  }
  if (std::exchange(in_file_, false)) {
    const auto skipped = static_cast<size_t>(content_left_) + kCrcBytes;
    window_.remove_prefix(std::min(skipped, window_.size()));
    position_ += static_cast<int64_t>(skipped);
  }
  SKIFF_ASSIGN_OR_RETURN(ArchiveEntry entry, ReadEntry());
  if (entry.type == EntryType::kEnd) {
    if (directories_.empty()) return std::nullopt;
    entry.path = std::move(directories_.back());
    directories_.pop_back();
    entry.depth = static_cast<int>(directories_.size());
    return entry;
  }
  entry.depth = static_cast<int>(directories_.size());
  const bool is_directory = entry.type == EntryType::kDirectory;
  in_file_ = entry.type == EntryType::kFile;
  if (!IsEntryName(entry.name, directories_.empty()) ||
      (!is_directory && !in_file_ && entry.type != EntryType::kError &&
       (entry.type != EntryType::kLink || !LinkStaysInside(entry.text, entry.depth)))) {
    return DamagedArchive("an entry has a wrong name, type or target");
  }
  if (++entries_ > 2 * kMaxTreeEntries || (is_directory && entry.depth >= kMaxTreeDepth)) {
    return DamagedArchive("it has too many entries or levels");
  }
  const bool has_parent = !directories_.empty() && directories_.back() != ".";
  entry.path = has_parent ? absl::StrCat(directories_.back(), "/", entry.name) : entry.name;
  if (is_directory) directories_.push_back(entry.path);
  content_left_ = entry.size;
  content_crc_ = 0;
  return entry;
}

absl::StatusOr<absl::string_view> ArchiveReader::ReadContent() {
  if (!in_file_) return absl::string_view();
  absl::string_view piece;
  if (content_left_ > 0) {
    SKIFF_ASSIGN_OR_RETURN(piece, ReadSome(content_left_));
  }
  content_crc_ = UpdateCrc(content_crc_, piece);
  content_left_ -= static_cast<int64_t>(piece.size());
  if (content_left_ > 0) return piece;
  if (window_.size() < kCrcBytes) {  // Reading the checksum replaces the window.
    last_piece_.assign(piece.data(), piece.size());
    piece = last_piece_;
  }
  std::string crc;
  SKIFF_RETURN_IF_ERROR(ReadExactly(kCrcBytes, &crc));
  in_file_ = false;
  if (LittleEndianValue(crc) != content_crc_) {
    return DamagedArchive("the checksum of a file is wrong");
  }
  return piece;
}

absl::StatusOr<std::string> ArchiveReader::ReadWholeFile() {
  std::string content;
  content.reserve(static_cast<size_t>(content_left_));
  while (in_file_) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, ReadContent());
    content.append(piece.data(), piece.size());
  }
  return content;
}

absl::StatusOr<ArchiveEntry> ArchiveReader::Find(absl::string_view path) {
  const std::string below = absl::StrCat(path, "/");
  std::string why = "the command did not write it";
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(std::optional<ArchiveEntry> entry, Next());
    if (!entry) return absl::NotFoundError(why);
    if (entry->type == EntryType::kEnd) continue;
    if (entry->type != EntryType::kError && entry->path == path) return *std::move(entry);
    if (entry->type == EntryType::kDirectory || entry->type == EntryType::kFile) continue;
    if (entry->path != "." && !below.starts_with(entry->path + "/")) continue;
    why = entry->type == EntryType::kError ? entry->text : "its path leads through a symbolic link";
  }
}

absl::Status CopyDirectory(const ArchiveEntry& directory, ArchiveReader* reader,
                           ArchiveWriter* writer) {
  SKIFF_RETURN_IF_ERROR(writer->Add(EntryType::kDirectory, ".", directory.mode));
  absl::string_view piece;
  const auto fill = [&](char* buffer, size_t size) -> absl::StatusOr<size_t> {
    if (piece.empty()) {
      SKIFF_ASSIGN_OR_RETURN(piece, reader->ReadContent());
    }
    const size_t count = piece.copy(buffer, size);
    piece.remove_prefix(count);
    return count;
  };
  while (true) {
    SKIFF_ASSIGN_OR_RETURN(const std::optional<ArchiveEntry> entry, reader->Next());
    if (!entry) return DamagedArchive("a directory has no end");
    if (entry->type == EntryType::kError) {
      return absl::NotFoundError(absl::StrCat("it lacks ", entry->path, ": ", entry->text));
    }
    if (entry->type == EntryType::kLink &&
        !LinkStaysInside(entry->text, entry->depth - directory.depth)) {
      return absl::NotFoundError(absl::StrCat("its link ", entry->path, " leads out of it"));
    }
    SKIFF_RETURN_IF_ERROR(entry->type == EntryType::kFile
                              ? writer->AddFile(entry->name, entry->mode, entry->size, fill)
                              : writer->Add(entry->type, entry->name, entry->mode, entry->text));
    if (entry->depth == directory.depth) return writer->Finish();
  }
}

}  // namespace skiff::blobs
