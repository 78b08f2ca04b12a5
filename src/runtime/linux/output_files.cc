#include "runtime/linux/output_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <simdjson.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "runtime/linux/mounts.h"
#include "runtime/linux/records.h"
#include "runtime/rootless/id_mapping.h"

namespace skiff::runtime {
namespace {

constexpr char kOutputRootRecord[] = "/output-root";
constexpr char kOutputMissing[] = "the command did not write it";
constexpr int kMaxOutputDepth = 64;
constexpr int64_t kMaxOutputNameBytes = 1 << 20;  // Of all paths together.

UniqueFd OpenWithoutLinks(int dir, const std::string& path, int flags) {
  open_how how{};
  how.flags = static_cast<uint64_t>(flags) | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV;
  return UniqueFd(static_cast<int>(syscall(SYS_openat2, dir, path.c_str(), &how, sizeof how)));
}

// Empty if the kernel does not tell it.
const std::string& CurrentBootId() {
  static const auto* const kId =
      new std::string(ReadFileContents("/proc/sys/kernel/random/boot_id").value_or(""));
  return *kId;
}

// Returns the directory, the flag `on_host`, the working directory, the boot ID and the marker, or
// empty texts; and then the lower directories.
absl::StatusOr<std::vector<std::string>> ReadOutputRoot(const std::string& files_dir) {
  const auto record = ReadFileContents(files_dir + kOutputRootRecord);
  if (!record.ok() && !absl::IsNotFound(record.status())) return record.status();
  std::vector<std::string> fields = absl::StrSplit(record.value_or(""), '\0');
  fields.resize(std::max<size_t>(fields.size(), 5));
  return fields;
}

class OutputReader {
 public:
  OutputReader(int64_t max_bytes, size_t max_files, bool on_host)
      : max_bytes_(max_bytes), max_files_(max_files), on_host_(on_host) {}

  // Reads `relative` in the directory `root`, and reports it as `shown`.
  absl::Status Read(int root, const std::string& relative, const std::string& shown) {
    cut_short_ = false;
    SKIFF_RETURN_IF_ERROR(Visit(root, relative, shown, 0));
    if (!cut_short_) return absl::OkStatus();
    files_.push_back({shown, "",
                      absl::StrCat("it is incomplete: the outputs have more than ", max_files_,
                                   " files and directories, or 1 MiB of names"),
                      /*over_limit=*/true});
    return absl::OkStatus();
  }

  std::vector<OutputFile> Take() { return std::move(files_); }

 private:
  absl::Status Reject(const std::string& shown, std::string why) {
    files_.push_back({shown, "", std::move(why)});
    return absl::OkStatus();
  }

  absl::Status Visit(int dir, const std::string& name, const std::string& shown, int depth) {
    if (seen_.contains(shown)) return absl::OkStatus();  // Two outputs may overlap.
    name_bytes_ += static_cast<int64_t>(shown.size());
    // The directory that was asked for does not count against a full set of files.
    if (seen_.size() > max_files_ || name_bytes_ > kMaxOutputNameBytes) {
      cut_short_ = true;
      return absl::OkStatus();
    }
    seen_.insert(shown);
    if (!simdjson::validate_utf8(shown)) return Reject(shown, "its name is not UTF-8");
    const UniqueFd node = OpenWithoutLinks(dir, name, O_PATH | O_NOFOLLOW);
    struct stat info;
    if (!node.valid() || fstat(node.get(), &info) != 0) return OnOpenError(errno, shown);
    if (S_ISDIR(info.st_mode)) return VisitDirectory(node.get(), shown, depth);
    if (S_ISLNK(info.st_mode)) return Reject(shown, "it is a symbolic link");
    // overlayfs marks a deleted file with the device 0:0.
    if (S_ISCHR(info.st_mode) && info.st_rdev == 0) {
      return depth == 0 ? Reject(shown, kOutputMissing) : absl::OkStatus();
    }
    if (!S_ISREG(info.st_mode)) return Reject(shown, "it is a FIFO, socket or device");
    struct stat parent;
    if (on_host_ && (fstat(dir, &parent) != 0 || parent.st_uid != info.st_uid)) {
      return Reject(shown, "it belongs to another user");
    }
    return ReadContent(node.get(), info.st_size, shown);
  }

  absl::Status OnOpenError(int error, const std::string& shown) {
    if (error == ENOENT || error == ENOTDIR) return Reject(shown, kOutputMissing);
    if (error == ELOOP) return Reject(shown, "its path leads through a symbolic link");
    const absl::Status status = ErrnoStatus(error, "cannot read it");
    const bool transient = error == EMFILE || error == ENFILE || error == ENOMEM;
    return transient ? status : Reject(shown, std::string(status.message()));
  }

