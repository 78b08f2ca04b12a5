#include <catch2/catch.hpp>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "docker/containers/container_record.h"
#include "docker/containers/container_replies.h"
#include "docker/containers/health_monitor.h"
#include "tests/api/from_json.h"

namespace skiff::docker {
namespace {

constexpr char kReport[] =
    R"("conditions":[{"type":"skiff.dev/Process","message":"run=1 started=1000000000"}],)";

void Observe(const std::string& annotations, const std::string& status, Container* container) {
  container->object =
      api::Object::Make(std::make_unique<corev1::Pod>(api::FromJson<corev1::Pod>(absl::StrCat(
          R"({"metadata":{"annotations":{)", annotations, R"(}},"status":{)", status, "}}"))));
  ReadState(container);
}

std::string Main(int attempt, const std::string& state) {
  return absl::StrCat(R"("containerStatuses":[{"name":"main","restartCount":)", attempt,
                      R"(,"state":)", state, "}]");
}

std::string Exit(int code) {
  return kReport + Main(0, absl::StrCat(R"({"terminated":{"exitCode":)", code, "}}"));
}

TEST_CASE("AContainersStatusFollowsFromItsPodAndItsRestartPolicy") {
  const std::string always = R"({"Name":"always"})";
  const std::string twice = R"({"Name":"on-failure","MaximumRetryCount":2})";
  const struct {
    std::string policy, annotations, status, expected;
  } cases[] = {
      {always, "", "", "created"},
      {"{}", "", kReport + Main(0, R"({"running":{}})"), "running"},
      {"{}", "", Exit(1), "exited"},
      {always, "", Exit(0), "restarting"},
      {always, R"("docker.skiff.dev/stopped-run":"1")", Exit(0), "exited"},
      {always, "", kReport + Main(1, R"({"terminated":{"reason":"StartError","message":"m"}})"),
       "exited"},
      {twice, "", Exit(0), "exited"},
      {twice, R"("docker.skiff.dev/restarts":"1")", Exit(1), "restarting"},
      {twice, R"("docker.skiff.dev/restarts":"2")", Exit(1), "exited"},
      {twice, R"("docker.skiff.dev/restarts":"2","skiff.dev/runs":"2")", Exit(1), "restarting"},
      {always, "", R"("phase":"Failed","reason":"Evicted")", "dead"},
      {always, "", Main(0, R"({"running":{}})"), "dead"},  // The node is of an earlier release.
  };
  for (const auto& each : cases) {
    INFO(each.policy << each.annotations << each.status);
    Container container;
    container.host_config = *Json::Parse(absl::StrCat(R"({"RestartPolicy":)", each.policy, "}"));
    Observe(each.annotations, each.status, &container);
    CHECK(std::string(NameOf(container.status)) == each.expected);
  }
}

TEST_CASE("TheNumbersOfRunsNeverDecrease") {
  Container container;
  Observe("", kReport + Main(2, R"({"terminated":{"exitCode":5}})"), &container);
  Observe("", Exit(1), &container);
  CHECK(container.runs_ended == 3);
  CHECK(container.exit_code == 5);
}

TEST_CASE("TheRestartDelayDoublesUntilARunLasts") {
  const absl::Duration brief = absl::Seconds(1);
  CHECK(NextRestartDelay(absl::ZeroDuration(), brief) == absl::Milliseconds(100));
  CHECK(NextRestartDelay(absl::Seconds(2), brief) == absl::Seconds(4));
  CHECK(NextRestartDelay(absl::Seconds(50), brief) == absl::Minutes(1));
  CHECK(NextRestartDelay(absl::Seconds(50), absl::Seconds(10)) == absl::Milliseconds(100));
}

TEST_CASE("FailuresInTheStartPeriodCountOnlyAfterASuccess") {
  HealthCheck check;
  check.start_period = absl::Seconds(10);
  check.retries = 2;
  const struct {
    int second, exit_code;
    const char* expected;
  } steps[] = {{1, 1, "starting"}, {2, 1, "starting"},  {3, 0, "healthy"},
               {4, 1, "healthy"},  {5, 1, "unhealthy"}, {11, 0, "healthy"}};
  Health health;
  for (const auto& step : steps) {
    AddHealthResult(check, {{}, {}, step.exit_code, ""}, absl::Seconds(step.second), &health);
    CHECK(health.status == step.expected);
  }
  CHECK(health.log.size() == 5);
}

TEST_CASE("AStatusTextRoundsItsDuration") {
  Container container;
  container.status = ContainerStatus::kRunning;
  container.started_at = absl::UnixEpoch();
  const std::pair<int, const char*> cases[] = {
      {0, "Up Less than a second"}, {1, "Up 1 second"},       {90, "Up About a minute"},
      {3599, "Up 59 minutes"},      {5400, "Up 2 hours"},     {200'000, "Up 2 days"},
      {3600, "Up About an hour"},   {1'300'000, "Up 2 weeks"}};
  for (const auto& [seconds, text] : cases) {
    CHECK(DescribeStatus(container, absl::FromUnixSeconds(seconds)) == text);
  }
}

TEST_CASE("ADamagedRecordIsAnError") {
  for (const char* text :
       {"", "[]", "{}", R"({"Id":"1","Name":"ab","Config":{},"HostConfig":{}})"}) {
    CHECK_FALSE(DecodeRecord(text).ok());
  }
}

}  // namespace
}  // namespace skiff::docker
