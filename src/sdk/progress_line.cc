#include "sdk/progress_line.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace skiff::sdk {

std::string ByteCountText(int64_t bytes) {
  if (bytes < 1024) return absl::StrCat(bytes, " B");
  auto amount = static_cast<double>(bytes) / 1024;
  const char* prefix = "KMGTPE";
  for (; amount >= 1024; amount /= 1024) ++prefix;
  return absl::StrFormat("%.1f %ciB", amount, *prefix);
}

std::string ProgressLine(const TransferProgress& progress, absl::Duration elapsed, int columns) {
  constexpr int kBarWidth = 30;
  if (elapsed < absl::Seconds(1) || columns < 2) return "";
  const int64_t bytes = std::max<int64_t>(progress.bytes, 0);
  std::string line = ByteCountText(bytes);
  const bool has_total = progress.total_bytes > 0;
  const double done =
      has_total
          ? std::min(1.0, static_cast<double>(bytes) / static_cast<double>(progress.total_bytes))
          : 0;
  if (has_total) {
    line = absl::StrFormat("%3d%% %s of %s", static_cast<int>(done * 100), line,
                           ByteCountText(progress.total_bytes));
  }
  // Half of the largest count cannot overflow when it is rounded to a double.
  const double rate =
      static_cast<double>(std::min(bytes, INT64_MAX / 2)) / absl::ToDoubleSeconds(elapsed);
  absl::StrAppend(&line, ", ", ByteCountText(static_cast<int64_t>(rate)), "/s");
  if (has_total && static_cast<int>(line.size()) + kBarWidth + 3 < columns) {
    std::string bar(static_cast<size_t>(done * kBarWidth), '#');
    bar.resize(kBarWidth, '-');
    line = absl::StrCat("[", bar, "] ", line);
  }
  return line.substr(0, static_cast<size_t>(columns) - 1);
}

}  // namespace skiff::sdk
