#include "node/stats/cgroup_series.h"

#include <catch2/catch.hpp>
#include <cmath>
#include <filesystem>
#include <fstream>

#include "tests/temp_dir.h"

namespace skiff::node {
namespace {

std::string CgroupDirWith(const std::string& dir, const std::map<std::string, std::string>& files) {
  std::filesystem::create_directories(dir);
  for (const auto& [name, text] : files) std::ofstream(std::filesystem::path(dir) / name) << text;
  return dir;
}

TEST_CASE("cgroup series are the same in v1 and v2") {
  const TempDir root;
  const std::string times = "usage_usec 3000000\nuser_usec 2000000\nsystem_usec 1000000\n";
  const std::vector<std::string> v2 = {CgroupDirWith(
      root.path() + "/v2",
      {{"cpu.stat", times + "nr_periods 40\nnr_throttled 4\nthrottled_usec 500000\n"},
       {"memory.current", "9000\n"},
       {"memory.stat", "anon 5000\nfile 3000\nfile_mapped 100\nanon_thp 7\ninactive_file 2000\n"},
       {"memory.events", "max 0\noom 2\noom_kill 1\n"}})};
  const std::vector<std::string> hybrid = {
      CgroupDirWith(root.path() + "/unified", {{"cpu.stat", times}}),
      CgroupDirWith(root.path() + "/cpu",
                    {{"cpu.stat", "nr_periods 40\nnr_throttled 4\nthrottled_time 500000000\n"}}),
      CgroupDirWith(root.path() + "/memory",
                    {{"memory.usage_in_bytes", "9000\n"},
                     {"memory.stat",
                      "rss 1\ninactive_file 1\ntotal_cache 3000\ntotal_rss 5000\n"
                      "total_inactive_file 2000\n"},
                     {"memory.oom_control", "oom_kill_disable 0\noom_kill 1\n"}})};
  for (const std::vector<std::string>& dirs : {v2, hybrid}) {
    const SeriesValues series = ReadCgroupSeries(dirs);
    CHECK(std::abs(series.at(kCpuUsageSeries) - 3) < 1e-9);
    CHECK(series.at("container_cpu_cfs_periods_total") == 40);
    CHECK(series.at("container_cpu_cfs_throttled_periods_total") == 4);
    CHECK(std::abs(series.at("container_cpu_cfs_throttled_seconds_total") - 0.5) < 1e-9);
    CHECK(series.at(kWorkingSetSeries) == 7000);
    CHECK(series.at("container_memory_rss") == 5000);
    CHECK(series.at("container_memory_cache") == 3000);
    CHECK(series.at("container_oom_events_total") == 1);
    CHECK_FALSE(series.contains("container_memory_swap"));
  }
  CHECK(ReadCgroupSeries({root.path() + "/gone"}).empty());
}

}  // namespace
}  // namespace skiff::node
