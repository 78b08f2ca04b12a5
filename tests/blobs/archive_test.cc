// Archives: packing trees and layered outputs, unpacking, and what damage does.
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include <map>

#include "absl/strings/str_cat.h"
#include "blobs/output_listing.h"
#include "blobs/stored_log.h"
#include "blobs/tree_packer.h"
#include "blobs/tree_unpacker.h"
#include "runtime/rootless/id_mapping.h"
#include "tests/blobs/test_files.h"
#include "tests/support/skip.h"
#include "tests/temp_dir.h"

namespace skiff::blobs {
namespace {

namespace fs = std::filesystem;
using Listing = std::map<std::string, std::string>;

absl::StatusOr<std::string> ArchiveOfTree(const std::string& path) {
  std::string archive;
  ArchiveWriter writer(SinkTo(&archive));
  const absl::Status packed = PackTree(path, &writer);
  if (!packed.ok()) return packed;
  return archive;
}

// An error is shown with an exclamation mark.
Listing ListOutputs(const OutputSource& source, const std::vector<std::string>& paths) {
  std::vector<OutputPath> outputs;
  outputs.reserve(paths.size());
  for (const std::string& path : paths) outputs.push_back({path, path == "." ? "/" : "/" + path});
  std::string archive;
  ArchiveWriter writer(SinkTo(&archive));
  REQUIRE(PackOutputs(source, outputs, &writer) == absl::OkStatus());
  const auto entries = LoadOutputs(ReadMemory(archive).get());
  REQUIRE(entries.status() == absl::OkStatus());
  Listing listing;
  for (const client::BundleEntry& entry : *entries) {
    CHECK(listing.emplace(entry.path, entry.error.empty() ? entry.content : "!" + entry.error)
              .second);
  }
  return listing;
}

TEST_CASE("ALinkStaysInsideOnlyIfNoOtherLinkCanLeadItOut") {
  const auto [target, depth, inside] =
      GENERATE(table<std::string, int, bool>({{"file", 1, true},
                                              {"./a/b/", 1, true},
                                              {".", 1, true},
                                              {"../file", 2, true},
                                              {"../../a", 3, true},
                                              {"..", 1, false},
                                              {"../../a", 2, false},
                                              {"a/../b", 3, false},
                                              {"/etc", 5, false},
                                              {"", 1, false},
                                              {"file", 0, false}}));
  CAPTURE(target, depth);
  CHECK(LinkStaysInside(target, depth) == inside);
}

TEST_CASE("ATreeKeepsItsModesEmptyDirectoriesAndLinks") {
  const TempDir dir;
  const fs::path from = dir.path() + "/from";
  const fs::path to = dir.path() + "/to";
  const std::string large = RandomContent(700'000, 1);
  PutFile(from / "bin/run", "#!/bin/sh\n");
  PutFile(from / "locked/large", large);
  PutFile(from / "zero", "");
  fs::create_directory(from / "empty");
  fs::create_symlink("../zero", from / "bin/link");
  fs::permissions(from / "bin/run", fs::perms(04750));
  fs::permissions(from / "locked", fs::perms(0555));
  const auto archive = ArchiveOfTree(from);
  REQUIRE(archive.status() == absl::OkStatus());
  ArchiveWriter counter(nullptr);
  REQUIRE(PackTree(from, &counter).ok());
  CHECK(counter.bytes() == std::ssize(*archive));

  fs::create_directory(to);
  for (int round = 0; round < 2; ++round) {
    const auto result = Unpack(ReadMemory(*archive).get(), to, {.replaces = true});
    REQUIRE(result.status() == absl::OkStatus());
    CHECK(result->files == 3);
  }
  CHECK(ContentOf(to / "locked/large") == large);
  CHECK(fs::status(to / "bin/run").permissions() == fs::perms(0750));
  CHECK(fs::status(to / "locked").permissions() == fs::perms(0555));
  CHECK(fs::read_symlink(to / "bin/link") == "../zero");
  CHECK(fs::is_empty(to / "empty"));
  CHECK(ArchiveOfTree(to) == archive);
  for (const fs::path& each : {from, to}) fs::permissions(each / "locked", fs::perms::owner_all);
}

TEST_CASE("ATreeThatCannotBeStoredWholeIsRefused") {
  const TempDir dir;
  const fs::path root = dir.path();
  std::string why;
  SECTION("link") {
    fs::create_symlink("../elsewhere", root / "link");
    why = "link: it is a symbolic link that leads out";
  }
  SECTION("FIFO") {
    REQUIRE(mkfifo((root / "pipe").c_str(), 0600) == 0);
    why = "pipe: it is a FIFO";
  }
  SECTION("depth") {
    fs::path deep = root;
    for (int i = 0; i < kMaxTreeDepth; ++i) deep /= "d";
    fs::create_directories(deep);
    why = "64 directories deep";
  }
  const absl::Status status = ArchiveOfTree(root).status();
  CHECK(absl::IsInvalidArgument(status));
  CHECK_THAT(std::string(status.message()), Catch::Contains(why));
}

TEST_CASE("EveryChangedOrMissingByteOfAnArchiveIsDataLoss") {
  const TempDir dir;
  PutFile(dir.path() + "/a/file", "content");
  fs::create_symlink("file", dir.path() + "/a/link");
  const std::string archive = ArchiveOfTree(dir.path()).value();
  for (size_t at = 0; at < archive.size(); ++at) {
    CAPTURE(at);
    std::string changed = archive;
    changed[at] = static_cast<char>(changed[at] ^ 0x10);
    CHECK(absl::IsDataLoss(LoadOutputs(ReadMemory(changed).get()).status()));
    CHECK(absl::IsDataLoss(LoadOutputs(ReadMemory(archive.substr(0, at)).get()).status()));
  }
}

TEST_CASE("UnpackingStaysInItsDirectory") {
  const TempDir dir;
  fs::create_directories(dir.path() + "/to");
  fs::create_directories(dir.path() + "/outside");
  fs::create_symlink("../outside", dir.path() + "/to/link");
  const auto [name, stays] = GENERATE(table<std::string, bool>({{"/absolute/file", true},
                                                                {"link", true},
                                                                {"../outside/file", false},
                                                                {"link/file", false}}));
  std::string archive;
  ArchiveWriter writer(SinkTo(&archive));
  REQUIRE(writer.AddFile(name, 0644, "x").ok());
  REQUIRE(writer.Finish().ok());
  CHECK(Unpack(ReadMemory(archive).get(), dir.path() + "/to", {.replaces = true}).ok() == stays);
  CHECK(fs::is_empty(dir.path() + "/outside"));
  CHECK(CountFiles(dir.path() + "/to") == (stays ? 1 : 0));
}

TEST_CASE("OutputsSayWhyTheyAreAbsent") {
  const TempDir dir;
  PutFile(dir.path() + "/out/a", "1");
  PutFile(dir.path() + "/out/large", std::string(5000, 'x'));
  fs::create_symlink("/etc", dir.path() + "/away");
  const OutputSource source{.layers = {dir.path()}, .max_bytes = 1000, .too_large = "too large"};
  CHECK(
      ListOutputs(source, {"out/a", "out", "out", "out/none", "away", "away/passwd", "out/a/b"}) ==
      Listing{{"out/a", "1"},
              {"out/large", "!too large"},
              {"out/none", "!the command did not write it"},
              {"out/a/b", "!the command did not write it"},
              {"away", "!it is a symbolic link"},
              {"away/passwd", "!its path leads through a symbolic link"}});
}

TEST_CASE("OutputsAreReadThroughTheLayersOfInputs") {
  const TempDir dir;
  const fs::path upper = dir.path() + "/upper";
  const fs::path lower = dir.path() + "/lower";
  for (const char* name : {"d/kept", "d/changed", "d/deleted", "d/replaced/old"}) {
    PutFile(lower / name, "input");
  }
  PutFile(upper / "d/changed", "output");
  PutFile(upper / "d/replaced/new", "output");
  if (mknod((upper / "d/deleted").c_str(), S_IFCHR, makedev(0, 0)) != 0 ||
      setxattr((upper / "d/replaced").c_str(), runtime::OverlayXattr("opaque").c_str(), "y", 1,
               0) != 0) {
    return support::ReportSkip("the temporary directory cannot hold an overlay's upper layer");
  }
  CHECK(ListOutputs({{upper, lower}}, {"."}) ==
        Listing{{"d/kept", "input"}, {"d/changed", "output"}, {"d/replaced/new", "output"}});
  CHECK(ListOutputs({{upper, lower}}, {"d/deleted"}) ==
        Listing{{"d/deleted", "!the command did not write it"}});
}

TEST_CASE("AStoredLogKeepsTheOrderOfItsStreams") {
  std::string frames;
  LogEncoder encoder(SinkTo(&frames));
  const std::string large(300'000, 'x');
  for (const auto& [kind, text] : {std::pair(LogFrame::kLosses, std::string("skiff: lost\n")),
                                   {LogFrame::kStdout, "a"},
                                   {LogFrame::kStdout, large},
                                   {LogFrame::kStderr, "b"},
                                   {LogFrame::kStdout, "c"}}) {
    REQUIRE(encoder.Add(kind, text).ok());
  }
  REQUIRE(encoder.Flush().ok());
  const DecodedLog log = DecodeLog(frames).value();
  CHECK(log.output == absl::StrCat("a", large, "bc"));
  CHECK(log.out == absl::StrCat("a", large, "c"));
  CHECK(log.err == "b");
  CHECK(log.losses == "skiff: lost\n");
  CHECK(absl::IsDataLoss(DecodeLog(frames.substr(0, frames.size() - 1)).status()));
}

}  // namespace
}  // namespace skiff::blobs
