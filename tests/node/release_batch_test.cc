#include "node/pods/release_batch.h"

#include <catch2/catch.hpp>

#include "api/codec.h"

namespace skiff::node {
namespace {

TEST_CASE("OnlyAPodThatHoldsNothingScarceIsReleasedLater") {
  const auto [json, delayed] = GENERATE(table<const char*, bool>({
      {R"({"spec":{"containers":[{"resources":{"limits":{"cpu":"1"}}}]}})", true},
      {R"({"spec":{"containers":[{"ports":[{"containerPort":80}]}]}})", true},
      {R"({"spec":{"volumes":[{"projected":{}},{"secret":{}},{"configMap":{}}]}})", true},
      {R"({"spec":{"containers":[{"ports":[{"hostPort":80}]}]}})", false},
      {R"({"spec":{"initContainers":[{"ports":[{"hostPort":80}]}]}})", false},
      {R"({"spec":{"containers":[{"resources":{"limits":{"example.com/gpu":"1"}}}]}})", false},
      {R"({"spec":{"resourceClaims":[{"name":"gpu"}]}})", false},
      {R"({"spec":{"volumes":[{"emptyDir":{}}]}})", false},
      {R"({"spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"data"}}]}})", false},
      {R"({"metadata":{"annotations":{"skiff.dev/strict":"true"}}})", false},
      {R"({"spec":{"hostUsers":false}})", false},
      {R"({"metadata":{"annotations":{"skiff.dev/keep-address":"web"}}})", false},
      {R"({"status":{"reason":"Evicted"}})", false},
  }));
  CAPTURE(json);
  corev1::Pod pod;
  REQUIRE(api::DecodeJson(json, &pod) == absl::OkStatus());
  CHECK(MayDelayRelease(pod) == delayed);
}

}  // namespace
}  // namespace skiff::node
