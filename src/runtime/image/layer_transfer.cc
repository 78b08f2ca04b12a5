#include "runtime/image/layer_transfer.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "runtime/image/layer.h"

namespace skiff::runtime {

absl::StatusOr<std::string> LayerPacker::Next() {
  SKIFF_ASSIGN_OR_RETURN(std::string piece, packer_.Next());
  if (piece.empty() && !std::exchange(ended_, true)) return std::string(kPackedLayerEnd);
  return piece;
}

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
