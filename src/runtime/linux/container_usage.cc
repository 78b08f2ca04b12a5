// SandboxRuntime's measurements of a container: from its cgroup, or from /proc where the cgroup or
// its memory controller is missing.
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/read_file.h"
#include "runtime/linux/sandbox_runtime.h"

namespace skiff::runtime {
namespace {

// Returns the number that follows `key` at the start of a line. An empty key reads the first line.
std::optional<int64_t> ReadUsageCounter(const std::string& path, absl::string_view key) {
  const std::string text = ReadFileContents(path).value_or("");
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    int64_t value = 0;
    if (absl::ConsumePrefix(&line, key) && absl::SimpleAtoi(line, &value)) return value;
  }
  return std::nullopt;
}

struct ProcessTreeUsage {
  Usage usage;
  int64_t tasks = 0;  // 0: the first process is gone.
};

// Adds up a process and its descendants (proc_pid_stat(5)). The time of children that were waited
// for is included. Memory is the sum of resident sets, so shared pages count repeatedly.
ProcessTreeUsage MeasureProcessTree(int64_t root) {
  constexpr size_t kFirstTimeField = 11;  // utime, stime, cutime and cstime, counted from `state`.
  constexpr size_t kThreadsField = 17;
  constexpr size_t kResidentField = 21;
  const int64_t tick_nanoseconds = 1'000'000'000 / sysconf(_SC_CLK_TCK);
  ProcessTreeUsage out;
  std::vector<std::string> pending = {absl::StrCat(root)};
  while (!pending.empty()) {
    const std::string dir = absl::StrCat("/proc/", pending.back());
    pending.pop_back();
    const std::string stat = ReadFileContents(dir + "/stat").value_or("");
    const std::vector<std::string> fields =
        absl::StrSplit(stat.substr(stat.rfind(')') + 1), ' ', absl::SkipEmpty());
    if (fields.size() <= kResidentField) continue;
    const auto number = [&fields](size_t index) {
      int64_t value = 0;
      return absl::SimpleAtoi(fields[index], &value) ? value : 0;
    };
    for (size_t i = 0; i < 4; ++i) {
      out.usage.cpu_nanoseconds += number(kFirstTimeField + i) * tick_nanoseconds;
    }
    out.usage.memory_bytes += number(kResidentField) * sysconf(_SC_PAGESIZE);
    out.tasks += number(kThreadsField);
    std::error_code error;
    for (std::filesystem::directory_iterator task(dir + "/task", error), end; !error && task != end;
         task.increment(error)) {
      const std::string children = ReadFileContents(task->path() / "children").value_or("");
      for (const absl::string_view child : absl::StrSplit(children, ' ', absl::SkipWhitespace())) {
        pending.emplace_back(child);
      }
    }
  }
  return out;
}

}  // namespace

std::optional<int64_t> Cgroups::WorkingSetBytes(const std::string& group) const {
  const std::string v1 = V1("memory", group);
  const std::string dir = v1.empty() ? V2(group) : v1;
  const auto used =
      ReadUsageCounter(dir + (v1.empty() ? "/memory.current" : "/memory.usage_in_bytes"), "");
  if (!used) return std::nullopt;
  const auto inactive = ReadUsageCounter(dir + "/memory.stat",
                                         v1.empty() ? "inactive_file " : "total_inactive_file ");
  return std::max<int64_t>(0, *used - inactive.value_or(0));
}

absl::StatusOr<Usage> SandboxRuntime::ContainerUsage(const std::string& pod_uid,
                                                     const ContainerState& container) {
  const std::string group = Group(pod_uid, absl::StrCat(container.name, ".", container.attempt));
  const auto cpu_micros = ReadUsageCounter(cgroups_.V2(group) + "/cpu.stat", "usage_usec ");
  const auto memory = cgroups_.WorkingSetBytes(group);
  if (cpu_micros && memory) return Usage{*cpu_micros * 1000, *memory};
  ProcessTreeUsage tree = MeasureProcessTree(container.pid);
  if (tree.tasks == 0) {
    return absl::NotFoundError(absl::StrCat("container ", container.name, " is not running"));
  }
  if (cpu_micros) tree.usage.cpu_nanoseconds = *cpu_micros * 1000;
  return tree.usage;
}

int64_t SandboxRuntime::CountTasks(const std::string& pod_uid, const ContainerState& container) {
  const std::string group = Group(pod_uid, absl::StrCat(container.name, ".", container.attempt));
  const auto threads = ReadFileContents(cgroups_.V2(group) + "/cgroup.threads");
  return threads.ok() ? std::count(threads->begin(), threads->end(), '\n')
                      : MeasureProcessTree(container.pid).tasks;
}

}  // namespace skiff::runtime
