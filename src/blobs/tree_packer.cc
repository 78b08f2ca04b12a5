#include "blobs/tree_packer.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/user_namespace.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::blobs {
namespace {

constexpr char kNotWritten[] = "the command did not write it";

// One directory in each layer that contributes to it, the highest first.
using MergedDirectory = std::vector<UniqueFd>;

struct FoundEntry {
  int error = ENOENT;
  int parent = -1;  // The directory of the layer that has the entry.
  struct stat info {};
  MergedDirectory directory;
};

class TreePacker {
 public:
  // Without `outputs`, the first entry that cannot be stored is an error.
  TreePacker(const OutputSource* outputs, ArchiveWriter* writer)
      : outputs_(outputs), writer_(writer) {}

  absl::Status AddDirectory(const MergedDirectory& directory, const std::string& name,
                            const std::string& path, uint32_t mode, int depth) {
    if (depth >= kMaxTreeDepth) {
      return Reject(name, path, absl::StrCat("it is ", kMaxTreeDepth, " directories deep"));
    }
    SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> children, List(directory, path));
    SKIFF_RETURN_IF_ERROR(writer_->Add(EntryType::kDirectory, name, mode));
    for (const std::string& child : children) {
      if (outputs_ != nullptr && writer_->bytes() > outputs_->max_bytes) {
        SKIFF_RETURN_IF_ERROR(Reject(child, path, outputs_->too_large + "; so are all after it"));
        break;
      }
      if (++entries_ > kMaxTreeEntries) return TooManyEntries();
      const FoundEntry found = Look(directory, child);
      if (found.error == ENOENT && outputs_ != nullptr) continue;
      SKIFF_RETURN_IF_ERROR(Add(found, child, child, absl::StrCat(path, "/", child), depth + 1));
    }
    return writer_->Add(EntryType::kEnd);
  }

  // With `covered`, another output has the entry, so only its absence is recorded.
  absl::Status AddOutput(const MergedDirectory& root, const OutputPath& output, bool covered) {
    const std::vector<std::string> parts = absl::StrSplit(output.absolute, '/', absl::SkipEmpty());
    FoundEntry parent;
    FoundEntry found;
    for (size_t i = 0; i < std::max<size_t>(parts.size(), 1); ++i) {
      if (i > 0 && found.error != 0) break;
      if (i > 0 && !S_ISDIR(found.info.st_mode)) {
        return Reject(
            output.shown, output.shown,
            S_ISLNK(found.info.st_mode) ? "its path leads through a symbolic link" : kNotWritten);
      }
      parent = std::move(found);
      found = Look(i == 0 ? root : parent.directory, parts.empty() ? "." : parts[i]);
    }
    if (found.error == ENOENT) return Reject(output.shown, output.shown, kNotWritten);
    if (covered) return absl::OkStatus();
    return Add(found, parts.empty() ? "." : parts.back(), output.shown, output.shown, 0);
  }

  // Without root, a container's files may belong to its subordinate IDs. Returns an errno or 0.
  int WithAccess(absl::FunctionRef<bool()> call) const {
    int error = call() ? 0 : errno;
    if (error != EACCES || outputs_ == nullptr || !Rootless()) return error;
    runtime::AsFileOwner([&] {
      error = call() ? 0 : errno;
      return absl::OkStatus();
    }).IgnoreError();
    return error;
  }

