#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/uv_executor.h"
#include "cli/commands.h"
#include "cli/eviction_defaults.h"
#include "cli/heap.h"
#include "cli/kubeconfig_file.h"
#include "cli/running_cluster.h"
#include "cli/service_notifier.h"
#include "cli/session.h"
#include "cli/stop_pods.h"
#include "options/command_settings.h"
#include "options/settings.h"
#include "server/membership/server_name.h"
#include "skiff/cluster.h"

namespace skiff::cli {
namespace {

// How long a process that is told to end waits for its opening to end first.
constexpr absl::Duration kPatience = absl::Seconds(10);
// Between two looks at whether a member can serve.
constexpr absl::Duration kLookAgain = absl::Milliseconds(20);
// After this long without a quorum, systemd is told that the member has started. Otherwise the
// members of a stopped cluster could not be started one after the other.
constexpr absl::Duration kQuorumWait = absl::Seconds(20);

// A cluster that is opened by one thread while another waits for signals.
class Opening {
 public:
  Opening(ClusterOptions options, std::string kubeconfig)
      : options_(std::move(options)), kubeconfig_(std::move(kubeconfig)) {}

  // On the thread that opens. When it is done it says so by a signal to the process.
  void Run() {
    const absl::Status status = Open();
    {
      MutexLock lock(&mutex_);
      done_ = true;
      status_ = status;
      changed_.NotifyAll();
    }
    kill(getpid(), SIGUSR1);
  }
  bool failed() {
    MutexLock lock(&mutex_);
    return done_ && !status_.ok();
  }
  // Ends what there is; `why` it could not be opened, if it could not. kDeadlineExceeded: it is
  // still being opened, and there is nothing left but to leave.
  absl::Status End(bool stop_pods) {
    notifier_.Stopping();
    Cluster* cluster = nullptr;
    absl::Status why;
    {
      MutexLock lock(&mutex_);
      stopping_ = true;
      changed_.NotifyAll();
      const auto opened = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS {
        return done_ || cluster_ != nullptr;
      };
      if (!changed_.AwaitFor(&mutex_, kPatience, opened)) {
        return absl::DeadlineExceededError("stopped before the cluster was open");
      }
      cluster = cluster_.get();
      why = status_;
    }
    if (cluster == nullptr) return why;
    if (stop_pods) {
      StopPodsUntilSignal([cluster](absl::Duration time) { return cluster->StopPods(time); });
    }
    const absl::Status closed = cluster->Close(stop_pods);
    return why.ok() ? closed : why;
  }

  // Rewrites the kubeconfig after a rotation of the client CA.
  void RefreshKubeconfig() {
    MutexLock lock(&mutex_);
    if (!done_ || !status_.ok()) return;
    const absl::Status status = PublishKubeconfig(*cluster_);
    if (!status.ok()) std::cerr << "Warning: " << status.message() << std::endl;
  }

 private:
  // Writes the kubeconfig and the record if they have changed, or a full disk has prevented it.
  absl::Status PublishKubeconfig(const Cluster& cluster) {
    const std::string text = cluster.kubeconfig();
    const bool changed = std::exchange(published_, text) != text;
    if (changed || absl::IsResourceExhausted(merged_))
      merged_ = MergeIntoKubeconfig(kubeconfig_, text);
    if (changed || absl::IsResourceExhausted(recorded_)) {
      recorded_ = record_.emplace().Publish({cluster.url(), cluster.data_dir(), kubeconfig_, text});
    }
    if (!changed) return absl::OkStatus();
    // The cluster must start on a full disk, and a service runs without a home directory.
    if (absl::IsResourceExhausted(merged_) && access(kubeconfig_.c_str(), F_OK) == 0) {
      std::cerr << "Warning: " << merged_.message() << "; it is left as it was until there is space"
                << std::endl;
    } else if (!merged_.ok()) {
      return merged_;
    }
    if (!recorded_.ok()) {
      std::cerr << "Warning: other commands need --kubeconfig and --data-dir to find this cluster: "
                << recorded_.message() << std::endl;
    }
    return absl::OkStatus();
  }

  absl::Status Open() {
    const bool member = options_.member.has_value();
    SKIFF_ASSIGN_OR_RETURN(std::unique_ptr<Cluster> opened, Cluster::Open(std::move(options_)));
    Cluster* const cluster = opened.get();
    {
      MutexLock lock(&mutex_);
      cluster_ = std::move(opened);
      changed_.NotifyAll();
    }
    SKIFF_RETURN_IF_ERROR(PublishKubeconfig(*cluster));
    if (member) {
      SKIFF_ASSIGN_OR_RETURN(const bool serves, AwaitServing(cluster));
      if (!serves) return absl::OkStatus();
      SKIFF_RETURN_IF_ERROR(PublishKubeconfig(*cluster));
    }
    std::cout << "ready at " << cluster->url() << " (export KUBECONFIG=" << kubeconfig_ << ")"
              << std::endl;
    notifier_.Ready("Serving at " + cluster->url());
    if (!member) std::cerr << "For the web dashboard, run `skiff dashboard`." << std::endl;
    return absl::OkStatus();
  }

