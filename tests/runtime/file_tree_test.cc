#include "runtime/file_tree.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <string>

#include "base/unique_fd.h"
#include "tests/temp_dir.h"

namespace skiff::runtime {
namespace {

namespace fs = std::filesystem;

TEST_CASE("ATreeDeeperThanAnyPathIsMeasuredAndRemoved") {
  constexpr int kLevels = 3000;
  const TempDir tree;
  const std::string name(200, 'd');
  UniqueFd at(open(tree.path().c_str(), O_DIRECTORY));
  for (int i = 0; i < kLevels; ++i) {
    REQUIRE(mkdirat(at.get(), name.c_str(), 0700) == 0);
    at.Reset(openat(at.get(), name.c_str(), O_DIRECTORY));
    REQUIRE(at.valid());
  }
  UniqueFd file(openat(at.get(), "f", O_WRONLY | O_CREAT, 0600));
  const std::string text(1 << 20, 'x');
  REQUIRE(write(file.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size()));
  CHECK(DiskUsage(tree.path()) >= 1 << 20);
  CHECK(RemoveTree(tree.path()).ok());
  CHECK_FALSE(fs::exists(tree.path()));
  CHECK(DiskUsage(tree.path()) == 0);
}

TEST_CASE("ADirectoryOfManyEntriesIsMeasuredAndRemoved") {
  constexpr int kEntries = 1000;
  const TempDir tree;
  for (int i = 0; i < kEntries; ++i) {
    const std::string path = tree.path() + "/" + std::string(100, 'n') + std::to_string(i);
    if (i % 10 == 0) fs::create_directory(path);
    std::ofstream(i % 10 == 0 ? path + "/file" : path) << std::string(4096, 'x');
  }
  CHECK(DiskUsage(tree.path()) >= int64_t{kEntries} * 4096);
  CHECK(RemoveTree(tree.path()).ok());
  CHECK_FALSE(fs::exists(tree.path()));
  CHECK(RemoveTree(tree.path()).ok());
}

TEST_CASE("LinksLeadNowhereAndFilesOfSeveralNamesCountOnce") {
  const TempDir tree;
  const TempDir other;
  std::ofstream(other.path() + "/kept") << std::string(1 << 20, 'x');
  fs::create_directories(tree.path() + "/a/b");
  fs::create_directories(tree.path() + "/c");
  std::ofstream(tree.path() + "/a/f") << std::string(100'000, 'x');
  fs::create_hard_link(tree.path() + "/a/f", tree.path() + "/c/g");
  fs::create_symlink(other.path(), tree.path() + "/a/link");
  CHECK(DiskUsage(tree.path()) >= 100'000);
  CHECK(DiskUsage(tree.path()) < 200'000);
  CHECK(RemoveTree(tree.path() + "/a/link").ok());
  fs::create_symlink(other.path(), tree.path() + "/a/link");
  CHECK(RemoveTree(tree.path() + "/a").ok());
  CHECK(RemoveTree(tree.path() + "/a").ok());
  CHECK(fs::exists(tree.path() + "/c/g"));
  CHECK(RemoveTree(tree.path()).ok());
  CHECK_FALSE(fs::exists(tree.path()));
  CHECK(fs::exists(other.path() + "/kept"));
}

}  // namespace
}  // namespace skiff::runtime
