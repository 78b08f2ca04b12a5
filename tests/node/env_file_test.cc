// Files of variables: what a line may look like, and what a container may have put in their place.
#include "node/containers/env_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <fstream>

#include "tests/temp_dir.h"

namespace skiff::node {
namespace {

std::string Found(const std::string& text, const std::string& name = "A") {
  const auto value = FindVariable(text, name);
  return value.ok() ? *value : "error: " + std::string(value.status().message());
}

TEST_CASE("AValueIsWhatStandsInItsQuotes") {
  CHECK(Found("A='1'") == "1");
  CHECK(Found("# of all\n\n  B='2'\n\tA='$x \"y\" \\n' # why\n") == "$x \"y\" \\n");
  CHECK(Found("A='one\r\n# two\r\n'\r\n") == "one\n# two\n");
  CHECK(Found("A='1'\nA='2'") == "1");
  CHECK(Found("A= '1'") == "");
  CHECK(Found("B= '1'\nA='2'") == "2");
  CHECK(Found("B='1'") == "");
  CHECK(Found("") == "");
}

TEST_CASE("ALineThatIsNoneIsNamed") {
  const std::string bad = "error: invalid environment variable format at line ";
  CHECK(Found("\nA") == bad + "2: missing '='");
  CHECK(Found("='1'") == bad + "1: empty variable name");
  CHECK(Found("A ='1'") == bad + "1: whitespace before '=' is not allowed");
  CHECK(Found("A=1") == bad + "1: value must be enclosed in single quotes");
  CHECK(Found("B='1'\nA='1\n2") == bad + "2: unclosed single quote");
  CHECK(Found("A='1\n'2") == bad + "2: unexpected content after closing quote");
  // Nobody looks at what comes after.
  CHECK(Found("A='1'\nB") == "1");
}

TEST_CASE("AFileIsReadWithoutLeavingItsVolume") {
  const TempDir dir;
  const std::string volume = dir.path() + "/volume";
  mkdir(volume.c_str(), 0755);
  std::ofstream(dir.path() + "/secret") << "A='theirs'";
  std::ofstream(volume + "/env") << "A='ours'";
  CHECK(ReadVariable(volume, "env", "A").value() == "ours");
  CHECK_FALSE(ReadVariable(volume, "none", "A").ok());
  REQUIRE(symlink("../secret", (volume + "/out").c_str()) == 0);
  CHECK_FALSE(ReadVariable(volume, "out", "A").ok());
  REQUIRE(mkfifo((volume + "/pipe").c_str(), 0666) == 0);
  CHECK_FALSE(ReadVariable(volume, "pipe", "A").ok());
}

}  // namespace
}  // namespace skiff::node
