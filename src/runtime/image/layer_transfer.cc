#include "runtime/image/layer_transfer.h"

#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/read_file.h"
#include "base/status.h"
#include "runtime/image/digest.h"
#include "runtime/image/layer.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

// A tar that is cut between two entries looks whole, and a response that has begun cannot fail.
constexpr absl::string_view kPackedLayerEnd = "end of the skiff layer\n";
constexpr size_t kPackedPieceBytes = 256 << 10;

using PackedEntry = std::unique_ptr<archive_entry, void (*)(archive_entry*)>;

// Returns whether the file is marked as an opaque directory. Overlayfs' own attributes stay behind.
bool CopyXattrsToEntry(const std::string& path, archive_entry* entry) {
  const ssize_t needed = llistxattr(path.c_str(), nullptr, 0);
  if (needed <= 0) return false;
  std::string names(static_cast<size_t>(needed), '\0');
  if (llistxattr(path.c_str(), names.data(), names.size()) < 0) return false;
  bool opaque = false;
  std::string value(XATTR_SIZE_MAX, '\0');
  const std::vector<std::string> list = absl::StrSplit(names, '\0', absl::SkipEmpty());
  for (const std::string& name : list) {
    opaque = opaque || name == OverlayXattr("opaque");
    const ssize_t size = lgetxattr(path.c_str(), name.c_str(), value.data(), value.size());
    if (size < 0 || absl::StartsWith(name, "trusted.")) continue;
    archive_entry_xattr_add_entry(entry, name.c_str(), value.data(), static_cast<size_t>(size));
  }
  return opaque;
}

}  // namespace

class LayerPacker::State {
 public:
  explicit State(std::string root) : root_(std::move(root)) {
    archive_write_set_format_pax(writer_.get());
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
    if (!std::exchange(started_, true)) {
      const std::string list = ReadFileContents(root_ + ".implicit").value_or("");
      implicit_ = absl::StrSplit(list, '\0', absl::SkipEmpty());
    }
    while (!ended_ && output_.size() < kPackedPieceBytes) {
      if (file_.valid()) {
        SKIFF_RETURN_IF_ERROR(CopyContent());
      } else if (!pending_.empty()) {
        const std::string name = std::move(pending_.back());
        pending_.pop_back();
        SKIFF_RETURN_IF_ERROR(AddEntry(name));
      } else {
        if (archive_write_close(writer_.get()) < ARCHIVE_WARN) return Failure();
        absl::StrAppend(&output_, kPackedLayerEnd);
        ended_ = true;
      }
    }
    return std::exchange(output_, "");
  }

 private:
  absl::Status Failure() const {
    const char* why = archive_error_string(writer_.get());
    return absl::InternalError(absl::StrCat("pack ", root_, ": ", why == nullptr ? "failed" : why));
  }

  absl::Status WriteHeader(archive_entry* entry) {
    return archive_write_header(writer_.get(), entry) < ARCHIVE_WARN ? Failure() : absl::OkStatus();
  }

  absl::Status AddWhiteout(const std::filesystem::path& name) {
    const PackedEntry entry(archive_entry_new(), archive_entry_free);
    archive_entry_set_pathname(entry.get(), name.c_str());
    archive_entry_set_mode(entry.get(), AE_IFREG | 0600);
    archive_entry_set_size(entry.get(), 0);
    return WriteHeader(entry.get());
  }

