#include "cli/certificate.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "cli/kubeconfig_file.h"
#include "cli/running_cluster.h"
#include "cluster/serving/client_ca_rotation.h"
#include "http/client.h"

namespace skiff::cli {
namespace {

constexpr int kRecordPolls = 100;  // 100 ms apart.

struct RotationFlags {
  std::string data_dir;
  std::string kubeconfig;
};

// Other commands read the server's record, which it rewrites within seconds.
void AwaitNewRecord(const RunningCluster& before) {
  for (int i = 0; i < kRecordPolls; ++i) {
    const std::optional<RunningCluster> now = RunningClusterIn(before.data_dir);
    if (now && now->kubeconfig != before.kubeconfig) return;
    http::Cancellation().Sleep(absl::Milliseconds(100));
  }
}

absl::Status RunRotation(const RotationFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const std::string data_dir, FindRunningDataDir(flags.data_dir));
  const std::optional<RunningCluster> running = RunningClusterIn(data_dir);
  const std::string path = !flags.kubeconfig.empty() ? flags.kubeconfig
                           : running                 ? running->kubeconfig_path
                                                     : DefaultKubeconfigPath();
  SKIFF_RETURN_IF_ERROR(CheckKubeconfigFile(path));
  const absl::StatusOr<std::string> kubeconfig = cluster::RotateClientCa(data_dir);
  if (!kubeconfig.ok()) return Annotate(kubeconfig.status(), "cannot rotate the client CA");
  if (running) AwaitNewRecord(*running);
  const absl::Status written = MergeIntoKubeconfig(path, *kubeconfig, /*keep_if_full=*/false);
  if (!written.ok()) {
    return Annotate(written,
                    "the client CA is rotated, but run the command again for a kubeconfig");
  }
  std::cout << "rotated the client CA: earlier user certificates are no longer valid\n"
            << "wrote the new administrator's certificate to " << path << "\n";
  return absl::OkStatus();
}

}  // namespace

void DefineCertificateCommands(CLI::App* app, std::function<void(const absl::Status&)> done) {
  const auto flags = std::make_shared<RotationFlags>();
  CLI::App* certificate = app->add_subcommand("certificate", "Manage client certificates");
  certificate->require_subcommand(1);
  CLI::App* rotate = certificate->add_subcommand(
      "rotate-client-ca", "Invalidate all users' certificates, and write a new kubeconfig");
  rotate->add_option("--data-dir", flags->data_dir, "Of a server; default: the running one's");
  rotate->add_option("--kubeconfig", flags->kubeconfig,
                     "The file for the new certificate; default: the server's");
  rotate->callback([flags, done = std::move(done)] { done(RunRotation(*flags)); });
}

}  // namespace skiff::cli
