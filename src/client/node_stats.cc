#include "client/node_stats.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "api/json_value.h"
#include "api/time.h"
#include "base/status.h"

namespace skiff::client {
namespace {

// `time` is a JSON string. The memory object is left open for further members.
void AppendUsageMembers(const ResourceUsage& usage, absl::string_view time, std::string* out) {
  absl::StrAppend(out, R"("cpu":{"time":)", time, R"(,"usageNanoCores":)", usage.cpu_nanocores,
                  R"(,"usageCoreNanoSeconds":)", usage.cpu_nanoseconds, R"(},"memory":{"time":)",
                  time, R"(,"workingSetBytes":)", usage.memory_bytes);
}

void AppendPodSummary(const PodStats& pod, absl::string_view time, std::string* out) {
  absl::StrAppend(out, R"({"podRef":{"name":)", api::JsonString(pod.name), R"(,"namespace":)",
                  api::JsonString(pod.name_space), R"(,"uid":)", api::JsonString(pod.uid),
                  R"(},"startTime":")", api::FormatTime(pod.started_at), R"(","containers":[)");
  for (const ContainerStats& container : pod.containers) {
    absl::StrAppend(out, out->back() == '[' ? "" : ",", R"({"name":)",
                    api::JsonString(container.name), R"(,"startTime":")",
                    api::FormatTime(container.started_at), "\",");
    AppendUsageMembers(container.usage, time, out);
    *out += "}}";
  }
  *out += "],";
  AppendUsageMembers(pod.Total(), time, out);
  *out += "}}";
}

const api::JsonValue& SummaryMember(const api::JsonValue& object, absl::string_view name) {
  static const auto* const kMissing = new api::JsonValue(api::JsonValue::Object());
  const api::JsonValue* const found = object.Find(name);
  return found == nullptr ? *kMissing : *found;
}

int64_t SummaryNumber(const api::JsonValue& object, absl::string_view name) {
  int64_t value = 0;
  return absl::SimpleAtoi(object.TextOf(name), &value) && value > 0 ? value : 0;
}

absl::Time SummaryTime(const api::JsonValue& object, absl::string_view name) {
  return api::ParseTime(object.TextOf(name)).value_or(absl::UnixEpoch());
}

ResourceUsage SummaryUsage(const api::JsonValue& object) {
  const api::JsonValue& cpu = SummaryMember(object, "cpu");
  return {SummaryNumber(cpu, "usageCoreNanoSeconds"), SummaryNumber(cpu, "usageNanoCores"),
          SummaryNumber(SummaryMember(object, "memory"), "workingSetBytes")};
}

// The two families of one level: "node", "pod" or "container".
class UsageFamilies {
 public:
  UsageFamilies(absl::string_view level, absl::Time time)
      : level_(level), millis_(absl::ToUnixMillis(time)) {
    cpu_ = absl::StrFormat(
        "# HELP %1$s_cpu_usage_seconds_total Cumulative CPU time of the %1$s in core-seconds\n"
        "# TYPE %1$s_cpu_usage_seconds_total counter\n",
        level);
    memory_ = absl::StrFormat(
        "# HELP %1$s_memory_working_set_bytes Current working set of the %1$s in bytes\n"
        "# TYPE %1$s_memory_working_set_bytes gauge\n",
        level);
  }
  void Add(absl::string_view labels, const ResourceUsage& usage) {
    absl::StrAppendFormat(&cpu_, "%s_cpu_usage_seconds_total%s %.6f %d\n", level_, labels,
                          static_cast<double>(usage.cpu_nanoseconds) / 1e9, millis_);
    absl::StrAppendFormat(&memory_, "%s_memory_working_set_bytes%s %d %d\n", level_, labels,
                          usage.memory_bytes, millis_);
  }
  std::string Text() const { return cpu_ + memory_; }

 private:
  const absl::string_view level_;
  const int64_t millis_;
  std::string cpu_;
  std::string memory_;
};

}  // namespace

ResourceUsage PodStats::Total() const {
  ResourceUsage total;
  for (const ContainerStats& container : containers) total.Add(container.usage);
  return total;
}

