#include "base/pending_file.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <catch2/catch.hpp>
#include <csignal>
#include <vector>

#include "base/list_directory.h"
#include "base/read_file.h"
#include "tests/temp_dir.h"

namespace skiff {
namespace {

const std::vector<std::string> kOnlyTheFile = {"file"};

TEST_CASE("APendingFileIsSeenOnlyAfterItsCommit") {
  const FileSync sync =
      GENERATE(FileSync::kNone, FileSync::kData, FileSync::kFile, FileSync::kFileAndDirectory);
  const std::string temporary = GENERATE("", "/.scratch", "/file.XXXXXX");
  const bool commits = GENERATE(false, true);
  CAPTURE(sync, temporary, commits);
  TempDir dir;
  const std::string path = dir.path() + "/file";
  REQUIRE(ReplaceFileContents(path, "old", FileSync::kNone).ok());
  {
    auto file =
        PendingFile::Create(path, {.temporary = temporary.empty() ? "" : dir.path() + temporary});
    REQUIRE(file.ok());
    REQUIRE(file->Write("n").ok());
    REQUIRE(file->Write("ew").ok());
    CHECK(ListDirectory(dir.path()).size() == 2);
    CHECK(ReadFileContents(path).value_or("") == "old");
    if (commits) REQUIRE(file->Commit(sync).ok());
  }
  CHECK(ReadFileContents(path).value_or("") == (commits ? "new" : "old"));
  CHECK(ListDirectory(dir.path()) == kOnlyTheFile);
}

TEST_CASE("APendingFileHasItsModeLessTheUmask") {
  TempDir dir;
  const std::string path = dir.path() + "/file";
  const std::pair<PendingFileOptions, mode_t> rows[] = {
      {{}, 0600}, {{.mode = 0666}, 0644}, {{.temporary = path + ".XXXXXX", .mode = 0666}, 0600}};
  const mode_t former = umask(022);
  for (const auto& [options, mode] : rows) {
    struct stat info {};
    CHECK(ReplaceFileContents(path, "x", FileSync::kNone, options).ok());
    CHECK(stat(path.c_str(), &info) == 0);
    CHECK((info.st_mode & 0777) == mode);
  }
  umask(former);
}

TEST_CASE("ALeftoverTemporaryFileIsReplacedUnlessCreationIsExclusive") {
  TempDir dir;
  const std::string path = dir.path() + "/file";
  REQUIRE(ReplaceFileContents(path + ".new", "left over", FileSync::kNone).ok());
  CHECK(ReplaceFileContents(path, "x", FileSync::kNone, {.flags = O_WRONLY | O_EXCL}) ==
        ErrnoStatus(EEXIST, path));
  CHECK(ReadFileContents(path + ".new").value_or("") == "left over");
  CHECK(ReplaceFileContents(path, "x", FileSync::kNone).ok());
  CHECK(ReadFileContents(path).value_or("") == "x");
  CHECK(ListDirectory(dir.path()) == kOnlyTheFile);
}

TEST_CASE("AFailedReplacementNamesItsCauseAndLeavesNoTemporaryFile") {
  TempDir dir;
  const std::string path = dir.path() + "/file";
  CHECK(ReplaceFileContents(path + "/x", "", FileSync::kNone) == ErrnoStatus(ENOENT, path + "/x"));
  REQUIRE(mkdir(path.c_str(), 0700) == 0);
  CHECK(ReplaceFileContents(path, "x", FileSync::kFile, {.error_context = "save"}) ==
        ErrnoStatus(EISDIR, "save"));
  CHECK(ListDirectory(dir.path()) == kOnlyTheFile);

  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    // The limit cuts the write short as a full disk does.
    const rlimit limit{100, 100};
    signal(SIGXFSZ, SIG_IGN);
    setrlimit(RLIMIT_FSIZE, &limit);
    const absl::Status status = ReplaceFileContents(path, std::string(200, 'x'), FileSync::kFile);
    _exit(status == ErrnoStatus(EFBIG, path) ? 0 : 1);
  }
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  CHECK(ListDirectory(dir.path()) == kOnlyTheFile);
}

}  // namespace
}  // namespace skiff
