// skiff-bench --list | NAME [--json] [--members N] [--keys N] [--seconds S] [--rounds N]
#include <cstring>
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "bench/bench.h"
#include "bench/scheduler_decisions.h"

namespace skiff::bench {
namespace {

struct Bench {
  const char* name;
  const char* what;
  absl::StatusOr<Result> (*run)(const Options& options);
};
template <absl::StatusOr<Result> (*kRun)()>
absl::StatusOr<Result> Always(const Options&) {
  return kRun();
}
constexpr Bench kBenches[] = {
    {"versus", "start, memory, API and scheduling at 5,000 nodes, beside Kubernetes", &Versus},
    {"schedule-scaling", "pods created and bound a second at 15,000 nodes and 1,000",
     &ScheduleScaling},
    {"service-scaling", "the cost of the 10,000th Service against the 100th", &ServiceScaling},
    {"large-cluster", "time and memory for 50,000 simulated nodes and 150,000 pods", &LargeCluster},
    {"short-jobs", "Jobs a second for a minute, and memory meanwhile", &ShortJobs},
    {"queued-jobs", "the same through a queue that holds 10,000", &QueuedJobs},
    {"worker-heap", "a worker's memory over 20,000 pods", &WorkerHeap},
    {"boot", "a cluster opened, ready, closed", &Always<&Boot>},
    {"envtest-start", "envtest's control plane started, beside kube-apiserver", &EnvtestStart},
    {"go-cluster", "a Go test with a cluster of its own, beside envtest", &GoCluster},
    {"explore", "explored runs a second, for a controller with ten writes", &ExploredRuns},
    {"sandbox-start", "a sandbox until its first command has ended, beside podman", &SandboxStart},
    {"docker-run", "docker run --rm, beside podman system service", &DockerRun},
    {"sandbox-exec", "a command in a sandbox, beside crun exec", &SandboxExec},
    {"sandbox-files", "256 MiB into a sandbox and out again, beside cp", &SandboxFiles},
    {"sandbox-cell", "the cell 1+1 in a Python session, beside ipykernel", &SandboxCellLatency},
    {"sandbox-memory", "the host's memory over --sandboxes N in a row", &SandboxMemory},
    {"bwrap-job", "a Job from Python until its result, beside bubblewrap", &BwrapJob},
    {"bwrap-job-rate", "such Jobs per second, 16 at a time, beside bubblewrap", &BwrapJobRate},
    {"bwrap-sandbox", "a new sandbox and its first command, beside bubblewrap", &BwrapSandbox},
    {"egress-download", "a download under Allow, beside network=True", &EgressDownload},
    {"egress-start", "a sandbox's start under Allow, beside network=True", &EgressStart},
    {"bwrap-pool", "the same from a warm pool", &BwrapPool},
    {"job-latency", "a Job created until it is Complete, beside crun", &Always<&JobLatency>},
    {"job-files", "2 GiB into a Job and out again, beside openssl and cp", &JobFiles},
    {"job-files-memory", "growth of the host process's memory meanwhile", &JobFilesMemory},
    {"job-files-cached", "a Job with an uploaded 1 GiB that its node has, beside no input",
     &JobFilesCached},
    {"job-files-tree", "100,000 small files into a Job, beside tar through a pipe", &JobFilesTree},
    {"job-files-small", "a Job with 1 KiB in and out, beside release 2dbcdbce", &JobFilesSmall},
    {"image-cache", "an unchanged image definition until its Job starts, beside a loaded image",
     &ImageCache},
    {"dockerfile-rebuild", "an unchanged Dockerfile of ten steps built again, beside buildah",
     &DockerfileRebuild},
    {"image-pull", "an image pulled and unpacked, beside skopeo and umoci", &ImagePull},
    {"idle", "memory, CPU and wake-ups of skiff dev without pods", &Always<&Idle>},
    {"api-create", "pods created a second, beside etcd's puts", &ApiCreate},
    {"api-get", "reads of a pod a second, in each form, beside etcd", &ApiGet},
    {"api-list", "lists of many pods, in each form", &ApiList},
    {"api-flood", "the p99 of a GET while another client floods the API server", &ApiFlood},
    {"ssa", "server-side applies a second", &Ssa},
    {"scheduler-decisions", "scheduling decisions a second, in process, for each kind of rule",
     &Always<&SchedulerDecisions>},
    {"watch-fanout", "events a second to 100, 1,000 and 10,000 watchers", &WatchFanout},
    {"store-put", "durable puts a second, in process and over HTTP, beside etcd", &StorePut},
    {"store-read", "reads a second, stale and linearizable, beside etcd", &StoreRead},
    {"store-watch", "from a put to its event, beside etcd", &StoreWatch},
    {"store-size", "memory, disk and restart with many keys, beside etcd", &StoreSize},
    {"store-growth", "a write's cost and an object's memory as the store grows", &StoreGrowth},
    {"ingress", "requests a second through an Ingress, beside nginx as a proxy", &Ingress},
    {"sleep-wake", "the first response of a sleeping httpd, beside podman run", &SleepWake},
    {"sleep-awake", "connections a second with an idle time, beside a plain Service", &SleepAwake},
    {"sleep-memory", "memory for each of 1,000 sleeping applications", &SleepMemory},
    {"dns", "cluster DNS queries a second, beside dnsmasq", &Dns},
    {"services", "connections and endpoint changes with 10,000 Services, beside one", &Services},
    {"services-ipv6", "the same in an IPv6-only cluster", &ServicesIpv6},
    {"overlay", "TCP between pods on two hosts, beside a VXLAN made by hand", &Overlay},
    {"overlay-ipv6", "the same with IPv6 pods on an IPv6 network", &OverlayIpv6},
    {"dashboard", "the dashboard loaded in Chromium with 5,000 pods", &DashboardLoad},
    {"failover", "the leader of three killed, until the next write is acknowledged", &Failover},
    {"worker-join", "skiff node started until Ready, and until its pod is reached", &WorkerJoin},
    {"python-jobs", "200 one-second process Jobs from asyncio, until all have ended",
     &Always<&PythonJobs>},
    {"python-first-job", "import skiff until the result of a first Job", &PythonFirstJob},
    {"worker-idle", "memory of skiff node without pods", &Always<&WorkerIdle>},
    {"worker-mesh", "50 workers: from the last join until all pods reach all",
     &Always<&WorkerMesh>},
    {"metrics-sampling", "CPU that reading the metrics of 200 pods takes",
     &Always<&MetricsSampling>},
    {"autoscale-latency", "a published metric crosses its target, until the new pod runs",
     &AutoscaleLatency},
    {"policy", "pod traffic with 1,000 NetworkPolicies, beside none; a change until in force",
     &Policy},
    {"load-balancer-failover", "a pool address answers again after its node dies",
     &LoadBalancerFailover},
    {"sim-hour", "an hour of 3 members and 100 nodes in virtual time", &Always<&SimHour>},
    {"restore", "a cluster of pods brought back to a saved state", &Always<&Restore>},
};

std::string Object(const std::map<std::string, double>& values) {
  std::string out = "{";
  for (const auto& [name, value] : values) {
    absl::StrAppend(&out, out.size() > 1 ? "," : "", "\"", name, "\":", value);
  }
  return out + "}";
}

void Print(const Bench& bench, const Result& result, bool json) {
  if (json) {
    std::cout << "{\"name\":\"" << bench.name << "\",\"figures\":" << Object(result.figures)
              << ",\"peer\":";
    if (result.peer_name.empty()) {
      std::cout << "null";
    } else {
      std::cout << "{\"name\":\"" << result.peer_name << "\",\"figures\":" << Object(result.peer)
                << "}";
    }
    std::cout << ",\"ratio\":";
    result.ratio > 0 ? std::cout << result.ratio : std::cout << "null";
    if (!result.ratios.empty()) std::cout << ",\"ratios\":" << Object(result.ratios);
    std::cout << "}\n";
    return;
  }
  for (const auto& [name, value] : result.figures) std::cout << name << "  " << value << "\n";
  for (const auto& [name, value] : result.peer) {
    std::cout << result.peer_name << " " << name << "  " << value << "\n";
  }
  for (const auto& [name, value] : result.ratios) {
    std::cout << "ratio " << name << "  " << value << "\n";
  }
  if (result.ratio > 0) std::cout << "ratio  " << result.ratio << "\n";
}

// Takes `word` and the value after it; whether it is an option at all.
bool TakeOption(const char* word, const char* value, Options* options) {
  const absl::string_view name = word;
  const bool for_loads = name == "--nodes" || name == "--pods" || name == "--case";
  if (for_loads || name == "--seconds") {
    options->load_arguments.insert(options->load_arguments.end(), {word, value});
  }
  if (for_loads) return true;
  if (name == "--sandboxes") {
    return absl::SimpleAtoi(value, &options->sandboxes) && options->sandboxes >= 10;
  }
  if (name == "--mib") return absl::SimpleAtoi(value, &options->mib.emplace()) && options->mib > 0;
  const bool known =
      std::strcmp(word, "--members") == 0   ? absl::SimpleAtoi(value, &options->members)
      : std::strcmp(word, "--keys") == 0    ? absl::SimpleAtoi(value, &options->keys)
      : std::strcmp(word, "--seconds") == 0 ? absl::SimpleAtod(value, &options->seconds)
      : std::strcmp(word, "--rounds") == 0  ? absl::SimpleAtoi(value, &options->rounds)
                                            : false;
  return known && options->members > 0 && options->keys > 0 && options->seconds > 0 &&
         options->rounds > 0;
}

}  // namespace
}  // namespace skiff::bench