  absl::Status ReadContent(int node, int64_t size, const std::string& shown) {
    if (size > max_bytes_ - bytes_) {
      files_.push_back({shown, "",
                        absl::StrCat("its ", size, " bytes take the outputs beyond ",
                                     max_bytes_ >> 20, " MiB; write large files to a volume"),
                        /*over_limit=*/true});
      return absl::OkStatus();
    }
    const UniqueFd file(
        open(absl::StrCat("/proc/self/fd/", node).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!file.valid()) return OnOpenError(errno, shown);
    std::string content(static_cast<size_t>(size), '\0');
    for (size_t done = 0; done < content.size();) {
      const ssize_t count =
          TEMP_FAILURE_RETRY(read(file.get(), content.data() + done, content.size() - done));
      if (count < 0) return OnOpenError(errno, shown);
      if (count == 0) return Reject(shown, "it changed while it was read");
      done += static_cast<size_t>(count);
    }
    bytes_ += size;
    files_.push_back({shown, std::move(content), ""});
    return absl::OkStatus();
  }

  absl::Status VisitDirectory(int node, const std::string& shown, int depth) {
    if (depth >= kMaxOutputDepth) {
      return Reject(shown, absl::StrCat("it is ", kMaxOutputDepth, " directories deep"));
    }
    UniqueFd opened = OpenWithoutLinks(node, ".", O_RDONLY | O_DIRECTORY);
    std::unique_ptr<DIR, int (*)(DIR*)> listing(opened.valid() ? fdopendir(opened.get()) : nullptr,
                                                closedir);
    if (listing == nullptr) return OnOpenError(errno, shown);
    opened.Release();
    std::set<std::string> names;
    while (const dirent* entry = readdir(listing.get())) {
      const absl::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace(name);
      if (names.size() > max_files_) break;
    }
    listing.reset();
    for (const std::string& name : names) {
      SKIFF_RETURN_IF_ERROR(
          Visit(node, name, shown == "." ? name : absl::StrCat(shown, "/", name), depth + 1));
      if (cut_short_) break;
    }
    return absl::OkStatus();
  }

  const int64_t max_bytes_;
  const size_t max_files_;
  const bool on_host_;
  std::vector<OutputFile> files_;
  std::set<std::string> seen_;
  int64_t bytes_ = 0;
  int64_t name_bytes_ = 0;
  bool cut_short_ = false;
};

}  // namespace

std::string ContainerPath(const std::string& cwd, const std::string& path) {
  return CleanMountPath(absl::StartsWith(path, "/") ? path : absl::StrCat(cwd, "/", path));
}

absl::Status RecordOutputRoot(const std::string& files_dir, const OutputRoot& root) {
  const absl::string_view separator("\0", 1);
  std::string record = absl::StrCat(root.dir, separator, root.on_host, separator, root.cwd,
                                    separator, CurrentBootId(), separator, root.lower_marker);
  for (const std::string& dir : root.lower_dirs) absl::StrAppend(&record, separator, dir);
  return WriteRecord(files_dir + kOutputRootRecord, record);
}

absl::StatusOr<OutputRoot> ReadOutputRootRecord(const std::string& files_dir) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> fields, ReadOutputRoot(files_dir));
  OutputRoot root{fields[0], fields[2], fields[1] != "0"};
  if (fields[4].empty() || access(fields[4].c_str(), F_OK) == 0) {
    root.lower_dirs.assign(fields.begin() + 5, fields.end());
  }
  return root;
}

absl::Status CheckOutputsSurvived(const std::string& files_dir) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> fields, ReadOutputRoot(files_dir));
  const std::string& root = fields[0];
  if (access(root.c_str(), F_OK) != 0 && errno == ENOENT) {
    return absl::NotFoundError("the container's files are no longer on the node");
  }
  const bool rebooted =
      !fields[3].empty() && !CurrentBootId().empty() && fields[3] != CurrentBootId();
  const std::string marker = root.substr(0, root.rfind('/')) + "/synced";
  if (!rebooted || access(marker.c_str(), F_OK) == 0) return absl::OkStatus();
  return absl::NotFoundError("the node rebooted before the container's files were synced");
}

absl::StatusOr<std::vector<OutputFile>> ReadOutputs(const std::string& files_dir,
                                                    const std::vector<std::string>& paths,
                                                    int64_t max_bytes, size_t max_files) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> fields, ReadOutputRoot(files_dir));
  OutputReader reader(max_bytes, max_files, /*on_host=*/fields[1] != "0");
  std::vector<OutputFile> missing;
  SKIFF_RETURN_IF_ERROR(AsFileOwner([&]() -> absl::Status {
    // A container that did not start has no such directory. It may be the runtime's own link to a
    // file system of a fixed size.
    const UniqueFd root(open(fields[0].c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!root.valid() && errno != ENOENT) return ErrnoStatus(errno, fields[0]);
    for (const std::string& path : paths) {
      const std::string shown(absl::StripSuffix(path, "/"));
      if (!root.valid()) {
        missing.push_back({shown, "", kOutputMissing});
        continue;
      }
      SKIFF_RETURN_IF_ERROR(reader.Read(root.get(), "." + ContainerPath(fields[2], path), shown));
    }
    return absl::OkStatus();
  }));
  return missing.empty() ? reader.Take() : missing;
}

}  // namespace skiff::runtime
