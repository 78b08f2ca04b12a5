#include <catch2/catch.hpp>
#include <filesystem>

#include "client/remote/watch_cache.h"
#include "tests/temp_dir.h"

namespace skiff::client {
namespace {

TEST_CASE("the object cache keeps the files that were used last, also across a restart") {
  TempDir dir;
  const api::ResourceInfo& maps = api::ResourceOf<corev1::ConfigMap>();
  const auto store = [&](ObjectCache& cache, const std::string& name) {
    auto map = std::make_unique<corev1::ConfigMap>();
    map->mutable_metadata()->set_namespace_("default");
    map->mutable_metadata()->set_name(name);
    REQUIRE(cache.Store(maps, "default/" + name, api::Object::Make(std::move(map))).ok());
  };
  for (const std::string run : {"a", "b"}) {
    ObjectCache cache(dir.path(), 3);
    store(cache, "used");
    for (int i = 0; i < 10; ++i) {
      store(cache, run + std::to_string(i));
      CHECK(cache.Touch(maps, "default/used"));
    }
    const std::filesystem::directory_iterator files(dir.path());
    CHECK(std::distance(begin(files), end(files)) == 3);
    CHECK(cache.Load(maps, "default/used") != nullptr);
    CHECK(cache.Load(maps, "default/" + run + "9") != nullptr);
    CHECK(cache.Load(maps, "default/" + run + "0") == nullptr);
  }
}

}  // namespace
}  // namespace skiff::client
