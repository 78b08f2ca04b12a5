#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "docker/core/event_bus.h"
#include "docker/http/errors.h"
#include "docker/http/filters.h"
#include "docker/http/json.h"
#include "docker/images/image_endpoints.h"
#include "docker/images/image_lookup.h"
#include "docker/system/event_stream.h"
#include "runtime/image/image_index.h"

namespace skiff::docker {
namespace {

TEST_CASE("settings that nobody reads are refused by name unless they are zero") {
  const std::pair<const char*, const char*> cases[] = {
      {R"({"image":"web","HostConfig":{"Memory":5}})", ""},
      {R"({"A":0,"B":"","C":[0,0],"D":{"Type":"","Config":null},"E":false})", ""},
      {R"({"HostConfig":{"Swappiness":-1}})", ""},
      {"null", ""},
      {R"({"HostConfig":{"Swappiness":5}})", "setting HostConfig.Swappiness: no swap"},
      {R"({"A":1,"HostConfig":{"B":["x"]}})", "setting A, HostConfig.B"},
      {R"({"Mounts":[{"Type":"bind"},{"X":true}]})", "setting Mounts[1].X"},
      {R"({"Image":5})", "invalid Image: expected a string"},
      {R"({"HostConfig":{"Memory":1.5}})", "invalid HostConfig.Memory: expected an integer"},
      {R"({"HostConfig":[1]})", "invalid HostConfig: expected an object"},
      {"[]", "expected a JSON object"},
  };
  for (const auto& [text, error] : cases) {
    const Json json = *Json::Parse(text);
    Settings body(json);
    body.String("Image");
    Settings host = body.Object("HostConfig");
    host.Int("Memory");
    host.AllowOnly("Swappiness", -1, "no swap");
    for (Settings& mount : body.Objects("Mounts")) mount.String("Type");
    const absl::Status status = body.Finish();
    CAPTURE(text, status.ToString());
    CHECK(status.ok() == (*error == '\0'));
    CHECK(absl::EndsWith(status.message(), error));
    if (!status.ok()) CHECK(HttpStatusOf(status) == 400);
  }
}

TEST_CASE("label filters match in both JSON forms") {
  const std::pair<const char*, bool> cases[] = {
      {"", true},
      {R"({"label":["a"]})", true},
      {R"({"label":{"a=1":true,"b=x=y":true}})", true},
      {R"({"label":["a=1","c"]})", false},
      {R"({"label":{"a=":true}})", false},
      {R"({"label!":["a=1"]})", false},
      {R"({"label!":["a=2"]})", true},
  };
  for (const auto& [text, matches] : cases) {
    CAPTURE(text);
    CHECK(Filters::Parse(text, {"label", "label!"})->MatchLabels({{"a", "1"}, {"b", "x=y"}}) ==
          matches);
  }
  for (const char* text :
       {"{", "[]", R"({"label":"a"})", R"({"label":[1]})", R"({"other":["a"]})"}) {
    CAPTURE(text);
    CHECK(absl::IsInvalidArgument(Filters::Parse(text, {"label"}).status()));
  }
}

TEST_CASE("timestamps have Docker's forms") {
  const absl::Time now = absl::FromUnixSeconds(1000);
  const std::pair<const char*, int64_t> cases[] = {{"12", 12'000},
                                                   {"12.5", 12'500},
                                                   {"1970-01-01T01:00:02+01:00", 2'000},
                                                   {"10m", 400'000},
                                                   {"1970-01-02", 86'400'000}};
  for (const auto& [text, millis] : cases) {
    CHECK(*ParseTimestamp(text, now) == absl::FromUnixMillis(millis));
  }
  CHECK_FALSE(ParseTimestamp("soon", now).ok());
  CHECK(FormatTimestamp(now) == "1970-01-01T00:16:40.000000000Z");
}

TEST_CASE("event filters select by type, action, object, image and label") {
  const Event event{"container",
                    "health_status: healthy",
                    "abcdef",
                    {{"name", "web"}, {"image", "host:5000/app:v1"}, {"team", "a"}}};
  const std::pair<const char*, bool> cases[] = {{R"({"type":["image","container"]})", true},
                                                {R"({"type":["image"]})", false},
                                                {R"({"event":["health_status"]})", true},
                                                {R"({"event":["health"]})", false},
                                                {R"({"container":["abc"]})", true},
                                                {R"({"container":["web","db"]})", true},
                                                {R"({"container":["db"]})", false},
                                                {R"({"image":["host:5000/app"]})", true},
                                                {R"({"image":["host"]})", false},
                                                {R"({"label":["team=b"]})", false}};
  for (const auto& [text, matches] : cases) {
    CAPTURE(text);
    const auto filters = Filters::Parse(text, {"type", "event", "container", "image", "label"});
    CHECK(EventMatches(event, *filters) == matches);
  }
}

TEST_CASE("a reader that falls behind gets the kept events") {
  EventBus bus;
  for (size_t i = 0; i < EventBus::kKeptEvents + 2; ++i)
    bus.Publish({"image", "tag", std::to_string(i)});
  uint64_t position = 0;
  const std::vector<Event> events = bus.Read(&position, absl::ZeroDuration(), [] { return false; });
  REQUIRE(events.size() == EventBus::kKeptEvents);
  CHECK(events.front().id == "2");
  CHECK(bus.Read(&position, absl::InfiniteDuration(), [] { return true; }).empty());
}

TEST_CASE("image names are joined, shortened and matched as in Docker") {
  CHECK(JoinNameAndTag("host:5000/app", "v1") == "host:5000/app:v1");
  CHECK(JoinNameAndTag("app:old", "v1") == "app:v1");
  CHECK(JoinNameAndTag("app", "sha256:ab") == "app@sha256:ab");
  CHECK(FamiliarName("docker.io/library/app:v1") == "app:v1");
  CHECK(FamiliarName("docker.io/library/a/b:v1") == "library/a/b:v1");
  CHECK(RegistryOfAddress("https://index.docker.io/v1/") == "docker.io");
  CHECK(MatchesReference("ap*", "app:v1"));
  CHECK(MatchesReference("docker.io/library/app:v?", "app:v1"));
  CHECK_FALSE(MatchesReference("*", "team/app:v1"));
  CHECK_FALSE(MatchesReference("app:v2", "app:v1"));
}

TEST_CASE("a tag keeps the image that it replaces, and grants no access") {
  auto index = runtime::ImageIndex::Parse("a:1 sha256:a pulled key\nb:1 sha256:b\n");
  REQUIRE(index.Tag("sha256:a", "b:1").ok());
  CHECK(index.Format() == "a:1 sha256:a pulled key\nb:1 sha256:a key\nsha256:b sha256:b\n");
  REQUIRE(index.Tag("sha256:b", "c:1").ok());
  index.Untag("sha256:a", "a:1");
  CHECK(index.Format() == "b:1 sha256:a key\nc:1 sha256:b\n");
  CHECK(absl::IsNotFound(index.Tag("sha256:c", "d:1")));
}

}  // namespace
}  // namespace skiff::docker
