#include "node/stats/stats_sampler.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "node/config/pod_rules.h"
#include "node/stats/host_usage.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kSampleReuse = absl::Seconds(2);
constexpr absl::Duration kShortestCpuWindow = absl::Milliseconds(250);
constexpr absl::Duration kPreferredCpuWindow = absl::Seconds(5);
constexpr absl::Duration kLongestCpuWindow = absl::Seconds(90);

int64_t CpuRate(int64_t nanoseconds, absl::Duration time) {
  const double seconds = absl::ToDoubleSeconds(std::max(time, kShortestCpuWindow));
  return static_cast<int64_t>(static_cast<double>(std::max<int64_t>(nanoseconds, 0)) / seconds);
}

// Continues a counter at a constant rate. It restarts from zero before sums could overflow.
int64_t AdvanceCpuCounter(int64_t nanoseconds, int64_t nanocores, absl::Duration time) {
  constexpr double kLargestCounter = 1e16;
  const double sum = static_cast<double>(nanoseconds) +
                     static_cast<double>(nanocores) * std::max(absl::ToDoubleSeconds(time), 0.0);
  return sum < kLargestCounter ? static_cast<int64_t>(sum) : 0;
}

}  // namespace

StatsSampler::StatsSampler(Options options, Executor* loop, WorkPool* pool, ListPods list_pods)
    : options_(std::move(options)), loop_(loop), pool_(pool), list_pods_(std::move(list_pods)) {}

void StatsSampler::Read(Reader reader) {
  if (!options_.simulated && latest_ &&
      loop_->clock().Monotonic() - history_.back().at < kSampleReuse) {
    return reader(*latest_);
  }
  readers_.push_back(std::move(reader));
  if (readers_.size() == 1) Sample();
}

void StatsSampler::Sample() {
  std::optional<std::vector<SampledPod>> pods = list_pods_();
  if (!pods) return Answer(absl::UnavailableError("the node is stopping"));
  if (options_.simulated) return OnMeasured(Measure(options_, *pods), loop_->clock().Monotonic());
  pool_->Run([this, alive = alive_, loop = loop_, options = options_, pods = *std::move(pods)] {
    Measurement measured = Measure(options, pods);
    loop->Post(
        [this, alive, measured = std::move(measured), at = loop->clock().Monotonic()]() mutable {
          if (*alive) OnMeasured(std::move(measured), at);
        });
  });
}

StatsSampler::Measurement StatsSampler::Measure(const Options& options,
                                                const std::vector<SampledPod>& pods) {
  Measurement out;
  out.stats.name = options.node_name;
  if (!options.simulated) ReadHostUsage(options.state_dir, &out.stats);
  for (const SampledPod& pod : pods) {
    const metav1::ObjectMeta& meta = pod.object->meta();
    client::PodStats stats{meta.namespace_(),
                           meta.name(),
                           meta.uid(),
                           std::max(pod.state.started_at, absl::UnixEpoch()),
                           {}};
    const bool simulated = !pod.runtime->MeasuresUsage();
    for (const runtime::ContainerState& container : pod.state.containers) {
      if (container.phase != runtime::ContainerPhase::kRunning) continue;
      client::ResourceUsage usage;
      if (simulated) {
        usage = SimulatedUsage(pod.rules.get(), pod.object->As<corev1::Pod>(), container.name);
      } else if (const auto read = pod.runtime->ContainerUsage(meta.uid(), container); read.ok()) {
        usage = {read->cpu_nanoseconds, 0, read->memory_bytes};
      } else {
        continue;
      }
      stats.containers.push_back(
          {container.name, std::max(container.started_at, absl::UnixEpoch()), usage});
    }
    if (stats.containers.empty()) continue;
    out.stats.pods.push_back(std::move(stats));
    out.simulated.push_back(simulated);
  }
  return out;
}

void StatsSampler::OnMeasured(Measurement measured, absl::Duration at) {
  while (history_.size() > 1 &&
         (options_.simulated || at - history_[1].at >= kPreferredCpuWindow)) {
    history_.pop_front();
  }
  const bool has_baseline = !history_.empty() && at - history_.front().at <= kLongestCpuWindow;
  client::NodeStats& stats = measured.stats;
  stats.time = loop_->clock().Now();
  if (has_baseline && !options_.simulated) stats.window = at - history_.front().at;
  CpuCounters counters{at, {}};
  CompleteContainers(&measured, &counters);
  CompleteNode(&stats, &counters);
  if (!has_baseline) history_.clear();
  history_.push_back(std::move(counters));
  latest_.reset();
  if (options_.simulated) return Answer(std::move(stats));
  if (has_baseline) {
    latest_ = std::move(stats);
    return Answer(*latest_);
  }
  loop_->PostAfter(kShortestCpuWindow, [this, alive = alive_] {
    if (*alive) Sample();
  });
}

// Derives the rates of measured containers, and the counters of simulated ones.
void StatsSampler::CompleteContainers(Measurement* measured, CpuCounters* counters) const {
  for (size_t i = 0; i < measured->stats.pods.size(); ++i) {
    client::PodStats& pod = measured->stats.pods[i];
    const bool simulated = measured->simulated[i];
    const CpuCounters* const base =
        history_.empty() ? nullptr : (simulated ? &history_.back() : &history_.front());
    for (client::ContainerStats& container : pod.containers) {
      // A restart resets the kernel's counter, so the start time is a part of the key.
      const std::string key =
          absl::StrCat(pod.uid, "/", container.name, "/", absl::ToUnixNanos(container.started_at));
      int64_t before = 0;
      absl::Duration elapsed = measured->stats.time - container.started_at;
      if (base != nullptr && base->nanoseconds.contains(key)) {
        before = base->nanoseconds.at(key);
        elapsed = counters->at - base->at;
      }
      client::ResourceUsage& usage = container.usage;
      if (simulated) {
        usage.cpu_nanoseconds = AdvanceCpuCounter(before, usage.cpu_nanocores, elapsed);
      } else {
        usage.cpu_nanocores = CpuRate(usage.cpu_nanoseconds - before, elapsed);
      }
      counters->nanoseconds[key] = usage.cpu_nanoseconds;
    }
  }
}

void StatsSampler::CompleteNode(client::NodeStats* stats, CpuCounters* counters) const {
  client::ResourceUsage& usage = stats->usage;
  if (options_.whole_machine) {
    if (!history_.empty()) {
      const CpuCounters& base = history_.front();
      usage.cpu_nanocores =
          CpuRate(usage.cpu_nanoseconds - base.nanoseconds.at(""), counters->at - base.at);
    }
  } else {
    usage = {};
    for (const client::PodStats& pod : stats->pods) usage.Add(pod.Total());
    // The sum of the pods' counters would fall whenever a pod ends.
    if (!history_.empty()) {
      const CpuCounters& last = history_.back();
      usage.cpu_nanoseconds =
          AdvanceCpuCounter(last.nanoseconds.at(""), usage.cpu_nanocores, counters->at - last.at);
    }
  }
  counters->nanoseconds[""] = usage.cpu_nanoseconds;
  if (options_.simulated) {
    stats->memory_bytes = {options_.memory_bytes,
                           std::max<int64_t>(0, options_.memory_bytes - usage.memory_bytes)};
  }
}

void StatsSampler::Answer(const absl::StatusOr<client::NodeStats>& stats) {
  for (const Reader& reader : std::exchange(readers_, {})) reader(stats);
}

}  // namespace skiff::node
