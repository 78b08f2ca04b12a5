#include "operations/backups/backup_manifest.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/json_value.h"
#include "api/local_path.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "runtime/image/digest.h"

namespace skiff::operations {
namespace {

constexpr char kBackupTimeFormat[] = "%Y%m%dT%H%M%E3SZ";
constexpr size_t kBackupReadBytes = 8 << 20;

api::JsonValue BackupTextList(const std::vector<std::string>& texts) {
  api::JsonValue out = api::JsonValue::Array();
  for (const std::string& text : texts) out.items().push_back(api::JsonValue::String(text));
  return out;
}

std::vector<std::string> BackupTexts(const api::JsonValue& list) {
  std::vector<std::string> out;
  for (const api::JsonValue& item : list.items()) out.push_back(item.text());
  return out;
}

absl::StatusOr<BackupManifest> FetchManifest(BackupDestination* destination,
                                             const std::string& name) {
  constexpr size_t kPieceBytes = 256 << 10;
  std::string text;
  for (size_t got = kPieceBytes; got == kPieceBytes && text.size() < (64 << 20);) {
    SKIFF_ASSIGN_OR_RETURN(const std::string piece,
                           destination->Read(name + "/" + kBackupManifestFile,
                                             static_cast<int64_t>(text.size()), kPieceBytes));
    text += piece;
    got = piece.size();
  }
  SKIFF_ASSIGN_OR_RETURN(BackupManifest manifest, BackupManifest::Decode(text));
  manifest.name = name;
  return manifest;
}

}  // namespace

bool IsBackupFileName(const std::string& name) {
  return !name.empty() && name[0] != '.' && PercentEncode(name, "-.") == name;
}

std::optional<BackupName> BackupName::Parse(const std::string& text) {
  std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits('-', 2));
  parts.resize(3);
  const std::pair<std::string, std::string> ids = absl::StrSplit(parts[1], absl::MaxSplits('.', 1));
  BackupName out{absl::UnixEpoch(), ids.first, ids.second, parts[2]};
  const std::string& time = parts[0];
  if (time.size() != 20 || out.cluster.size() != 8 || !IsBackupFileName(text)) return std::nullopt;
  // Without separators, %Y would take the digits of the month too.
  const std::string spaced =
      absl::StrCat(time.substr(0, 4), "-", time.substr(4, 2), "-", time.substr(6, 5), ":",
                   time.substr(11, 2), ":", time.substr(13));
  if (!absl::ParseTime(absl::RFC3339_full, spaced, &out.time, nullptr)) return std::nullopt;
  return out;
}

std::string BackupName::Format() const {
  return absl::StrCat(absl::FormatTime(kBackupTimeFormat, time, absl::UTCTimeZone()), "-", cluster,
                      ".", origin, member.empty() ? "" : "-", member);
}

std::string BackupManifest::Encode() const {
  using api::JsonValue;
  JsonValue out = JsonValue::Object();
  out.Member("version") = JsonValue::Number(1);
  out.Member("name") = JsonValue::String(name);
  out.Member("files") = JsonValue::Object();
  for (const auto& [file, facts] : files) {
    JsonValue& entry = out.Member("files").Member(file) = JsonValue::Object();
    entry.Member("bytes") = JsonValue::Number(facts.bytes);
    entry.Member("digest") = JsonValue::String(facts.digest);
  }
  out.Member("volumes") = JsonValue::Array();
  for (const BackupVolume& volume : volumes) {
    JsonValue& entry = out.Member("volumes").items().emplace_back(JsonValue::Object());
    entry.Member("claim") = JsonValue::String(volume.claim);
    entry.Member("handle") = JsonValue::String(volume.handle);
    entry.Member("node") = JsonValue::String(volume.node);
    entry.Member("enforcedBytes") = JsonValue::Number(volume.enforced_bytes);
    entry.Member("state") = JsonValue::String(volume.state);
  }
  out.Member("errors") = BackupTextList(errors);
  out.Member("warnings") = BackupTextList(warnings);
  out.Member("missingImages") = BackupTextList(missing_images);
  if (!empty_blobs.empty()) out.Member("emptyBlobs") = BackupTextList(empty_blobs);
  out.Member("missing") = JsonValue::Object();
  for (const auto& [kind, count] : missing)
    out.Member("missing").Member(kind) = JsonValue::Number(count);
  // Parsing once replaces bytes that are not UTF-8, so that the digest survives a round trip.
  out = JsonValue::Parse(out.ToString()).value_or(out);
  const std::string digest = runtime::DigestOf(out.ToString());
  out.Member("digest") = JsonValue::String(digest);
  return out.ToString();
}

