#include "runtime/image/copy_layer.h"

#include <archive.h>
#include <archive_entry.h>

#include <filesystem>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "runtime/image/layer_stack.h"

namespace skiff::runtime {
namespace {

class CopyFilter {
 public:
  CopyFilter(std::vector<std::string> layer_dirs, std::string destination, absl::Time now)
      : layer_dirs_(std::move(layer_dirs)), destination_(std::move(destination)), now_(now) {}

  absl::StatusOr<bool> operator()(archive_entry* entry) {
    SKIFF_ASSIGN_OR_RETURN(const std::string name, CleanTarName(archive_entry_pathname(entry)));
    if (name.empty()) {
      copies_directory_ = true;
      archive_entry_set_perm(entry, 0755);
    }
    archive_entry_set_mtime(entry, absl::ToUnixSeconds(now_), 0);
    SKIFF_ASSIGN_OR_RETURN(const std::filesystem::path target, TargetOf(name));
    SKIFF_ASSIGN_OR_RETURN(const LayeredPath found,
                           ResolveLayeredPath(layer_dirs_, target.string()));
    if (archive_entry_filetype(entry) == AE_IFDIR) {
      if (found.kind == Kind::kOther) return Mismatch(target, "is not a directory");
      archive_entry_copy_pathname(entry, found.path.c_str());
      return found.kind == Kind::kMissing;
    }
    if (found.kind == Kind::kDirectory && archive_entry_filetype(entry) != AE_IFLNK) {
      return Mismatch(target, "is a directory");
    }
    SKIFF_ASSIGN_OR_RETURN(const LayeredPath parent,
                           ResolveLayeredPath(layer_dirs_, target.parent_path().string()));
    archive_entry_copy_pathname(entry, (parent.path / target.filename()).c_str());
    return true;
  }

 private:
  using Kind = LayeredPath::Kind;

  static absl::Status Mismatch(const std::string& target, absl::string_view problem) {
    return absl::InvalidArgumentError(absl::StrCat(target, " ", problem, " in the image"));
  }

  absl::StatusOr<std::string> TargetOf(const std::string& name) const {
    if (name.empty()) return destination_;
    const std::string inside = std::filesystem::path(destination_) / name;
    if (copies_directory_ || destination_.ends_with('/') || destination_.ends_with("/.")) {
      return inside;
    }
    SKIFF_ASSIGN_OR_RETURN(const LayeredPath found, ResolveLayeredPath(layer_dirs_, destination_));
    return found.kind == Kind::kDirectory ? inside : destination_;
  }

  std::vector<std::string> layer_dirs_;
  std::string destination_;
  absl::Time now_;
  bool copies_directory_ = false;
};

}  // namespace

EntryFilter CopyInto(std::vector<std::string> layer_dirs, std::string destination, absl::Time now) {
  return CopyFilter(std::move(layer_dirs), std::move(destination), now);
}

absl::StatusOr<std::string> EmptyDirectoryTar(int64_t uid, int64_t gid) {
  std::string tar(10240, '\0');  // One record.
  size_t size = 0;
  const std::unique_ptr<archive, int (*)(archive*)> writer(archive_write_new(), archive_write_free);
  const std::unique_ptr<archive_entry, void (*)(archive_entry*)> entry(archive_entry_new(),
                                                                       archive_entry_free);
  archive_entry_set_pathname(entry.get(), "./");
  archive_entry_set_mode(entry.get(), AE_IFDIR | 0755);
  archive_entry_set_uid(entry.get(), uid);
  archive_entry_set_gid(entry.get(), gid);
  if (archive_write_set_format_pax_restricted(writer.get()) != ARCHIVE_OK ||
      archive_write_open_memory(writer.get(), tar.data(), tar.size(), &size) != ARCHIVE_OK ||
      archive_write_header(writer.get(), entry.get()) != ARCHIVE_OK ||
      archive_write_close(writer.get()) != ARCHIVE_OK) {
    return absl::InternalError("cannot write the tar of an empty directory");
  }
  tar.resize(size);
  return tar;
}

}  // namespace skiff::runtime
