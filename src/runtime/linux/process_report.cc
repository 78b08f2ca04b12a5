#include "runtime/linux/process_report.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <map>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/list_directory.h"
#include "runtime/linux/records.h"

namespace skiff::runtime {
namespace {

std::vector<std::string> WordsOf(absl::string_view text) {
  return absl::StrSplit(text, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
}

int64_t NumberAt(const std::vector<std::string>& words, size_t index) {
  int64_t value = 0;
  return index < words.size() && absl::SimpleAtoi(words[index], &value) ? value : 0;
}

int64_t MachineMemoryBytes() { return sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE); }

// A process chooses its name and arguments, which must not break the line.
std::string WithoutControlCharacters(std::string text) {
  std::replace_if(text.begin(), text.end(), absl::ascii_iscntrl, ' ');
  return std::string(absl::StripTrailingAsciiWhitespace(text));
}

std::string NameOfHostUser(uid_t uid) {
  passwd row{};
  passwd* found = nullptr;
  char buffer[4096];
  getpwuid_r(uid, &row, buffer, sizeof buffer, &found);
  return found == nullptr ? absl::StrCat(uid) : found->pw_name;
}

// The fields of proc_pid_stat(5) are counted from `state`.
std::string DescribeProcess(const std::string& pid) {
  const std::string dir = "/proc/" + pid;
  const std::string stat = ReadRecord(dir + "/stat");
  const size_t name_begin = stat.find('(') + 1;
  const size_t name_end = stat.rfind(')');
  const std::string status = ReadRecord(dir + "/status");
  const size_t ids = status.find("\nUid:");
  if (name_end == std::string::npos || ids == std::string::npos) return "";  // It has ended.
  const std::vector<std::string> fields = WordsOf(stat.substr(name_end + 1));
  const auto millis = [&](size_t i) { return NumberAt(fields, i) * 1000 / sysconf(_SC_CLK_TCK); };
  const int64_t uid = NumberAt(WordsOf(status.substr(ids, 80)), 2);
  timespec since_boot{};
  clock_gettime(CLOCK_BOOTTIME, &since_boot);
  const int64_t age_ms =
      absl::ToInt64Milliseconds(absl::DurationFromTimespec(since_boot)) - millis(19);
  return absl::StrCat(
      "pid=", pid, "\tppid=", NumberAt(fields, 1), "\tuid=", uid,
      "\tuser=", NameOfHostUser(static_cast<uid_t>(uid)),
      "\tstate=", fields.empty() ? "?" : fields[0], "\tterminal=", NumberAt(fields, 4),
      "\tthreads=", NumberAt(fields, 17), "\tcpu_ms=", millis(11) + millis(12), "\tage_ms=", age_ms,
      "\tvirtual_kib=", NumberAt(fields, 20) / 1024,
      "\tresident_kib=", NumberAt(fields, 21) * sysconf(_SC_PAGESIZE) / 1024,
      "\tmachine_kib=", MachineMemoryBytes() / 1024,
      "\tname=", WithoutControlCharacters(stat.substr(name_begin, name_end - name_begin)),
      "\targs=", WithoutControlCharacters(ReadRecord(dir + "/cmdline")), "\n");
}

ino_t MountNamespaceOf(int dir, const std::string& path) {
  struct stat info {};
  return fstatat(dir, path.c_str(), &info, 0) == 0 ? info.st_ino : 0;
}

using CounterMap = std::map<std::string, int64_t>;

void AddCgroupCounters(const std::string& dir, CounterMap* out) {
  constexpr std::pair<const char*, const char*> kSingleValues[] = {
      {"memory.current", "memory.usage"}, {"memory.usage_in_bytes", "memory.usage"},
      {"memory.max", "memory.limit"},     {"memory.limit_in_bytes", "memory.limit"},
      {"memory.peak", "memory.peak"},     {"memory.max_usage_in_bytes", "memory.peak"},
      {"pids.max", "pids.limit"}};
  int64_t value = 0;
  for (const auto& [file, name] : kSingleValues) {
    if (absl::SimpleAtoi(ReadRecord(absl::StrCat(dir, "/", file)), &value)) (*out)[name] = value;
  }
  for (const char* file : {"cpu.stat", "memory.stat"}) {
    for (const auto& [key, text] : ParseFields(ReadRecord(absl::StrCat(dir, "/", file)))) {
      if (absl::SimpleAtoi(text, &value)) (*out)[absl::StrCat(file, ".", key)] = value;
    }
  }
}

void AddNetworkCounters(const UniqueFd& first, CounterMap* out) {
  const std::string table = ReadRecord(absl::StrCat("/proc/self/fd/", first.get(), "/net/dev"));
  for (const absl::string_view line : absl::StrSplit(table, '\n')) {
    const size_t colon = line.find(':');
    const absl::string_view name = absl::StripAsciiWhitespace(line.substr(0, colon));
    if (colon == absl::string_view::npos || name == "lo") continue;
    const std::vector<std::string> columns = WordsOf(line.substr(colon + 1));
    for (size_t i = 0; i < columns.size(); ++i) {
      (*out)[absl::StrCat("net.", name, ".", i)] = NumberAt(columns, i);
    }
  }
}

// The first line of /proc/stat, from user to steal.
int64_t MachineCpuNanoseconds() {
  const std::vector<std::string> words = WordsOf(ReadRecord("/proc/stat").substr(0, 256));
  int64_t ticks = 0;
  for (size_t i = 1; i <= 8; ++i) ticks += NumberAt(words, i);
  return ticks * (1'000'000'000 / sysconf(_SC_CLK_TCK));
}

}  // namespace

std::string ListContainerProcesses(const Cgroups& cgroups, const std::string& group,
                                   const UniqueFd& first) {
  const ino_t mounts = MountNamespaceOf(first.get(), "ns/mnt");
  std::map<int64_t, std::string> lines;
  for (const std::string& name : ListDirectory("/proc")) {
    int64_t pid = 0;
    if (!absl::SimpleAtoi(name, &pid)) continue;
    const std::string dir = "/proc/" + name;
    bool inside =
        !cgroups.usable() && mounts != 0 && MountNamespaceOf(AT_FDCWD, dir + "/ns/mnt") == mounts;
    if (cgroups.usable()) {
      // The keeper of an exec joins the v1 groups, but not that of v2.
      const std::string groups = "\n" + ReadRecord(dir + "/cgroup");
      const size_t v2 = groups.find("\n0::");
      inside = v2 != std::string::npos && absl::StrContains(groups.substr(v2), group);
    }
    if (inside) lines[pid] = DescribeProcess(name);
  }
  std::string out;
  for (const auto& entry : lines) out += entry.second;
  return out;
}

std::string ReadContainerCounters(const Cgroups& cgroups, const std::string& group,
                                  const UniqueFd& first, const Usage& usage, int64_t tasks) {
  CounterMap counters = {{"cpu.total_ns", usage.cpu_nanoseconds},
                         {"memory.usage", usage.memory_bytes},
                         {"pids.current", tasks},
                         {"machine.cpu_ns", MachineCpuNanoseconds()},
                         {"machine.cpus", sysconf(_SC_NPROCESSORS_ONLN)},
                         {"machine.memory", MachineMemoryBytes()}};
  if (cgroups.usable()) AddCgroupCounters(cgroups.V2(group), &counters);
  for (const std::string& file : cgroups.V1Tasks(group)) {
    AddCgroupCounters(file.substr(0, file.rfind('/')), &counters);
  }
  AddNetworkCounters(first, &counters);
  std::string out;
  for (const auto& [name, value] : counters) absl::StrAppend(&out, name, " ", value, "\n");
  return out;
}

}  // namespace skiff::runtime
