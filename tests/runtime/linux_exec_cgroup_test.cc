// The cgroup of a program that enters a container. tests/linux/pure_v2.sh also runs these cases
// with the mount option nsdelegate, as systemd sets it.
#include "runtime/linux/records.h"
#include "tests/runtime/pod_fixture.h"

namespace skiff::runtime {
namespace {

std::string OutputInContainer(Machine& machine, const std::string& script) {
  const auto result =
      machine.runtime().Exec("pod-1", "main", {"/bin/sh", "-ec", script}, absl::Seconds(60));
  INFO(result.status());
  REQUIRE(result.ok());
  INFO(result->output);
  CHECK(result->exit_code == 0);
  return result->output;
}

constexpr char kPrintOwnCgroup[] = "busybox grep ^0:: /proc/self/cgroup";

TEST_CASE("AnExecutedProgramSharesTheCgroupAndItsNamespace") {
  if (!IsRoot()) return;
  Machine machine;
  REQUIRE(machine.runtime().StartPod(machine.Pod()).ok());
  machine.Start(Machine::Sleeper());
  CHECK(OutputInContainer(machine, kPrintOwnCgroup) == "0::/\n");
  CHECK(OutputInContainer(machine, "busybox readlink /proc/self/ns/cgroup") ==
        OutputInContainer(machine, "busybox readlink /proc/1/ns/cgroup"));
}

TEST_CASE("AProgramEntersAPodWhoseShimIsOlder") {
  if (!IsRoot()) return;
  Machine machine;
  REQUIRE(machine.runtime().StartPod(machine.Pod()).ok());
  machine.Start(Machine::Sleeper());
  int rewritten = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(machine.dir())) {
    if (!absl::EndsWith(entry.path().string(), "/pod-1/pod")) continue;
    auto fields = ParseFields(ReadRecord(entry.path()));
    fields["shim"] = "3";
    rewritten += WriteRecord(entry.path(), FormatFields(fields)).ok() ? 1 : 0;
    break;
  }
  REQUIRE(rewritten == 1);
  CHECK(OutputInContainer(machine, kPrintOwnCgroup) == "0::/\n");
}

TEST_CASE("AProgramEntersAContainerThatManagesItsOwnCgroups") {
  if (!IsRoot()) return;
  Machine machine;
  REQUIRE(machine.runtime().StartPod(machine.Pod()).ok());
  // As systemd and Docker do inside a container.
  ContainerSpec spec = Machine::Shell(R"(set -e
      busybox mkdir /groups; mount -t cgroup2 none /groups; cd /groups
      busybox mkdir init; echo $$ > init/cgroup.procs
      for name in $(cat cgroup.controllers); do echo +$name > cgroup.subtree_control; done
      echo "enabled [$(cat cgroup.subtree_control)]"; exec sleep 1000)");
  spec.privileged = true;
  machine.Start(spec);
  for (int i = 0; i < 6000 && machine.Log().empty(); ++i) poll(nullptr, 0, 10);
  INFO(machine.Log());
  REQUIRE(absl::StartsWith(machine.Log(), "enabled ["));
  const bool has_controllers = machine.Log() != "enabled []\n";
  CHECK(has_controllers == Cgroups::Detect()->pure_v2());
  CHECK(OutputInContainer(machine, kPrintOwnCgroup) == (has_controllers ? "0::/init\n" : "0::/\n"));
}

}  // namespace
}  // namespace skiff::runtime
