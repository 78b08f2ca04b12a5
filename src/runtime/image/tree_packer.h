// Packs a directory as the tar of an image layer. Entries are sorted and carry no access times, so
// the same tree gives the same bytes.
//
// The tree may belong to a running container: no symbolic link below the root is followed, and a
// file that changes meanwhile is cut or padded to the size in its header. Sockets are left out.
//
// Threads: one at a time for each packer. Everything blocks on disk.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/image/byte_stream.h"

namespace skiff::runtime {

struct PackOptions {
  enum class Source {
    kLayer,      // A layer of the store, or the upper directory of an overlay: it has whiteouts.
    kRootfs,     // A root file system on the host. Mount points in it are packed empty.
    kUserFiles,  // A directory or one file on the host. Owners, times and xattrs are dropped.
    kVolume,     // A volume's directory, with all xattrs, exact times and holes. No whiteouts.
    kContainer,  // Files as a container sees them. No whiteouts; /proc and /sys are packed empty.
  };
  Source source = Source::kLayer;
  bool limit_holes = false;  // Rejects sparse files whose holes add up to more than 1 GiB.
  bool keep_holes = false;   // Packs sparse files as such, as kVolume always does.
  // The rest is for kContainer.
  std::string prefix = "";    // Starts every name, and is the root's. Empty: the root has no entry.
  std::string only = "";      // If set, the one name in the root that is packed.
  bool skips_mounts = false;  // Mount points are packed empty.
};

// Produces the tar piece by piece. A directory's first entry is "./".
class TreePacker {
 public:
  explicit TreePacker(const std::string& root, PackOptions options = {});
  ~TreePacker();

  // Returns the next few hundred KiB, or "" at the end. kInvalidArgument: a file that no layer can
  // hold, with its name.
  absl::StatusOr<std::string> Next();

 private:
  class State;
  const std::unique_ptr<State> state_;
};

// The output of a TreePacker as a source.
ByteSource PackTree(const std::string& root, PackOptions options = {});

}  // namespace skiff::runtime
