// Pods whose records are missing or out of date, as an older shim leaves them on a full disk.
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "runtime/linux/pid_limits.h"
#include "tests/runtime/pod_fixture.h"

namespace skiff::runtime {

TEST_CASE("StalePidOfAContainerIsNeverSignalled") {
  if (!IsRoot()) return;
  Machine machine;
  REQUIRE(machine.runtime().StartPod(machine.Pod()).ok());
  const pid_t bystander = fork();
  if (bystander == 0) {
    pause();
    _exit(0);
  }
  std::ofstream(machine.dir() + "/pods/pod-1/main.0.run") << bystander << " 1000000000\n";
  CHECK(absl::IsNotFound(machine.runtime().SignalContainer("pod-1", "main", SIGKILL)));
  const ContainerState state = machine.Get();
  CHECK(state.phase == ContainerPhase::kExited);
  CHECK(state.exit_code == 137);
  CHECK(state.reason == "ContainerStatusUnknown");
  CHECK(machine.runtime().RemovePod("pod-1").ok());
  REQUIRE(kill(bystander, SIGUSR2) == 0);
  int status = 0;
  REQUIRE(waitpid(bystander, &status, 0) == bystander);
  CHECK(WTERMSIG(status) == SIGUSR2);
}

TEST_CASE("ShimTellsAnExitWhoseRecordIsMissing") {
  if (!IsRoot()) return;
  Machine machine;
  REQUIRE(machine.Run(Machine::Shell("exit 5")).exit_code == 5);
  REQUIRE(std::filesystem::remove(machine.dir() + "/pods/pod-1/main.0.exit"));
  machine.Open();
  CHECK(machine.Get().exit_code == 5);
  CHECK(machine.Get().reason == "Error");
}

TEST_CASE("PodPidLimitHolds") {
  if (!IsRoot()) return;
  Machine machine;
  PodSpec pod = machine.Pod();
  pod.resources.pids = 12;
  REQUIRE(machine.runtime().StartPod(pod).ok());
  machine.Run(Machine::Shell("for i in $(busybox seq 50); do sleep 1000 & echo $i; done"));
  CHECK(absl::StrContains(machine.Log(), "\n9\n"));
  CHECK_FALSE(absl::StrContains(machine.Log(), "\n12\n"));
}

TEST_CASE("PidLimitsFollowTheOptionAndTheHost") {
  CHECK(ChoosePidLimits(0, 32768).pod == 8192);
  CHECK(ChoosePidLimits(0, 32768).all_pods == 24576);
  CHECK(ChoosePidLimits(100, 32768).ForPod(0) == 100);
  CHECK(ChoosePidLimits(100, 32768).ForPod(500) == 100);
  CHECK(ChoosePidLimits(-1, 32768).ForPod(0) == 0);
  CHECK(ChoosePidLimits(-1, 32768).ForPod(1LL << 40) == 4 << 20);
  CHECK(ChoosePidLimits(-1, 32768).all_pods == 0);
}

}  // namespace skiff::runtime
