#include "blobs/tree_unpacker.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/rng.h"
#include "base/status.h"
#include "blobs/file_sink.h"

namespace skiff::blobs {
namespace {

constexpr int64_t kSyncedFileBytes = 1 << 20;
constexpr int64_t kEntriesPerSpaceCheck = 256;

bool GiveToOwner(int fd, const FileOwner& owner) {
  return !owner || fchown(fd, owner->first, owner->second) == 0;
}

// Sets errno if the result is not valid.
UniqueFd OpenOrCreateDirectory(int parent, const std::string& name, const FileOwner& owner) {
  const bool created = mkdirat(parent, name.c_str(), 0700) == 0;
  if (!created && errno != EEXIST) return {};
  UniqueFd fd(openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (fd.valid() && created && (!GiveToOwner(fd.get(), owner) || fchmod(fd.get(), 0755) != 0)) {
    return {};
  }
  return fd;
}

class TreeUnpacker {
 public:
  TreeUnpacker(BlobReader* archive, const std::string& directory, const UnpackOptions& options)
      : reader_(archive), directory_(directory), options_(options) {}

  absl::StatusOr<UnpackResult> Run() {
    root_.Reset(open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!root_.valid()) return ErrnoStatus(errno, directory_);
    for (int64_t count = 0;; ++count) {
      SKIFF_ASSIGN_OR_RETURN(const std::optional<ArchiveEntry> entry, reader_.Next());
      if (!entry) return std::move(result_);
      if (!options_.replaces && count % kEntriesPerSpaceCheck == 0) {
        SKIFF_RETURN_IF_ERROR(CheckSpace(directory_, 0));
      }
      SKIFF_RETURN_IF_ERROR(Add(*entry));
      SKIFF_RETURN_IF_ERROR(ReportProgress());
    }
  }

 private:
  struct OpenDirectory {
    UniqueFd fd;
    std::optional<uint32_t> mode;  // Is set at the end, because it may forbid writing.
  };

  absl::Status ReportProgress() const {
    return options_.on_progress ? options_.on_progress(reader_.position()) : absl::OkStatus();
  }

  absl::Status Failure(const ArchiveEntry& entry) const {
    const int error = errno;
    return ErrnoStatus(error, absl::StrCat(directory_, "/", entry.path));
  }

  absl::Status Add(const ArchiveEntry& entry) {
    if (entry.type == EntryType::kError) {
      result_.errors[entry.path] = entry.text;
      return absl::OkStatus();
    }
    if (entry.type == EntryType::kEnd) {
      const OpenDirectory ended = std::move(open_.back());
      open_.pop_back();
      const bool done = !ended.mode || fchmod(ended.fd.get(), *ended.mode) == 0;
      return done ? absl::OkStatus() : Failure(entry);
    }
    if (entry.depth > 0) return AddIn(open_.back().fd.get(), entry.name, entry);
    const size_t name_at = entry.name.rfind('/') + 1;
    const auto parent =
        OpenOrCreateDirectories(root_.get(), entry.name.substr(0, name_at), options_.owner);
    SKIFF_RETURN_IF_ERROR(Annotate(parent.status(), directory_));
    return AddIn(parent->get(), entry.name.substr(name_at), entry);
  }

  absl::Status AddIn(int parent, const std::string& name, const ArchiveEntry& entry) {
    if (entry.type == EntryType::kFile) return AddFile(parent, name, entry);
    if (entry.type == EntryType::kLink) return AddLink(parent, name, entry);
    UniqueFd fd = OpenOrCreateDirectory(parent, name, options_.owner);
    if (!fd.valid()) return Failure(entry);
    // The caller's own directory keeps its mode. An earlier call may have made another read-only.
    const bool sets_mode = name != "." || !options_.replaces;
    if (sets_mode && options_.replaces) fchmod(fd.get(), entry.mode | S_IRWXU);
    open_.push_back({std::move(fd), sets_mode ? std::optional(entry.mode) : std::nullopt});
    return absl::OkStatus();
  }

  absl::Status AddLink(int parent, const std::string& name, const ArchiveEntry& entry) const {
    const FileOwner& owner = options_.owner;
    const bool done = (unlinkat(parent, name.c_str(), 0) == 0 || errno == ENOENT) &&
                      symlinkat(entry.text.c_str(), parent, name.c_str()) == 0 &&
                      (!owner || fchownat(parent, name.c_str(), owner->first, owner->second,
                                          AT_SYMLINK_NOFOLLOW) == 0);
    return done ? absl::OkStatus() : Failure(entry);
  }

  absl::Status AddFile(int parent, const std::string& name, const ArchiveEntry& entry) {
    const std::string& first = options_.replaces ? temporary_ : name;
    const UniqueFd fd(openat(parent, first.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!fd.valid()) return Failure(entry);
    absl::Cleanup discard = [&] { unlinkat(parent, first.c_str(), 0); };
    FileSink sink(fd.get(), absl::StrCat(directory_, "/", entry.path),
                  options_.replaces ? "" : directory_);
    while (true) {
      SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, reader_.ReadContent());
      if (piece.empty()) break;
      SKIFF_RETURN_IF_ERROR(sink.Write(piece));
      SKIFF_RETURN_IF_ERROR(ReportProgress());
    }
    if (!GiveToOwner(fd.get(), options_.owner) || fchmod(fd.get(), entry.mode) != 0) {
      return Failure(entry);
    }
    if (options_.replaces && ((entry.size >= kSyncedFileBytes && fdatasync(fd.get()) != 0) ||
                              renameat(parent, first.c_str(), parent, name.c_str()) != 0)) {
      return Failure(entry);
    }
    std::move(discard).Cancel();
    ++result_.files;
    result_.bytes += entry.size;
    return absl::OkStatus();
  }

  ArchiveReader reader_;
  const std::string& directory_;
  const UnpackOptions& options_;
  const std::string temporary_ = ".skiff-partial-" + Rng::FromSystem().NameSuffix(10);
  UniqueFd root_;
  std::vector<OpenDirectory> open_;
  UnpackResult result_;
};

}  // namespace

absl::StatusOr<UnpackResult> Unpack(BlobReader* archive, const std::string& directory,
                                    const UnpackOptions& options) {
  return TreeUnpacker(archive, directory, options).Run();
}

absl::StatusOr<UniqueFd> OpenOrCreateDirectories(int root, absl::string_view path,
                                                 const FileOwner& owner) {
  UniqueFd current(fcntl(root, F_DUPFD_CLOEXEC, 0));
  if (!current.valid()) return ErrnoStatus(errno, path);
  for (const absl::string_view name : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (name == ".." || name.find('\0') != absl::string_view::npos) {
      return absl::InvalidArgumentError(absl::StrCat(path, " contains \"..\" or a zero byte"));
    }
    UniqueFd next = OpenOrCreateDirectory(current.get(), std::string(name), owner);
    if (!next.valid()) return ErrnoStatus(errno, path);
    current = std::move(next);
  }
  return current;
}

}  // namespace skiff::blobs
