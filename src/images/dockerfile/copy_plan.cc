#include "images/dockerfile/copy_plan.h"

#include <filesystem>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "runtime/image/layer_stack.h"
#include "runtime/linux/user.h"

namespace skiff::images {
namespace {

using PathKind = runtime::LayeredPath::Kind;

// Returns the bits of one letter of chmod(1) for all three classes, or nothing.
std::optional<mode_t> BitsOfPermission(char letter, mode_t mode) {
  const auto spread = [](mode_t three) -> mode_t { return (three & 7) * 0111; };
  const std::map<char, mode_t> bits = {{'r', 0444},
                                       {'w', 0222},
                                       {'x', 0111},
                                       {'X', S_ISDIR(mode) || (mode & 0111) != 0 ? 0111 : 0},
                                       {'s', 06000},
                                       {'t', 01000},
                                       {'o', spread(mode)},
                                       {'g', spread(mode >> 3)},
                                       {'u', spread(mode >> 6)}};
  const auto found = bits.find(letter);
  return found == bits.end() ? std::nullopt : std::optional(found->second);
}

// Applies a clause such as "go+r-w". Returns false if it is malformed.
bool ApplyModeClause(absl::string_view clause, mode_t* mode) {
  mode_t classes = 0;
  size_t at = 0;
  for (; at < clause.size() && absl::StrContains("ugoa", clause[at]); ++at) {
    const char c = clause[at];
    classes |= c == 'u' ? 04700 : c == 'g' ? 02070 : c == 'o' ? 01007 : 07777;
  }
  if (classes == 0) classes = 07777;
  if (at == clause.size()) return false;
  while (at < clause.size()) {
    const char operation = clause[at++];
    if (!absl::StrContains("+-=", operation)) return false;
    mode_t bits = 0;
    for (; at < clause.size(); ++at) {
      const std::optional<mode_t> more = BitsOfPermission(clause[at], *mode);
      if (!more) break;
      bits |= *more & classes;
    }
    if (operation == '=') *mode &= ~classes;
    *mode = operation == '-' ? *mode & ~bits : *mode | bits;
  }
  return true;
}

absl::Status CopyMismatch(const std::string& name, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("/", name, " ", problem, " in the image"));
}

}  // namespace

absl::StatusOr<FileOwner> FindImageUser(const runtime::Image& image, const std::string& user) {
  if (user.empty()) return FileOwner();
  runtime::Image with_user = image;
  with_user.user = user;
  const auto found = runtime::ResolveUser({}, with_user);
  if (found.ok()) return FileOwner{found->uid, found->gid};
  // Root needs no /etc/passwd.
  if (user == "root" || user == "root:root") return FileOwner();
  return found.status();
}

absl::StatusOr<FileOwner> FindCopyOwner(const runtime::Image& image, const std::string& owner) {
  const bool is_number = !owner.empty() && absl::c_all_of(owner, absl::ascii_isdigit);
  return FindImageUser(image, is_number ? absl::StrCat(owner, ":", owner) : owner);
}

absl::StatusOr<mode_t> ChangeMode(mode_t mode, const std::string& change) {
  bool valid = !change.empty();
  if (valid && change.size() <= 6 && change.find_first_not_of("01234567") == std::string::npos) {
    const auto bits = static_cast<mode_t>(std::stoul(change, nullptr, 8));
    valid = bits <= 07777;
    mode = (mode & S_IFMT) | bits;
  } else {
    for (const absl::string_view clause : absl::StrSplit(change, ',')) {
      valid = valid && ApplyModeClause(clause, &mode);
    }
  }
  if (valid) return mode;
  return absl::InvalidArgumentError(absl::StrCat(change, " is not a mode such as 755 or u+x"));
}

bool CopyPlan::HasDirectory(const std::string& path) const {
  const auto found = runtime::ResolveLayeredPath(layer_dirs_, path);
  return found.ok() && found->kind == PathKind::kDirectory;
}

absl::StatusOr<std::string> CopyPlan::AddDirectories(const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const auto found, runtime::ResolveLayeredPath(layer_dirs_, path));
  if (found.kind == PathKind::kOther) return CopyMismatch(found.path, "is not a directory");
  for (std::string name = found.path; !entries_.contains(name) && !HasDirectory(name);
       name = std::filesystem::path(name).parent_path()) {
    sdk::SourceFile& directory = entries_[name] = sdk::SourceFile::Directory(name);
    directory.info.st_uid = static_cast<uid_t>(owner_.value_or(FileOwner()).uid);
    directory.info.st_gid = static_cast<gid_t>(owner_.value_or(FileOwner()).gid);
  }
  return found.path;
}

absl::Status CopyPlan::AddFiles(const std::string& directory,
                                const std::vector<sdk::SourceFile>& files) {
  SKIFF_RETURN_IF_ERROR(AddDirectories(directory).status());
  std::map<std::string, runtime::LayeredPath> parents;  // By their names among `files`.
  for (sdk::SourceFile file : files) {
    const std::filesystem::path relative = file.name;
    const auto [parent, is_new] = parents.try_emplace(relative.parent_path());
    if (is_new) {
      SKIFF_ASSIGN_OR_RETURN(const std::string name,
                             AddDirectories(sdk::JoinNames(directory, parent->first)));
      SKIFF_ASSIGN_OR_RETURN(parent->second, runtime::ResolveLayeredPath(layer_dirs_, name));
    }
    const mode_t old =
        runtime::StackedChild(parent->second.entry, relative.filename().string()).info.st_mode;
    file.name = sdk::JoinNames(parent->second.path, relative.filename());
    if (file.is_directory() && old != 0 && !S_ISDIR(old)) {
      SKIFF_RETURN_IF_ERROR(AddDirectories(file.name).status());  // It may be a link to one.
      continue;
    }
    if (!file.is_directory() && S_ISDIR(old)) return CopyMismatch(file.name, "is a directory");
    if (owner_) {
      file.info.st_uid = static_cast<uid_t>(owner_->uid);
      file.info.st_gid = static_cast<gid_t>(owner_->gid);
    }
    if (!mode_.empty() && !S_ISLNK(file.info.st_mode)) {
      SKIFF_ASSIGN_OR_RETURN(file.info.st_mode, ChangeMode(file.info.st_mode, mode_));
    }
    const std::string name = file.name;
    entries_[name] = std::move(file);
  }
  return absl::OkStatus();
}

absl::Status CopyPlan::AddFileAs(const std::string& path, sdk::SourceFile file) {
  SKIFF_ASSIGN_OR_RETURN(const auto found, runtime::ResolveLayeredPath(layer_dirs_, path));
  const std::filesystem::path target = found.path;
  file.name = target.filename();
  return AddFiles(target.parent_path(), {std::move(file)});
}

absl::StatusOr<std::vector<sdk::SourceFile>> CopyPlan::Finish() && {
  const sdk::SourceTree image = sdk::SourceTree::OfLayers(layer_dirs_);
  // A parent sorts before its children, so this loop visits those that it adds.
  for (auto entry = entries_.end(); entry != entries_.begin();) {
    const std::string parent = std::filesystem::path((--entry)->first).parent_path();
    if (parent.empty() || entries_.contains(parent)) continue;
    SKIFF_ASSIGN_OR_RETURN(const std::optional<sdk::SourceFile> found, image.Find(parent));
    entries_[parent] = found.value_or(sdk::SourceFile::Directory(parent));
  }
  std::vector<sdk::SourceFile> out;
  out.reserve(entries_.size());
  for (auto& [name, file] : entries_) out.push_back(std::move(file));
  return out;
}

}  // namespace skiff::images
