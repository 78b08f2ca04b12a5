#include "base/image_reference.h"

#include <catch2/catch.hpp>
#include <string>
#include <utility>
#include <vector>

namespace skiff {
namespace {

TEST_CASE("ReferencesAreNormalisedAsDockerDoes") {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"busybox", "docker.io/library/busybox:latest"},
      {"team/app:v1", "docker.io/team/app:v1"},
      {"localhost/app", "localhost/app:latest"},
      {"r.example:5000/a/b:x", "r.example:5000/a/b:x"},
      {"index.docker.io/busybox", "docker.io/library/busybox:latest"},
      {"R.Example/a__b/c--d.e:V_1", "r.example/a__b/c--d.e:V_1"},
      {"Host/app", "Host/app:latest"},
      {"[::1]:5000/app", "[::1]:5000/app:latest"},
      {"localhost:5000", "docker.io/library/localhost:5000"},
  };
  for (const auto& [written, normal] : cases) {
    const auto got = NormalizeReference(written);
    REQUIRE(got.ok());
    CHECK(*got == normal);
  }
  for (const char* bad : {"", "Busybox", "a b", "a/../b", "x:", "x@sha256:12", "/x", "x/"}) {
    CHECK_FALSE(NormalizeReference(bad).ok());
  }
  for (const char* bad : {"a___b", "a._b", "a_-b", "-a.example/x", "a..example/x", "a.example:/x",
                          "a.example:http/x", "[::1/x", "x:.tag"}) {
    INFO(bad);
    CHECK_FALSE(NormalizeReference(bad).ok());
  }
  CHECK_FALSE(NormalizeReference(std::string(64, 'a')).ok());
}

}  // namespace
}  // namespace skiff
