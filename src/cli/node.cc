#include "cli/node.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "api/time.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cli/running_cluster.h"
#include "cli/service_notifier.h"
#include "cli/stop_pods.h"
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

absl::StatusOr<std::string> ReadToken(const std::string& argument) {
  std::string token = argument;
  if (argument.starts_with('@') && !(std::ifstream(argument.substr(1)) >> token)) {
    return absl::NotFoundError("--token: cannot read a token from " + argument.substr(1));
  }
  return std::string(absl::StripAsciiWhitespace(token));
}

absl::StatusOr<WorkerOptions> WorkerOptionsOf(const NodeCommandOptions& given) {
  WorkerOptions out;
  out.server = given.server;
  SKIFF_ASSIGN_OR_RETURN(out.token, ReadToken(given.token));
  out.data_dir = given.data_dir;
  out.name = given.name;
  out.node_ip = given.node_ip;
  out.registries = given.registries;
  out.devices = given.devices;
  out.direct_routing = given.direct_routing;
  out.pod_max_pids = given.pod_max_pids;
  out.eviction_hard = given.eviction_hard;
  out.strict = given.strict;
  for (const std::string& label : given.labels) {
    const size_t equals = label.find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError(absl::StrCat("--label: \"", label, "\" is not KEY=VALUE"));
    }
    out.labels[label.substr(0, equals)] = label.substr(equals + 1);
  }
  out.runtime = given.runtime == "fake"      ? RuntimeKind::kFake
                : given.runtime == "process" ? RuntimeKind::kProcess
                                             : RuntimeKind::kLinux;
  SKIFF_ASSIGN_OR_RETURN(out.certificate_lifetime,
                         PositiveDuration("--certificate-lifetime", given.certificate_lifetime));
  out.verbosity = given.verbose ? LogVerbosity::kInfo : LogVerbosity::kWarning;
  return out;
}

}  // namespace

absl::Status RunNode(const NodeCommandOptions& options) {
  SKIFF_ASSIGN_OR_RETURN(WorkerOptions worker_options, WorkerOptionsOf(options));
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
  if (options.stop_pods) {
    StopPodsUntilSignal([&worker](absl::Duration time) { return (*worker)->StopPods(time); });
  }
  return (*worker)->Close(options.stop_pods);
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
  SKIFF_ASSIGN_OR_RETURN(const std::string text, ReadToken(token));
  SKIFF_RETURN_IF_ERROR(RevokeJoinToken(dir, text));
  std::cout << "join token revoked\n";
  return absl::OkStatus();
}

}  // namespace skiff::cli
