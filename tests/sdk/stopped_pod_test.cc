#include "sdk/sandboxes/stopped_pod.h"

#include <catch2/catch.hpp>

#include "api/codec.h"
#include "api/egress.h"
#include "client/run_data.h"

namespace skiff::sdk {
namespace {

std::string ChangesBlob(char digit) { return client::BlobId(std::string(64, digit), 1024); }

corev1::Pod RunningSandboxPod(const SandboxOptions& options) {
  corev1::Pod pod;
  REQUIRE(api::DecodeJson(*ManifestOfSandbox(options, /*portable=*/false), &pod).ok());
  pod.mutable_metadata()->set_uid("first");
  pod.mutable_spec()->set_node_name("node-1");
  corev1::ContainerStatus* status = pod.mutable_status()->add_container_statuses();
  status->set_name(kSandboxContainer);
  status->set_image_id("web@sha256:1");
  status->set_container_id("linux://1");
  status->mutable_state()->mutable_running();
  return pod;
}

TEST_CASE("AStoppedSandboxKeepsItsIdentityAndOnlyItsLatestChanges") {
  auto stopped = StoppedPodOf(RunningSandboxPod({.image = "web", .name = "box"}), ChangesBlob('a'));
  REQUIRE(stopped.ok());
  stopped->mutable_metadata()->set_uid("second");
  stopped->mutable_spec()->clear_scheduling_gates();
  stopped = StoppedPodOf(*stopped, ChangesBlob('b'));
  REQUIRE(stopped.ok());
  CHECK(SandboxIdOf(stopped->metadata()) == "first");
  CHECK(stopped->spec().containers(0).image() == "web@sha256:1");
  CHECK(InfoOfSandbox(*stopped).image == "web");
  CHECK(InfoOfSandbox(*stopped).state == SandboxInfo::State::kStopped);
  CHECK(client::DataInputsOf(stopped->metadata())->size() == 1);
  CHECK(UnrestoredBlobOf(*stopped) == ChangesBlob('b'));
  *stopped->mutable_status() = RunningSandboxPod({.image = "web"}).status();
  CHECK(UnrestoredBlobOf(*stopped).empty());
}

TEST_CASE("AStoppedSandboxIsTiedToItsNodeOnlyIfItMustBe") {
  const std::pair<SandboxOptions, bool> cases[] = {
      {{.image = "web"}, false},
      {{.image = "web", .volumes = {{"/data", "claim:data"}}}, false},
      {{.image = "web", .volumes = {{"/data", "/srv"}}}, true},
      {{.image = "web", .pod_patch = R"({"spec":{"nodeName":"node-1"}})"}, true}};
  for (const auto& [options, is_tied] : cases) {
    const auto stopped = StoppedPodOf(RunningSandboxPod(options), ChangesBlob('a'));
    REQUIRE(stopped.ok());
    CHECK(stopped->spec().node_name().empty());
    CHECK(stopped->spec().has_affinity() == is_tied);
  }
  corev1::Pod local = RunningSandboxPod({.image = "web"});
  local.mutable_status()->mutable_container_statuses(0)->set_image_id("sha256:1");
  CHECK(StoppedPodOf(local, ChangesBlob('a'))->spec().has_affinity());
}

TEST_CASE("APodPatchCannotMakeAStopLoseTheFiles") {
  const auto patched = [](const char* patch) {
    return RunningSandboxPod({.image = "web", .pod_patch = patch});
  };
  CHECK_FALSE(CheckSandboxCanStop(patched(R"({"metadata":{"finalizers":["a/b"]}})")).ok());
  CHECK_FALSE(
      CheckSandboxCanStop(patched(R"({"spec":{"containers":[{"name":"main","command":["sh"]}]}})"))
          .ok());
  const corev1::Pod two = patched(R"({"spec":{"containers":[{"name":"side","image":"other"}]}})");
  CHECK(CheckSandboxCanStop(two).ok());
  CHECK(StoppedPodOf(two, ChangesBlob('a'))->spec().containers(0).name() == kSandboxContainer);
}

TEST_CASE("RulesThatWereSetLaterHoldFromTheStartOfAResumedSandbox") {
  corev1::Pod pod = RunningSandboxPod({.image = "web", .network = true});
  (*pod.mutable_metadata()->mutable_annotations())[api::kEgressAnnotation] = "public";
  const auto stopped = StoppedPodOf(pod, ChangesBlob('a'));
  REQUIRE(stopped.ok());
  CHECK(api::StartedFiltered(stopped->metadata()));
}

}  // namespace
}  // namespace skiff::sdk
