// The files that a Dockerfile can copy: those of a build context, or of an image.
//
// Threads: any; blocks on disk. Without root, call SourceTree and FileDigests within
// runtime::AsFileOwner.
#pragma once

#include <sys/stat.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "runtime/image/byte_stream.h"
#include "runtime/image/layer_stack.h"
#include "sdk/images/ignore_patterns.h"

namespace skiff::sdk {

struct SourceFile {
  std::string name;       // Relative and normal; "" is the root.
  std::string path = {};  // On this machine. Empty: `content` has the bytes.
  struct stat info {};
  std::string content = {};  // Also the target of a symbolic link.
  std::map<std::string, std::string> xattrs = {};

  bool is_directory() const { return S_ISDIR(info.st_mode); }
  // These belong to root, and have the current time.
  static SourceFile Directory(std::string name);
  static SourceFile Text(std::string name, std::string content, mode_t mode);
};

// "a" and "b" give "a/b"; either may be empty.
std::string JoinNames(const std::string& directory, const std::string& name);

class SourceTree {
 public:
  // Files of a context belong to root and have no extended attributes.
  static SourceTree OfContext(std::string directory, IgnorePatterns ignored);
  static SourceTree OfLayers(std::vector<std::string> layer_dirs);

  // Follows symbolic links, which never leave the tree. The result has the name that was asked for.
  // Returns nothing if the file is missing or ignored.
  absl::StatusOr<std::optional<SourceFile>> Find(const std::string& name) const;
  // Returns all that is below a directory, with names relative to it, sorted and parents first. An
  // ignored or excluded directory is listed only if something in it is. Sockets are left out.
  absl::StatusOr<std::vector<SourceFile>> List(const std::string& directory,
                                               const IgnorePatterns& excluded = {}) const;
  // Returns the files whose names match shell wildcards, sorted. With `recursive`, a "**" matches
  // any number of directories.
  absl::StatusOr<std::vector<SourceFile>> Glob(const std::string& pattern, bool recursive) const;

 private:
  struct Listing;

  absl::StatusOr<SourceFile> Describe(std::string name, const runtime::StackedEntry& entry) const;
  absl::Status ListInto(const runtime::StackedEntry& directory, const std::string& name, int depth,
                        Listing* listing) const;
  absl::StatusOr<std::vector<std::string>> Matches(const std::string& directory,
                                                   const std::string& part, bool recursive) const;

  std::vector<std::string> layer_dirs_;
  IgnorePatterns ignored_;
  bool is_context_ = false;
};

// Packs the files as a tar, in their order. Names of one inode become hard links. The source enters
// AsFileOwner by itself. kAborted: a file has changed since it was listed.
runtime::ByteSource PackSourceFiles(std::vector<SourceFile> files);

// Remembers the digests of files whose inodes have not changed.
class FileDigests {
 public:
  // Returns a digest of all that a copy keeps, except times.
  absl::StatusOr<std::string> DigestOf(const std::vector<SourceFile>& files);

 private:
  absl::StatusOr<std::string> ContentDigest(const SourceFile& file);

  Mutex mutex_;
  absl::flat_hash_map<std::string, std::string> known_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace skiff::sdk