absl::StatusOr<BackupManifest> BackupManifest::Decode(absl::string_view text) {
  absl::Status damaged = absl::DataLossError("backup.json is damaged");
  api::JsonValue json = api::JsonValue::Parse(text).value_or(api::JsonValue());
  if (!json.is_object()) return damaged;
  const std::string digest = json.TextOf("digest");
  json.Erase("digest");
  if (digest != runtime::DigestOf(json.ToString())) return damaged;
  if (json.TextOf("version") != "1") {
    return absl::FailedPreconditionError("a newer version of Skiff made it");
  }
  BackupManifest out;
  out.name = json.TextOf("name");
  for (const auto& [file, facts] : json.Member("files").entries()) {
    File& entry = out.files[file];
    entry.digest = facts.TextOf("digest");
    if (!IsBackupFileName(file) || !absl::SimpleAtoi(facts.TextOf("bytes"), &entry.bytes) ||
        entry.bytes <= 0) {
      return damaged;
    }
  }
  for (const api::JsonValue& entry : json.Member("volumes").items()) {
    BackupVolume volume{entry.TextOf("claim"), entry.TextOf("handle"), entry.TextOf("node"), 0,
                        entry.TextOf("state")};
    // A restore makes paths of these names.
    const bool restored = volume.state == "copied" || volume.state == "empty";
    if (!absl::SimpleAtoi(entry.TextOf("enforcedBytes"), &volume.enforced_bytes) ||
        (restored && !(api::IsLocalPathHandle(volume.handle) && IsBackupFileName(volume.node)))) {
      return damaged;
    }
    out.volumes.push_back(std::move(volume));
  }
  out.errors = BackupTexts(json.Member("errors"));
  out.warnings = BackupTexts(json.Member("warnings"));
  out.missing_images = BackupTexts(json.Member("missingImages"));
  out.empty_blobs = BackupTexts(json.Member("emptyBlobs"));
  // An older release recorded only the warnings.
  for (const std::string& warning : out.warnings) {
    if (warning.ends_with("it is no local-path volume of a node")) ++out.missing["volume"];
  }
  for (const auto& [kind, count] : json.Member("missing").entries()) {
    if (!absl::SimpleAtoi(count.text(), &out.missing[kind])) return damaged;
  }
  return out;
}

void BackupManifest::AddOmission(const std::string& kind, std::string message) {
  ++missing[kind];
  warnings.push_back(std::move(message));
}

void BackupManifest::AddError(const std::string& kind, std::string message) {
  ++missing[kind];
  errors.push_back(std::move(message));
}

std::string BackupManifest::State() const {
  return !errors.empty() ? "partial" : missing.empty() ? "complete" : "incomplete";
}

int64_t BackupManifest::Bytes() const {
  int64_t total = 0;
  for (const auto& [file, facts] : files) total += facts.bytes;
  return total;
}

int BackupManifest::CopiedVolumes() const {
  return static_cast<int>(std::count_if(volumes.begin(), volumes.end(),
                                        [](const auto& one) { return one.state == "copied"; }));
}

absl::StatusOr<std::vector<StoredBackup>> ListBackups(BackupDestination* destination) {
  SKIFF_ASSIGN_OR_RETURN(const BackupDestination::Folders folders, destination->List());
  std::vector<StoredBackup> out;
  for (const auto& [name, files] : folders) {
    StoredBackup& backup = out.emplace_back();
    backup.id = BackupName::Parse(name).value_or(BackupName());
    backup.name = name;
    backup.state = "unfinished";
    if (!files.contains(kBackupManifestFile)) continue;
    absl::StatusOr<BackupManifest> manifest = FetchManifest(destination, name);
    if (absl::IsNotFound(manifest.status())) continue;  // It is being deleted.
    if (absl::IsUnavailable(manifest.status()) || absl::IsCancelled(manifest.status())) {
      return manifest.status();
    }
    backup.damage = std::string(manifest.status().message());
    if (manifest.ok()) backup.manifest = *std::move(manifest);
    for (const auto& [file, facts] : backup.manifest.files) {
      if (!files.contains(file)) backup.damage = file + " is missing";
    }
    backup.state = backup.damage.empty() ? backup.manifest.State() : "damaged";
  }
  return out;
}

runtime::ByteSource ReadBackupFile(BackupDestination* destination, const BackupManifest& manifest,
                                   const std::string& file) {
  return
      [destination, &manifest, file, sha = std::make_shared<runtime::Sha256>(), offset = int64_t{0},
       piece = std::string()]() mutable -> absl::StatusOr<absl::string_view> {
        const std::string key = manifest.name + "/" + file;
        const auto facts = manifest.files.find(file);
        if (facts == manifest.files.end()) return absl::DataLossError(key + " is missing");
        const size_t wanted =
            std::min(kBackupReadBytes, static_cast<size_t>(facts->second.bytes - offset));
        if (wanted == 0) return absl::string_view();
        SKIFF_ASSIGN_OR_RETURN(piece, destination->Read(key, offset, wanted));
        if (piece.size() != wanted) return absl::DataLossError(key + " is truncated");
        sha->Update(piece);
        offset += static_cast<int64_t>(wanted);
        if (offset == facts->second.bytes && sha->Finish() != facts->second.digest) {
          return absl::DataLossError(key + " is damaged: its checksum differs");
        }
        return absl::string_view(piece);
      };
}

absl::StatusOr<std::string> ReadWholeSource(const runtime::ByteSource& source) {
  for (std::string out;;) {
    SKIFF_ASSIGN_OR_RETURN(const absl::string_view piece, source());
    if (piece.empty()) return out;
    absl::StrAppend(&out, piece);
  }
}

}  // namespace skiff::operations
