#include "node/stats/report_reader.h"

#include <sys/resource.h>
#include <unistd.h>

#include <fstream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/codec.h"
#include "api/kubernetes_version.h"
#include "client/node_reports.h"
#include "client/node_stats.h"
#include "node/stats/report_formats.h"

namespace skiff::node {
namespace {

void AddProcessSeries(SeriesWriter* out) {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  out->Add("process_cpu_seconds_total", {},
           absl::ToDoubleSeconds(absl::DurationFromTimeval(used.ru_utime) +
                                 absl::DurationFromTimeval(used.ru_stime)));
  double virtual_pages = 0;
  double resident_pages = 0;
  std::ifstream statm("/proc/self/statm");
  statm.imbue(std::locale::classic());
  statm >> virtual_pages >> resident_pages;
  const auto page_bytes = static_cast<double>(sysconf(_SC_PAGESIZE));
  out->Add("process_virtual_memory_bytes", {}, virtual_pages * page_bytes);
  out->Add("process_resident_memory_bytes", {}, resident_pages * page_bytes);
}

// On a server, the registry also has the series of the control plane.
std::string KubeletLinesOf(const std::string& text) {
  std::string out;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    for (const char* start : {"kubelet_", "# HELP kubelet_", "# TYPE kubelet_"}) {
      if (absl::StartsWith(line, start)) absl::StrAppend(&out, line, "\n");
    }
  }
  return out;
}

}  // namespace

void ReportReader::Read(const std::string& path, client::ReportCallback done) {
  if (!node_.running) return done(absl::UnavailableError("the node is stopping"));
  if (path == client::kProbeMetricsPath) return done(ProbeSeries());
  if (path == client::kPodsPath) return done(PodList());
  if (path != client::kKubeletMetricsPath && path != client::kCadvisorMetricsPath &&
      path != client::kSummaryPath) {
    return done(absl::NotFoundError("404 page not found"));
  }
  waiting_[path].push_back(std::move(done));
  if (waiting_[path].size() > 1) return;
  if (path == client::kKubeletMetricsPath) return Measure(path, {});
  stats_->ReadStats(node_.loop,
                    [this, alive = node_.alive, path](absl::StatusOr<client::NodeStats> stats) {
                      if (!*alive) return;
                      if (!stats.ok()) return Answer(path, stats.status());
                      Measure(path, *std::move(stats));
                    });
}

void ReportReader::Measure(const std::string& path, client::NodeStats stats) {
  if (!node_.running) return Answer(path, absl::UnavailableError("the node is stopping"));
  NodeMeasurements node{std::move(stats), {}, {}};
  for (const SampledPod& pod : node_.PodsWithRunningContainers()) {
    node.pods[pod.object->meta().uid()].pod = pod;
  }
  const bool kubelet = path == client::kKubeletMetricsPath;
  auto report = [options = &node_.options, path, kubelet, node = std::move(node),
                 own = kubelet ? KubeletSeries() : ""]() mutable {
    const bool cadvisor = path == client::kCadvisorMetricsPath;
    MeasurePods({options->state_dir, options->cgroup, !kubelet, !cadvisor}, &node);
    if (kubelet) return own + DiskSeriesText(node);
    return cadvisor ? CadvisorText(*options, node) : FullSummaryJson(node);
  };
  if (!node_.MeasuresMachine()) return Answer(path, report());
  pool_->Run(
      [this, alive = node_.alive, loop = node_.loop, path, report = std::move(report)]() mutable {
        loop->Post([this, alive, path, body = report()] {
          if (*alive) Answer(path, body);
        });
      });
}

void ReportReader::Answer(const std::string& path, const absl::StatusOr<std::string>& body) {
  for (const client::ReportCallback& done : std::exchange(waiting_[path], {})) done(body);
}

std::string ReportReader::KubeletSeries() const {
  double running_pods = 0;
  std::map<std::string, double> containers = {{"created", 0}, {"exited", 0}, {"running", 0}};
  for (const auto& [uid, pod] : node_.pods) {
    if (!pod->state) continue;
    if (pod->state->alive) ++running_pods;
    for (const runtime::ContainerState& container : pod->state->containers) {
      const bool exited = container.phase == runtime::ContainerPhase::kExited;
      const bool runs = container.phase == runtime::ContainerPhase::kRunning;
      ++containers[runs ? "running" : (exited ? "exited" : "created")];
    }
  }
  SeriesWriter out;
  out.Add("kubelet_node_name", {{"node", node_.options.name}}, 1);
  out.Add("kubernetes_build_info", {{"git_version", api::kKubernetesVersion}}, 1);
  out.Add("kubelet_running_pods", {}, running_pods);
  for (const auto& [state, count] : containers) {
    out.Add("kubelet_running_containers", {{"container_state", state}}, count);
  }
  AddProcessSeries(&out);
  return out.Text() + (metrics_ == nullptr ? "" : KubeletLinesOf(metrics_->Text()));
}

std::string ReportReader::ProbeSeries() const {
  SeriesWriter out;
  for (const auto& [uid, pod] : node_.pods) {
    if (pod->object == nullptr) continue;
    for (const auto& [key, count] : pod->probe_counts) {
      out.Add("prober_probe_total",
              {{"container", key[0]},
               {"namespace", pod->object->meta().namespace_()},
               {"pod", pod->object->meta().name()},
               {"pod_uid", uid},
               {"probe_type", key[1]},
               {"result", key[2]}},
              static_cast<double>(count));
    }
  }
  return out.Text();
}

std::string ReportReader::PodList() const {
  std::string out = R"({"kind":"PodList","apiVersion":"v1","metadata":{},"items":[)";
  for (const auto& [uid, pod] : node_.pods) {
    if (pod->object == nullptr) continue;
    if (out.back() != '[') out += ',';
    api::EncodeJson(pod->object->As<corev1::Pod>(), {}, &out);
  }
  return out + "]}";
}

}  // namespace skiff::node