 private:
  int Open(int parent, const std::string& name, int flags, UniqueFd* out) const {
    return WithAccess([&] {
      const int fd = openat(parent, name.c_str(), flags | O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
      if (fd >= 0) out->Reset(fd);
      return fd >= 0;
    });
  }

  // Resolves a name as overlayfs does.
  FoundEntry Look(const MergedDirectory& parent, const std::string& name) const {
    FoundEntry found;
    for (const UniqueFd& layer : parent) {
      struct stat info {};
      const int error = WithAccess(
          [&] { return fstatat(layer.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0; });
      if (error == ENOENT) continue;
      if (error != 0) return {error};
      const bool is_whiteout = outputs_ != nullptr && S_ISCHR(info.st_mode) && info.st_rdev == 0;
      if (found.error != 0 && !is_whiteout) found = {0, layer.get(), info};
      if (!S_ISDIR(info.st_mode)) break;
      UniqueFd& opened = found.directory.emplace_back();
      if (const int failed = Open(layer.get(), name, O_DIRECTORY, &opened)) return {failed};
      if (&layer != &parent.back() && IsOpaque(opened.get())) break;
    }
    return found;
  }

  bool IsOpaque(int directory) const {
    char value = 0;
    const std::string key = runtime::OverlayXattr("opaque");
    WithAccess([&] { return fgetxattr(directory, key.c_str(), &value, 1) == 1; });
    return value == 'y';
  }

  absl::StatusOr<std::vector<std::string>> List(const MergedDirectory& directory,
                                                const std::string& path) const {
    std::vector<std::string> names;
    for (const UniqueFd& layer : directory) {
      UniqueFd copy(fcntl(layer.get(), F_DUPFD_CLOEXEC, 0));
      const std::unique_ptr<DIR, int (*)(DIR*)> listing(
          copy.valid() ? fdopendir(copy.get()) : nullptr, closedir);
      if (listing == nullptr) return ErrnoStatus(errno, path);
      copy.Release();
      rewinddir(listing.get());
      for (errno = 0; const dirent* entry = readdir(listing.get()); errno = 0) {
        const absl::string_view name = entry->d_name;
        if (name != "." && name != "..") names.emplace_back(name);
        if (std::ssize(names) > kMaxTreeEntries) return TooManyEntries();
      }
      if (errno != 0) return ErrnoStatus(errno, path);
    }
    absl::c_sort(names);
    names.erase(std::unique(names.begin(), names.end()), names.end());
    return names;
  }

  // `file` is the entry's name on disk, and `name` that in the archive.
  absl::Status Add(const FoundEntry& found, const std::string& file, const std::string& name,
                   const std::string& path, int depth) {
    if (found.error != 0) return OnError(found.error, name, path);
    const mode_t mode = found.info.st_mode;
    if (S_ISDIR(mode)) return AddDirectory(found.directory, name, path, mode, depth);
    if (S_ISREG(mode)) return AddFile(found, file, name, path);
    if (!S_ISLNK(mode)) return Reject(name, path, "it is a FIFO, socket or device");
    std::string target(PATH_MAX, '\0');
    ssize_t size = 0;
    const int error = WithAccess([&] {
      size = readlinkat(found.parent, file.c_str(), target.data(), target.size());
      return size >= 0;
    });
    if (error != 0) return OnError(error, name, path);
    target.resize(static_cast<size_t>(size));
    if (LinkStaysInside(target, depth)) return writer_->Add(EntryType::kLink, name, 0777, target);
    return Reject(name, path,
                  outputs_ != nullptr ? "it is a symbolic link"
                                      : "it is a symbolic link that leads out of the directory");
  }

  absl::Status AddFile(const FoundEntry& found, const std::string& file, const std::string& name,
                       const std::string& path) {
    if (outputs_ != nullptr) {
      struct stat parent {};
      if (outputs_->check_owner &&
          (fstat(found.parent, &parent) != 0 || parent.st_uid != found.info.st_uid)) {
        return Reject(name, path, "it belongs to another user");
      }
      if (found.info.st_size > outputs_->max_bytes - writer_->bytes()) {
        return Reject(name, path, outputs_->too_large);
      }
    }
    UniqueFd fd;
    if (!writer_->only_counts()) {
      if (const int error = Open(found.parent, file, O_NONBLOCK, &fd)) {
        return OnError(error, name, path);
      }
    }
    return writer_->AddFile(name, found.info.st_mode, found.info.st_size,
                            [&](char* buffer, size_t size) -> absl::StatusOr<size_t> {
                              const ssize_t count =
                                  TEMP_FAILURE_RETRY(read(fd.get(), buffer, size));
                              if (count < 0) return ErrnoStatus(errno, path);
                              return static_cast<size_t>(count);
                            });
  }

  absl::Status OnError(int error, const std::string& name, const std::string& path) {
    if (outputs_ == nullptr) return ErrnoStatus(error, path);
    const std::string message(ErrnoStatus(error, "cannot read it").message());
    const bool transient = error == EMFILE || error == ENFILE || error == ENOMEM;
    return transient ? absl::UnavailableError(absl::StrCat(path, ": ", message))
                     : Reject(name, path, message);
  }

  absl::Status Reject(const std::string& name, const std::string& path, absl::string_view why) {
    if (outputs_ != nullptr) return writer_->Add(EntryType::kError, name, 0, why);
    return absl::InvalidArgumentError(absl::StrCat(path, ": ", why));
  }

  absl::Status TooManyEntries() const {
    const std::string count =
        absl::StrCat(" more than ", kMaxTreeEntries, " files and directories");
    return outputs_ != nullptr ? absl::ResourceExhaustedError("the outputs have" + count)
                               : absl::InvalidArgumentError("the directory has" + count);
  }

  const OutputSource* const outputs_;
  ArchiveWriter* const writer_;
  int64_t entries_ = 0;
};

// Whether the entries of `outer` include one with the name of `inner`.
bool CoversOutput(const OutputPath& outer, const OutputPath& inner) {
  if (outer.shown == ".") return inner.shown != "." && inner.shown.front() != '/';
  return inner.shown.starts_with(outer.shown + "/");
}

}  // namespace

absl::Status PackTree(const std::string& path, ArchiveWriter* writer) {
  MergedDirectory root;
  root.emplace_back(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct stat info {};
  if (!root[0].valid() || fstat(root[0].get(), &info) != 0) return ErrnoStatus(errno, path);
  SKIFF_RETURN_IF_ERROR(TreePacker(nullptr, writer).AddDirectory(root, ".", path, info.st_mode, 0));
  return writer->Finish();
}

absl::Status PackOutputs(const OutputSource& source, const std::vector<OutputPath>& outputs,
                         ArchiveWriter* writer) {
  TreePacker packer(&source, writer);
  MergedDirectory root;
  for (const std::string& layer : source.layers) {
    // A container that did not start has no such directory. It may be the runtime's own link to a
    // file system of a fixed size.
    const int error = packer.WithAccess([&] {
      const int fd = open(layer.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
      if (fd >= 0) root.emplace_back(fd);
      return fd >= 0;
    });
    if (error != 0 && error != ENOENT) {
      return absl::UnavailableError(ErrnoStatus(error, layer).message());
    }
  }
  for (auto output = outputs.begin(); output != outputs.end(); ++output) {
    const auto repeats = [&](const OutputPath& other) { return other.shown == output->shown; };
    if (std::any_of(outputs.begin(), output, repeats)) continue;
    const bool covered = absl::c_any_of(
        outputs, [&](const OutputPath& other) { return CoversOutput(other, *output); });
    SKIFF_RETURN_IF_ERROR(packer.AddOutput(root, *output, covered));
  }
  return writer->Finish();
}

}  // namespace skiff::blobs
