#include "sdk/progress_line.h"

#include <catch2/catch.hpp>

namespace skiff::sdk {
namespace {

TEST_CASE("a progress line fits its terminal") {
  struct Row {
    TransferProgress progress;
    int seconds;
    int columns;
    const char* line;
  };
  const Row rows[] = {
      {{1 << 20, 2 << 20}, 0, 80, ""},
      {{1024000, 2048000},
       1,
       80,
       "[###############---------------]  50% 1000.0 KiB of 2.0 MiB, 1000.0 KiB/s"},
      {{1024000, 2048000}, 1, 60, " 50% 1000.0 KiB of 2.0 MiB, 1000.0 KiB/s"},
      {{1024000, 2048000}, 1, 5, " 50%"},
      {{1024000, 2048000}, 1, 0, ""},
      {{int64_t{3} << 30, -1}, 3, 80, "3.0 GiB, 1.0 GiB/s"},
      {{500, -1}, 2, 80, "500 B, 250 B/s"},
      {{0, 0}, 1, 80, "0 B, 0 B/s"},
      {{9, 3}, 9, 40, "100% 9 B of 3 B, 1 B/s"},
      {{INT64_MAX, -1}, 1, 80, "8.0 EiB, 4.0 EiB/s"},
  };
  for (const Row& row : rows) {
    CHECK(ProgressLine(row.progress, absl::Seconds(row.seconds), row.columns) == row.line);
  }
}

}  // namespace
}  // namespace skiff::sdk
