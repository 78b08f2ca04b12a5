#include "sdk/images/source_tree.h"

#include <fnmatch.h>
#include <linux/limits.h>
#include <sys/xattr.h>

#include <cerrno>
#include <filesystem>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/clock.h"
#include "base/status.h"
#include "runtime/image/digest.h"
#include "runtime/image/layer.h"

namespace skiff::sdk {
namespace {

constexpr int kMostSourceDepth = 256;
constexpr size_t kMostKnownFiles = 100'000;
// A file that changed this recently may change again without getting another time stamp.
constexpr absl::Duration kFileTimeGranularity = absl::Seconds(2);

absl::StatusOr<std::set<std::string>> NamesInStacked(const runtime::StackedEntry& directory) {
  std::set<std::string> names;
  for (const std::string& path : directory.paths) {
    std::error_code error;
    for (std::filesystem::directory_iterator it(path, error), end; !error && it != end;
         it.increment(error)) {
      names.insert(it->path().filename());
    }
    if (error) return ErrnoStatus(error.value(), path);
  }
  return names;
}

std::map<std::string, std::string> ImageXattrsOf(const std::string& path) {
  std::map<std::string, std::string> out;
  if (llistxattr(path.c_str(), nullptr, 0) <= 0) return out;
  std::string buffer(XATTR_SIZE_MAX, '\0');
  const ssize_t listed = llistxattr(path.c_str(), buffer.data(), buffer.size());
  const std::vector<std::string> names = absl::StrSplit(
      buffer.substr(0, listed < 0 ? 0 : static_cast<size_t>(listed)), '\0', absl::SkipEmpty());
  for (const std::string& name : names) {
    if (!runtime::IsImageXattr(name)) continue;
    const ssize_t size = lgetxattr(path.c_str(), name.c_str(), buffer.data(), buffer.size());
    if (size >= 0) out[name] = buffer.substr(0, static_cast<size_t>(size));
  }
  return out;
}

}  // namespace

SourceFile SourceFile::Directory(std::string name) {
  SourceFile out = Text(std::move(name), "", 0);
  out.info.st_mode = S_IFDIR | 0755;
  return out;
}

SourceFile SourceFile::Text(std::string name, std::string content, mode_t mode) {
  SourceFile out{.name = std::move(name), .content = std::move(content)};
  out.info.st_mode = S_IFREG | mode;
  out.info.st_size = static_cast<off_t>(out.content.size());
  out.info.st_mtim = absl::ToTimespec(SystemClock().Now());
  return out;
}

std::string JoinNames(const std::string& directory, const std::string& name) {
  return absl::StrCat(directory, directory.empty() || name.empty() ? "" : "/", name);
}

struct SourceTree::Listing {
  std::string root;  // The listed directory's name in the tree, without links.
  const IgnorePatterns& excluded;
  std::vector<SourceFile> files;
};

SourceTree SourceTree::OfContext(std::string directory, IgnorePatterns ignored) {
  SourceTree out = OfLayers({std::move(directory)});
  out.ignored_ = std::move(ignored);
  out.is_context_ = true;
  return out;
}

SourceTree SourceTree::OfLayers(std::vector<std::string> layer_dirs) {
  SourceTree out;
  out.layer_dirs_ = std::move(layer_dirs);
  return out;
}

absl::StatusOr<SourceFile> SourceTree::Describe(std::string name,
                                                const runtime::StackedEntry& entry) const {
  if (entry.info.st_mode == 0) return SourceFile::Directory(std::move(name));  // The root.
  SourceFile out{std::move(name), entry.paths.front(), entry.info};
  if (is_context_) {
    out.info.st_uid = out.info.st_gid = 0;
    out.info.st_nlink = 1;
  } else {
    out.xattrs = ImageXattrsOf(out.path);
  }
  std::error_code error;
  if (S_ISLNK(out.info.st_mode)) out.content = std::filesystem::read_symlink(out.path, error);
  if (error) return ErrnoStatus(error.value(), out.path);
  return out;
}

absl::StatusOr<std::optional<SourceFile>> SourceTree::Find(const std::string& name) const {
  SKIFF_ASSIGN_OR_RETURN(const runtime::LayeredPath found,
                         runtime::ResolveLayeredPath(layer_dirs_, name));
  if (found.kind == runtime::LayeredPath::Kind::kMissing) return std::nullopt;
  if (ignored_.Ignores(name) || ignored_.Ignores(found.path)) {
    if (found.kind != runtime::LayeredPath::Kind::kDirectory || found.path != name) {
      return std::nullopt;
    }
    if (!ignored_.MayKeepBelow(name)) return std::nullopt;
    SKIFF_ASSIGN_OR_RETURN(const std::vector<SourceFile> kept, List(name));
    if (kept.empty()) return std::nullopt;
  }
  return Describe(name, found.entry);
}

absl::Status SourceTree::ListInto(const runtime::StackedEntry& directory, const std::string& name,
                                  int depth, Listing* listing) const {
  if (depth > kMostSourceDepth) {
    return absl::InvalidArgumentError(absl::StrCat(name.substr(0, 200), " is nested too deeply"));
  }
  SKIFF_ASSIGN_OR_RETURN(const std::set<std::string> leaves, NamesInStacked(directory));
  for (const std::string& leaf : leaves) {
    const std::string child = JoinNames(name, leaf);
    const std::string in_tree = JoinNames(listing->root, child);
    const bool ignored = ignored_.Ignores(in_tree);
    const bool excluded = listing->excluded.Ignores(child);
    if ((ignored && !ignored_.MayKeepBelow(in_tree)) ||
        (excluded && !listing->excluded.MayKeepBelow(child))) {
      continue;
    }
    errno = 0;
    const runtime::StackedEntry entry = runtime::StackedChild(directory, leaf);
    if (entry.paths.empty() && (errno == EACCES || errno == ENAMETOOLONG)) {
      return ErrnoStatus(errno, in_tree.substr(0, 200));
    }
    if (entry.paths.empty() || S_ISSOCK(entry.info.st_mode)) continue;
    SKIFF_ASSIGN_OR_RETURN(listing->files.emplace_back(), Describe(child, entry));
    const size_t count = listing->files.size();
    if (S_ISDIR(entry.info.st_mode)) {
      const absl::Status listed = ListInto(entry, child, depth + 1, listing);
      // A directory is often ignored because its owner is another user, such as a database.
      if (!ignored || !absl::IsPermissionDenied(listed)) SKIFF_RETURN_IF_ERROR(listed);
    }
    if ((ignored || excluded) && listing->files.size() == count) listing->files.pop_back();
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<SourceFile>> SourceTree::List(const std::string& directory,
                                                         const IgnorePatterns& excluded) const {
  SKIFF_ASSIGN_OR_RETURN(const runtime::LayeredPath found,
                         runtime::ResolveLayeredPath(layer_dirs_, directory));
  Listing listing{found.path, excluded};
  SKIFF_RETURN_IF_ERROR(ListInto(found.entry, "", 0, &listing));
  return std::move(listing.files);
}

absl::StatusOr<std::vector<std::string>> SourceTree::Matches(const std::string& directory,
                                                             const std::string& part,
                                                             bool recursive) const {
  std::vector<std::string> out;
  const auto found = runtime::ResolveLayeredPath(layer_dirs_, directory);
  if (!found.ok() || found->kind != runtime::LayeredPath::Kind::kDirectory ||
      (ignored_.Ignores(directory) && !ignored_.MayKeepBelow(directory))) {
    return out;
  }
  if (recursive && part == "**") {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<SourceFile> below, List(directory));
    out.push_back(directory);
    for (const SourceFile& file : below) {
      if (file.is_directory()) out.push_back(JoinNames(directory, file.name));
    }
    return out;
  }
  SKIFF_ASSIGN_OR_RETURN(const std::set<std::string> leaves, NamesInStacked(found->entry));
  for (const std::string& leaf : leaves) {
    if (leaf == part || fnmatch(part.c_str(), leaf.c_str(), 0) == 0) {
      out.push_back(JoinNames(directory, leaf));
    }
  }
  return out;
}

absl::StatusOr<std::vector<SourceFile>> SourceTree::Glob(const std::string& pattern,
                                                         bool recursive) const {
  std::set<std::string> names = {""};
  for (const absl::string_view part : absl::StrSplit(pattern, '/', absl::SkipEmpty())) {
    for (const std::string& directory : std::exchange(names, {})) {
      SKIFF_ASSIGN_OR_RETURN(const auto matches, Matches(directory, std::string(part), recursive));
      names.insert(matches.begin(), matches.end());
    }
  }
  std::vector<SourceFile> out;
  for (const std::string& name : names) {
    SKIFF_ASSIGN_OR_RETURN(std::optional<SourceFile> file, Find(name));
    if (file) {
      if (!S_ISSOCK(file->info.st_mode)) out.push_back(*std::move(file));
      continue;
    }
    const std::filesystem::path path = name;
    const runtime::StackedEntry link = runtime::StackedChild(
        runtime::FindStacked(layer_dirs_, path.parent_path().string()), path.filename().string());
    if (!S_ISLNK(link.info.st_mode) || ignored_.Ignores(name)) continue;
    SKIFF_ASSIGN_OR_RETURN(out.emplace_back(), Describe(name, link));  // It leads nowhere.
  }
  return out;
}

absl::StatusOr<std::string> FileDigests::ContentDigest(const SourceFile& file) {
  if (!S_ISREG(file.info.st_mode) || file.path.empty()) return runtime::DigestOf(file.content);
  const struct stat& info = file.info;
  const std::string inode = absl::StrCat(info.st_dev, " ", info.st_ino, " ", info.st_size, " ",
                                         info.st_ctim.tv_sec, ".", info.st_ctim.tv_nsec);
  {
    const MutexLock lock(&mutex_);
    if (const auto found = known_.find(inode); found != known_.end()) return found->second;
  }
  const bool settled =
      absl::TimeFromTimespec(info.st_ctim) < SystemClock().Now() - kFileTimeGranularity;
  SKIFF_ASSIGN_OR_RETURN(const std::string digest, runtime::DigestOfFile(file.path));
  const MutexLock lock(&mutex_);
  if (known_.size() >= kMostKnownFiles) known_.clear();
  if (settled) known_[inode] = digest;
  return digest;
}

absl::StatusOr<std::string> FileDigests::DigestOf(const std::vector<SourceFile>& files) {
  runtime::Sha256 sha;
  for (const SourceFile& file : files) {
    SKIFF_ASSIGN_OR_RETURN(const std::string content, ContentDigest(file));
    sha.Update(absl::StrCat(file.name.size(), ":", file.name, " ", file.info.st_mode, " ",
                            file.info.st_uid, " ", file.info.st_gid, " ", file.info.st_rdev, " ",
                            content, " ", file.xattrs.size(), "\n"));
    for (const auto& [name, value] : file.xattrs) {
      sha.Update(absl::StrCat(name.size(), ":", name, value.size(), ":", value));
    }
  }
  return sha.Finish();
}

}  // namespace skiff::sdk
