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
};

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
  SKIFF_RETURN_IF_ERROR(CheckDashboardConnection(config));

  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM}) sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  const UniqueFd stop(signalfd(-1, &signals, SFD_CLOEXEC));
  if (!stop.valid()) return ErrnoStatus(errno, "signalfd");
  signal(SIGTTIN, SIG_IGN);  // In the background, reading the terminal would stop the process.

  const std::string server = config.server;
  SKIFF_ASSIGN_OR_RETURN(const std::unique_ptr<Dashboard> dashboard,
                         dashboard::OpenServer(std::move(config), options));
  const std::string host = flags.listen.substr(0, flags.listen.rfind(':'));
  if (!http::IsLoopbackHost(host)) {
    std::cerr << "Warning: --listen " << flags.listen << " serves the dashboard to the network "
              << "without TLS; prefer a loopback address and `ssh -L`\n";
  }
  const bool interactive = isatty(STDIN_FILENO) == 1;
  std::cerr << "Dashboard for " << server << ". This link signs in one browser within "
            << options.link_ttl << ".\n"
            << (interactive ? "Enter prints another link; " : "")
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
  command->callback(
      [common, flags, done = std::move(done)] { done(RunDashboard(*common, *flags)); });
}

}  // namespace skiff::cli
