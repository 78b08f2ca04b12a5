#include "cli/backup.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "cli/api_client.h"
#include "cli/backup_claim.h"
#include "cli/running_cluster.h"
#include "operations/backups/backup_calls.h"
#include "operations/backups/backup_restore.h"
#include "operations/backups/backup_status.h"
#include "operations/backups/claim_restore.h"

namespace skiff::cli {
namespace {

struct BackupFlags {
  std::string config;
  std::string from;
  std::string name;
  std::string claim;
  std::string to;
  std::string kubeconfig;
  operations::RestoreOptions restore;
};

struct OpenedBackups {
  std::unique_ptr<operations::BackupDestination> destination;
  std::vector<operations::StoredBackup> all;
  std::string stale;  // Names a newer backup that is not in the destination.
};

void PrintBackupWarnings(const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings) std::cerr << "Warning: " << warning << "\n";
}

absl::StatusOr<OpenedBackups> OpenBackups(const BackupFlags& flags) {
  operations::BackupConfig config;
  config.directory = flags.from;
  std::string last_backup;
  if (flags.from.empty()) {
    std::string path = flags.config;
    if (path.empty()) {
      const auto dir = FindRunningDataDir(flags.restore.data_dir);
      auto member = dir.ok() ? ApiClient::OfMember(*dir) : dir.status();
      const auto answer = member.ok() ? member->GetJson("/backups") : member.status();
      SKIFF_RETURN_IF_ERROR(Annotate(answer.status(), "give --backup-config or --from"));
      path = answer->TextOf("config");
      last_backup = answer->TextOf("lastBackup");
      if (const std::string& failure = answer->TextOf("lastFailure"); !failure.empty()) {
        PrintBackupWarnings({"the cluster's last backup failed: " + failure});
      }
    }
    SKIFF_ASSIGN_OR_RETURN(config, operations::ReadBackupConfig(path));
  } else if (std::error_code error; !std::filesystem::is_directory(flags.from, error)) {
    return absl::NotFoundError("--from: " + flags.from + " is not a directory");
  }
  OpenedBackups out{operations::OpenBackupDestination(config, nullptr), {}, ""};
  SKIFF_ASSIGN_OR_RETURN(out.all, operations::ListBackups(out.destination.get()));
  for (const std::string& name : last_backup.empty()
                                     ? operations::ReadNewerBackups(config.directory)
                                     : std::vector{last_backup}) {
    const std::string absent = operations::DescribeAbsentBackup(out.all, name);
    if (absent.empty()) continue;
    PrintBackupWarnings({"the newest " + absent});
    out.stale = name;
  }
  return out;
}

absl::StatusOr<operations::StoredBackup> ChooseBackup(
    const std::vector<operations::StoredBackup>& all, const std::string& name) {
  std::vector<std::string> warnings;
  auto chosen = operations::ChooseBackup(all, name, &warnings);
  PrintBackupWarnings(warnings);
  return chosen;
}

std::string BackupSize(const operations::BackupManifest& manifest) {
  return absl::StrFormat("%.1fMi", static_cast<double>(manifest.Bytes()) / (1 << 20));
}

absl::Status BackupCreate(const BackupFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const std::string dir, FindRunningDataDir(flags.restore.data_dir));
  SKIFF_ASSIGN_OR_RETURN(ApiClient member, ApiClient::OfMember(dir));
  SKIFF_ASSIGN_OR_RETURN(const std::string reply, member.Call("POST", "/backups", "{}"));
  SKIFF_ASSIGN_OR_RETURN(const auto made, operations::BackupManifest::Decode(reply));
  PrintBackupWarnings(made.warnings);
  if (!made.errors.empty()) {
    return absl::DataLossError(
        absl::StrCat("backup ", made.name, " is partial: ", absl::StrJoin(made.errors, "; ")));
  }
  std::cout << "created backup " << made.name << " (claims: " << made.CopiedVolumes() << ", "
            << BackupSize(made) << (made.missing.empty() ? ")\n" : "), which is incomplete\n");
  return absl::OkStatus();
}

absl::Status BackupList(const BackupFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const OpenedBackups opened, OpenBackups(flags));
  int width = 4;
  for (const auto& one : opened.all) width = std::max(width, static_cast<int>(one.name.size()));
  constexpr char kRow[] = "%-*s   %-10s   %-6s   %s\n";
  std::cout << absl::StrFormat(kRow, width, "NAME", "STATE", "CLAIMS", "SIZE");
  for (const operations::StoredBackup& one : opened.all) {
    const operations::BackupManifest& manifest = one.manifest;
    const bool known = !manifest.files.empty();
    const std::string claims = absl::StrCat(manifest.CopiedVolumes(), "/", manifest.volumes.size());
    std::cout << absl::StrFormat(kRow, width, one.name, one.state, known ? claims : "-",
                                 known ? BackupSize(manifest) : "-");
  }
  return absl::OkStatus();
}

absl::Status BackupVerify(const BackupFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const OpenedBackups opened, OpenBackups(flags));
  SKIFF_ASSIGN_OR_RETURN(const auto backup, ChooseBackup(opened.all, flags.name));
  SKIFF_RETURN_IF_ERROR(operations::VerifyBackup(opened.destination.get(), backup.manifest));
  PrintBackupWarnings(backup.manifest.errors);
  PrintBackupWarnings(backup.manifest.warnings);
  if (flags.name.empty() && !opened.stale.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "backup ", backup.name, " is undamaged but stale: the newest is ", opened.stale));
  }
  if (!backup.manifest.missing_images.empty()) {
    std::cerr << "after a restore, these images must be pulled or loaded again: "
              << absl::StrJoin(backup.manifest.missing_images, ", ") << "\n";
  }
  std::cout << "backup " << backup.name << " is "
            << (backup.state == "incomplete" ? "undamaged but incomplete"
                                             : backup.state + " and undamaged")
            << "\n";
  return absl::OkStatus();
}

