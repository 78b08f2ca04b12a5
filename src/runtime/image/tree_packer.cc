#include "runtime/image/tree_packer.h"

#include <archive.h>
#include <archive_entry.h>
#include <dirent.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <deque>
#include <filesystem>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/file_tree.h"
#include "runtime/image/layer.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr size_t kPackedPieceBytes = 256 << 10;
// Holes are packed as zeros, which a container could use to fill the image store's disk.
constexpr int64_t kMostHoleBytes = int64_t{1} << 30;
constexpr int64_t kOverflowId = 65534;
constexpr size_t kMostSparseExtents = 1 << 16;
// With `keep_holes`, these bound the time and the memory that a container's files can cost.
constexpr int64_t kMostSkippedHoleBytes = int64_t{1} << 40;
constexpr size_t kMostPathBytes = 256 << 20;

using PackedEntry = std::unique_ptr<archive_entry, void (*)(archive_entry*)>;

PackedEntry NewPackedEntry(const std::string& name, mode_t mode) {
  PackedEntry entry(archive_entry_new(), archive_entry_free);
  archive_entry_set_pathname(entry.get(), name.empty() ? "./" : name.c_str());
  archive_entry_set_mode(entry.get(), mode);
  archive_entry_set_size(entry.get(), 0);
  return entry;
}

std::map<std::string, std::string> ReadXattrs(int fd) {
  std::map<std::string, std::string> out;
  if (flistxattr(fd, nullptr, 0) <= 0) return out;
  std::string buffer(XATTR_SIZE_MAX, '\0');
  const ssize_t listed = std::max<ssize_t>(flistxattr(fd, buffer.data(), buffer.size()), 0);
  const std::vector<std::string> names = absl::StrSplit(
      absl::string_view(buffer.data(), static_cast<size_t>(listed)), '\0', absl::SkipEmpty());
  for (const std::string& name : names) {
    const ssize_t size = fgetxattr(fd, name.c_str(), buffer.data(), buffer.size());
    if (size >= 0) out[name] = buffer.substr(0, static_cast<size_t>(size));
  }
  return out;
}

