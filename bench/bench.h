// What a benchmark is asked and gives: figures, its peer's where it has one, and the ratio (above
// 1: we are ahead); and the directories and processes it uses, which go with whoever made them and,
// where a signal ends the program, with the program.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace skiff::bench {

struct Result {
  std::map<std::string, double> figures;
  std::string peer_name;  // Empty: no peer.
  std::map<std::string, double> peer;
  double ratio = 0;  // 0: none.
  // Where one says too little.
  std::map<std::string, double> ratios;
};

struct Options {
  int members = 1;         // Of the peer's cluster, and of ours where it is served over a network.
  int64_t keys = 100'000;  // store-size, api-list; the largest of store-growth.
  double seconds = 1;      // Of one load in one round.
  int rounds = 5;
  std::vector<std::string> load_arguments;  // Passed on to cluster_load/main.py.
  std::optional<int> mib;                   // The file's size in job-files* and egress-download.
  int sandboxes = 10'000;                   // In sandbox-memory.
};

absl::StatusOr<Result> Versus(const Options& options);
absl::StatusOr<Result> ScheduleScaling(const Options& options);
absl::StatusOr<Result> LargeCluster(const Options& options);
absl::StatusOr<Result> ServiceScaling(const Options& options);
absl::StatusOr<Result> ShortJobs(const Options& options);
absl::StatusOr<Result> QueuedJobs(const Options& options);
absl::StatusOr<Result> WorkerHeap(const Options& options);
absl::StatusOr<Result> Boot();
absl::StatusOr<Result> EnvtestStart(const Options& options);
absl::StatusOr<Result> GoCluster(const Options& options);
absl::StatusOr<Result> ExploredRuns(const Options& options);
absl::StatusOr<Result> JobLatency();
absl::StatusOr<Result> SandboxStart(const Options& options);
absl::StatusOr<Result> DockerRun(const Options& options);
absl::StatusOr<Result> SandboxExec(const Options& options);
absl::StatusOr<Result> SandboxFiles(const Options& options);
absl::StatusOr<Result> SandboxCellLatency(const Options& options);
absl::StatusOr<Result> SandboxMemory(const Options& options);
absl::StatusOr<Result> EgressDownload(const Options& options);
absl::StatusOr<Result> EgressStart(const Options& options);
absl::StatusOr<Result> JobFiles(const Options& options);
absl::StatusOr<Result> JobFilesMemory(const Options& options);
absl::StatusOr<Result> JobFilesCached(const Options& options);
absl::StatusOr<Result> JobFilesTree(const Options& options);
absl::StatusOr<Result> JobFilesSmall(const Options& options);
absl::StatusOr<Result> BwrapJob(const Options& options);
absl::StatusOr<Result> BwrapJobRate(const Options& options);
absl::StatusOr<Result> BwrapSandbox(const Options& options);
absl::StatusOr<Result> BwrapPool(const Options& options);
absl::StatusOr<Result> Idle();
absl::StatusOr<Result> ApiCreate(const Options& options);
absl::StatusOr<Result> ApiGet(const Options& options);
absl::StatusOr<Result> ApiList(const Options& options);
absl::StatusOr<Result> ApiFlood(const Options& options);
absl::StatusOr<Result> Ssa(const Options& options);
absl::StatusOr<Result> WatchFanout(const Options& options);
absl::StatusOr<Result> StorePut(const Options& options);
absl::StatusOr<Result> StoreRead(const Options& options);
absl::StatusOr<Result> StoreWatch(const Options& options);
absl::StatusOr<Result> StoreSize(const Options& options);
absl::StatusOr<Result> StoreGrowth(const Options& options);
absl::StatusOr<Result> Failover(const Options& options);
absl::StatusOr<Result> DashboardLoad(const Options& options);
absl::StatusOr<Result> Ingress(const Options& options);
absl::StatusOr<Result> SleepWake(const Options& options);
absl::StatusOr<Result> SleepAwake(const Options& options);
absl::StatusOr<Result> SleepMemory(const Options& options);
absl::StatusOr<Result> Dns(const Options& options);
absl::StatusOr<Result> Services(const Options& options);
absl::StatusOr<Result> ServicesIpv6(const Options& options);
absl::StatusOr<Result> Overlay(const Options& options);
absl::StatusOr<Result> OverlayIpv6(const Options& options);
absl::StatusOr<Result> PythonJobs();
absl::StatusOr<Result> PythonFirstJob(const Options& options);
absl::StatusOr<Result> ImagePull(const Options& options);
absl::StatusOr<Result> ImageCache(const Options& options);
absl::StatusOr<Result> DockerfileRebuild(const Options& options);
absl::StatusOr<Result> WorkerJoin(const Options& options);
absl::StatusOr<Result> WorkerIdle();
absl::StatusOr<Result> WorkerMesh();
absl::StatusOr<Result> MetricsSampling();
absl::StatusOr<Result> AutoscaleLatency(const Options& options);
absl::StatusOr<Result> Policy(const Options& options);
absl::StatusOr<Result> LoadBalancerFailover(const Options& options);
absl::StatusOr<Result> SimHour();
absl::StatusOr<Result> Restore();

// The value below which `part` (0 to 1) of the samples lie.
double Quantile(std::vector<double> samples, double part);
double Milliseconds(const std::function<void()>& work);
// A directory on a real disk that goes with this object.
class Scratch {
 public:
  Scratch();
  ~Scratch();
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};
// Starts a program with its output in `log`; its pid.
int Spawn(const std::vector<std::string>& argv, const std::string& log);
// Waits until a spawned program has exited.
void Wait(int pid);
// SIGTERM, and waits.
void End(int pid);
// From now on SIGINT, SIGTERM and SIGHUP end what was spawned and remove what is scratch before
// they end this program. Before any thread is started.
void CleanUpOnSignals();

}  // namespace skiff::bench
