#include "node/stats/cgroup_series.h"

#include <algorithm>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/read_file.h"

namespace skiff::node {
namespace {

struct CgroupSource {
  const char* series;
  const char* file;
  const char* key;  // Empty if the file holds one number.
  double scale = 1;
};

constexpr char kInactiveFileSeries[] = "container_memory_total_inactive_file_bytes";
constexpr char kMemoryUsageSeries[] = "container_memory_usage_bytes";

// Of two rows for a series, the first is that of v2. CPU time is in v2 also on a hybrid host.
constexpr CgroupSource kCgroupSources[] = {
    {kCpuUsageSeries, "cpu.stat", "usage_usec ", 1e-6},
    {"container_cpu_user_seconds_total", "cpu.stat", "user_usec ", 1e-6},
    {"container_cpu_system_seconds_total", "cpu.stat", "system_usec ", 1e-6},
    {"container_cpu_cfs_periods_total", "cpu.stat", "nr_periods "},
    {"container_cpu_cfs_throttled_periods_total", "cpu.stat", "nr_throttled "},
    {"container_cpu_cfs_throttled_seconds_total", "cpu.stat", "throttled_usec ", 1e-6},
    {"container_cpu_cfs_throttled_seconds_total", "cpu.stat", "throttled_time ", 1e-9},
    {kMemoryUsageSeries, "memory.current", ""},
    {kMemoryUsageSeries, "memory.usage_in_bytes", ""},
    {"container_memory_max_usage_bytes", "memory.peak", ""},
    {"container_memory_max_usage_bytes", "memory.max_usage_in_bytes", ""},
    {"container_memory_rss", "memory.stat", "anon "},
    {"container_memory_rss", "memory.stat", "total_rss "},
    {"container_memory_cache", "memory.stat", "file "},
    {"container_memory_cache", "memory.stat", "total_cache "},
    {"container_memory_mapped_file", "memory.stat", "file_mapped "},
    {"container_memory_mapped_file", "memory.stat", "total_mapped_file "},
    {"container_memory_swap", "memory.swap.current", ""},
    {"container_memory_swap", "memory.stat", "total_swap "},
    {"container_memory_failcnt", "memory.events", "max "},
    {"container_memory_failcnt", "memory.failcnt", ""},
    {"container_oom_events_total", "memory.events", "oom_kill "},
    {"container_oom_events_total", "memory.oom_control", "oom_kill "},
    // v1 has both keys, and only the first includes the groups below.
    {kInactiveFileSeries, "memory.stat", "total_inactive_file "},
    {kInactiveFileSeries, "memory.stat", "inactive_file "},
};

std::optional<double> NumberAfterKey(absl::string_view text, absl::string_view key) {
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    double value = 0;
    if (absl::ConsumePrefix(&line, key) && absl::SimpleAtod(line, &value)) return value;
  }
  return std::nullopt;
}

}  // namespace

SeriesValues ReadCgroupSeries(const std::vector<std::string>& dirs) {
  SeriesValues out;
  std::map<std::string, std::string> files;  // What all hierarchies have under one name.
  for (const CgroupSource& source : kCgroupSources) {
    if (out.contains(source.series)) continue;
    const auto [file, unread] = files.try_emplace(source.file);
    for (size_t i = 0; unread && i < dirs.size(); ++i) {
      file->second += ReadFileContents(absl::StrCat(dirs[i], "/", source.file)).value_or("");
    }
    if (const auto value = NumberAfterKey(file->second, source.key)) {
      out[source.series] = *value * source.scale;
    }
  }
  if (out.contains(kMemoryUsageSeries)) {
    out[kWorkingSetSeries] = std::max(0.0, out[kMemoryUsageSeries] - out[kInactiveFileSeries]);
  }
  return out;
}

}  // namespace skiff::node
