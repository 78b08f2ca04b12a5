// The resize record on disk, in its current form and in that of version 0.1.
#include <catch2/catch.hpp>
#include <cstdlib>

#include "node/pods/resize.h"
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
  // The archive holds what KeepResizeRecord of b2778ff wrote.
  const std::string unpack =
      "tar -xzf " SKIFF_SOURCE_DIR "/tests/node/data/resize-b2778ff.tar.gz -C " + world.dir();
  REQUIRE(std::system(unpack.c_str()) == 0);
  const std::string dir = world.dir() + "/pod";
  CheckTwoCpusAndAnEnd(ReadResizeRecord(dir));
  REQUIRE(KeepResizeRecord(dir, {}).ok());
  CHECK(ReadResizeRecord(dir).given.empty());
  CHECK(ReadResizeRecord(dir).ended.empty());
}

}  // namespace
}  // namespace skiff::node
