// Containers that get other resources while they run. The node has 4 CPUs.
#include "node/pods/resize.h"

#include <functional>

#include "tests/node/node_world.h"

namespace skiff::node {
namespace {

void Start(NodeWorld* world, const std::string& name, const std::string& cpu,
           const std::string& more = "") {
  world->Run(name, "",
             R"("containers":[{"name":"a","image":"x","resources":{"requests":{"cpu":")" + cpu +
                 "\"}}" + more + "}]");
}

void Resize(NodeWorld* world, const std::string& name, const std::string& cpu) {
  auto pod = world->Get(name)->CopyAs<corev1::Pod>();
  auto* requests = pod->mutable_spec()->mutable_containers(0)->mutable_resources();
  (*requests->mutable_requests())["cpu"].set_string(cpu);
  const auto written = world->Commit(client::Write::Update(std::move(pod), "resize"));
  INFO(written.status());
  REQUIRE(written.ok());
  world->Pass(absl::Milliseconds(50));
}

// "has 1 keeps 1 restarts 0" and, while there is one, the condition.
std::string Told(const NodeWorld& world, const std::string& name) {
  const corev1::ContainerStatus main = world.Main(name);
  std::string out = absl::StrCat("has ", main.resources().requests().at("cpu").string(), " keeps ",
                                 main.allocated_resources().at("cpu").string(), " restarts ",
                                 main.restart_count());
  const corev1::PodStatus status = world.Status(name);
  for (const corev1::PodCondition& condition : status.conditions()) {
    if (!absl::StartsWith(condition.type(), "PodResize")) continue;
    CHECK(condition.observed_generation() == world.Get(name)->meta().generation());
    absl::StrAppend(&out, " ", condition.type(), " ", condition.reason(), ": ",
                    condition.message());
  }
  return out;
}

TEST_CASE("ARunningContainerGetsWhatItIsToHave") {
  NodeWorld world;
  Start(&world, "p", "1");
  CHECK(Told(world, "p") == "has 1 keeps 1 restarts 0");
  Resize(&world, "p", "2");
  CHECK(Told(world, "p") == "has 2 keeps 2 restarts 0");
  CHECK(world.Status("p").observed_generation() == 2);
  world.KillNode();
  Resize(&world, "p", "3");
  world.StartNode();
  CHECK(Told(world, "p") == "has 3 keeps 3 restarts 0");
}

TEST_CASE("WhatTheNodeHasNotIsNotGiven") {
  NodeWorld world;
  Start(&world, "p", "1");
  Resize(&world, "p", "5");
  CHECK(Told(world, "p") ==
        "has 1 keeps 1 restarts 0 PodResizePending Infeasible: Node didn't have enough capacity: "
        "cpu, requested: 5000, capacity: 4000");
  Resize(&world, "p", "1");
  CHECK(Told(world, "p") == "has 1 keeps 1 restarts 0");
}

TEST_CASE("WhatOthersHaveIsWaitedFor") {
  NodeWorld world;
  Start(&world, "p", "1");
  Start(&world, "other", "2");
  Resize(&world, "p", "3");
  CHECK(Told(world, "p") ==
        "has 1 keeps 1 restarts 0 PodResizePending Deferred: Node didn't have enough resource: "
        "cpu, requested: 3000, used: 2000, capacity: 4000");
  Resize(&world, "other", "1");
  world.Pass(absl::Milliseconds(50));
  CHECK(Told(world, "p") == "has 3 keeps 3 restarts 0");
}

TEST_CASE("AContainerIsRestartedForAResizeWhereItSaysSo") {
  NodeWorld world;
  Start(&world, "p", "1",
        R"(,"resizePolicy":[{"resourceName":"cpu","restartPolicy":"RestartContainer"}])");
  Resize(&world, "p", "2");
  world.Pass(absl::Seconds(1));
  CHECK(Told(world, "p") == "has 2 keeps 2 restarts 1");
  CHECK(world.Events("Killing") == std::vector<std::string>{"Container a resize requires restart"});
  CHECK(world.Events("BackOff").empty());
}

// It ends well, and its pod is not done for that.
TEST_CASE("WhatIsEndedForAResizeRunsAgainWhateverItsPolicy") {
  const auto pod = api::FromJson<corev1::Pod>(
      R"({"spec": {"restartPolicy": "OnFailure", "containers": [{"name": "a"}]}})");
  runtime::PodState state;
  state.alive = true;
  state.containers.emplace_back().name = "a";
  state.containers[0].phase = runtime::ContainerPhase::kExited;
  PodMemory memory;
  CHECK(PlanPod(pod, state, memory, absl::UnixEpoch()).action == PodPlan::Action::kNone);
  memory.resize.ended["a"] = 0;
  const PodPlan plan = PlanPod(pod, state, memory, absl::UnixEpoch());
  CHECK(plan.action == PodPlan::Action::kStartContainer);
  CHECK(plan.attempt == 1);
}

TEST_CASE("WhoWaitsForMoreRunsAgainWithWhatItHad") {
  NodeWorld world;
  Start(&world, "p", "1");
  Start(&world, "other", "2");
  Resize(&world, "p", "3");
  const std::string waits =
      " PodResizePending Deferred: Node didn't have enough resource: cpu, requested: 3000, used: "
      "2000, capacity: 4000";
  REQUIRE(world.runtime().Crash(world.Get("p")->meta().uid(), "a", 1).ok());
  world.Pass(absl::Seconds(1));
  CHECK(Told(world, "p") == "has 1 keeps 1 restarts 1" + waits);
  // Also to a node that has just begun, and hears of its pods one by one.
  world.KillNode();
  world.StartNode();
  CHECK(Told(world, "p") == "has 1 keeps 1 restarts 1" + waits);
}

TEST_CASE("WhoHasNotBegunGetsNoMoreThanTheNodeHasEither") {
  const bool killed = GENERATE(false, true);
  NodeWorld world;
  world.UseDisk();
  world.Run("p", R"("fake.skiff.dev/run-seconds.first":"60")",
            R"("initContainers":[{"name":"first","image":"x"}],)"
            R"("containers":[{"name":"a","image":"x","resources":{"requests":{"cpu":"1"}}}])");
  if (!killed) Resize(&world, "p", "2");
  if (killed) world.KillNode();
  Resize(&world, "p", "1000");
  if (killed) world.StartNode();
  world.Pass(absl::Seconds(61));
  const std::string had = killed ? "1" : "2";
  CHECK(Told(world, "p") ==
        "has " + had + " keeps " + had +
            " restarts 0 PodResizePending Infeasible: Node didn't have enough capacity: cpu, "
            "requested: 1000000, capacity: 4000");
}

// Also while the node fetches what a container needs to start again.
TEST_CASE("AResizeIsJudgedWheneverItComes") {
  NodeWorld world;
  for (int steps = 0; steps < 16; ++steps) {
    const std::string name = absl::StrCat("p", steps);
    Start(&world, name, "100m", R"(,"envFrom":[{"configMapRef":{"name":"c","optional":true}}])");
    std::function<void(int)> resize_after = [&](int left) {
      if (left > 0) return world.loop()->Post([&, left] { resize_after(left - 1); });
      auto pod = world.Get(name)->CopyAs<corev1::Pod>();
      pod->mutable_metadata()->clear_resource_version();
      auto* requests = pod->mutable_spec()->mutable_containers(0)->mutable_resources();
      (*requests->mutable_requests())["cpu"].set_string("1000");
      std::vector<client::Write> writes;
      writes.push_back(client::Write::Update(std::move(pod), "resize"));
      world.server().Commit(std::move(writes), world.loop(),
                            [](const auto& written) { CHECK(written.ok()); });
    };
    REQUIRE(world.runtime().Crash(world.Get(name)->meta().uid(), "a", 1).ok());
    resize_after(steps);
    world.Pass(absl::Seconds(1));
    INFO(steps);
    CHECK(absl::StartsWith(Told(world, name),
                           "has 100m keeps 100m restarts 1 PodResizePending Infeasible"));
  }
}

TEST_CASE("WhatWasEndedForAResizeIsKnownToTheNextNode") {
  NodeWorld world;
  world.UseDisk();
  world.runtime().IgnoreSigterm(true);
  const std::string uid =
      world.Run("p", "",
                R"("restartPolicy":"OnFailure","containers":[{"name":"a","image":"x",)"
                R"("resources":{"requests":{"cpu":"1"}},)"
                R"("resizePolicy":[{"resourceName":"cpu","restartPolicy":"RestartContainer"}]}])");
  Resize(&world, "p", "2");
  world.KillNode();
  REQUIRE(world.runtime().Crash(uid, "a", 0).ok());
  world.StartNode();
  world.Pass(absl::Seconds(1));
  CHECK(world.Status("p").phase() == "Running");
  CHECK(Told(world, "p") == "has 2 keeps 2 restarts 1");
}

TEST_CASE("EventsTellHowAResizeGoes") {
  NodeWorld world;
  Start(&world, "p", "1");
  Resize(&world, "p", "2");
  const std::string asked =
      R"({"containers":[{"name":"a","resources":{"requests":{"cpu":"2"}}}],"generation":2})";
  CHECK(world.Events("ResizeStarted") == std::vector<std::string>{"Pod resize started: " + asked});
  CHECK(world.Events("ResizeCompleted") ==
        std::vector<std::string>{"Pod resize completed: " + asked});
  Resize(&world, "p", "5");
  world.Pass(absl::Minutes(1));
  CHECK(world.Events("ResizeInfeasible") ==
        std::vector<std::string>{
            R"(Pod resize Infeasible: {"containers":[{"name":"a","resources":{"requests":)"
            R"({"cpu":"5"}}}],"generation":3,"error":"Node didn't have enough capacity: cpu, )"
            R"(requested: 5000, capacity: 4000"})"});
}

}  // namespace
}  // namespace skiff::node