std::string SummaryJson(const NodeStats& stats) {
  const std::string time = api::JsonString(api::FormatTime(stats.time));
  std::string out =
      absl::StrCat(R"({"node":{"nodeName":)", api::JsonString(stats.name), R"(,"windowMillis":)",
                   absl::ToInt64Milliseconds(stats.window), ",");
  AppendUsageMembers(stats.usage, time, &out);
  if (stats.memory_bytes) {
    absl::StrAppend(&out, R"(,"availableBytes":)", stats.memory_bytes->available);
  }
  out += "}";
  if (stats.disk_bytes) {
    const Supply inodes = stats.inodes.value_or(Supply());
    absl::StrAppend(&out, R"(,"fs":{"time":)", time, R"(,"availableBytes":)",
                    stats.disk_bytes->available, R"(,"capacityBytes":)", stats.disk_bytes->capacity,
                    R"(,"inodesFree":)", inodes.available, R"(,"inodes":)", inodes.capacity, "}");
  }
  if (stats.pids) {
    absl::StrAppend(&out, R"(,"rlimit":{"time":)", time, R"(,"maxpid":)", stats.pids->capacity,
                    R"(,"curproc":)", stats.pids->capacity - stats.pids->available, "}");
  }
  out += R"(},"pods":[)";
  for (const PodStats& pod : stats.pods) {
    if (out.back() != '[') out += ",";
    AppendPodSummary(pod, time, &out);
  }
  return out + "]}";
}

absl::StatusOr<NodeStats> ParseSummary(absl::string_view json) {
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue summary, api::JsonValue::Parse(json));
  const api::JsonValue& node = SummaryMember(summary, "node");
  NodeStats out;
  out.name = node.TextOf("nodeName");
  if (out.name.empty()) return absl::InvalidArgumentError("the stats summary names no node");
  out.time = SummaryTime(SummaryMember(node, "cpu"), "time");
  out.window = absl::Milliseconds(SummaryNumber(node, "windowMillis"));
  out.usage = SummaryUsage(node);
  if (const auto& memory = SummaryMember(node, "memory"); memory.Find("availableBytes")) {
    const int64_t available = SummaryNumber(memory, "availableBytes");
    out.memory_bytes = {available + out.usage.memory_bytes, available};
  }
  if (const api::JsonValue* fs = node.Find("fs")) {
    out.disk_bytes = {SummaryNumber(*fs, "capacityBytes"), SummaryNumber(*fs, "availableBytes")};
    out.inodes = {SummaryNumber(*fs, "inodes"), SummaryNumber(*fs, "inodesFree")};
  }
  if (const api::JsonValue* rlimit = node.Find("rlimit")) {
    const int64_t most = SummaryNumber(*rlimit, "maxpid");
    out.pids = {most, most - SummaryNumber(*rlimit, "curproc")};
  }
  for (const api::JsonValue& item : SummaryMember(summary, "pods").items()) {
    const api::JsonValue& reference = SummaryMember(item, "podRef");
    PodStats& pod = out.pods.emplace_back();
    pod.name_space = reference.TextOf("namespace");
    pod.name = reference.TextOf("name");
    pod.uid = reference.TextOf("uid");
    pod.started_at = SummaryTime(item, "startTime");
    for (const api::JsonValue& container : SummaryMember(item, "containers").items()) {
      pod.containers.push_back(
          {container.TextOf("name"), SummaryTime(container, "startTime"), SummaryUsage(container)});
    }
  }
  return out;
}

std::string ResourceMetricsText(const NodeStats& stats) {
  UsageFamilies node("node", stats.time);
  UsageFamilies pods("pod", stats.time);
  UsageFamilies containers("container", stats.time);
  std::string starts =
      "# HELP container_start_time_seconds Start time of the container since the Unix epoch\n"
      "# TYPE container_start_time_seconds gauge\n";
  node.Add("", stats.usage);
  for (const PodStats& pod : stats.pods) {
    const std::string of_pod = absl::StrCat("namespace=", api::JsonString(pod.name_space),
                                            ",pod=", api::JsonString(pod.name), "}");
    pods.Add("{" + of_pod, pod.Total());
    for (const ContainerStats& container : pod.containers) {
      const std::string labels =
          absl::StrCat("{container=", api::JsonString(container.name), ",", of_pod);
      containers.Add(labels, container.usage);
      absl::StrAppend(&starts, "container_start_time_seconds", labels, " ",
                      absl::ToUnixSeconds(container.started_at), "\n");
    }
  }
  return absl::StrCat(containers.Text(), starts, node.Text(), pods.Text());
}

}  // namespace skiff::client
