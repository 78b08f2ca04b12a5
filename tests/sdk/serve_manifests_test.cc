#include "sdk/serve/serve_manifests.h"

#include <catch2/catch.hpp>

#include "api/codec.h"
#include "api/service_sleep.h"

namespace skiff::sdk {
namespace {

TEST_CASE("the Service of Serve has an idle time that the controller accepts") {
  const auto [idle, expected] = GENERATE(table<absl::Duration, absl::Duration>({
      {absl::Milliseconds(1), absl::Seconds(1)},
      {absl::Milliseconds(1500), absl::Seconds(2)},
      {absl::Minutes(90), absl::Minutes(90)},
  }));
  corev1::Service service;
  REQUIRE(api::DecodeJson(ServiceOfServe({.port = 80, .idle = idle, .name = "a"}), &service).ok());
  const auto settings = api::SleepSettingsOf(service.metadata());
  REQUIRE(settings.ok());
  CHECK(settings->idle_after == expected);
}

TEST_CASE("Serve gives up on a pod only if it will not start without a change") {
  const auto [reason, code] = GENERATE(table<std::string, absl::StatusCode>({
      {"ContainerCreating", absl::StatusCode::kOk},
      {"ErrImagePull", absl::StatusCode::kOk},
      {"ImagePullBackOff", absl::StatusCode::kNotFound},
      {"CreateContainerConfigError", absl::StatusCode::kInvalidArgument},
      {"CrashLoopBackOff", absl::StatusCode::kFailedPrecondition},
  }));
  corev1::Pod pod;
  pod.mutable_status()->add_container_statuses()->mutable_state()->mutable_waiting()->set_reason(
      reason);
  CHECK(CheckServedPod(pod).code() == code);
}

}  // namespace
}  // namespace skiff::sdk