absl::Status BackupRestore(const BackupFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const OpenedBackups opened, OpenBackups(flags));
  SKIFF_ASSIGN_OR_RETURN(const auto backup, ChooseBackup(opened.all, flags.name));
  const auto restored = operations::RestoreBackup(opened.destination.get(), backup, flags.restore);
  SKIFF_RETURN_IF_ERROR(Annotate(restored.status(), "cannot restore backup " + backup.name));
  PrintBackupWarnings(backup.manifest.errors);
  PrintBackupWarnings(backup.manifest.warnings);
  PrintBackupWarnings(restored->warnings);
  const std::string& dir = flags.restore.data_dir;
  std::cout << "restored backup " << backup.name << " into " << dir
            << " (objects: " << restored->objects << ", claims: " << restored->volumes
            << ", images: " << restored->images << ")\n";
  if (!flags.restore.node.empty()) return absl::OkStatus();
  if (!backup.manifest.missing_images.empty()) {
    std::cout << "these images must be pulled or loaded again: "
              << absl::StrJoin(backup.manifest.missing_images, ", ") << "\n";
  }
  std::cout << "start it with its former options: skiff "
            << (restored->member.empty() ? "dev" : "server --name " + restored->member)
            << " --data-dir " << dir << "\n";
  return absl::OkStatus();
}

absl::StatusOr<operations::RestoredClaim> RestoreOneClaim(
    const BackupFlags& flags, operations::BackupDestination* destination,
    const operations::BackupManifest& manifest) {
  const auto source = operations::FindClaimByShortName(manifest, flags.claim);
  SKIFF_RETURN_IF_ERROR(source.status());
  if (!flags.to.empty()) return operations::ExtractClaim(destination, manifest, *source, flags.to);
  SKIFF_ASSIGN_OR_RETURN(const std::string dir, FindRunningDataDir(flags.restore.data_dir));
  SKIFF_ASSIGN_OR_RETURN(const auto target, FindClaimTarget(*source, dir, flags.kubeconfig));
  return operations::RestoreClaim(destination, manifest, *source, target, dir);
}

absl::Status BackupRestoreClaim(const BackupFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const OpenedBackups opened, OpenBackups(flags));
  SKIFF_ASSIGN_OR_RETURN(const auto backup, ChooseBackup(opened.all, flags.name));
  const auto restored = RestoreOneClaim(flags, opened.destination.get(), backup.manifest);
  SKIFF_RETURN_IF_ERROR(Annotate(restored.status(), "cannot restore claim " + flags.claim));
  PrintBackupWarnings(backup.manifest.errors);
  PrintBackupWarnings(restored->warnings);
  std::cout << "restored claim " << flags.claim << " from backup " << backup.name << " into "
            << restored->path << "\n";
  if (!restored->old_files.empty()) {
    std::cout << "delete its former files when you no longer need them: " << restored->old_files
              << "\n";
  }
  return absl::OkStatus();
}

}  // namespace

void AddBackupCommands(CLI::App& app, const std::function<void(const absl::Status&)>& done) {
  const auto flags = std::make_shared<BackupFlags>();
  CLI::App* root = app.add_subcommand("backup", "Back up and restore objects and claims' data");
  root->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, auto* run) {
    CLI::App* command = root->add_subcommand(name, help);
    command->callback([flags, done, run] { done(run(*flags)); });
    if (run == &BackupCreate) return command;
    CLI::Option* config = command->add_option("--backup-config", flags->config,
                                              "The file that names the destination");
    command->add_option("--from", flags->from, "A directory of backups")->excludes(config);
    if (run == &BackupRestoreClaim) {
      command->add_option("claim", flags->claim, "[NAMESPACE/]NAME, or its volume's name")
          ->required();
    }
    if (run != &BackupList) {
      command->add_option("backup", flags->name, "Its name; default: the newest successful one");
    }
    return command;
  };
  std::string& dir = flags->restore.data_dir;
  for (CLI::App* command : {add("create", "Have the running cluster make a backup", BackupCreate),
                            add("list", "List the backups, the oldest first", BackupList),
                            add("verify", "Read a backup and check it", BackupVerify)}) {
    command->add_option("--data-dir", dir, "Of a server; default: the running one's");
  }
  CLI::App* restore = add("restore", "Restore a backup into a new data directory", BackupRestore);
  restore->add_option("--data-dir", dir, "The directory to restore into")->required();
  restore->add_option("--encryption-key-file", flags->restore.encryption_key_file,
                      "The cluster's keys, if it encrypts Secrets");
  CLI::Option* member = restore->add_option("--name", flags->restore.member,
                                            "The member to become; default: the backup's");
  restore->add_option("--node", flags->restore.node, "Restore only the claims of this node")
      ->excludes(member);
  CLI::App* claim = add("restore-claim", "Restore the files of one claim", BackupRestoreClaim);
  claim->add_option("--data-dir", dir, "Of the claim's node; default: the running server's");
  claim->add_option("--kubeconfig", flags->kubeconfig,
                    "The cluster, if it does not run in that directory");
  claim->add_option("--to", flags->to, "Extract the files into this new directory instead");
}

}  // namespace skiff::cli
