// skiff::Queue of include/skiff/queue.h.
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "client/queue_report.h"
#include "sdk/waits/cluster_access.h"
#include "skiff/queue.h"

namespace skiff {
namespace {

std::optional<int64_t> QueueCountOf(const api::JsonValue& report, absl::string_view name) {
  int64_t count = 0;
  if (!absl::SimpleAtoi(report.TextOf(name), &count)) return std::nullopt;
  return count;
}

std::map<std::string, std::string> QueueAmountsOf(const api::JsonValue& amounts) {
  std::map<std::string, std::string> out;
  for (const auto& [name, amount] : amounts.entries()) out[name] = amount.text();
  return out;
}

}  // namespace

absl::Status Queue::Define(const QueueLimits& limits) const {
  SKIFF_RETURN_IF_ERROR(client::CheckQueueName(name_));
  SKIFF_ASSIGN_OR_RETURN(sdk::ClusterAccess* const access, sdk::ClusterAccess::Of(cluster_));
  SKIFF_RETURN_IF_ERROR(access->CheckHasQueues(name_space_.empty() ? "default" : name_space_));
  const std::string resources = absl::StrJoin(limits.resources, ",", absl::PairFormatter("="));
  const std::string manifest = absl::StrCat(
      R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":")", client::kQueueNamePrefix,
      name_, R"("},"data":{")", client::kQueueMaxRunningField, R"(":")",
      limits.max_running ? absl::StrCat(*limits.max_running) : "", R"(",")",
      client::kQueueResourcesField, R"(":)", api::JsonString(resources), "}}");
  return cluster_->Apply(manifest, name_space_).status();
}

absl::StatusOr<std::string> Queue::StatusJson(const std::string& job) const {
  SKIFF_RETURN_IF_ERROR(client::CheckQueueName(name_));
  SKIFF_ASSIGN_OR_RETURN(sdk::ClusterAccess* const access, sdk::ClusterAccess::Of(cluster_));
  SKIFF_ASSIGN_OR_RETURN(
      const api::JsonValue report,
      access->QueueReport(name_space_.empty() ? "default" : name_space_, name_, job));
  return report.ToString();
}

absl::StatusOr<QueueStatus> Queue::Status() const {
  SKIFF_ASSIGN_OR_RETURN(const std::string json, StatusJson());
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue report, api::JsonValue::Parse(json));
  QueueStatus out;
  out.limits = {QueueCountOf(report, "maxRunning"), QueueAmountsOf(report.Member("resources"))};
  out.running = QueueCountOf(report, "running").value_or(0);
  out.waiting = QueueCountOf(report, "waiting").value_or(0);
  out.oversized = QueueCountOf(report, "oversized").value_or(0);
  out.used = QueueAmountsOf(report.Member("used"));
  return out;
}

absl::StatusOr<int64_t> Queue::Position(const std::string& job) const {
  if (job.empty()) return absl::InvalidArgumentError("a position needs the name of a Job");
  SKIFF_ASSIGN_OR_RETURN(const std::string json, StatusJson(job));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue report, api::JsonValue::Parse(json));
  return QueueCountOf(report, "position").value_or(0);
}

absl::Status Queue::Delete() const {
  SKIFF_RETURN_IF_ERROR(client::CheckQueueName(name_));
  return cluster_->Delete({"configmaps", name_space_, client::kQueueNamePrefix + name_});
}

}  // namespace skiff
