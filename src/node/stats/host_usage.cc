#include "node/stats/host_usage.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>

namespace skiff::node {
namespace {

int64_t HostBusyNanoseconds() {
  std::ifstream stat("/proc/stat");
  stat.imbue(std::locale::classic());  // The host's locale may group digits with spaces.
  std::string label;
  int64_t user = 0, nice = 0, system = 0, idle = 0, iowait = 0, irq = 0, softirq = 0;
  stat >> label >> user >> nice >> system >> idle >> iowait >> irq >> softirq;
  return (user + nice + system + irq + softirq) * (1'000'000'000 / sysconf(_SC_CLK_TCK));
}

std::optional<client::Supply> HostMemorySupply() {
  std::ifstream info("/proc/meminfo");
  info.imbue(std::locale::classic());
  client::Supply out;
  std::string key;
  for (int64_t kibibytes = 0; info >> key >> kibibytes;) {
    info.ignore(std::numeric_limits<std::streamsize>::max(), '\n');
    if (key == "MemTotal:") out.capacity = kibibytes * 1024;
    if (key != "MemAvailable:") continue;
    out.available = kibibytes * 1024;
    return out;
  }
  return std::nullopt;
}

std::optional<client::Supply> HostPidSupply() {
  int64_t pid_max = 0, threads_max = 0, tasks = 0;
  std::ifstream("/proc/sys/kernel/pid_max") >> pid_max;
  std::ifstream("/proc/sys/kernel/threads-max") >> threads_max;
  std::ifstream load("/proc/loadavg");  // "0.1 0.1 0.1 RUNNABLE/TASKS LAST_PID"
  load.imbue(std::locale::classic());
  load.ignore(std::numeric_limits<std::streamsize>::max(), '/') >> tasks;
  const int64_t most = std::min(pid_max, threads_max);
  if (most <= 0 || tasks <= 0) return std::nullopt;
  return client::Supply{most, std::max<int64_t>(0, most - tasks)};
}

}  // namespace

void ReadHostUsage(const std::string& state_dir, client::NodeStats* stats) {
  stats->usage.cpu_nanoseconds = HostBusyNanoseconds();
  stats->memory_bytes = HostMemorySupply();
  if (stats->memory_bytes) {
    stats->usage.memory_bytes = stats->memory_bytes->capacity - stats->memory_bytes->available;
  }
  stats->pids = HostPidSupply();
  struct statvfs disk {};
  if (statvfs(state_dir.c_str(), &disk) != 0 || disk.f_blocks == 0) return;
  stats->disk_bytes = {static_cast<int64_t>(disk.f_blocks * disk.f_frsize),
                       static_cast<int64_t>(disk.f_bavail * disk.f_frsize)};
  // File systems without a fixed number of inodes report none.
  if (disk.f_files == 0) return;
  stats->inodes = {static_cast<int64_t>(disk.f_files), static_cast<int64_t>(disk.f_favail)};
}

}  // namespace skiff::node
