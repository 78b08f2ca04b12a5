// Backups and the image list.
#include "skiff/backups.h"

#include "api/json_value.h"
#include "base/status.h"
#include "capi/internal.h"

namespace skiff::capi {
namespace {

using api::JsonValue;

JsonValue JsonOfTexts(const std::vector<std::string>& texts) {
  JsonValue out = JsonValue::Array();
  for (const std::string& text : texts) out.items().push_back(JsonValue::String(text));
  return out;
}

JsonValue JsonOfResult(const BackupInfo& backup) {
  JsonValue out = JsonValue::Object();
  out.Member("name") = JsonValue::String(backup.name);
  out.Member("time") =
      JsonValue::String(absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", backup.time, absl::UTCTimeZone()));
  out.Member("state") = JsonValue::String(backup.state);
  out.Member("bytes") = JsonValue::Number(backup.bytes);
  out.Member("claims") = JsonValue::Array();
  for (const BackupClaim& claim : backup.claims) {
    JsonValue& row = out.Member("claims").items().emplace_back(JsonValue::Object());
    row.Member("claim") = JsonValue::String(claim.claim);
    row.Member("node") = JsonValue::String(claim.node);
    row.Member("state") = JsonValue::String(claim.state);
  }
  out.Member("errors") = JsonOfTexts(backup.errors);
  out.Member("warnings") = JsonOfTexts(backup.warnings);
  out.Member("missing") = JsonValue::Object();
  for (const auto& [kind, count] : backup.missing) {
    out.Member("missing").Member(kind) = JsonValue::Number(count);
  }
  out.Member("missingImages") = JsonOfTexts(backup.missing_images);
  return out;
}

JsonValue JsonOfResult(const RestoredBackup& restored) {
  JsonValue out = JsonValue::Object();
  out.Member("backup") = JsonOfResult(restored.backup);
  out.Member("objects") = JsonValue::Number(static_cast<int64_t>(restored.objects));
  out.Member("claims") = JsonValue::Number(restored.claims);
  out.Member("images") = JsonValue::Number(restored.images);
  out.Member("member") = JsonValue::String(restored.member);
  out.Member("warnings") = JsonOfTexts(restored.warnings);
  return out;
}

JsonValue JsonOfResult(const RestoredBackupClaim& restored) {
  JsonValue out = JsonValue::Object();
  out.Member("backup") = JsonOfResult(restored.backup);
  out.Member("path") = JsonValue::String(restored.path);
  out.Member("oldFiles") = JsonValue::String(restored.old_files);
  out.Member("warnings") = JsonOfTexts(restored.warnings);
  return out;
}

JsonValue JsonOfResult(const ImageInfo& image) {
  JsonValue out = JsonValue::Object();
  out.Member("id") = JsonValue::String(image.id);
  out.Member("references") = JsonOfTexts(image.references);
  out.Member("digests") = JsonOfTexts(image.digests);
  out.Member("sizeBytes") = JsonValue::Number(image.size_bytes);
  out.Member("pulled") = JsonValue::Bool(image.pulled);
  return out;
}

template <typename T>
JsonValue JsonOfResult(const std::vector<T>& results) {
  JsonValue out = JsonValue::Array();
  for (const T& result : results) out.items().push_back(JsonOfResult(result));
  return out;
}

template <typename T>
absl::Status CopyResultOut(const absl::StatusOr<T>& result, char** json) {
  if (result.ok()) *json = CopyOut(JsonOfResult(*result).ToString());
  return result.status();
}

}  // namespace
}  // namespace skiff::capi

using skiff::capi::Check;
using skiff::capi::CopyResultOut;
using skiff::capi::Guard;
using skiff::capi::OptionalText;
using skiff::capi::OrEmpty;
using skiff::capi::Pointer;
using skiff::capi::Text;
using skiff::capi::Whole;

extern "C" {

skiff_code skiff_backup_create(skiff_cluster* cluster, char** backup, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("backup", backup)}));
    return CopyResultOut(cluster->cluster->CreateBackup(), backup);
  });
}

skiff_code skiff_backup_list(const char* config, const char* directory, char** backups,
                             skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Pointer("backups", backups)}));
    return CopyResultOut(skiff::ListBackups({OrEmpty(config), OrEmpty(directory)}), backups);
  });
}

skiff_code skiff_backup_verify(const char* config, const char* directory, const char* name,
                               char** backup, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("name", name), Pointer("backup", backup)}));
    return CopyResultOut(skiff::VerifyBackup({OrEmpty(config), OrEmpty(directory)}, OrEmpty(name)),
                         backup);
  });
}

skiff_code skiff_backup_restore(const char* config, const char* directory, const char* name,
                                const char* data_dir, const char* encryption_key_file,
                                const char* member, const char* node, char** result,
                                skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("name", name), Pointer("data_dir", data_dir),
                                 OptionalText("member", member), OptionalText("node", node),
                                 Pointer("result", result)}));
    return CopyResultOut(skiff::RestoreBackup({OrEmpty(config), OrEmpty(directory)}, OrEmpty(name),
                                              {data_dir, OrEmpty(encryption_key_file),
                                               OrEmpty(member), OrEmpty(node)}),
                         result);
  });
}

skiff_code skiff_backup_extract_claim(const char* config, const char* directory, const char* name,
                                      const char* claim, const char* to, char** result,
                                      skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({OptionalText("name", name), Text("claim", claim),
                                 Pointer("to", to), Pointer("result", result)}));
    return CopyResultOut(
        skiff::ExtractBackupClaim({OrEmpty(config), OrEmpty(directory)}, OrEmpty(name), claim, to),
        result);
  });
}

skiff_code skiff_backup_restore_claim(skiff_cluster* cluster, const char* config,
                                      const char* directory, const char* name, const char* claim,
                                      char** result, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), OptionalText("name", name), Text("claim", claim),
                                 Pointer("result", result)}));
    const std::shared_ptr<skiff::Cluster> held = cluster->cluster;
    return CopyResultOut(skiff::RestoreBackupClaim({OrEmpty(config), OrEmpty(directory)},
                                                   OrEmpty(name), claim, *held),
                         result);
  });
}

skiff_code skiff_image_list(skiff_cluster* cluster, char** images, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Pointer("images", images)}));
    return CopyResultOut(cluster->cluster->ListImages(), images);
  });
}

skiff_code skiff_image_remove(skiff_cluster* cluster, const char* reference, skiff_error** error) {
  return Guard(error, [&]() -> absl::Status {
    SKIFF_RETURN_IF_ERROR(Check({Whole(cluster), Text("reference", reference)}));
    return cluster->cluster->RemoveImage(reference);
  });
}

}  // extern "C"
