// Pods with a user namespace. tests/linux/pure_v2.sh also runs this on an older kernel, which takes
// other paths for /dev/shm and for sysctls. The temporary directory must allow ID-mapped mounts.
#include <sys/mount.h>

#include "absl/cleanup/cleanup.h"
#include "runtime/linux/bounded_disk.h"
#include "tests/runtime/pod_fixture.h"

namespace skiff::runtime {
namespace {

TEST_CASE("AContainerAndItsExecsShareThePodsUserNamespace") {
  if (!IsRoot()) return;
  Machine machine;
  PodSpec pod = machine.Pod();
  pod.user_namespace = true;
  pod.share_process_namespace = GENERATE(false, true);
  pod.sysctls = {{"kernel.shm_rmid_forced", "1"}, {"net.ipv4.tcp_keepalive_time", "77"}};
  REQUIRE(machine.runtime().StartPod(pod).status() == absl::OkStatus());
  ContainerSpec container = Machine::Sleeper();
  container.resources.memory_bytes = 64 << 20;
  const ContainerState state = machine.Start(container);
  const std::string map = ReadText(absl::StrCat("/proc/", state.pid, "/uid_map"));
  CHECK(absl::EndsWith(map, " 65536\n"));

  machine.Open();
  const auto result = machine.runtime().Exec(
      pod.uid, "main",
      {"sh", "-ec",
       "cat /proc/self/uid_map; touch /new; stat -c %u:%g /new /bin/busybox /dev/shm; "
       "cat /proc/sys/kernel/shm_rmid_forced /proc/sys/net/ipv4/tcp_keepalive_time; "
       "cat /sys/fs/cgroup/memory.max 2>/dev/null || cat /sys/fs/cgroup/memory/memory.limit*"},
      absl::Seconds(60));
  REQUIRE(result.status() == absl::OkStatus());
  CHECK(result->output == map + "0:0\n0:0\n0:0\n1\n77\n67108864\n");
  struct stat on_disk;
  REQUIRE(stat((machine.dir() + "/pods/pod-1/main.0/upper/new").c_str(), &on_disk) == 0);
  CHECK(on_disk.st_uid == 0);
}

TEST_CASE("AContainerInAUserNamespaceFillsOnlyItsBoundedDisk") {
  if (!IsRoot()) return;
  Machine machine;
  const std::string disk = machine.dir() + "/disk";
  std::filesystem::create_directory(disk);
  REQUIRE(MountBoundedDisk(disk, 2 << 20) == absl::OkStatus());
  const absl::Cleanup unmount = [&disk] { umount2(disk.c_str(), MNT_DETACH); };
  PodSpec pod = machine.Pod();
  pod.user_namespace = true;
  REQUIRE(machine.runtime().StartPod(pod).status() == absl::OkStatus());
  ContainerSpec container = Machine::Shell("dd if=/dev/zero of=/file bs=1M count=8");
  container.scratch_dir = disk;
  CHECK(machine.Run(container).exit_code == 1);
  CHECK(absl::StrContains(machine.Log(), "No space left on device"));
  CHECK(machine.runtime().WrittenBytes(pod.uid, "main") > 1 << 20);
}

}  // namespace
}  // namespace skiff::runtime
