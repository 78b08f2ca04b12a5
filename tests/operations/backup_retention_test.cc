#include "operations/backups/backup_retention.h"

#include <catch2/catch.hpp>

#include "absl/strings/str_join.h"

namespace skiff::operations {
namespace {

struct BackupRow {
  std::string name;
  std::string state = "complete";
  int missing_images = 0;
  bool has_volume = true;
};

StoredBackup BackupOfRow(const BackupRow& row) {
  StoredBackup backup;
  backup.name = backup.manifest.name = row.name;
  backup.state = row.state;
  BackupVolume& volume = backup.manifest.volumes.emplace_back();
  volume.handle = "pvc-1";
  volume.state = row.has_volume ? "copied" : "failed";
  if (row.has_volume) backup.manifest.files[volume.file()] = {};
  if (row.state == "partial") backup.manifest.errors = {"a step failed"};
  if (row.missing_images > 0) backup.manifest.missing["image"] = row.missing_images;
  return backup;
}

TEST_CASE("a new backup supersedes only those that it can replace") {
  const auto partial = [](const char* name) { return BackupRow{name, "partial"}; };
  const auto no_volume = [](const char* name) { return BackupRow{name, "partial", 0, false}; };
  const auto lacks = [](const char* name, int n) { return BackupRow{name, "incomplete", n}; };
  const struct {
    const char* title;
    size_t keep;
    std::vector<BackupRow> stored;  // The oldest first. The new backup is named "new".
    const char* superseded;         // The newest first.
    const char* repeated = "";
  } rows[] = {
      {"within the limit", 3, {{"a"}, {"b"}, {"new"}}, ""},
      {"the oldest go", 2, {{"a"}, {"b"}, {"c"}, {"new"}}, "b a"},
      {"the clock was set back", 2, {{"new"}, {"a"}, {"b"}}, "a"},
      {"partial replaces no success", 1, {{"a"}, {"b"}, partial("new")}, ""},
      {"partial takes no success's place", 2, {{"a"}, partial("b"), {"new"}}, ""},
      {"success replaces partial", 1, {partial("a"), {"new"}}, "a"},
      {"partial replaces partial", 1, {no_volume("a"), no_volume("new")}, "a"},
      {"the only copy of a volume", 1, {partial("a"), no_volume("new")}, ""},
      {"the newest with more images", 1, {{"a"}, {"b"}, lacks("new", 1)}, "a"},
      {"each with more images", 1, {{"a"}, lacks("b", 1), lacks("new", 2)}, ""},
      {"as many images", 1, {lacks("a", 1), lacks("new", 1)}, "a"},
      {"unreadable ones stay", 1, {{"a", "damaged"}, {"b", "unfinished"}, {"new"}}, ""},
      {"a retry costs no history", 2, {{"a"}, lacks("b", 1), {"new"}}, "b", "b"},
      {"a retry replaces its attempt", 5, {partial("a"), partial("new")}, "a", "a"},
      {"a retry with fewer files", 5, {partial("a"), no_volume("new")}, "", "a"},
      {"a partial retry of a success", 5, {lacks("a", 1), partial("new")}, "", "a"},
  };
  for (const auto& row : rows) {
    CAPTURE(row.title);
    std::vector<StoredBackup> own;
    BackupManifest made;
    for (const BackupRow& each : row.stored) {
      own.push_back(BackupOfRow(each));
      if (each.name == "new") made = own.back().manifest;
    }
    CHECK(absl::StrJoin(SupersededBackups(own, made, row.keep, row.repeated), " ") ==
          row.superseded);
  }
}

}  // namespace
}  // namespace skiff::operations
