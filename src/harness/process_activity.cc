#include "harness/process_activity.h"

#include <signal.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/list_directory.h"
#include "base/read_file.h"

namespace skiff::harness {
namespace {

// The file is "PID (NAME) STATE ...", and the name may contain parentheses (proc_pid_stat(5)).
char SchedulerStateOf(const std::string& directory) {
  const std::string stat = ReadFileContents(directory + "/stat").value_or("");
  const size_t end = stat.rfind(") ");
  return end == std::string::npos ? '?' : stat[end + 2];
}

}  // namespace

bool IsProcessTreeRunning(int pid) {
  std::vector<std::string> pending = {absl::StrCat(pid)};
  while (!pending.empty()) {
    const std::string tasks = absl::StrCat("/proc/", pending.back(), "/task/");
    pending.pop_back();
    for (const std::string& task : ListDirectory(tasks)) {
      const char state = SchedulerStateOf(tasks + task);
      if (state == 'R' || state == 'D') return true;
      const std::string children = ReadFileContents(tasks + task + "/children").value_or("");
      for (const absl::string_view child : absl::StrSplit(children, ' ', absl::SkipWhitespace())) {
        pending.emplace_back(child);
      }
    }
  }
  return false;
}

bool HasProcessEnded(int pid) {
  return (kill(pid, 0) != 0 && errno == ESRCH) ||
         SchedulerStateOf(absl::StrCat("/proc/", pid)) == 'Z';
}

}  // namespace skiff::harness