  // `name` is relative to the layer's root, which is "".
  absl::Status AddEntry(const std::string& name) {
    const std::string path = absl::StrCat(root_, "/", name);
    const std::filesystem::path relative = name;
    struct stat info {};
    if (lstat(path.c_str(), &info) != 0) return ErrnoStatus(errno, path);
    if (S_ISCHR(info.st_mode) && info.st_rdev == 0) {
      return AddWhiteout(relative.parent_path() / (".wh." + relative.filename().string()));
    }
    const PackedEntry entry(archive_entry_new(), archive_entry_free);
    archive_entry_copy_stat(entry.get(), &info);
    archive_entry_set_pathname(entry.get(), name.empty() ? "./" : name.c_str());
    const bool opaque = CopyXattrsToEntry(path, entry.get());
    std::error_code error;
    if (S_ISDIR(info.st_mode)) {
      for (const auto& child : std::filesystem::directory_iterator(path, error)) {
        pending_.push_back(relative / child.path().filename());
      }
      if (error) return ErrnoStatus(error.value(), path);
      if (!implicit_.contains(name)) SKIFF_RETURN_IF_ERROR(WriteHeader(entry.get()));
      return opaque ? AddWhiteout(relative / ".wh..wh..opq") : absl::OkStatus();
    }
    if (info.st_nlink > 1 && !links_.emplace(info.st_ino, name).second) {
      archive_entry_set_hardlink(entry.get(), links_[info.st_ino].c_str());
      archive_entry_set_size(entry.get(), 0);
    } else if (S_ISLNK(info.st_mode)) {
      archive_entry_set_symlink(entry.get(), std::filesystem::read_symlink(path, error).c_str());
      if (error) return ErrnoStatus(error.value(), path);
    } else if (S_ISREG(info.st_mode)) {
      file_ = UniqueFd(open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
      if (!file_.valid()) return ErrnoStatus(errno, path);
    }
    return WriteHeader(entry.get());
  }

  absl::Status CopyContent() {
    const ssize_t count = read(file_.get(), buffer_.data(), buffer_.size());
    if (count < 0) return ErrnoStatus(errno, "read a file of " + root_);
    if (count == 0) {
      file_.Reset();
    } else if (archive_write_data(writer_.get(), buffer_.data(), static_cast<size_t>(count)) < 0) {
      return Failure();
    }
    return absl::OkStatus();
  }

  const std::string root_;
  std::string output_;
  const std::unique_ptr<archive, int (*)(archive*)> writer_{archive_write_new(),
                                                            archive_write_free};
  std::vector<std::string> pending_ = {""};
  std::set<std::string> implicit_;
  std::map<ino_t, std::string> links_;  // The first name of each file that has several.
  UniqueFd file_;                       // Its content is being copied.
  std::string buffer_ = std::string(kPackedPieceBytes, '\0');
  bool started_ = false;
  bool ended_ = false;
};

LayerPacker::LayerPacker(const std::string& layer_dir)
    : state_(std::make_unique<State>(layer_dir)) {}

LayerPacker::~LayerPacker() = default;

absl::StatusOr<std::string> LayerPacker::Next() { return state_->Next(); }

absl::Status StagePackedLayer(int fd, const std::string& diff_id, const Staging& staging) {
  const off_t tar_bytes = lseek(fd, 0, SEEK_END) - static_cast<off_t>(kPackedLayerEnd.size());
  std::string mark(kPackedLayerEnd.size(), '\0');
  if (pread(fd, mark.data(), mark.size(), tar_bytes) < 0 || mark != kPackedLayerEnd) {
    return absl::DataLossError(absl::StrCat("the layer ", diff_id, " is incomplete"));
  }
  const std::string hex = DigestHex(diff_id);
  const std::string dir = absl::StrCat(staging.path(), "/", hex);
  if (lseek(fd, 0, SEEK_SET) != 0 || mkdir(dir.c_str(), 0755) != 0) return ErrnoStatus(errno, dir);
  SKIFF_ASSIGN_OR_RETURN(const UnpackedLayer layer, UnpackLayer(ReadFrom(fd), dir, nullptr));
  SKIFF_RETURN_IF_ERROR(staging.AddFile(hex + ".size", absl::StrCat(layer.size_bytes)));
  return staging.AddFile(hex + ".implicit",
                         absl::StrJoin(layer.implicit_dirs, std::string(1, '\0')));
}

}  // namespace skiff::runtime