int main(int argc, char** argv) {
  using skiff::bench::kBenches;
  skiff::bench::CleanUpOnSignals();
  std::string name;
  skiff::bench::Options options;
  bool json = false;
  bool usage = false;
  for (int i = 1; i < argc; ++i) {
    const std::string word = argv[i];
    if (word == "--list") {
      for (const auto& bench : kBenches) std::cout << bench.name << "  " << bench.what << "\n";
      return 0;
    }
    if (word == "--json") {
      json = true;
    } else if (word[0] != '-') {
      name = word;
    } else if (i + 1 == argc || !skiff::bench::TakeOption(argv[i], argv[i + 1], &options)) {
      usage = true;
    } else {
      ++i;
    }
  }
  for (const auto& bench : kBenches) {
    if (usage || name != bench.name) continue;
    const auto result = bench.run(options);
    if (!result.ok()) {
      std::cerr << "error: " << std::string(result.status().message()) << "\n";
      return 1;
    }
    skiff::bench::Print(bench, *result, json);
    return 0;
  }
  std::cerr << "usage: skiff-bench --list | NAME [--json] [--members N] [--keys N] [--seconds S] "
               "[--rounds N] [--mib N] [--sandboxes N] "
               "[--nodes N] [--pods N] [--case NAME,...]\n";
  return 2;
}
