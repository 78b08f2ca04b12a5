#include "cli/certificate.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "base/status.h"
#include "cli/kubeconfig_file.h"
#include "cli/running_cluster.h"
#include "http/client.h"
#include "server/credentials/client_ca_rotation.h"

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

absl::Status WriteRotatedKubeconfig(const std::string& data_dir, const std::string& path) {
  SKIFF_ASSIGN_OR_RETURN(const std::string kubeconfig, server::RotatedKubeconfig(data_dir));
  if (kubeconfig.empty()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(MergeIntoKubeconfig(path, kubeconfig));
  std::cout << "wrote a valid administrator's certificate to " << path << "\n";
  return absl::OkStatus();
}

absl::Status RunRotation(const RotationFlags& flags) {
  SKIFF_ASSIGN_OR_RETURN(const std::string data_dir, FindRunningDataDir(flags.data_dir));
  const std::optional<RunningCluster> running = RunningClusterIn(data_dir);
  const std::string path = !flags.kubeconfig.empty() ? flags.kubeconfig
                           : running                 ? running->kubeconfig_path
                                                     : DefaultKubeconfigPath();
  SKIFF_RETURN_IF_ERROR(CheckKubeconfigFile(path));
  const absl::Status rotated = server::RotateClientCa(data_dir);
  if (rotated.ok()) {
    std::cout << "rotated the client CA: earlier user certificates are no longer valid\n";
    if (running) AwaitNewRecord(*running);
  }
  // Also after a failure, because this rotation or an earlier one may have changed the server's CA.
  const absl::Status written = WriteRotatedKubeconfig(data_dir, path);
  if (!rotated.ok()) return Annotate(rotated, "cannot rotate the client CA");
  if (written.ok()) return written;
  return Annotate(written, "the client CA is rotated, but run the command again for a kubeconfig");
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
