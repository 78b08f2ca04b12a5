#include "api/on_demand.h"

#include <signal.h>

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "api/containers.h"
#include "tests/node/node_world.h"

namespace skiff::node {
namespace {

std::string Create(NodeWorld* world) {
  return world->Run("p", R"("skiff.dev/runs":"0")", R"("containers":[{"name":"a","image":"x"}])");
}

void SetAnnotation(NodeWorld* world, const char* key, const std::string& value) {
  auto pod = world->Get("p")->CopyAs<corev1::Pod>();
  (*pod->mutable_metadata()->mutable_annotations())[key] = value;
  REQUIRE(world->Commit(client::Write::Update(std::move(pod))).ok());
  world->Pass(absl::Milliseconds(50));
}

void AddFilesContainer(NodeWorld* world, const std::string& name) {
  auto pod = world->Get("p")->CopyAs<corev1::Pod>();
  auto* files =
      pod->mutable_spec()->add_ephemeral_containers()->mutable_ephemeral_container_common();
  files->set_name(name);
  files->set_image("x");
  REQUIRE(world->Commit(client::Write::Update(std::move(pod), "ephemeralcontainers")).ok());
  world->Pass(absl::Milliseconds(50));
}

corev1::ContainerState StateOf(const NodeWorld& world, const std::string& name) {
  const api::ObjectPtr pod = world.Get("p");
  return api::FindContainerStatus(pod->As<corev1::Pod>(), name)->state();
}

api::ProcessReport Report(const NodeWorld& world) {
  return api::ProcessReportOf(world.Get("p")->As<corev1::Pod>()).value();
}

TEST_CASE("AContainerOnDemandRunsOnceForEachRequestWithoutBackOff") {
  NodeWorld world;
  const std::string uid = Create(&world);
  world.Pass(absl::Minutes(1));
  CHECK(world.Main("p").state().waiting().reason() == "NotStarted");
  for (int run = 1; run <= 4; ++run) {
    SetAnnotation(&world, api::kRunsAnnotation, absl::StrCat(run));
    REQUIRE(world.Main("p").state().has_running());
    CHECK(world.Main("p").restart_count() == run - 1);
    CHECK(Report(world).run == run);
    REQUIRE(world.runtime().Crash(uid, "a", run).ok());
    world.Pass(absl::Seconds(1));
    CHECK(world.Main("p").state().terminated().exit_code() == run);
  }
  world.Pass(absl::Hours(1));
  CHECK(world.Main("p").restart_count() == 3);
  CHECK(world.Status("p").phase() == "Running");
  CHECK(world.Events("BackOff").empty());
}

TEST_CASE("ASignalReachesOnlyTheRunThatItNames") {
  NodeWorld world;
  Create(&world);
  SetAnnotation(&world, api::kRunsAnnotation, "1");
  SetAnnotation(&world, api::kSignalAnnotation, api::FormatSignalRequest({1, 1, SIGTERM}));
  CHECK(world.Main("p").state().terminated().exit_code() == 128 + SIGTERM);
  CHECK(Report(world).signal_serial == 1);
  SetAnnotation(&world, api::kRunsAnnotation, "2");
  for (const char* request : {"2 1 9", "2 2 9", "3 2 0", "3 2 65", "nonsense"}) {
    INFO(request);
    SetAnnotation(&world, api::kSignalAnnotation, request);
    CHECK(world.Main("p").state().has_running());
  }
  SetAnnotation(&world, api::kSignalAnnotation, "2 2 9");
  world.KillNode();
  world.StartNode();
  world.Pass(absl::Seconds(1));
  CHECK(world.Main("p").state().has_running());
  SetAnnotation(&world, api::kSignalAnnotation, "3 2 9");
  CHECK(world.Main("p").state().terminated().exit_code() == 128 + SIGKILL);
}

TEST_CASE("ARunThatIsLostWithItsMachineIsNotRepeated") {
  NodeWorld world;
  Create(&world);
  SetAnnotation(&world, api::kRunsAnnotation, "1");
  const absl::Time started_at = Report(world).started_at;
  world.LoseMachine();
  world.StartNode();
  world.Pass(absl::Minutes(1));
  CHECK(world.Main("p").state().terminated().exit_code() == 137);
  CHECK(Report(world).started_at == started_at);
  SetAnnotation(&world, api::kRunsAnnotation, "2");
  CHECK(world.Main("p").state().has_running());
  CHECK(world.Main("p").restart_count() == 1);
}

TEST_CASE("AFilesContainerNeverRunsBesideTheFirstContainerOrAnother") {
  NodeWorld world;
  const std::string uid = Create(&world);
  AddFilesContainer(&world, "files-1");
  CHECK(StateOf(world, "files-1").has_running());
  SetAnnotation(&world, api::kRunsAnnotation, "1");
  CHECK(StateOf(world, "files-1").has_terminated());
  CHECK(StateOf(world, "a").has_running());
  AddFilesContainer(&world, "files-2");
  AddFilesContainer(&world, "files-3");
  AddFilesContainer(&world, "debugger");
  CHECK(StateOf(world, "files-2").has_waiting());
  CHECK(StateOf(world, "debugger").has_running());
  REQUIRE(world.runtime().Crash(uid, "a", 1).ok());
  world.Pass(absl::Seconds(1));
  CHECK(StateOf(world, "files-2").has_running());
  CHECK(StateOf(world, "files-3").has_waiting());
}

}  // namespace
}  // namespace skiff::node
