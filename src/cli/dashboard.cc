#include "cli/dashboard.h"

#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "cli/api_client.h"
#include "cli/running_cluster.h"
#include "cli/session.h"
#include "dashboard/server.h"

namespace skiff::cli {
namespace {

struct DashboardFlags {
  std::string listen = DashboardOptions().listen;
  std::string link_ttl = "15m";
  dashboard::SharingOptions sharing{.oidc = {.scopes = {"openid", "email", "profile"}}};
  std::string client_secret_file;
  std::string ca_file;
  std::string tls_cert_file;
  std::string tls_key_file;
};

// Returns "" if the flag was not given.
absl::StatusOr<std::string> ReadDashboardFile(const char* flag, const std::string& path) {
  if (path.empty()) return "";
  const absl::StatusOr<std::string> text = ReadFileContents(path);
  if (!text.ok()) return Annotate(text.status(), flag);
  std::string stripped(absl::StripAsciiWhitespace(*text));
  if (stripped.empty())
    return absl::InvalidArgumentError(std::string(flag) + ": the file is empty");
  return stripped;
}

absl::StatusOr<dashboard::SharingOptions> SharingOptionsOf(const DashboardFlags& flags) {
  dashboard::SharingOptions out = flags.sharing;
  // An empty issuer must not fall back to the kubeconfig's credentials.
  if (out.oidc.issuer_url.empty() && !out.oidc.client_id.empty()) {
    return absl::InvalidArgumentError("--oidc-issuer-url is empty");
  }
  SKIFF_ASSIGN_OR_RETURN(out.oidc.client_secret,
                         ReadDashboardFile("--oidc-client-secret-file", flags.client_secret_file));
  SKIFF_ASSIGN_OR_RETURN(out.oidc.ca_pem, ReadDashboardFile("--oidc-ca-file", flags.ca_file));
  if (!out.oidc.ca_pem.empty() && !HasCertificate(out.oidc.ca_pem)) {
    return absl::InvalidArgumentError("--oidc-ca-file: the file has no certificate in PEM");
  }
  SKIFF_ASSIGN_OR_RETURN(out.tls.certificate_pem,
                         ReadDashboardFile("--tls-cert-file", flags.tls_cert_file));
  SKIFF_ASSIGN_OR_RETURN(out.tls.key_pem, ReadDashboardFile("--tls-key-file", flags.tls_key_file));
  return out;
}

void DefineSharingFlags(CLI::App* command, DashboardFlags* flags) {
  dashboard::OidcOptions& oidc = flags->sharing.oidc;
  CLI::Option* issuer =
      command->add_option("--oidc-issuer-url", oidc.issuer_url,
                          "Users sign in at this provider, and act as themselves");
  command->add_option("--oidc-client-id", oidc.client_id, "The dashboard's ID at the provider")
      ->needs(issuer);
  command->add_option("--oidc-client-secret-file", flags->client_secret_file, "Its secret, if any")
      ->needs(issuer);
  command->add_option("--oidc-ca-file", flags->ca_file, "The CA of the provider's certificate")
      ->needs(issuer);
  command->add_option("--oidc-scopes", oidc.scopes, "The scopes to request")
      ->delimiter(',')
      ->needs(issuer);
  command->add_option("--external-url", flags->sharing.external_url,
                      "The address that browsers open, if it is not that of --listen");
  CLI::Option* certificate =
      command->add_option("--tls-cert-file", flags->tls_cert_file, "Serve HTTPS with this chain");
  certificate->needs(
      command->add_option("--tls-key-file", flags->tls_key_file, "Its key")->needs(certificate));
}

// Reports a stopped cluster or rejected credentials here rather than in the browser.
absl::Status CheckDashboardConnection(const client::RestConfig& config) {
  SKIFF_ASSIGN_OR_RETURN(ApiClient api, ApiClient::FromConfig(config, absl::Seconds(30)));
  return api.GetJson("/version").status();
}

absl::Status PrintLoginLink(Dashboard& dashboard) {
  SKIFF_ASSIGN_OR_RETURN(const std::string link, dashboard.NewLoginLink());
  std::cout << link << std::endl;
  return absl::OkStatus();
}

// Prints a new link for each line that is typed, until a signal arrives at `stop`.
absl::Status PrintLinksUntilStopped(Dashboard& dashboard, const UniqueFd& stop, bool interactive) {
  pollfd sources[] = {{stop.get(), POLLIN, 0}, {interactive ? STDIN_FILENO : -1, POLLIN, 0}};
  while (sources[0].revents == 0) {
    if (poll(sources, 2, -1) <= 0 || sources[1].revents == 0) continue;
    char line[256];
    if (read(STDIN_FILENO, line, sizeof line) > 0) {
      SKIFF_RETURN_IF_ERROR(PrintLoginLink(dashboard));
    } else {
      sources[1].fd = -1;
    }
  }
  return absl::OkStatus();
}

absl::Status RunDashboard(const Common& common, const DashboardFlags& flags) {
  DashboardOptions options;
  options.listen = flags.listen;
  SKIFF_ASSIGN_OR_RETURN(options.link_ttl, ParseDurationFlag("--link-ttl", flags.link_ttl));
  SKIFF_ASSIGN_OR_RETURN(client::RestConfig config, FindCluster(common.kubeconfig));
  SKIFF_ASSIGN_OR_RETURN(const dashboard::SharingOptions sharing, SharingOptionsOf(flags));
  const bool oidc = !sharing.oidc.issuer_url.empty();
  if (!oidc) SKIFF_RETURN_IF_ERROR(CheckDashboardConnection(config));

  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM}) sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  const UniqueFd stop(signalfd(-1, &signals, SFD_CLOEXEC));
  if (!stop.valid()) return ErrnoStatus(errno, "signalfd");
  signal(SIGTTIN, SIG_IGN);  // In the background, reading the terminal would stop the process.

  const std::string server = config.server;
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Dashboard> dashboard,
                         dashboard::OpenServer(std::move(config), options, sharing));
  const std::string host = flags.listen.substr(0, flags.listen.rfind(':'));
  if (!http::IsLoopbackHost(host) && sharing.tls.key_pem.empty()) {
    std::cerr << "Warning: --listen " << flags.listen << " serves the dashboard to the network "
              << "without TLS; prefer a loopback address and `ssh -L`\n";
  }
  const bool interactive = !oidc && isatty(STDIN_FILENO) == 1;
  std::cerr << "Dashboard for " << server << ". ";
  if (oidc) {
    std::cerr << "Users sign in at " << sharing.oidc.issuer_url << ", with the redirect URI "
              << dashboard->url() << "/callback.\n";
  } else {
    std::cerr << "This link signs in one browser within " << options.link_ttl << ".\n";
  }
  std::cerr << (interactive ? "Enter prints another link; " : "")
            << "Ctrl-C stops the dashboard.\n";
  SKIFF_RETURN_IF_ERROR(PrintLoginLink(*dashboard));
  return PrintLinksUntilStopped(*dashboard, stop, interactive);
}

}  // namespace

void DefineDashboard(CLI::App* command, const Common* common,
                     std::function<void(const absl::Status&)> done) {
  const auto flags = std::make_shared<DashboardFlags>();
  command->add_option("--listen", flags->listen, "IP:PORT of the page; port 0 takes a free one");
  command->add_option("--link-ttl", flags->link_ttl, "How long an unused login link stays valid");
  DefineSharingFlags(command, flags.get());
  command->callback(
      [common, flags, done = std::move(done)] { done(RunDashboard(*common, *flags)); });
}

}  // namespace skiff::cli
