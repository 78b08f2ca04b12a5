#include "operations/backups/destination_mount.h"

#include <mntent.h>

#include <array>
#include <filesystem>
#include <memory>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "datadir/data_dir_mount.h"
#include "runtime/file_tree.h"

namespace skiff::operations {
namespace {

// See fstab(5) and systemd.mount(5).
std::vector<std::string> DeclaredMountPoints() {
  std::vector<std::string> out;
  const std::unique_ptr<FILE, int (*)(FILE*)> table(setmntent("/etc/fstab", "re"), endmntent);
  mntent entry{};
  std::array<char, 4096> strings;
  while (table && getmntent_r(table.get(), &entry, strings.data(), strings.size()) != nullptr) {
    out.emplace_back(entry.mnt_dir);
  }
  for (const std::string& name : ListDirectory("/etc/systemd/system")) {
    if (!name.ends_with(".mount")) continue;
    const std::string unit = ReadFileContents("/etc/systemd/system/" + name).value_or("");
    for (absl::string_view line : absl::StrSplit(unit, '\n')) {
      if (absl::ConsumePrefix(&line, "Where=")) out.emplace_back(absl::StripAsciiWhitespace(line));
    }
  }
  return out;
}

}  // namespace

absl::Status DestinationMount::RequireMounted(const std::string& mount_point,
                                              const std::string& remedy) const {
  if (mount_point == "/" || runtime::IsMountRoot(datadir::ResolvedPath(mount_point)))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the backup directory ", directory_,
                                                    " belongs on the file system at ", mount_point,
                                                    ", which is not mounted: mount it", remedy));
}

bool DestinationMount::IsOnLocalDisk() const {
  const std::string mount_point = datadir::MountPointAbove(directory_);
  return mount_point == "/" || mount_point == datadir::MountPointAbove(home_);
}

absl::Status DestinationMount::Check() {
  if (directory_.empty()) return absl::OkStatus();
  ListDirectory(directory_);  // Triggers an automounter.
  if (!configured_.empty()) return RequireMounted(configured_, "");
  const std::string resolved = datadir::ResolvedPath(directory_);
  // Only the paths above the directory are looked up, because another may be on a dead server.
  for (const std::string& declared : DeclaredMountPoints()) {
    if (!IsAtOrBelow(directory_, declared) && !IsAtOrBelow(resolved, declared)) continue;
    SKIFF_RETURN_IF_ERROR(RequireMounted(declared, ", or name the right one in mountPoint"));
  }
  const std::string saved = ReadFileContents(record_).value_or("");
  absl::string_view known = unsaved_.empty() ? saved : unsaved_;
  if (absl::ConsumePrefix(&known, directory_ + "\n")) {
    SKIFF_RETURN_IF_ERROR(
        RequireMounted(std::string(known), "; if it is gone for good, delete " + record_));
  }
  const std::string record = directory_ + "\n" + datadir::MountPointAbove(directory_);
  if (record == saved || IsOnLocalDisk()) return absl::OkStatus();
  unsaved_ = ReplacePrivateFile(record_, record).ok() ? "" : record;
  return absl::OkStatus();
}

std::string DestinationMount::Warning() const {
  if (directory_.empty() || !configured_.empty() || !IsOnLocalDisk()) return "";
  const std::filesystem::path path = datadir::ResolvedPath(directory_);
  std::vector<std::string> siblings = ListDirectory(path.parent_path());
  const bool exists = std::erase(siblings, path.filename().string()) > 0;
  if (!siblings.empty() && !(exists && ListDirectory(path).empty())) return "";
  return absl::StrCat("the backup is on the server's own disk, and ",
                      (siblings.empty() ? path.parent_path() : path).string(),
                      " may be a mount point that is not mounted: mount it, or confirm the place "
                      "with `mountPoint: ",
                      datadir::MountPointAbove(directory_), "`");
}

}  // namespace skiff::operations
