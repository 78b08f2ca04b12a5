#include "client/queue_report.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/validation/names.h"

namespace skiff::client {
namespace {

api::JsonValue AmountsAsJson(const api::ResourceAmounts& amounts) {
  api::JsonValue out = api::JsonValue::Object();
  for (const auto& [name, amount] : amounts) {
    out.Member(name) = api::JsonValue::String(amount.ToString());
  }
  return out;
}

}  // namespace

absl::Status CheckQueueName(const std::string& name) {
  if (api::CheckDns1123Subdomain(name).empty() && api::CheckLabelValue(name).empty()) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "the queue name \"", name, "\" is invalid: choose at most 63 lower-case letters, digits, ",
      "'-' and '.', with a letter or digit at both ends"));
}

absl::Status NoSuchQueue(const std::string& name_space, const std::string& name) {
  return absl::NotFoundError(
      absl::StrCat("queue \"", name, "\" does not exist in namespace ", name_space));
}

absl::StatusOr<api::JsonValue> ReportQueue(const api::Object& definition,
                                           const std::vector<api::ObjectPtr>& jobs,
                                           const std::string& job) {
  using api::JsonValue;
  const std::string name = QueueOfConfigMap(definition.meta());
  if (!job.empty() && std::none_of(jobs.begin(), jobs.end(),
                                   [&](const auto& one) { return one->meta().name() == job; })) {
    return absl::NotFoundError(absl::StrCat("queue \"", name, "\" has no Job \"", job, "\""));
  }
  JobQueue queue;
  std::vector<api::FieldError> ignored;
  queue.Define(ParseQueueDefinition(definition.As<corev1::ConfigMap>(), &ignored));
  for (const api::ObjectPtr& one : jobs) queue.Put(one);
  JsonValue out = JsonValue::Object();
  out.Member("kind") = JsonValue::String("QueueStatus");
  out.Member("name") = JsonValue::String(name);
  const std::optional<int64_t> most = queue.definition().max_running;
  out.Member("maxRunning") = most ? JsonValue::Number(*most) : JsonValue();
  out.Member("resources") = AmountsAsJson(queue.definition().resources);
  out.Member("running") = JsonValue::Number(queue.running());
  out.Member("waiting") = JsonValue::Number(queue.waiting());
  out.Member("oversized") = JsonValue::Number(queue.oversized());
  out.Member("used") = AmountsAsJson(queue.used());
  if (job.empty()) return out;
  out.Member("position") = JsonValue::Number(queue.Position(job));
  out.Member("reason") = JsonValue::String(queue.WhyWaiting(job));
  return out;
}

}  // namespace skiff::client