absl::StatusOr<std::vector<std::string>> SortedNamesIn(UniqueFd fd) {
  const std::unique_ptr<DIR, int (*)(DIR*)> dir(fdopendir(fd.get()), closedir);
  if (dir == nullptr) return ErrnoStatus(errno, "list the directory");
  fd.Release();
  std::vector<std::string> names;
  while (true) {
    errno = 0;
    const dirent* const entry = readdir(dir.get());
    if (entry == nullptr) break;
    const absl::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
  if (errno != 0 && errno != ENOENT) return ErrnoStatus(errno, "list the directory");
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace

class TreePacker::State {
 public:
  State(std::string root, PackOptions options)
      : root_(std::move(root)), options_(std::move(options)) {
    if (Rootless()) user_namespace_ = OpenUserNamespace().value_or(nullptr);
    if (IsVolume()) {
      archive_write_set_format_pax(writer_.get());
    } else {
      archive_write_set_format_pax_restricted(writer_.get());
    }
    archive_write_set_format_option(writer_.get(), "pax", "hdrcharset", "BINARY");
    archive_write_set_bytes_per_block(writer_.get(), 0);
    archive_write_open(
        writer_.get(), &output_, nullptr,
        [](archive*, void* output, const void* bytes, size_t size) {
          static_cast<std::string*>(output)->append(static_cast<const char*>(bytes), size);
          return static_cast<la_ssize_t>(size);
        },
        nullptr);
  }
  // Otherwise libarchive would pad an unfinished file to its whole length.
  ~State() { archive_write_fail(writer_.get()); }

  absl::StatusOr<std::string> Next() {
    SKIFF_RETURN_IF_ERROR(AsFileOwner([this] { return Fill(); }));
    return std::exchange(output_, "");
  }

 private:
  using Source = PackOptions::Source;

  bool IsVolume() const { return options_.source == Source::kVolume; }
  bool IsContainer() const { return options_.source == Source::kContainer; }
  bool HasWhiteouts() const { return !IsVolume() && !IsContainer(); }

  absl::Status Fill() {
    if (!std::exchange(started_, true)) SKIFF_RETURN_IF_ERROR(Annotate(AddRoot(), root_));
    while (!ended_ && output_.size() < kPackedPieceBytes) {
      if (left_bytes_ > 0) {
        SKIFF_RETURN_IF_ERROR(Annotate(CopyContent(), Shown(current_)));
      } else if (!pending_.empty()) {
        current_ = std::move(pending_.back());
        pending_.pop_back();
        const absl::Status added = AddEntry(current_);
        if (!absl::IsNotFound(added)) SKIFF_RETURN_IF_ERROR(Annotate(added, Shown(current_)));
      } else {
        SKIFF_RETURN_IF_ERROR(Checked(archive_write_close(writer_.get())));
        ended_ = true;
      }
    }
    return absl::OkStatus();
  }

  std::string Shown(const std::string& name) const {
    return absl::StrCat(options_.source == Source::kLayer || IsContainer() ? "" : root_, "/",
                        name.substr(0, 200));
  }

  absl::Status Checked(int64_t result) const {
    if (result >= ARCHIVE_WARN) return absl::OkStatus();
    const char* why = archive_error_string(writer_.get());
    return absl::InternalError(why == nullptr ? "cannot write the tar archive" : why);
  }

  absl::Status Write(const PackedEntry& entry) {
    return Checked(archive_write_header(writer_.get(), entry.get()));
  }

  absl::Status AddRoot() {
    root_fd_ = UniqueFd(open(root_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    struct stat info {};
    if (!root_fd_.valid() || fstat(root_fd_.get(), &info) != 0) return ErrnoStatus(errno, "open");
    if (S_ISREG(info.st_mode) && options_.source == Source::kUserFiles) {
      return AddOpened(std::filesystem::path(root_).filename(), std::move(root_fd_));
    }
    if (!S_ISDIR(info.st_mode)) {
      return absl::InvalidArgumentError("it is neither a directory nor a regular file");
    }
    if (options_.source == Source::kLayer) {
      const std::string list = ReadFileContents(root_ + ".implicit").value_or("");
      implicit_ = absl::StrSplit(list, '\0', absl::SkipEmpty());
    }
    if (!options_.only.empty()) {
      pending_ = {options_.only};
      return absl::OkStatus();
    }
    if (IsContainer() && options_.prefix.empty()) implicit_ = {""};
    SKIFF_ASSIGN_OR_RETURN(UniqueFd fd, OpenBelow(".", O_RDONLY));
    return AddOpened("", std::move(fd));
  }

  // kNotFound: also if a container has replaced a part of the path since it was listed.
  absl::StatusOr<UniqueFd> OpenBelow(const std::string& name, int flags) const {
    open_how how{};
    how.flags = static_cast<uint64_t>(flags | O_NOFOLLOW | O_CLOEXEC);
    how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS;
    UniqueFd fd(
        static_cast<int>(syscall(SYS_openat2, root_fd_.get(), name.c_str(), &how, sizeof how)));
    if (fd.valid()) return fd;
    return ErrnoStatus(errno == ELOOP || errno == ENOTDIR ? ENOENT : errno, "open");
  }

  absl::Status AddEntry(const std::string& name) {
    const std::filesystem::path path = name;
    const std::string leaf = path.filename();
    if (HasWhiteouts() && leaf.starts_with(".wh.")) {
      return absl::InvalidArgumentError("in an image such a name means a deleted file: rename it");
    }
    // O_PATH opens no device and no FIFO, whatever the name means by now. The whole path of a file
    // may be longer than a system call takes.
    SKIFF_ASSIGN_OR_RETURN(const UniqueFd parent,
                           OpenBelow(path.has_parent_path() ? path.parent_path() : ".", O_PATH));
    const UniqueFd handle(openat(parent.get(), leaf.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    struct stat info {};
    if (!handle.valid() || fstat(handle.get(), &info) != 0) {
      return ErrnoStatus(errno == ENOTDIR ? ENOENT : errno, "open");
    }
    if (S_ISSOCK(info.st_mode)) return absl::OkStatus();
    if (HasWhiteouts() && S_ISCHR(info.st_mode) && info.st_rdev == 0) {
      return Write(NewPackedEntry(path.parent_path() / (".wh." + leaf), AE_IFREG | 0600));
    }
    const bool without_content =
        IsContainer() && (IsOnKernelFileSystem(handle.get()) ||
                          (options_.skips_mounts &&
                           IsMountRoot(absl::StrCat("/proc/self/fd/", parent.get(), "/", leaf))));
    if ((S_ISREG(info.st_mode) || S_ISDIR(info.st_mode)) && !without_content) {
      UniqueFd fd(open(absl::StrCat("/proc/self/fd/", handle.get()).c_str(),
                       O_RDONLY | O_NONBLOCK | O_CLOEXEC));
      return fd.valid() ? AddOpened(name, std::move(fd))
                        : ErrnoStatus(errno == ENOENT ? EIO : errno, "open");
    }
    const PackedEntry entry = EntryFor(name, info);
    if (S_ISLNK(info.st_mode)) {
      char target[PATH_MAX] = {};
      if (readlinkat(handle.get(), "", target, sizeof target - 1) < 0) {
        return ErrnoStatus(errno, "read the link");
      }
      archive_entry_set_symlink(entry.get(), target);
    }
    return Write(entry);
  }

  // Adds a regular file or a directory.
  absl::Status AddOpened(const std::string& name, UniqueFd fd) {
    struct stat info {};
    if (fstat(fd.get(), &info) != 0) return ErrnoStatus(errno, "stat");
    const PackedEntry entry = EntryFor(name, info);
    SKIFF_ASSIGN_OR_RETURN(const bool opaque, CopyXattrs(fd.get(), entry.get()));
    if (S_ISDIR(info.st_mode)) {
      if (!implicit_.contains(name)) SKIFF_RETURN_IF_ERROR(Write(entry));
      const std::string prefix = name.empty() ? "" : name + "/";
      if (opaque) {
        SKIFF_RETURN_IF_ERROR(Write(NewPackedEntry(prefix + ".wh..wh..opq", AE_IFREG | 0600)));
      }
      if (options_.source == Source::kRootfs && !name.empty() && IsMountRoot(root_ + "/" + name)) {
        return absl::OkStatus();
      }
      if (IsContainer() && IsOnKernelFileSystem(fd.get())) return absl::OkStatus();
      SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> names, SortedNamesIn(std::move(fd)));
      for (auto it = names.rbegin(); it != names.rend(); ++it) {
        SKIFF_RETURN_IF_ERROR(CountPath(pending_.emplace_back(prefix + *it)));
      }
      return absl::OkStatus();
    }
    if (info.st_nlink > 1 && options_.source != Source::kUserFiles) {
      const auto [first, is_new] = links_.emplace(std::pair(info.st_dev, info.st_ino), name);
      if (!is_new) {
        SKIFF_RETURN_IF_ERROR(CountPath(first->second));
        archive_entry_set_hardlink(entry.get(), (options_.prefix + first->second).c_str());
        return Write(entry);
      }
    }
    if (options_.limit_holes) SKIFF_RETURN_IF_ERROR(CountHoles(fd.get(), info));
    archive_entry_set_size(entry.get(), info.st_size);
    left_bytes_ = file_bytes_ = info.st_size;
    extents_ = {{0, info.st_size}};
    if (IsVolume() || options_.keep_holes) FindExtents(fd.get(), entry.get());
    if (options_.keep_holes) SKIFF_RETURN_IF_ERROR(CountExtents(fd.get(), info));
    file_ = std::move(fd);
    return Write(entry);
  }

  absl::Status CountPath(const std::string& path) {
    path_bytes_ += path.size();
    if (!options_.keep_holes || path_bytes_ <= kMostPathBytes) return absl::OkStatus();
    return absl::InvalidArgumentError("the paths of the files add up to more than 256 MiB");
  }

  absl::Status CountExtents(int fd, const struct stat& info) {
    int64_t holes = file_bytes_;
    for (const auto& [begin, end] : extents_) holes -= end - begin;
    skipped_hole_bytes_ += std::min(holes, kMostSkippedHoleBytes + 1);
    if (skipped_hole_bytes_ > kMostSkippedHoleBytes) {
      return absl::InvalidArgumentError("with this sparse file, the holes exceed 1 TiB: delete it");
    }
    // The last of too many extents includes the remaining holes.
    return extents_.size() > kMostSparseExtents ? CountHoles(fd, info) : absl::OkStatus();
  }

  // Describes the holes of a sparse file in its entry, so that they take no space in the tar.
  void FindExtents(int fd, archive_entry* entry) {
    const int64_t first_hole = lseek(fd, 0, SEEK_HOLE);
    if (first_hole < 0 || first_hole >= file_bytes_) return;
    extents_.clear();
    for (int64_t at = 0; at < file_bytes_;) {
      int64_t begin = lseek(fd, at, SEEK_DATA);
      if ((begin < 0 && errno == ENXIO) || begin >= file_bytes_) break;
      int64_t end = begin < 0 ? -1 : lseek(fd, begin, SEEK_HOLE);
      begin = std::max(begin, at);
      if (end <= begin || end > file_bytes_ || extents_.size() == kMostSparseExtents) {
        end = file_bytes_;
      }
      extents_.emplace_back(begin, end);
      archive_entry_sparse_add_entry(entry, begin, end - begin);
      at = end;
    }
    if (extents_.empty()) archive_entry_sparse_add_entry(entry, 0, 0);
  }

  absl::Status CountHoles(int fd, const struct stat& info) {
    const int64_t unallocated = info.st_size - info.st_blocks * 512;
    // A compressed file has few blocks too.
    if (unallocated <= 0 || lseek(fd, 0, SEEK_HOLE) >= info.st_size) return absl::OkStatus();
    hole_bytes_ += std::min(unallocated, kMostHoleBytes + 1);
    if (hole_bytes_ <= kMostHoleBytes) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "with this sparse file, the holes exceed 1 GiB and would be saved as zeros: delete it");
  }

  int64_t PackedId(int64_t id) const {
    if (!Rootless()) return id;
    // Outside the user namespace every file is the user's. Inside, those of the host's root show
    // the overflow ID.
    return !InUserNamespace() || (options_.source == Source::kRootfs && id == kOverflowId) ? 0 : id;
  }

  PackedEntry EntryFor(const std::string& name, const struct stat& info) const {
    PackedEntry entry = NewPackedEntry(options_.prefix + name, info.st_mode);
    archive_entry_set_rdev(entry.get(), info.st_rdev);
    if (options_.source == Source::kUserFiles) return entry;
    archive_entry_set_uid(entry.get(), PackedId(info.st_uid));
    archive_entry_set_gid(entry.get(), PackedId(info.st_gid));
    if (IsVolume()) {
      archive_entry_set_mtime(entry.get(), info.st_mtim.tv_sec, info.st_mtim.tv_nsec);
      return entry;
    }
    // The root of a stored layer has the time at which it was unpacked.
    if (!name.empty() || IsContainer())
      archive_entry_set_mtime(entry.get(), info.st_mtim.tv_sec, 0);
    return entry;
  }

  // Returns whether the file is an opaque directory. Overlayfs' own attributes stay behind.
  absl::StatusOr<bool> CopyXattrs(int fd, archive_entry* entry) const {
    if (options_.source == Source::kUserFiles) return false;
    bool opaque = false;
    for (const auto& [name, value] : ReadXattrs(fd)) {
      if (options_.source == Source::kLayer) {
        opaque = opaque || (name == OverlayXattr("opaque") && value == "y");
        if (name == OverlayXattr("redirect") || name == OverlayXattr("metacopy")) {
          return absl::FailedPreconditionError(
              "an earlier version of Skiff mounted the container with redirect_dir or metacopy: "
              "recreate the pod");
        }
      }
      if (!IsVolume() && !IsImageXattr(name)) continue;
      archive_entry_xattr_add_entry(entry, name.c_str(), value.data(), value.size());
    }
    return opaque;
  }

  absl::Status CopyContent() {
    const int64_t at = file_bytes_ - left_bytes_;
    while (!extents_.empty() && extents_.front().second <= at) extents_.pop_front();
    const auto [begin, end] =
        extents_.empty() ? std::pair(file_bytes_, file_bytes_) : extents_.front();
    const size_t wanted =
        std::min(buffer_.size(), static_cast<size_t>((at < begin ? begin : end) - at));
    // libarchive takes the bytes of a hole too, and drops them.
    const ssize_t got = at < begin
                            ? static_cast<ssize_t>(wanted)
                            : TEMP_FAILURE_RETRY(pread(file_.get(), buffer_.data(), wanted, at));
    if (got < 0) return ErrnoStatus(errno, "read");
    if (got == 0) std::memset(buffer_.data(), 0, wanted);
    const size_t count = got == 0 ? wanted : static_cast<size_t>(got);
    left_bytes_ -= static_cast<int64_t>(count);
    return Checked(archive_write_data(writer_.get(), buffer_.data(), count));
  }

  const std::string root_;
  const PackOptions options_;
  std::shared_ptr<const UserNamespace> user_namespace_;  // Is held so that it is made only once.
  std::string output_;
  const std::unique_ptr<archive, int (*)(archive*)> writer_{archive_write_new(),
                                                            archive_write_free};
  UniqueFd root_fd_;
  std::vector<std::string> pending_;  // The next one is last.
  std::string current_;
  std::set<std::string> implicit_;
  std::map<std::pair<dev_t, ino_t>, std::string> links_;  // The first name of a file with several.
  UniqueFd file_;                                         // Its content is being copied.
  std::deque<std::pair<int64_t, int64_t>> extents_;  // The ranges of `file_` that are no holes.
  int64_t file_bytes_ = 0;
  int64_t left_bytes_ = 0;
  int64_t hole_bytes_ = 0;
  int64_t skipped_hole_bytes_ = 0;
  size_t path_bytes_ = 0;
  std::string buffer_ = std::string(kPackedPieceBytes, '\0');
  bool started_ = false;
  bool ended_ = false;
};

TreePacker::TreePacker(const std::string& root, PackOptions options)
    : state_(std::make_unique<State>(root, options)) {}

TreePacker::~TreePacker() = default;

absl::StatusOr<std::string> TreePacker::Next() { return state_->Next(); }

ByteSource PackTree(const std::string& root, PackOptions options) {
  return [packer = std::make_shared<TreePacker>(root, options),
          piece = std::string()]() mutable -> absl::StatusOr<absl::string_view> {
    SKIFF_ASSIGN_OR_RETURN(piece, packer->Next());
    return absl::string_view(piece);
  };
}

}  // namespace skiff::runtime
