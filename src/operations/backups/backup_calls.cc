#include "operations/backups/backup_calls.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/host_call.h"
#include "base/status.h"
#include "operations/backups/backup_restore.h"
#include "operations/backups/backup_status.h"
#include "operations/backups/claim_lookup.h"
#include "operations/backups/claim_restore.h"
#include "sdk/waits/cluster_access.h"

namespace skiff {
namespace operations {
namespace {

BackupInfo InfoOfBackup(const StoredBackup& stored) {
  const BackupManifest& manifest = stored.manifest;
  BackupInfo info{.name = stored.name,
                  .time = stored.id.time,
                  .state = stored.state,
                  .bytes = manifest.Bytes(),
                  .errors = manifest.errors,
                  .warnings = manifest.warnings,
                  .missing = manifest.missing,
                  .missing_images = manifest.missing_images};
  for (const BackupVolume& volume : manifest.volumes) {
    info.claims.push_back({volume.claim, volume.node, volume.state});
  }
  if (!stored.damage.empty()) info.errors.push_back(stored.damage);
  return info;
}

absl::StatusOr<BackupConfig> ConfigOfLocation(const BackupLocation& location) {
  if (location.config.empty() == location.directory.empty()) {
    return absl::InvalidArgumentError(
        "the location of backups needs either a configuration file or a directory");
  }
  if (!location.config.empty()) return ReadBackupConfig(location.config);
  if (std::error_code error; !std::filesystem::is_directory(location.directory, error)) {
    return absl::NotFoundError(
        absl::StrCat("cannot read backups: ", location.directory, " is not a directory"));
  }
  BackupConfig config;
  config.directory = location.directory;
  return config;
}

struct ChosenBackup {
  std::unique_ptr<BackupDestination> destination;
  StoredBackup stored;
  BackupInfo info;    // With the warnings of the choice.
  std::string newer;  // Names a newer backup that is not in the destination.
};

absl::StatusOr<ChosenBackup> OpenChosenBackup(const BackupLocation& location,
                                              const std::string& name) {
  SKIFF_ASSIGN_OR_RETURN(const BackupConfig config, ConfigOfLocation(location));
  ChosenBackup out{OpenBackupDestination(config, nullptr)};
  SKIFF_ASSIGN_OR_RETURN(const std::vector<StoredBackup> all, ListBackups(out.destination.get()));
  std::vector<std::string> warnings;
  for (const std::string& newer : ReadNewerBackups(config.directory)) {
    const std::string absent = DescribeAbsentBackup(all, newer);
    if (absent.empty()) continue;
    warnings.push_back("the newest " + absent);
    out.newer = newer;
  }
  SKIFF_ASSIGN_OR_RETURN(out.stored, ChooseBackup(all, name, &warnings));
  out.info = InfoOfBackup(out.stored);
  out.info.warnings.insert(out.info.warnings.end(), warnings.begin(), warnings.end());
  return out;
}

using ClaimUnpacker =
    absl::FunctionRef<absl::StatusOr<RestoredClaim>(const ChosenBackup&, const BackupVolume&)>;

absl::StatusOr<RestoredBackupClaim> UnpackChosenClaim(const BackupLocation& location,
                                                      const std::string& name,
                                                      const std::string& claim,
                                                      ClaimUnpacker unpack) {
  SKIFF_ASSIGN_OR_RETURN(const ChosenBackup chosen, OpenChosenBackup(location, name));
  const absl::StatusOr<BackupVolume> source = FindClaimByShortName(chosen.stored.manifest, claim);
  const absl::StatusOr<RestoredClaim> done =
      source.ok() ? unpack(chosen, *source) : source.status();
  SKIFF_RETURN_IF_ERROR(Annotate(done.status(), "cannot restore claim " + claim));
  return RestoredBackupClaim{chosen.info, done->path, done->old_files, done->warnings};
}

}  // namespace

absl::StatusOr<BackupInfo> CreateBackupNow(Backups* backups) {
  if (backups == nullptr) {
    return absl::FailedPreconditionError(
        "this cluster has no destination for backups: open it with the option backup_config");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string json, backups->Create());
  SKIFF_ASSIGN_OR_RETURN(const BackupManifest made, BackupManifest::Decode(json));
  return InfoOfBackup(
      {BackupName::Parse(made.name).value_or(BackupName()), made.name, made.State(), "", made});
}

// A trial restore, or a machine that started empty after a loss, makes backups too, so the newest
// may be the wrong one.
absl::StatusOr<StoredBackup> ChooseBackup(const std::vector<StoredBackup>& all,
                                          const std::string& name,
                                          std::vector<std::string>* warnings) {
  const auto chosen = std::find_if(all.rbegin(), all.rend(), [&](const auto& one) {
    return name.empty() ? one.succeeded() : one.name == name;
  });
  if (chosen == all.rend()) {
    return absl::NotFoundError(absl::StrCat("the destination has no ",
                                            name.empty() ? "complete backup" : "backup " + name,
                                            "; see `skiff backup list`"));
  }
  if (!chosen->succeeded() && chosen->state != "partial") {
    return absl::DataLossError(absl::StrCat("backup ", name, " is ", chosen->state,
                                            chosen->damage.empty() ? "" : ": ", chosen->damage));
  }
  if (!name.empty()) return *chosen;
  std::map<std::string, std::string> newest;  // By cluster and origin; a complete one if possible.
  for (const StoredBackup& other : all) {
    if (other.state == "unfinished") continue;
    std::string& shown = newest[other.id.cluster + other.id.origin];
    if (shown.empty() || other.succeeded()) shown = other.name;
    if (other.name > chosen->name) {
      warnings->push_back("the newer backup " + other.name + " is " + other.state);
    }
  }
  if (newest.size() > 1) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the destination has backups of several clusters, or from before and after a restore: "
        "name one, such as ",
        absl::StrJoin(newest, " or ",
                      [](std::string* out, const auto& one) { *out += one.second; })));
  }
  return *chosen;
}

