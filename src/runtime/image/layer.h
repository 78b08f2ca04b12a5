// One image layer, from its (perhaps compressed) tar to a directory that overlayfs takes as a
// lower.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/image/tar_reader.h"

namespace skiff::runtime {

struct UnpackedLayer {
  std::string diff_id;     // sha256 of the uncompressed tar.
  int64_t size_bytes = 0;  // Of its regular files.
  // Directories that have no entry of their own. Their attributes come from the layers below.
  std::set<std::string> implicit_dirs;
};

// Whether a layer keeps an extended attribute of that name.
bool IsImageXattr(absl::string_view name);

// May change an entry before it is unpacked. Returns false to leave it out.
using EntryFilter = std::function<absl::StatusOr<bool>(archive_entry* entry)>;

// Unpacks `tar` into the existing, empty directory `dir`. Whiteouts become overlayfs's own: a
// character device 0/0 for `.wh.NAME`, the xattr trusted.overlay.opaque for `.wh..wh..opq`
// (OCI image layer specification; Documentation/filesystems/overlayfs.rst). The result does not
// depend on other layers, so layers can be unpacked in parallel and shared between images.
//
// Names are resolved inside `dir` (openat2 RESOLVE_IN_ROOT): no link of the layer leads out of it.
// An entry whose name leaves the root by `..` is refused. kInvalidArgument: refused, truncated or
// not a tar, naming the entry. What was written until then stays for the caller to remove.
absl::StatusOr<UnpackedLayer> UnpackLayer(const ByteSource& tar, const std::string& dir,
                                          const TarProgress& progress,
                                          const EntryFilter& filter = nullptr);

// Unpacks `tar` over the files below the open directory `root`, which a container may be changing.
// Names resolve as for UnpackLayer, but none is a whiteout. kPermissionDenied: an entry is on a
// file system such as /proc.
absl::Status UnpackIntoRoot(const ByteSource& tar, int root, const EntryFilter& filter);

}  // namespace skiff::runtime
