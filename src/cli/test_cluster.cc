#include "cli/test_cluster.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/list_directory.h"
#include "base/read_file.h"
#include "base/status.h"
#include "cli/test_process.h"
#include "client/remote/kubeconfig.h"
#include "harness/process_activity.h"

namespace skiff::cli {
namespace {

constexpr int kParentPollMs = 100;
constexpr const char* kWorkloadControllers[] = {
    "cronjob-controller",     "daemonset-controller",     "deployment-controller",
    "job-controller",         "replicaset-controller",    "replication-controller",
    "statefulset-controller", "horizontal-pod-autoscaler"};

ClusterOptions SimulatedClusterOptions(const TestClusterOptions& options) {
  ClusterOptions out;
  out.runtime = RuntimeKind::kFake;
  out.listen = "127.0.0.1:0";
  out.test_api = true;
  out.verbosity = LogVerbosity::kError;
  out.nodes = options.nodes;
  out.members = options.members;
  if (options.clock == "virtual" || (options.clock.empty() && options.auto_advance)) {
    out.clock = ClockKind::kVirtual;
  }
  out.seed = options.seed;
  out.controllers_off.insert(options.controllers_off.begin(), options.controllers_off.end());
  if (options.no_workload_controllers) {
    out.controllers_off.insert(std::begin(kWorkloadControllers), std::end(kWorkloadControllers));
  }
  out.auto_complete = options.auto_complete;
  out.pod_rules = options.pod_rules;
  out.auto_advance = options.auto_advance;
  return out;
}

absl::StatusOr<std::string> ClientConfigurationLine(const TestCluster& test) {
  const std::string kubeconfig = test.cluster->kubeconfig();
  SKIFF_ASSIGN_OR_RETURN(const client::RestConfig config, client::ParseKubeconfig(kubeconfig));
  api::JsonValue out = api::JsonValue::Object();
  out.Member("url") = api::JsonValue::String(test.cluster->url());
  out.Member("kubeconfig") = api::JsonValue::String(kubeconfig);
  out.Member("kubeconfigPath") = api::JsonValue::String(test.kubeconfig.path);
  out.Member("certificateAuthority") = api::JsonValue::String(config.ca_pem);
  out.Member("clientCertificate") = api::JsonValue::String(config.client_certificate_pem);
  out.Member("clientKey") = api::JsonValue::String(config.client_key_pem);
  out.Member("pid") = api::JsonValue::Number(getpid());
  out.Member("seed") = api::JsonValue::String(absl::StrCat(test.cluster->seed()));
  return out.ToString();
}

// Applies a file, or the manifests of a directory in the order of their names.
absl::Status ApplyTestManifests(Cluster& cluster, const std::string& path) {
  std::vector<std::string> files = {path};
  if (std::error_code error; std::filesystem::is_directory(path, error)) {
    files.clear();
    for (const std::string& name : ListDirectory(path)) {
      if (name.ends_with(".yaml") || name.ends_with(".yml") || name.ends_with(".json")) {
        files.push_back(absl::StrCat(path, "/", name));
      }
    }
    if (files.empty()) return absl::NotFoundError(path + ": it has no .yaml, .yml or .json file");
    std::ranges::sort(files);
  }
  for (const std::string& file : files) {
    SKIFF_ASSIGN_OR_RETURN(const std::string manifest, ReadFileContents(file));
    if (const auto applied = cluster.Apply(manifest); !applied.ok()) {
      return Annotate(applied.status(), file);
    }
    // A CustomResourceDefinition is established before the next file uses it.
    SKIFF_RETURN_IF_ERROR(cluster.Settle(absl::Minutes(1)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<MemoryFile> MemoryFile::Create(const std::string& contents) {
  MemoryFile out;
  out.fd.Reset(memfd_create("skiff-test", MFD_CLOEXEC));
  if (!out.fd.valid() || fchmod(out.fd.get(), 0600) != 0 ||
      write(out.fd.get(), contents.data(), contents.size()) !=
          static_cast<ssize_t>(contents.size())) {
    return ErrnoStatus(errno, "cannot create a file in memory");
  }
  // This differs from getpid() where /proc belongs to another PID namespace.
  std::error_code error;
  const std::string self = std::filesystem::read_symlink("/proc/self", error).string();
  if (error) return ErrnoStatus(error.value(), "/proc/self");
  out.path = absl::StrCat("/proc/", self, "/fd/", out.fd.get());
  return out;
}

absl::StatusOr<TestCluster> TestCluster::Open(const TestClusterOptions& options) {
  sigset_t blocked;
  sigemptyset(&blocked);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGCHLD}) sigaddset(&blocked, number);
  pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
  signal(SIGPIPE, SIG_IGN);  // A closed output must not end the process before it has cleaned up.
  signal(SIGCHLD, SIG_DFL);  // If it was ignored, children could not be waited for.
  TestCluster out;
  out.signals.Reset(signalfd(-1, &blocked, SFD_CLOEXEC));
  if (!out.signals.valid()) return ErrnoStatus(errno, "signalfd");
  SKIFF_ASSIGN_OR_RETURN(out.cluster, Cluster::Open(SimulatedClusterOptions(options)));
  for (const std::string& path : options.files) {
    SKIFF_RETURN_IF_ERROR(ApplyTestManifests(*out.cluster, path));
  }
  SKIFF_ASSIGN_OR_RETURN(out.kubeconfig, MemoryFile::Create(out.cluster->kubeconfig()));
  return out;
}

int TestCluster::NextSignal(int timeout_ms) const {
  pollfd source{signals.get(), POLLIN, 0};
  signalfd_siginfo info{};
  if (poll(&source, 1, timeout_ms) <= 0 || read(signals.get(), &info, sizeof info) <= 0) return 0;
  return static_cast<int>(info.ssi_signo);
}

absl::Status StartTestCluster(const TestClusterOptions& options, int parent, bool watch_stdin) {
  const int first_parent = getppid();
  if (parent != 0 && harness::HasProcessEnded(parent)) {
    return absl::NotFoundError(absl::StrCat("--parent: there is no process ", parent));
  }
  // A SIGKILL for the test's process group would leave the temporary directory behind. Only the
  // foreground group may read a terminal.
  if (!watch_stdin || isatty(STDIN_FILENO) == 0) setpgid(0, 0);
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  SKIFF_ASSIGN_OR_RETURN(const TestCluster test, TestCluster::Open(options));
  SKIFF_ASSIGN_OR_RETURN(const std::string line, ClientConfigurationLine(test));
  if (!(std::cout << line << std::endl)) {
    return absl::UnavailableError("cannot write the client configuration to standard output");
  }
  // A caller that reads to the end of the output, as a shell's $(...) does, need not wait.
  dup2(UniqueFd(open("/dev/null", O_WRONLY | O_CLOEXEC)).get(), STDOUT_FILENO);
  pollfd sources[] = {{test.signals.get(), POLLIN, 0},
                      {watch_stdin ? STDIN_FILENO : -1, POLLIN, 0}};
  while (parent != 0 ? !harness::HasProcessEnded(parent) : getppid() == first_parent) {
    if (poll(sources, 2, kParentPollMs) <= 0) continue;
    if (sources[0].revents != 0 && test.NextSignal(0) != SIGCHLD) break;
    char ignored[512];
    if (sources[1].revents != 0 && read(STDIN_FILENO, ignored, sizeof ignored) <= 0) break;
  }
  return test.cluster->Close(/*stop_pods=*/false);
}

absl::StatusOr<int> RunWithTestCluster(const TestClusterOptions& options,
                                       const std::vector<std::string>& command) {
  if (command.empty()) {
    return absl::InvalidArgumentError("no command was given; write `skiff test run -- COMMAND`");
  }
  SKIFF_ASSIGN_OR_RETURN(const TestCluster test, TestCluster::Open(options));
  SKIFF_ASSIGN_OR_RETURN(const auto process, TestProcess::Start(command, test.kubeconfig.path));
  while (!process->ExitStatus()) {
    const int number = test.NextSignal(-1);
    // A terminal sends SIGINT to the command too, and a second one may mean "quit at once".
    const bool from_terminal = number == SIGINT && tcgetpgrp(STDIN_FILENO) == getpgrp();
    if (number != 0 && number != SIGCHLD && !from_terminal) kill(process->pid(), number);
  }
  SKIFF_RETURN_IF_ERROR(test.cluster->Close(/*stop_pods=*/false));
  return *process->ExitStatus();
}

}  // namespace skiff::cli
