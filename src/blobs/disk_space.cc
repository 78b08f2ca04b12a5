#include "blobs/disk_space.h"

#include <sys/statvfs.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace skiff::blobs {

absl::Status CheckSpace(const std::string& dir, int64_t bytes) {
  constexpr int64_t kLargestReserve = int64_t{512} << 20;
  struct statvfs disk {};
  if (statvfs(dir.c_str(), &disk) != 0 || disk.f_blocks == 0) return absl::OkStatus();
  if (disk.f_favail < disk.f_files / 100) {
    return absl::ResourceExhaustedError(
        absl::StrCat("no space left on device: less than 1% of the inodes of ", dir, " are free"));
  }
  const auto available = static_cast<int64_t>(disk.f_bavail * disk.f_frsize);
  const int64_t reserve =
      std::min(kLargestReserve, static_cast<int64_t>(disk.f_blocks * disk.f_frsize / 20));
  if (bytes <= available - reserve) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("no space left on device: ", dir, " needs ", FormatBytes(bytes),
                   " more and has ", FormatBytes(available), " free, of which ",
                   FormatBytes(reserve), " are reserved; delete Jobs or uploads"));
}

std::string FormatBytes(int64_t bytes) {
  if (bytes < 1024) return absl::StrCat(bytes, " bytes");
  auto value = static_cast<double>(bytes) / 1024;
  const char* unit = "KMGTPE";
  for (; value >= 1024; value /= 1024) ++unit;
  return absl::StrFormat("%.1f %ciB", value, *unit);
}

}  // namespace skiff::blobs