absl::StatusOr<BackupVolume> FindClaimByShortName(const BackupManifest& manifest,
                                                  const std::string& claim) {
  auto found = FindClaimInBackup(manifest, claim);
  return absl::IsNotFound(found.status()) ? FindClaimInBackup(manifest, "default/" + claim) : found;
}

}  // namespace operations

absl::StatusOr<std::vector<BackupInfo>> ListBackups(const BackupLocation& location) {
  return GuardHostCall([&]() -> absl::StatusOr<std::vector<BackupInfo>> {
    SKIFF_ASSIGN_OR_RETURN(const auto config, operations::ConfigOfLocation(location));
    const auto destination = operations::OpenBackupDestination(config, nullptr);
    SKIFF_ASSIGN_OR_RETURN(const auto all, operations::ListBackups(destination.get()));
    std::vector<BackupInfo> out;
    for (const auto& stored : all) out.push_back(operations::InfoOfBackup(stored));
    return out;
  });
}

absl::StatusOr<BackupInfo> VerifyBackup(const BackupLocation& location, const std::string& name) {
  return GuardHostCall([&]() -> absl::StatusOr<BackupInfo> {
    SKIFF_ASSIGN_OR_RETURN(const auto chosen, operations::OpenChosenBackup(location, name));
    SKIFF_RETURN_IF_ERROR(
        operations::VerifyBackup(chosen.destination.get(), chosen.stored.manifest));
    if (!name.empty() || chosen.newer.empty()) return chosen.info;
    return absl::FailedPreconditionError(absl::StrCat(
        "backup ", chosen.info.name, " is undamaged but stale: the newest is ", chosen.newer));
  });
}

absl::StatusOr<RestoredBackup> RestoreBackup(const BackupLocation& location,
                                             const std::string& name,
                                             const BackupRestoreOptions& options) {
  if (options.data_dir.empty()) {
    return absl::InvalidArgumentError("data_dir: name the directory to restore the backup into");
  }
  if (!options.member.empty() && !options.node.empty()) {
    return absl::InvalidArgumentError("a restore takes a member or a node, but not both");
  }
  return GuardHostCall([&]() -> absl::StatusOr<RestoredBackup> {
    SKIFF_ASSIGN_OR_RETURN(const auto chosen, operations::OpenChosenBackup(location, name));
    const auto done = operations::RestoreBackup(
        chosen.destination.get(), chosen.stored,
        {options.data_dir, options.encryption_key_file, options.member, options.node});
    SKIFF_RETURN_IF_ERROR(Annotate(done.status(), "cannot restore backup " + chosen.info.name));
    return RestoredBackup{chosen.info,   done->objects,
                          done->volumes, static_cast<int>(done->images),
                          done->member,  done->warnings};
  });
}

absl::StatusOr<RestoredBackupClaim> ExtractBackupClaim(const BackupLocation& location,
                                                       const std::string& name,
                                                       const std::string& claim,
                                                       const std::string& directory) {
  if (directory.empty()) {
    return absl::InvalidArgumentError("directory: name a new directory for the claim's files");
  }
  const auto extract = [&](const operations::ChosenBackup& chosen,
                           const operations::BackupVolume& source) {
    return operations::ExtractClaim(chosen.destination.get(), chosen.stored.manifest, source,
                                    directory);
  };
  return GuardHostCall(
      [&] { return operations::UnpackChosenClaim(location, name, claim, extract); });
}

absl::StatusOr<RestoredBackupClaim> RestoreBackupClaim(const BackupLocation& location,
                                                       const std::string& name,
                                                       const std::string& claim, Cluster& cluster) {
  const std::string data_dir = cluster.data_dir();
  if (data_dir.empty()) {
    return absl::UnimplementedError(
        "only an embedded cluster can restore a claim in place: extract its files instead");
  }
  const auto call = [&](const operations::ClaimRequest& request) {
    if (request.name.empty()) return cluster.List({request.resource, request.name_space});
    const ObjectRef object{request.resource, request.name_space, request.name};
    return request.merge_patch.empty() ? cluster.Get(object)
                                       : cluster.Patch(object, request.merge_patch);
  };
  const auto restore =
      [&](const operations::ChosenBackup& chosen,
          const operations::BackupVolume& source) -> absl::StatusOr<operations::RestoredClaim> {
    SKIFF_ASSIGN_OR_RETURN(const auto target, operations::FindClaimVolume(source, data_dir, call));
    SKIFF_ASSIGN_OR_RETURN(sdk::ClusterAccess* const access, sdk::ClusterAccess::Of(&cluster));
    // Close waits for this, so that the data directory stays locked while it is written.
    return access->UseObjects([&](sdk::Objects&) {
      return operations::RestoreClaim(chosen.destination.get(), chosen.stored.manifest, source,
                                      target, data_dir);
    });
  };
  return GuardHostCall(
      [&] { return operations::UnpackChosenClaim(location, name, claim, restore); });
}

}  // namespace skiff
