#include "cli/recovery.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>

#include "absl/strings/str_join.h"
#include "base/status.h"
#include "operations/recovery/stopped_data_dir.h"

namespace skiff::cli {
namespace {

using skiff::operations::StoppedDataDir;

struct RecoveryFlags {
  std::string data_dir;
  bool delete_data = false;
};

absl::Status ResetMachine(const RecoveryFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const StoppedDataDir dir, StoppedDataDir::Lock(flags.data_dir));
  SKIFF_ASSIGN_OR_RETURN(const int pods, dir.RemovePods());
  std::cout << "killed " << pods << (pods == 1 ? " pod" : " pods") << "; " << flags.data_dir
            << " has no pods, mounts, cgroups or network left on this machine\n";
  if (!flags.delete_data) {
    std::cout << "no data was deleted; --delete-data deletes the objects, volumes and images\n";
    return absl::OkStatus();
  }
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> others, dir.DeleteData());
  std::cout << "deleted the cluster's data";
  if (!others.empty()) std::cout << "; other files were kept: " << absl::StrJoin(others, ", ");
  std::cout << "\n";
  return absl::OkStatus();
}

absl::Status ClearMember(const RecoveryFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const StoppedDataDir dir, StoppedDataDir::Lock(flags.data_dir));
  SKIFF_ASSIGN_OR_RETURN(const std::string aside, dir.ClearMember());
  std::cout << "moved the store and the identity to " << aside
            << "; volumes, images and pods stay; start the member with its old name and --join\n";
  return absl::OkStatus();
}

}  // namespace

void AddRecoveryCommands(CLI::App& app, const std::function<void(const absl::Status&)>& done) {
  const auto flags = std::make_shared<RecoveryFlags>();
  CLI::App* reset =
      app.add_subcommand("reset", "Remove a stopped cluster's pods and network from this machine");
  reset->add_option("--data-dir", flags->data_dir, "Of the server or worker; it may be gone")
      ->required();
  reset->add_flag("--delete-data", flags->delete_data, "Also delete objects, volumes and images");
  reset->callback([flags, done] { done(ResetMachine(*flags)); });

  CLI::App* clear = app.get_subcommand("member")->add_subcommand(
      "clear", "Set a stopped member's store aside, so that it can join again");
  clear->add_option("--data-dir", flags->data_dir, "Of the stopped member")->required();
  clear->callback([flags, done] { done(ClearMember(*flags)); });
}

absl::Status SnapshotReplace(const std::string& file, const std::string& data_dir,
                             const ClusterOptions& options, bool has_peer_listen) {
  if (data_dir.empty() || !options.datastore.endpoints.empty()) {
    return absl::InvalidArgumentError("--replace needs --data-dir, and cannot restore into etcd");
  }
  SKIFF_ASSIGN_OR_RETURN(const StoppedDataDir dir, StoppedDataDir::Lock(data_dir));
  MemberOptions member = options.member.value_or(MemberOptions());
  if (!has_peer_listen) member.listen.clear();
  SKIFF_ASSIGN_OR_RETURN(const StoppedDataDir::Replaced replaced, dir.Restore(file, member));
  std::cout << "restored " << replaced.snapshot.objects << " objects at revision "
            << replaced.snapshot.revision << " into " << data_dir << "\n";
  if (!replaced.old_files.empty()) {
    std::cout << "the previous store is in " << replaced.old_files << "\n";
  }
  return absl::OkStatus();
}

}  // namespace skiff::cli
