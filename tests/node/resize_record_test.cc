// The resize record on disk, in its current form and in that of version 0.1.
#include <catch2/catch.hpp>

#include "node/resize.h"
#include "node/volume_files.h"
#include "tests/node/node_world.h"

namespace skiff::node {
namespace {

corev1::ResourceRequirements TwoCpus() {
  return api::FromJson<corev1::ResourceRequirements>(R"({"requests":{"cpu":"2"}})");
}

void CheckTwoCpusAndAnEnd(const ResizeMemory& record) {
  REQUIRE(record.given.size() == 2);
  CHECK(record.given.at("main").requests().at("cpu").string() == "2");
  CHECK(record.given.at("plain").ByteSizeLong() == 0);
  CHECK(record.ended == std::map<std::string, int>{{"main", 3}});
}

TEST_CASE("TheResizeRecordIsReadBack") {
  const NodeWorld world;
  const std::string dir = world.dir() + "/pod";
  REQUIRE(KeepResizeRecord(dir, {}).ok());
  CHECK_FALSE(std::filesystem::exists(dir));
  ResizeMemory record;
  record.given = {{"main", TwoCpus()}, {"plain", {}}};
  record.ended = {{"main", 3}};
  REQUIRE(KeepResizeRecord(dir, record).ok());
  CheckTwoCpusAndAnEnd(ReadResizeRecord(dir));
}

TEST_CASE("TheResizeRecordOfTheFirstReleaseHoldsUntilItIsReplaced") {
  const NodeWorld world;
  // As KeepResizeRecord wrote it in version 0.1.
  const VolumeFiles files = {{"given/main", {TwoCpus().SerializeAsString(), 0600}},
                             {"given/plain", {"", 0600}},
                             {"ended/main", {"3", 0600}}};
  REQUIRE(PublishFiles(world.dir() + "/..resize", files, std::nullopt).ok());
  CheckTwoCpusAndAnEnd(ReadResizeRecord(world.dir()));
  REQUIRE(KeepResizeRecord(world.dir(), {}).ok());
  CHECK(ReadResizeRecord(world.dir()).given.empty());
  CHECK(ReadResizeRecord(world.dir()).ended.empty());
}

}  // namespace
}  // namespace skiff::node
