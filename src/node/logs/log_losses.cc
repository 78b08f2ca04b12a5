#include "node/logs/log_losses.h"

#include <sys/stat.h>

#include "absl/strings/str_cat.h"

namespace skiff::node {

std::string DescribeRotationLoss(int64_t dropped_bytes) {
  if (dropped_bytes == 0) return "";
  return absl::StrCat("skiff: log rotation dropped the first ", dropped_bytes,
                      " bytes of stdout and stderr\n");
}

std::string DescribeLogLosses(const runtime::ContainerState& state, const std::string& path) {
  if (state.phase != runtime::ContainerPhase::kExited || state.reason == "StartError") return "";
  std::string lines;
  if (state.unlogged_bytes > 0) {
    absl::StrAppend(&lines, "skiff: the node could not write ", state.unlogged_bytes,
                    " bytes of stdout and stderr to the log; its disk may have been full\n");
  }
  struct stat info {};
  if (stat(path.c_str(), &info) != 0 || info.st_size < state.log_file_bytes) {
    lines += "skiff: the log file was removed or truncated after the command ended\n";
  } else if (state.stop_cause == runtime::StopCause::kUnrecorded) {
    lines += "skiff: the node stopped abruptly, so the end of the log may be missing\n";
  }
  return lines;
}

}  // namespace skiff::node
