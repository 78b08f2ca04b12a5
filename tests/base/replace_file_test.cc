#include "base/replace_file.h"

#include <sys/resource.h>
#include <sys/wait.h>

#include <catch2/catch.hpp>
#include <csignal>

#include "base/read_file.h"
#include "tests/temp_dir.h"

namespace skiff {
namespace {

TEST_CASE("AShortWriteIsAnErrorAndKeepsTheOldFile") {
  TempDir dir;
  const std::string path = dir.path() + "/file";
  REQUIRE(ReplacePrivateFile(path, "old").ok());
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    // The limit cuts the write short as a full disk does, without setting errno.
    const rlimit limit{100, 100};
    signal(SIGXFSZ, SIG_IGN);
    setrlimit(RLIMIT_FSIZE, &limit);
    errno = 0;
    const absl::Status status = ReplacePrivateFile(path, std::string(200, 'x'));
    _exit(status == ErrnoStatus(EFBIG, path) ? 0 : 1);
  }
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  CHECK(ReadFileContents(path).value_or("") == "old");
}

}  // namespace
}  // namespace skiff
