// What the author of a pod, an image or a neighbour in the pod writes must not lead out of it. The
// targets here are harmless: files of the test's own stand for those of the machine.
#include "tests/runtime/pod_fixture.h"

namespace skiff::runtime {
namespace {

std::string MakeHostDir(const Machine& machine, const std::string& name) {
  const std::string dir = absl::StrCat(machine.dir(), "/", name);
  std::filesystem::create_directories(dir);
  return dir;
}

TEST_CASE("OnlySysctlsOfThePodsOwnNamespacesAreTaken") {
  if (!IsRoot()) return;
  Machine machine;
  const auto refused = [&](const std::string& name, const std::string& value = "1",
                           bool host_network = false, bool host_ipc = false) {
    PodSpec pod = machine.Pod();
    pod.sysctls = {{name, value}};
    pod.host_network = host_network;
    pod.host_ipc = host_ipc;
    const absl::Status status = machine.runtime().StartPod(pod).status();
    if (status.ok()) REQUIRE(machine.runtime().RemovePod(pod.uid).ok());
    return absl::IsInvalidArgument(status);
  };
  for (const char* name :
       {"kernel.core_pattern", "kernel.semaphore", "vm.swappiness", "fs.file-max", "net", "net.",
        "net..x", "net/../kernel/core_pattern", "net/./x", "/net/x", "net.ipv4.a/../../../x", ""}) {
    CAPTURE(name);
    CHECK(refused(name));
  }
  for (const char* name : {"kernel.shm_rmid_forced", "kernel.msgmax", "kernel.sem",
                           "fs.mqueue.msg_max", "net.core.somaxconn", "net/ipv4/tcp_syncookies"}) {
    CAPTURE(name);
    CHECK_FALSE(refused(name));
  }
  // Each line of the pod's record is a field.
  CHECK(refused("net.core.somaxconn", "1\nsysctl.kernel.core_pattern |/bin/true"));
  CHECK(refused("net.core.somaxconn", "1", /*host_network=*/true));
  CHECK(refused("kernel.msgmax", "1", /*host_network=*/false, /*host_ipc=*/true));
  CHECK_FALSE(refused("net.core.somaxconn", "1", /*host_network=*/false, /*host_ipc=*/true));
}

TEST_CASE("VolumesDoNotRedirectSysctls") {
  if (!IsRoot()) return;
  Machine machine;
  const std::string links = MakeHostDir(machine, "links");
  const std::string target = MakeHostDir(machine, "target");
  std::ofstream(target + "/file") << "untouched";
  std::filesystem::create_symlink("/target/file", links + "/ip_unprivileged_port_start");
  PodSpec pod = machine.Pod();
  pod.sysctls = {{"net.ipv4.ip_unprivileged_port_start", "80"}};
  REQUIRE(machine.runtime().StartPod(pod).ok());
  ContainerSpec spec = Machine::Shell("true");
  spec.mounts = {{links, "/proc/sys/net/ipv4"}, {target, "/target"}};
  machine.Run(spec);
  CHECK(ReadText(target + "/file") == "untouched");
  machine.Run(Machine::Shell("cat /proc/sys/net/ipv4/ip_unprivileged_port_start", "plain"));
  CHECK(machine.Log("plain") == "80\n");
}

// CVE-2025-31133.
TEST_CASE("WhatHidesFilesOfTheKernelIsNotTakenFromVolumes") {
  if (!IsRoot()) return;
  Machine machine;
  const std::string dev = MakeHostDir(machine, "dev");
  const std::string target = MakeHostDir(machine, "target");
  std::ofstream(target + "/file") << "shown";
  std::filesystem::create_symlink("/target/file", dev + "/null");
  ContainerSpec spec = Machine::Shell(
      "for f in kcore keys timer_list; do [ -e /proc/$f ] && head -c 5 /proc/$f; done; echo .");
  spec.mounts = {{dev, "/dev"}, {target, "/target"}};
  machine.Run(spec);
  CHECK(machine.Log() == ".\n");
}

// CVE-2019-19921: /proc would be mounted at /seen, and what is to be hidden be looked for
// elsewhere.
TEST_CASE("ImagesDoNotMoveTheKernelsFileSystems") {
  if (!IsRoot()) return;
  Machine machine;
  auto files = BusyboxFiles();
  files.push_back({"dev/", ""});
  files.push_back({"seen/", ""});
  files.push_back({"dev/way", "", "/seen"});
  files.push_back({"proc", "", "/dev/way"});
  machine.AddImage("evil:v1", files);
  REQUIRE(machine.runtime().StartPod(machine.Pod()).ok());
  ContainerSpec spec = Machine::Shell("head -c 1 /seen/self/comm");
  spec.image = "evil:v1";
  const absl::Status status = machine.runtime().StartContainer("pod-1", spec).status();
  CHECK(status.message() == "/proc of the image is not a directory");
}

TEST_CASE("PathsDoNotLeadThroughOtherProcesses") {
  if (!IsRoot()) return;
  Machine machine;
  const std::string outside = MakeHostDir(machine, "outside");
  const std::string volume = MakeHostDir(machine, "volume");
  std::ofstream(volume + "/file") << "x";
  PodSpec pod = machine.Pod();
  pod.host_pid = true;
  REQUIRE(machine.runtime().StartPod(pod).ok());
  // The machine's root, as a process of its own has it.
  const std::string way = absl::StrCat("/proc/", getpid(), "/root", outside);
  const auto starts = [&](const ContainerSpec& spec) {
    return machine.runtime().StartContainer("pod-1", spec).ok();
  };
  ContainerSpec spec = Machine::Shell("true", "directory");
  spec.mounts = {{volume, way + "/a/b"}};
  CHECK_FALSE(starts(spec));
  spec = Machine::Shell("true", "file");
  spec.mounts = {{volume + "/file", way + "/c"}};
  CHECK_FALSE(starts(spec));
  spec = Machine::Shell("true", "tmpfs");
  spec.mounts = {{"", way + "/d"}};
  CHECK_FALSE(starts(spec));
  spec = Machine::Shell("true", "message");
  spec.termination_message_path = way + "/e";
  CHECK_FALSE(starts(spec));
  spec = Machine::Shell("true", "cwd");
  spec.working_dir = way + "/f";
  CHECK_FALSE(starts(spec));
  CHECK(std::filesystem::is_empty(outside));
}

TEST_CASE("TerminationMessageIsTheEndOfItsFile") {
  if (!IsRoot()) return;
  Machine machine;
  const ContainerState state =
      machine.Run(Machine::Shell("dd if=/dev/zero of=/dev/termination-log bs=1M seek=64 count=0; "
                                 "printf end >> /dev/termination-log"));
  CHECK(state.message.size() == 4096);
  CHECK(absl::EndsWith(state.message, "end"));
}

TEST_CASE("ContainerEndsThoughAnotherWritesInItsName") {
  if (!IsRoot()) return;
  Machine machine;
  const std::string volume = MakeHostDir(machine, "volume");
  PodSpec pod = machine.Pod();
  pod.share_process_namespace = true;
  REQUIRE(machine.runtime().StartPod(pod).ok());
  ContainerSpec spec = Machine::Shell("echo $$ > /volume/pid; exec sleep 1000");
  spec.mounts = {{volume, "/volume"}};
  machine.Start(spec);
  for (int i = 0; i < 1000 && ReadText(volume + "/pid").empty(); ++i) poll(nullptr, 0, 10);
  // From several at a time: the pipe is never empty for long.
  const std::string flood =
      "for i in 1 2 3 4 5 6 7 8; do "
      "dd if=/dev/zero bs=64k count=10000 of=/proc/$(cat /volume/pid)/fd/1 & done; wait $!";
  spec = Machine::Shell(flood, "other");
  spec.mounts = {{volume, "/volume"}};
  machine.Start(spec);
  // Reading the log could take until the writers have finished, because it grows as fast.
  const std::string log = machine.dir() + "/logs/pod-1/main/0.log";
  for (int i = 0; i < 1000 && std::filesystem::is_empty(log); ++i) poll(nullptr, 0, 10);
  REQUIRE(machine.runtime().KillContainer("pod-1", "main").ok());
  CHECK(machine.AwaitEnd().exit_code == 137);
  // Nobody reads that pipe any more.
  CHECK(machine.AwaitEnd("other").exit_code != 0);
}

}  // namespace
}  // namespace skiff::runtime
