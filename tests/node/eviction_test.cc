// Pods that take more of the disk than they may.
#include "node/eviction/eviction.h"

#include <catch2/catch.hpp>
#include <fstream>

#include "tests/node/node_world.h"

namespace skiff::node {
namespace {

const char kBounded[] = R"({"spec":{
    "volumes":[{"name":"v","emptyDir":{"sizeLimit":"1Ki"}},{"name":"free","emptyDir":{}}],
    "containers":[{"name":"a","resources":{"limits":{"ephemeral-storage":"2Ki"}}},
                  {"name":"b","resources":{"limits":{"ephemeral-storage":"4Ki"}}}]}})";

std::string Excess(const DiskUse& use, const std::string& json = kBounded) {
  return DiskExcess(api::FromJson<corev1::Pod>(json), use).value_or("");
}

TEST_CASE("WhoTakesMoreThanTheirLimitHasToGo") {
  CHECK(Excess({}) == "");
  CHECK(Excess({{{"a", 2048}, {"b", 2048}}, {{"v", 1024}, {"free", 1024}}}) == "");
  CHECK(Excess({{}, {{"v", 1025}}}) ==
        "Usage of EmptyDir volume \"v\" exceeds the limit \"1Ki\". ");
  CHECK(Excess({{{"b", 2048}}, {{"free", 4097}}}) ==
        "Pod ephemeral local storage usage exceeds the total limit of containers 6Ki. ");
  CHECK(Excess({{{"a", 2049}}, {}}) ==
        "Container a exceeded its local ephemeral storage limit \"2Ki\". ");
}

TEST_CASE("OnlyPodsWithLimitsAreMeasured") {
  const auto bounded = [](const char* spec) {
    return HasDiskLimits(api::FromJson<corev1::PodSpec>(spec));
  };
  CHECK(HasDiskLimits(api::FromJson<corev1::Pod>(kBounded).spec()));
  CHECK(bounded(R"({"volumes":[{"name":"v","emptyDir":{"sizeLimit":"1Ki"}}]})"));
  CHECK_FALSE(bounded(R"({"volumes":[{"name":"v","emptyDir":{}}]})"));
  CHECK_FALSE(
      bounded(R"({"volumes":[{"name":"v","emptyDir":{"medium":"Memory","sizeLimit":"1"}}]})"));
}

TEST_CASE("APodWhoseVolumeGrowsTooLargeIsEvicted") {
  NodeWorld world;
  world.UseDisk();
  const std::string uid =
      world.Run("p", "", R"("volumes":[{"name":"v","emptyDir":{"sizeLimit":"1Mi"}}],"containers":[
          {"name":"a","image":"x","volumeMounts":[{"name":"v","mountPath":"/v"}]}])");
  world.Pass(absl::Seconds(30));
  CHECK(world.Status("p").phase() == "Running");
  std::ofstream(absl::StrCat(world.dir(), "/volumes/", uid, "/v/f")) << std::string(2 << 20, 'x');
  world.Pass(absl::Seconds(11));
  CHECK(world.Status("p").phase() == "Failed");
  CHECK(world.Status("p").reason() == "Evicted");
  CHECK(world.Status("p").message() ==
        "Usage of EmptyDir volume \"v\" exceeds the limit \"1Mi\". ");
  CHECK(world.Main("p").state().has_terminated());
  CHECK(world.Events("Evicted").size() == 1);
}

}  // namespace
}  // namespace skiff::node
