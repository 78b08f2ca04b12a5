#include "cluster/harness/process_activity.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/read_file.h"

namespace skiff::cluster {

bool IsProcessTreeRunning(int pid) {
  std::vector<std::string> pending = {absl::StrCat(pid)};
  while (!pending.empty()) {
    const std::string tasks = absl::StrCat("/proc/", pending.back(), "/task/");
    pending.pop_back();
    for (const std::string& task : ListDirectory(tasks)) {
      // "PID (NAME) STATE ...", where the name may contain parentheses (proc_pid_stat(5)).
      const std::string stat = ReadFileContents(tasks + task + "/stat").value_or("");
      const size_t end = stat.rfind(") ");
      if (end != std::string::npos && (stat[end + 2] == 'R' || stat[end + 2] == 'D')) return true;
      const std::string children = ReadFileContents(tasks + task + "/children").value_or("");
      for (const absl::string_view child : absl::StrSplit(children, ' ', absl::SkipWhitespace())) {
        pending.emplace_back(child);
      }
    }
  }
  return false;
}

}  // namespace skiff::cluster
