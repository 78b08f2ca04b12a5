#include "cli/node.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "api/time.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cli/running_cluster.h"
#include "cli/service_notifier.h"
#include "cli/stop_pods.h"
#include "options/command_settings.h"
#include "options/settings.h"
#include "skiff/worker.h"

namespace skiff::cli {
namespace {

absl::StatusOr<absl::Duration> PositiveDuration(const char* flag, const std::string& text) {
  absl::Duration duration;
  if (absl::ParseDuration(text, &duration) && duration > absl::ZeroDuration() &&
      duration != absl::InfiniteDuration()) {
    return duration;
  }
  return absl::InvalidArgumentError(
      absl::StrCat(flag, ": \"", text, "\" is not a positive duration such as 90s, 15m or 24h"));
}

}  // namespace

absl::Status RunNode(const options::Settings& settings) {
  SKIFF_ASSIGN_OR_RETURN(WorkerOptions worker_options, options::WorkerOptionsOf(settings));
  if (worker_options.certificate_lifetime == absl::ZeroDuration()) {
    return absl::InvalidArgumentError("--certificate-lifetime: 0 is not a positive duration");
  }
  // Blocked before any thread starts, so that only sigwait receives them.
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGTERM, SIGINT, SIGUSR1}) sigaddset(&signals, number);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);

  const ServiceNotifier notifier;
  absl::StatusOr<std::unique_ptr<Worker>> worker;
  std::atomic<bool> opened = false;
  int received = SIGUSR1;
  {
    ThreadPool opener(1);
    opener.Run([&] {
      worker = Worker::Open(std::move(worker_options));
      opened = true;
      kill(getpid(), SIGUSR1);
    });
    while (received == SIGUSR1 && !opened) sigwait(&signals, &received);
    if (!opened) {  // Every step of a start can be repeated, so none has to finish.
      std::cerr << "skiff: stopped before the node was ready" << std::endl;
      std::_Exit(1);
    }
  }
  SKIFF_RETURN_IF_ERROR(worker.status());
  std::cout << "ready as node " << (*worker)->name() << " at " << (*worker)->node_ip() << std::endl;
  notifier.Ready("Running as node " + (*worker)->name());
  while (received == SIGUSR1) sigwait(&signals, &received);
  notifier.Stopping();
  if (settings.stop_pods) {
    StopPodsUntilSignal([&worker](absl::Duration time) { return (*worker)->StopPods(time); });
  }
  return (*worker)->Close(settings.stop_pods);
}

absl::Status TokenCreate(const std::string& data_dir, const std::string& ttl) {
  SKIFF_ASSIGN_OR_RETURN(const absl::Duration lifetime, PositiveDuration("--ttl", ttl));
  SKIFF_ASSIGN_OR_RETURN(const std::string dir, FindDataDir(data_dir));
  SKIFF_ASSIGN_OR_RETURN(const std::string token, CreateJoinToken(dir, lifetime));
  std::cout << token << "\n";
  return absl::OkStatus();
}

absl::Status TokenList(const std::string& data_dir) {
  SKIFF_ASSIGN_OR_RETURN(const std::string dir, FindDataDir(data_dir));
  SKIFF_ASSIGN_OR_RETURN(const std::vector<JoinTokenInfo> tokens, ListJoinTokens(dir));
  constexpr char kRow[] = "%-15s%-23s%s\n";
  std::cout << absl::StrFormat(kRow, "ID", "EXPIRES", "STATE");
  for (const JoinTokenInfo& token : tokens) {
    std::cout << absl::StrFormat(kRow, token.id, api::FormatTime(token.expires),
                                 token.revoked ? "revoked" : "valid");
  }
  return absl::OkStatus();
}

absl::Status TokenRevoke(const std::string& data_dir, const std::string& token) {
  SKIFF_ASSIGN_OR_RETURN(const std::string dir, FindDataDir(data_dir));
  SKIFF_ASSIGN_OR_RETURN(const std::string text, options::ReadToken(token));
  SKIFF_RETURN_IF_ERROR(RevokeJoinToken(dir, text));
  std::cout << "join token revoked\n";
  return absl::OkStatus();
}

}  // namespace skiff::cli
