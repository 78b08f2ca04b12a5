// The choice among several mounts of one cgroup hierarchy.
#include "runtime/linux/cgroup_mounts.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"

namespace skiff::runtime {
namespace {

std::vector<std::string> ChosenPaths(const std::string& mounts) {
  std::vector<std::string> out;
  for (const CgroupMount& mount : ChooseCgroupMounts(absl::StrCat(
           "1 0 8:1 / / rw - ext4 /dev/sda rw\n2 1 0:2 / /sys rw - sysfs sysfs rw\n", mounts))) {
    out.push_back(mount.path);
  }
  return out;
}

TEST_CASE("OneMountOfEachCgroupHierarchyIsChosen") {
  const std::string usual = "9 2 0:9 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n";
  const std::string other = "8 1 0:9 / /mnt/a rw - cgroup2 cgroup2 rw\n";
  const struct {
    const char* name;
    std::string mounts;
    std::vector<std::string> expected;
  } cases[] = {
      {"none", "", {}},
      {"a later copy", usual + other, {"/sys/fs/cgroup"}},
      {"an earlier copy", other + usual, {"/sys/fs/cgroup"}},
      {"a subtree first",
       "7 1 0:9 /system.slice /mnt/b rw - cgroup2 cgroup2 rw\n" + other,
       {"/mnt/a"}},
      {"the usual one is read-only",
       "9 2 0:9 / /sys/fs/cgroup ro - cgroup2 cgroup2 rw\n" + other,
       {"/mnt/a"}},
      {"hidden at its mount point",
       usual + other + "10 9 0:10 / /sys/fs/cgroup rw - tmpfs tmpfs rw\n",
       {"/mnt/a"}},
      {"hidden with its parent",
       usual + other + "10 2 0:2 / /sys rw - sysfs sysfs rw\n",
       {"/mnt/a"}},
      {"hidden by a directory above it", other + "10 1 0:10 / /mnt rw - tmpfs tmpfs rw\n", {}},
      {"mounted on top of another file system",
       "8 2 0:8 / /sys/fs/cgroup rw - tmpfs tmpfs rw\n"
       "9 8 0:9 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n",
       {"/sys/fs/cgroup"}},
      {"an escaped path", "8 1 0:9 / /my\\040groups rw - cgroup2 cgroup2 rw\n", {"/my groups"}},
      {"two v1 hierarchies, one of them twice",
       "5 2 0:5 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct\n"
       "6 2 0:6 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
       "7 1 0:5 / /mnt/sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct\n",
       {"/sys/fs/cgroup/cpu", "/sys/fs/cgroup/memory"}},
  };
  for (const auto& one : cases) {
    INFO(one.name);
    CHECK(ChosenPaths(one.mounts) == one.expected);
  }
}

}  // namespace
}  // namespace skiff::runtime
