#include "sdk/sandboxes/pool_pod.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_cat.h"
#include "api/codec.h"

namespace skiff::sdk {
namespace {

TEST_CASE("APooledPodWaitsForItsClaimBeforeItsLifetime") {
  SandboxPoolOptions options{.sandbox = {.image = "web"}, .max_idle = absl::Seconds(40)};
  const auto pod = PodOfPool(options, "id");
  REQUIRE(pod.ok());
  CHECK(pod->spec().containers(0).command(1) == "3600,100");
  CHECK(pod->spec().active_deadline_seconds() == kNoSandboxDeadline);
  CHECK(pod->metadata().labels().at(kSandboxPoolLabel) == "id");
  options.sandbox.lifetime = absl::InfiniteDuration();
  const auto endless = PodOfPool(options, "id");
  REQUIRE(endless.ok());
  CHECK(endless->spec().containers(0).command(1) == "0,100");
  CHECK_FALSE(endless->spec().has_active_deadline_seconds());
}

TEST_CASE("APoolRejectsBadOptions") {
  const SandboxOptions web{.image = "web"};
  const std::string patch = R"({"spec":{"containers":[{"name":"main","command":["sh"]}]}})";
  const std::pair<SandboxPoolOptions, const char*> cases[] = {
      {{.sandbox = web, .size = 0}, "size"},
      {{.sandbox = web, .size = 257}, "size"},
      {{.sandbox = web, .max_idle = absl::ZeroDuration()}, "idle"},
      {{.sandbox = web, .max_idle = absl::InfiniteDuration()}, "idle"},
      {{.sandbox = {.image = "web", .name = "one"}}, "name"},
      {{.sandbox = {.image = "web", .pod_patch = patch}}, "command"},
      {{}, "image"}};
  for (const auto& [options, word] : cases) {
    const absl::Status status = PodOfPool(options, "id").status();
    CHECK(absl::IsInvalidArgument(status));
    CHECK_THAT(std::string(status.message()), Catch::Contains(word));
  }
}

TEST_CASE("APooledPodNeedsANodeThatWouldTakeANewOne") {
  const struct {
    const char* spec;
    const char* ready;
    const char* tolerated;
    const char* defect;
  } cases[] = {
      {"", "True", "", ""},
      {"", "Unknown", "", "node n is not ready"},
      {R"("unschedulable":true)", "True", "", "node n is cordoned"},
      {R"("unschedulable":true)", "True", "node.kubernetes.io/unschedulable", ""},
      {R"("taints":[{"key":"a","effect":"NoSchedule"}])", "True", "b", "node n has the taint a"},
      {R"("taints":[{"key":"a","effect":"NoExecute"}])", "True", "", "node n has the taint a"},
      {R"("taints":[{"key":"a","effect":"NoSchedule"}])", "True", "a", ""},
      {R"("taints":[{"key":"a","effect":"PreferNoSchedule"}])", "True", "", ""}};
  for (const auto& each : cases) {
    const std::string json = absl::StrCat(R"({"metadata":{"name":"n"},"spec":{)", each.spec,
                                          R"(},"status":{"conditions":[{"type":"Ready","status":")",
                                          each.ready, "\"}]}}");
    INFO(json);
    corev1::Node node;
    REQUIRE(api::DecodeJson(json, &node).ok());
    corev1::Pod pod;
    if (*each.tolerated != '\0') {
      corev1::Toleration* toleration = pod.mutable_spec()->add_tolerations();
      toleration->set_key(each.tolerated);
      toleration->set_operator_("Exists");
    }
    CHECK(std::string(CheckNodeOfPooledPod(node, pod).message()) == each.defect);
  }
}

}  // namespace
}  // namespace skiff::sdk
