// The runtime caches a pod's shim and its exits. What it reports must still follow the pod.
#include <signal.h>

#include "runtime/linux/sandbox_watch.h"
#include "tests/runtime/pod_fixture.h"

namespace skiff::runtime {
namespace {

TEST_CASE("ALaterAttemptIsNotReportedWithTheEarlierExit") {
  if (!IsRoot()) return;
  Machine machine;
  CHECK(machine.Run(Machine::Shell("exit 3")).exit_code == 3);
  ContainerSpec again = Machine::Sleeper();
  again.attempt = 1;
  CHECK(machine.Start(again).phase == ContainerPhase::kRunning);
  CHECK(machine.Get().phase == ContainerPhase::kRunning);
  REQUIRE(machine.runtime().KillContainer("pod-1", "main").ok());
  CHECK(machine.AwaitEnd().exit_code == 137);
}

TEST_CASE("ANewSandboxWithTheSameUidHasNoEarlierExits") {
  if (!IsRoot()) return;
  Machine machine;
  int code = 1;
  CHECK(machine.Run(Machine::Shell("exit 1")).exit_code == code);
  const auto check_new_sandbox = [&] {
    ++code;
    CHECK(machine.Run(Machine::Shell(absl::StrCat("exit ", code))).exit_code == code);
    CHECK(machine.runtime().State("pod-1")->alive);
  };
  REQUIRE(machine.runtime().StopPod("pod-1").ok());
  CHECK_FALSE(machine.runtime().State("pod-1")->alive);
  check_new_sandbox();

  REQUIRE(machine.runtime().RemovePod("pod-1").ok());
  check_new_sandbox();

  const auto shim = static_cast<pid_t>(machine.runtime().State("pod-1")->head_pid);
  REQUIRE(shim > 0);
  REQUIRE(kill(shim, SIGKILL) == 0);
  AwaitExit(shim);
  CHECK_FALSE(machine.runtime().State("pod-1")->alive);
  check_new_sandbox();
}

TEST_CASE("APodWhoseDirectoryWasMovedAwayGetsANewSandbox") {
  if (!IsRoot()) return;
  Machine machine;
  const auto first = machine.runtime().StartPod(machine.Pod());
  REQUIRE(first.ok());
  std::filesystem::rename(machine.dir() + "/pods/pod-1", machine.dir() + "/moved");
  const auto second = machine.runtime().StartPod(machine.Pod());
  CHECK(second.ok());
  CHECK(machine.runtime().State("pod-1").value_or(*first).head_pid != first->head_pid);
  CHECK(machine.runtime().RemovePod("pod-1").ok());
}

TEST_CASE("AnOomKillIsStillReportedAfterThePodHasStopped") {
  if (!IsRoot()) return;
  Machine machine;
  ContainerSpec spec = Machine::Shell("exec tail /dev/zero");
  spec.resources.memory_bytes = 16 << 20;
  REQUIRE(machine.Run(spec).reason == "OOMKilled");
  REQUIRE(machine.runtime().StopPod("pod-1").ok());
  CHECK(machine.Get().reason == "OOMKilled");
}

TEST_CASE("ANewRuntimeReportsWhatTheCacheHeld") {
  if (!IsRoot()) return;
  Machine machine;
  const ContainerState exited = machine.Run(Machine::Shell("echo why > /dev/termination-log"));
  const PodState before = *machine.runtime().State("pod-1");
  machine.Open();
  const PodState after = *machine.runtime().State("pod-1");
  CHECK(after.head_pid == before.head_pid);
  CHECK(after.started_at == before.started_at);
  CHECK(machine.Get().message == "why\n");
  CHECK(machine.Get().finished_at == exited.finished_at);
}

}  // namespace
}  // namespace skiff::runtime
