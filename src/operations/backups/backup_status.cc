#include "operations/backups/backup_status.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "api/time.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/replace_file.h"
#include "loops/await.h"
#include "server/control_plane/control_plane.h"

namespace skiff::operations {
namespace {

constexpr char kBackupStatusName[] = "skiff-backup-status";
constexpr char kMissingKeyPrefix[] = "missing.";
constexpr char kNewerBackupPrefix[] = "newer-backup-";
constexpr size_t kBackupStatusMessageBytes = 16 << 10;

api::ObjectPtr FindBackupStatus(const BackupSources& sources) {
  return sources.control_plane->store().snapshot()->Get(
      store::Key(api::ResourceOf<corev1::ConfigMap>(), "kube-system", kBackupStatusName));
}

}  // namespace

BackupStatus BackupStatus::Load(const BackupSources& sources) {
  BackupStatus out;
  const api::ObjectPtr stored = FindBackupStatus(sources);
  if (stored == nullptr) return out;
  for (const auto& [key, value] : stored->As<corev1::ConfigMap>().data()) {
    if (key == "lastAttemptTime") out.attempt_time = value;
    if (key == "lastAttemptState") out.attempt_state = value;
    if (key == "lastAttemptMessage") out.attempt_message = value;
    if (key == "lastBackupName") out.last_backup = value;
    absl::string_view kind = key;
    if (int count = 0;
        absl::ConsumePrefix(&kind, kMissingKeyPrefix) && absl::SimpleAtoi(value, &count)) {
      out.missing[std::string(kind)] = count;
    }
  }
  return out;
}

absl::Status BackupStatus::Save(const BackupSources& sources) const {
  auto map = std::make_unique<corev1::ConfigMap>();
  map->mutable_metadata()->set_namespace_("kube-system");
  map->mutable_metadata()->set_name(kBackupStatusName);
  auto& data = *map->mutable_data();
  data["lastAttemptTime"] = attempt_time;
  data["lastAttemptState"] = attempt_state;
  data["lastAttemptMessage"] = attempt_message;
  for (const auto& [kind, count] : missing) data[kMissingKeyPrefix + kind] = absl::StrCat(count);
  if (const std::optional<BackupName> id = BackupName::Parse(last_backup)) {
    data["lastBackupName"] = last_backup;
    data["lastBackupTime"] = api::FormatTime(id->time);
    data["lastBackupServer"] = id->member;
  }
  std::vector<client::Write> writes;
  writes.push_back(FindBackupStatus(sources) == nullptr ? client::Write::Create(std::move(map))
                                                        : client::Write::Update(std::move(map)));
  const auto commit = [&](client::Callback<client::WriteResult> done) {
    sources.control_plane->server().Commit(client::By("skiff-backup", std::move(writes)),
                                           sources.loop, std::move(done));
  };
  return Await<client::WriteResult>(sources.loop, commit).status();
}

void BackupStatus::RecordAttempt(const absl::StatusOr<BackupManifest>& made, absl::Time now) {
  attempt_time = api::FormatTime(now);
  attempt_state = made.ok() ? made->State() : "failed";
  std::vector<std::string> lines = {std::string(made.status().message())};
  if (made.ok()) {
    lines = made->errors;
    lines.insert(lines.end(), made->warnings.begin(), made->warnings.end());
    missing = made->missing;
    if (made->errors.empty()) last_backup = made->name;
  }
  // A hook's output need not be UTF-8.
  const std::string text = absl::StrJoin(lines, "\n").substr(0, kBackupStatusMessageBytes);
  attempt_message = api::JsonValue::Parse(api::JsonString(text)).value_or(api::JsonValue()).text();
}

std::string DescribeAbsentBackup(const std::vector<StoredBackup>& stored, const std::string& name) {
  const std::optional<BackupName> id = BackupName::Parse(name);
  if (!id) return "";
  for (const StoredBackup& one : stored) {
    const bool later = one.id.origin == id->origin && one.name > name && one.succeeded();
    if (one.name == name || later) return "";
  }
  return absl::StrCat("backup ", name, " is not in this destination: ",
                      id->member.empty() ? "the cluster" : "server " + id->member,
                      " wrote it to another disk, or it was deleted; all servers need one shared "
                      "destination");
}

absl::Status RecordNewerBackup(const std::string& directory, const BackupName& name) {
  return ReplacePrivateFile(absl::StrCat(directory, "/", kNewerBackupPrefix, name.origin),
                            name.Format());
}

std::vector<std::string> ReadNewerBackups(const std::string& directory) {
  std::vector<std::string> out;
  for (const std::string& file : ListDirectory(directory)) {
    if (!file.starts_with(kNewerBackupPrefix)) continue;
    out.push_back(ReadFileContents(absl::StrCat(directory, "/", file)).value_or(""));
  }
  return out;
}

}  // namespace skiff::operations
