#include "node/stats/report_formats.h"

#include <prometheus/text_serializer.h>

#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "client/node_stats.h"
#include "node/containers/pod_spec.h"

namespace skiff::node {
namespace {

using SeriesLabels = SeriesWriter::Labels;

constexpr double kCfsPeriodMicros = 100'000;

double AsSample(int64_t value) { return static_cast<double>(value); }

// What a cgroup lacks, as for a simulated pod or without root, comes from the sampler.
void AddCgroupSeries(SeriesValues series, const client::ResourceUsage& usage, bool has_quota,
                     const SeriesLabels& labels, SeriesWriter* out) {
  series.emplace(kCpuUsageSeries, AsSample(usage.cpu_nanoseconds) / 1e9);
  series.emplace(kWorkingSetSeries, AsSample(usage.memory_bytes));
  for (const auto& [name, value] : series) {
    if (!has_quota && absl::StartsWith(name, "container_cpu_cfs_")) continue;
    SeriesLabels own = labels;
    if (name == kCpuUsageSeries) own["cpu"] = "total";
    out->Add(name, own, value);
  }
}

void AddNetworkSeries(const std::vector<InterfaceCounters>& interfaces, SeriesLabels labels,
                      SeriesWriter* out) {
  for (const InterfaceCounters& one : interfaces) {
    labels["interface"] = one.name;
    for (const auto& [prefix, counters] :
         {std::pair("container_network_receive_", one.received),
          std::pair("container_network_transmit_", one.transmitted)}) {
      out->Add(absl::StrCat(prefix, "bytes_total"), labels, AsSample(counters.bytes));
      out->Add(absl::StrCat(prefix, "packets_total"), labels, AsSample(counters.packets));
      out->Add(absl::StrCat(prefix, "errors_total"), labels, AsSample(counters.errors));
      out->Add(absl::StrCat(prefix, "packets_dropped_total"), labels, AsSample(counters.dropped));
    }
  }
}

void AddContainerSeries(const PodMeasurements& pod, const client::ContainerStats& stats,
                        absl::Time now, SeriesLabels labels, SeriesWriter* out) {
  const auto& typed = pod.pod.object->As<corev1::Pod>();
  const ContainerPtr spec = FindSpec(typed, stats.name);
  if (spec == nullptr) return;
  labels["container"] = stats.name;
  labels["image"] = spec->image();
  for (const runtime::ContainerState& state : pod.pod.state.containers) {
    if (state.name == stats.name) labels["name"] = state.id.substr(state.id.rfind('/') + 1);
  }
  SeriesValues series;
  if (const auto found = pod.containers.find(stats.name); found != pod.containers.end()) {
    labels["id"] = "/" + found->second.cgroup;
    series = found->second.series;
  }
  const runtime::Resources limits = ResourcesOf(*spec, typed);
  series["container_start_time_seconds"] = AsSample(absl::ToUnixSeconds(stats.started_at));
  series["container_last_seen"] = AsSample(absl::ToUnixSeconds(now));
  series["container_spec_cpu_period"] = kCfsPeriodMicros;
  series["container_spec_cpu_shares"] = AsSample(limits.cpu_shares);
  series["container_spec_memory_limit_bytes"] = AsSample(limits.memory_bytes);
  const bool has_quota = limits.cpu_quota_millis > 0;
  if (has_quota) {
    series["container_spec_cpu_quota"] = AsSample(limits.cpu_quota_millis) * kCfsPeriodMicros / 1e3;
  }
  AddCgroupSeries(std::move(series), stats.usage, has_quota, labels, out);
}

using NumberMembers = std::initializer_list<std::pair<const char*, int64_t>>;

api::JsonValue WithNumbers(api::JsonValue object, NumberMembers members) {
  for (const auto& [name, value] : members) object.Member(name) = api::JsonValue::Number(value);
  return object;
}

api::JsonValue SummaryObject(const char* key, const api::JsonValue& value) {
  api::JsonValue object = api::JsonValue::Object();
  object.Member(key) = value;
  return object;
}

// The first interface is also given at the top level.
void SummarizeNetwork(const std::vector<InterfaceCounters>& interfaces, const api::JsonValue& time,
                      api::JsonValue* owner) {
  if (interfaces.empty()) return;
  api::JsonValue list = api::JsonValue::Array();
  size_t first = 0;
  for (const InterfaceCounters& one : interfaces) {
    if (one.name == "eth0") first = list.items().size();
    list.items().push_back(WithNumbers(SummaryObject("name", api::JsonValue::String(one.name)),
                                       {{"rxBytes", one.received.bytes},
                                        {"rxErrors", one.received.errors},
                                        {"txBytes", one.transmitted.bytes},
                                        {"txErrors", one.transmitted.errors}}));
  }
  api::JsonValue& network = owner->Member("network") = list.items()[first];
  network.Member("time") = time;
  network.Member("interfaces") = std::move(list);
}

void SummarizeMemory(const SeriesValues& series, api::JsonValue* owner) {
  for (const auto& [member, name] : {std::pair("usageBytes", "container_memory_usage_bytes"),
                                     std::pair("rssBytes", "container_memory_rss")}) {
    if (const auto found = series.find(name); found != series.end()) {
      owner->Member("memory").Member(member) =
          api::JsonValue::Number(static_cast<int64_t>(found->second));
    }
  }
}

void SummarizePod(const PodMeasurements& measured, const api::JsonValue& time,
                  api::JsonValue* pod) {
  SummarizeMemory(measured.series, pod);
  SummarizeNetwork(measured.interfaces, time, pod);
  for (api::JsonValue& container : pod->Member("containers").items()) {
    const auto found = measured.containers.find(container.TextOf("name"));
    if (found == measured.containers.end()) continue;
    SummarizeMemory(found->second.series, &container);
    container.Member("logs") =
        WithNumbers(SummaryObject("time", time), {{"usedBytes", found->second.log_bytes}});
  }
  if (measured.claims.empty()) return;
  api::JsonValue volumes = api::JsonValue::Array();
  for (const ClaimUsage& claim : measured.claims) {
    api::JsonValue& volume = volumes.items().emplace_back(
        WithNumbers(SummaryObject("time", time),
                    {{"availableBytes", claim.bytes.available},
                     {"capacityBytes", claim.bytes.capacity},
                     {"usedBytes", claim.used_bytes},
                     {"inodesFree", claim.inodes.available},
                     {"inodes", claim.inodes.capacity},
                     {"inodesUsed", claim.inodes.capacity - claim.inodes.available}}));
    volume.Member("name") = api::JsonValue::String(claim.volume);
    volume.Member("pvcRef") = SummaryObject("name", api::JsonValue::String(claim.claim));
    volume.Member("pvcRef").Member("namespace") =
        api::JsonValue::String(measured.pod.object->meta().namespace_());
  }
  pod->Member("volume") = std::move(volumes);
}

}  // namespace

void SeriesWriter::Add(const std::string& name, const Labels& labels, double value) {
  prometheus::MetricFamily& family = families_[name];
  family.name = name;
  family.type = absl::EndsWith(name, "_total") ? prometheus::MetricType::Counter
                                               : prometheus::MetricType::Gauge;
  prometheus::ClientMetric& sample = family.metric.emplace_back();
  for (const auto& [key, text] : labels) sample.label.push_back({key, text});
  sample.counter.value = sample.gauge.value = value;
}

std::string SeriesWriter::Text() const {
  std::vector<prometheus::MetricFamily> families;
  families.reserve(families_.size());
  for (const auto& [name, family] : families_) families.push_back(family);
  return prometheus::TextSerializer().Serialize(families);
}

std::string CadvisorText(const NodeOptions& options, const NodeMeasurements& node) {
  SeriesWriter out;
  out.Add("machine_cpu_cores", {}, AsSample(options.cpu_millis) / 1e3);
  out.Add("machine_memory_bytes", {}, AsSample(options.memory_bytes));
  const SeriesLabels root = {{"container", ""}, {"id", "/"},       {"image", ""},
                             {"name", ""},      {"namespace", ""}, {"pod", ""}};
  AddCgroupSeries({}, node.stats.usage, /*has_quota=*/false, root, &out);
  AddNetworkSeries(node.interfaces, root, &out);
  for (const client::PodStats& stats : node.stats.pods) {
    const auto found = node.pods.find(stats.uid);
    if (found == node.pods.end()) continue;
    const PodMeasurements& pod = found->second;
    SeriesLabels labels = root;
    labels["namespace"] = stats.name_space;
    labels["pod"] = stats.name;
    labels["id"] = "/" + (pod.cgroup.empty() ? stats.uid : pod.cgroup);
    AddCgroupSeries(pod.series, stats.Total(), /*has_quota=*/false, labels, &out);
    for (const client::ContainerStats& container : stats.containers) {
      AddContainerSeries(pod, container, node.stats.time, labels, &out);
    }
    // cAdvisor reports these for the pause container, and dashboards select them by image!="".
    labels["image"] = "skiff-shim";
    labels["name"] = stats.uid;
    AddNetworkSeries(pod.interfaces, labels, &out);
  }
  return out.Text();
}

std::string DiskSeriesText(const NodeMeasurements& node) {
  SeriesWriter out;
  std::set<SeriesLabels> claims;  // Several pods may use one.
  for (const auto& [uid, pod] : node.pods) {
    const metav1::ObjectMeta& meta = pod.pod.object->meta();
    for (const auto& [name, container] : pod.containers) {
      out.Add("kubelet_container_log_filesystem_used_bytes",
              {{"container", name},
               {"namespace", meta.namespace_()},
               {"pod", meta.name()},
               {"uid", uid}},
              AsSample(container.log_bytes));
    }
    for (const ClaimUsage& claim : pod.claims) {
      const SeriesLabels labels = {{"namespace", meta.namespace_()},
                                   {"persistentvolumeclaim", claim.claim}};
      if (!claims.insert(labels).second) continue;
      const auto add = [&](const char* name, int64_t value) {
        out.Add(absl::StrCat("kubelet_volume_stats_", name), labels, AsSample(value));
      };
      add("capacity_bytes", claim.bytes.capacity);
      add("available_bytes", claim.bytes.available);
      add("used_bytes", claim.used_bytes);
      add("inodes", claim.inodes.capacity);
      add("inodes_free", claim.inodes.available);
      add("inodes_used", claim.inodes.capacity - claim.inodes.available);
    }
  }
  return out.Text();
}

std::string FullSummaryJson(const NodeMeasurements& node) {
  std::string basic = client::SummaryJson(node.stats);
  absl::StatusOr<api::JsonValue> summary = api::JsonValue::Parse(basic);
  if (!summary.ok()) return basic;
  const api::JsonValue time = summary->Member("node").Member("cpu").Member("time");
  SummarizeNetwork(node.interfaces, time, &summary->Member("node"));
  for (api::JsonValue& pod : summary->Member("pods").items()) {
    const auto found = node.pods.find(pod.Member("podRef").TextOf("uid"));
    if (found != node.pods.end()) SummarizePod(found->second, time, &pod);
  }
  return summary->ToString();
}

}  // namespace skiff::node