  // Until it answers reads, as it does once a majority is there, and a leader has made what every
  // cluster has: false if it is told to end first. kFailedPrecondition: it never will.
  absl::StatusOr<bool> AwaitServing(Cluster* cluster) {
    const SystemClock clock;
    absl::Duration notify_at = clock.Monotonic() + kQuorumWait;
    for (std::string said;;) {
      const absl::Status part = cluster->Members().status();
      if (absl::IsFailedPrecondition(part)) return part;
      const absl::Status read = cluster->Get({"namespaces", "", "default"}).status();
      if (read.ok()) return true;
      const std::string why(read.message());
      if (clock.Monotonic() >= notify_at) {
        notify_at = absl::InfiniteDuration();
        notifier_.Ready("Waiting for the other members: " + why);
      }
      MutexLock lock(&mutex_);
      const auto stopping = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopping_; };
      if (stopping_) return false;
      if (!absl::IsNotFound(read) && why != said) {
        std::cerr << "waiting until it can serve: " << why << std::endl;
        said = why;
      }
      if (changed_.AwaitFor(&mutex_, kLookAgain, stopping)) return false;
    }
  }

  ClusterOptions options_;
  const std::string kubeconfig_;
  const ServiceNotifier notifier_;
  std::optional<RunningClusterRecord> record_;
  std::string published_;
  absl::Status merged_;
  absl::Status recorded_;
  Mutex mutex_;
  CondVar changed_;
  bool done_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<Cluster> cluster_ ABSL_GUARDED_BY(mutex_);
};

int AwaitSignal(const sigset_t& signals, Opening* opening) {
  SpareMemory memory;
  const timespec pause = {2, 0};
  int signal = -1;
  for (; signal < 0; signal = sigtimedwait(&signals, nullptr, &pause)) {
    memory.Return();
    opening->RefreshKubeconfig();
  }
  return signal;
}

// Opens it, says so, and closes it when it is told to end.
absl::Status Serve(ClusterOptions options, std::string kubeconfig, bool stop_pods) {
  // Blocked before any thread begins, so that they wait to be asked for.
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGUSR1}) sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  UseHugePagesForLargeHeap();

  // Every client is an open file, and a login's limit is low.
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);

  if (kubeconfig.empty()) kubeconfig = DefaultKubeconfigPath();
  SKIFF_RETURN_IF_ERROR(CheckKubeconfigFile(kubeconfig));
  Opening opening(std::move(options), std::move(kubeconfig));
  ThreadPool opener(1);
  opener.Run([&opening] { opening.Run(); });
  int signal = SIGUSR1;
  while (signal == SIGUSR1 && !opening.failed()) signal = AwaitSignal(signals, &opening);
  absl::Status ended = opening.End(stop_pods);
  if (absl::IsDeadlineExceeded(ended) && !opening.failed()) {
    std::cerr << "skiff: " << ended.message() << std::endl;
    std::_Exit(1);
  }
  return ended;
}

}  // namespace

absl::Status Dev(const options::Settings& settings) {
  SKIFF_ASSIGN_OR_RETURN(ClusterOptions cluster, options::ClusterOptionsOf(settings));
  return Serve(std::move(cluster), settings.kubeconfig, /*stop_pods=*/true);
}

absl::Status Server(const options::Settings& settings) {
  SKIFF_ASSIGN_OR_RETURN(ClusterOptions cluster, options::ClusterOptionsOf(settings));
  if (cluster.eviction_hard.empty() && cluster.runtime != RuntimeKind::kFake) {
    cluster.eviction_hard = DefaultServerEviction(cluster.data_dir);
  }
  MemberOptions member = cluster.member.value_or(MemberOptions());
  if (member.name.empty()) member.name = skiff::server::DefaultServerName(cluster.data_dir);
  if (!cluster.datastore.endpoints.empty() && member.listen == options::kDefaultPeerListen) {
    member.listen.clear();  // The address of the API is used.
  }
  cluster.member = std::move(member);
  return Serve(std::move(cluster), settings.kubeconfig, /*stop_pods=*/false);
}

}  // namespace skiff::cli
