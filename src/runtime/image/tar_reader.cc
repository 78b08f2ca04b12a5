#include "runtime/image/tar_reader.h"

#include <archive.h>
#include <archive_entry.h>
#include <unistd.h>

#include <cerrno>
#include <clocale>
#include <memory>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "runtime/image/digest.h"

namespace skiff::runtime {
namespace {

constexpr int64_t kTarBlockBytes = 512;

absl::Status BrokenTar(archive* reader) {
  const char* why = archive_error_string(reader);
  return absl::InvalidArgumentError(
      absl::StrCat("not a whole tar archive: ", why != nullptr ? why : "unexpected end"));
}

struct TarInput {
  ByteSource source;
  const TarProgress& progress;
  absl::Status status;
  int64_t total_bytes = 0;

  static la_ssize_t Read(archive*, void* data, const void** out) {
    static constexpr char kZeros[kTarBlockBytes] = {};
    auto* const input = static_cast<TarInput*>(data);
    const auto read = input->source();
    input->status.Update(read.status());
    if (!input->status.ok()) return -1;
    absl::string_view bytes = *read;
    // Some writers omit the padding after the last file, and Go's reader accepts that.
    if (const int64_t partial = input->total_bytes % kTarBlockBytes;
        bytes.empty() && partial != 0 && input->total_bytes > kTarBlockBytes) {
      bytes = {kZeros, static_cast<size_t>(kTarBlockBytes - partial)};
    }
    input->total_bytes += static_cast<int64_t>(bytes.size());
    if (input->progress) input->status.Update(input->progress(input->total_bytes));
    *out = bytes.data();
    return input->status.ok() ? static_cast<la_ssize_t>(bytes.size()) : -1;
  }
};

absl::Status VisitTarEntries(TarInput* input,
                             absl::FunctionRef<absl::Status(archive*, archive_entry*)> visit) {
  // In a UTF-8 locale libarchive would normalize file names; they must stay the bytes they are.
  static const locale_t kPlainLocale = newlocale(LC_ALL_MASK, "C", nullptr);
  const absl::Cleanup restore = [before = uselocale(kPlainLocale)] { uselocale(before); };
  const std::unique_ptr<archive, decltype(&archive_read_free)> tar(archive_read_new(),
                                                                   &archive_read_free);
  archive_read_support_format_tar(tar.get());
  archive_read_support_format_empty(tar.get());
  int result = archive_read_open2(tar.get(), input, nullptr, &TarInput::Read, nullptr, nullptr);
  if (result != ARCHIVE_OK) return BrokenTar(tar.get());
  archive_entry* entry = nullptr;
  while ((result = archive_read_next_header(tar.get(), &entry)) == ARCHIVE_OK ||
         result == ARCHIVE_WARN) {
    SKIFF_RETURN_IF_ERROR(visit(tar.get(), entry));
  }
  if (result != ARCHIVE_EOF) return BrokenTar(tar.get());
  // The digest also covers what follows the end marker.
  const void* rest = nullptr;
  while (TarInput::Read(tar.get(), input, &rest) > 0) {
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> ReadTar(
    const ByteSource& source, const TarProgress& progress,
    absl::FunctionRef<absl::Status(archive* reader, archive_entry* entry)> visit) {
  ByteQueue queue;
  Sha256 sha;
  TarInput input{queue.AsSource(), progress, absl::OkStatus()};
  absl::Status visited;
  {
    ThreadPool thread(1);
    thread.Run([&] {
      queue.Close(Decompress(source, [&](absl::string_view bytes) {
        sha.Update(bytes);
        return queue.Write(bytes) ? absl::OkStatus() : absl::CancelledError();
      }));
    });
    visited = VisitTarEntries(&input, visit);
    queue.Abandon();
  }
  SKIFF_RETURN_IF_ERROR(input.status);  // It is the cause of whatever libarchive reported.
  SKIFF_RETURN_IF_ERROR(visited);
  return sha.Finish();
}

absl::Status WriteTarContent(archive* reader, archive_entry* entry, int fd) {
  const void* block = nullptr;
  size_t size = 0;
  la_int64_t offset = 0;
  la_int64_t end = 0;
  int result = ARCHIVE_OK;
  while ((result = archive_read_data_block(reader, &block, &size, &offset)) == ARCHIVE_OK) {
    for (size_t done = 0; done < size;) {
      const ssize_t n = pwrite(fd, static_cast<const char*>(block) + done, size - done,
                               offset + static_cast<la_int64_t>(done));
      if (n < 0 && errno != EINTR) return ErrnoStatus(errno, "write its content");
      if (n > 0) done += static_cast<size_t>(n);
    }
    if (size > 0) end = offset + static_cast<la_int64_t>(size);
  }
  if (result != ARCHIVE_EOF) return BrokenTar(reader);
  if (end != archive_entry_size(entry) && ftruncate(fd, archive_entry_size(entry)) != 0) {
    return ErrnoStatus(errno, "set its size");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> CleanTarName(const char* name) {
  if (name == nullptr) return absl::InvalidArgumentError("an entry has no name");
  std::vector<absl::string_view> parts;
  for (const absl::string_view part : absl::StrSplit(name, '/')) {
    if (part.empty() || part == ".") continue;
    if (part != "..") {
      parts.push_back(part);
    } else if (!parts.empty()) {
      parts.pop_back();
    } else {
      return absl::InvalidArgumentError(
          absl::StrCat("entry \"", name, "\" points outside the image's root"));
    }
  }
  return absl::StrJoin(parts, "/");
}

}  // namespace skiff::runtime
