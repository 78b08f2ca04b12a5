// Reads cAdvisor's CPU and memory series from the files of a cgroup, in v1, v2 or both.
//
// Threads: any; blocks briefly.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace skiff::node {

using SeriesValues = std::map<std::string, double>;  // By the name of the series.

inline constexpr char kCpuUsageSeries[] = "container_cpu_usage_seconds_total";
inline constexpr char kWorkingSetSeries[] = "container_memory_working_set_bytes";

// `dirs` are the group's directories in all hierarchies. A series is left out if none of them has
// its file.
SeriesValues ReadCgroupSeries(const std::vector<std::string>& dirs);

}  // namespace skiff::node
