#include "sdk/jobs/job_manifest.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "api/manifest.h"
#include "api/variable_references.h"
#include "node/config/pod_rules.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

using api::JsonValue;

constexpr int kRunGraceSeconds = 5;

// Returns the member `name` of an object, made an empty object if it is missing.
JsonValue& ObjectMember(JsonValue& parent, absl::string_view name) {
  JsonValue& member = parent.Member(name);
  if (member.is_null()) member = JsonValue::Object();
  return member;
}

JsonValue LiteralWord(const std::string& text) {
  return JsonValue::String(api::EscapeVariableReferences(text));
}

JsonValue ContainerOfRun(const RunOptions& options, bool simulated) {
  JsonValue container = JsonValue::Object();
  container.Member("name") = JsonValue::String("main");
  if (!options.image.empty() || simulated) {
    container.Member("image") =
        JsonValue::String(options.image.empty() ? "simulated" : options.image);
  }
  JsonValue& command = container.Member("command") = JsonValue::Array();
  for (const std::string& word : options.command) command.items().push_back(LiteralWord(word));
  JsonValue& env = container.Member("env") = JsonValue::Array();
  for (const auto& [name, value] : options.env) {
    JsonValue& variable = env.items().emplace_back(JsonValue::Object());
    variable.Member("name") = JsonValue::String(name);
    variable.Member("value") = LiteralWord(value);
  }
  for (const char* kind : {"requests", "limits"}) {
    JsonValue& amounts = ObjectMember(ObjectMember(container, "resources"), kind);
    if (!options.cpu.empty()) amounts.Member("cpu") = JsonValue::String(options.cpu);
    if (!options.memory.empty()) amounts.Member("memory") = JsonValue::String(options.memory);
  }
  return container;
}

std::vector<const JsonValue*> ContainersIn(const JsonValue& pod, const char* field) {
  std::vector<const JsonValue*> out;
  if (const JsonValue* list = pod.Find(field)) {
    for (const JsonValue& container : list->items()) out.push_back(&container);
  }
  return out;
}

void EndAtOnceByDefault(JsonValue* annotations) {
  annotations->Member(kRunSecondsAnnotation) = JsonValue::String("0");
  annotations->Member(node::kDefaultedAnnotation) = JsonValue::String("run-seconds");
}

void EndSimulatedContainers(JsonValue* pod_template) {
  JsonValue& metadata = ObjectMember(*pod_template, "metadata");
  if (!metadata.is_object()) return;
  JsonValue& annotations = ObjectMember(metadata, "annotations");
  if (!annotations.is_object()) return;
  for (const auto& [key, value] : annotations.entries()) {
    if (absl::StartsWith(key, kRunSecondsAnnotation)) return;
  }
  EndAtOnceByDefault(&annotations);
  for (const JsonValue* init : ContainersIn(*pod_template->Find("spec"), "initContainers")) {
    if (init->TextOf("restartPolicy") != "Always") continue;
    // A sidecar runs until it is stopped.
    annotations.Member(absl::StrCat(kRunSecondsAnnotation, ".", init->TextOf("name"))) =
        JsonValue::String("");
  }
}

}  // namespace

absl::StatusOr<std::string> ManifestOfRun(const RunOptions& options, bool simulated) {
  if (options.image.empty() && options.command.empty()) {
    return absl::InvalidArgumentError("cannot run a Job: give an image, a command or both");
  }
  if (options.timeout <= absl::ZeroDuration()) {
    return absl::InvalidArgumentError(absl::StrCat("cannot run a Job: timeout is ",
                                                   absl::FormatDuration(options.timeout),
                                                   "; it must be above 0"));
  }
  JsonValue job = JsonValue::Object();
  job.Member("apiVersion") = JsonValue::String("batch/v1");
  job.Member("kind") = JsonValue::String("Job");
  ObjectMember(job, "metadata").Member(options.name.empty() ? "generateName" : "name") =
      JsonValue::String(options.name.empty() ? "run-" : options.name);
  JsonValue& spec = ObjectMember(job, "spec");
  spec.Member("backoffLimit") = JsonValue::Number(0);
  if (options.timeout < absl::Seconds(INT32_MAX)) {
    spec.Member("activeDeadlineSeconds") =
        JsonValue::Number(absl::ToInt64Seconds(absl::Ceil(options.timeout, absl::Seconds(1))));
  }
  JsonValue& pod_template = ObjectMember(spec, "template");
  JsonValue& annotations = ObjectMember(ObjectMember(pod_template, "metadata"), "annotations");
  if (simulated && !options.annotations.contains(kRunSecondsAnnotation)) {
    EndAtOnceByDefault(&annotations);
  }
  for (const auto& [key, value] : options.annotations) {
    annotations.Member(key) = JsonValue::String(value);
  }
  JsonValue& pod = ObjectMember(pod_template, "spec");
  pod.Member("restartPolicy") = JsonValue::String("Never");
  pod.Member("terminationGracePeriodSeconds") = JsonValue::Number(kRunGraceSeconds);
  if (options.image.empty() && !simulated) {
    pod.Member("runtimeClassName") = JsonValue::String("process");
  }
  (pod.Member("containers") = JsonValue::Array()).items() = {ContainerOfRun(options, simulated)};
  return job.ToString();
}

std::string WithJobDefaults(const std::string& manifest, RuntimeKind runtime, ClockKind clock) {
  const auto documents = api::ManifestObjects(manifest);
  if (!documents.ok() || documents->size() != 1) return manifest;
  auto job = JsonValue::Parse(documents->front());
  JsonValue* spec = job.ok() && job->TextOf("kind") == "Job" ? job->Find("spec") : nullptr;
  JsonValue* pod_template = spec == nullptr ? nullptr : spec->Find("template");
  JsonValue* pod = pod_template == nullptr ? nullptr : pod_template->Find("spec");
  if (pod == nullptr || !pod->is_object()) return manifest;
  const std::string runtime_class = pod->TextOf("runtimeClassName");
  if (runtime == RuntimeKind::kProcess && runtime_class.empty()) {
    for (const char* field : {"containers", "initContainers"}) {
      bool without_image = false;
      for (const JsonValue* each : ContainersIn(*pod, field)) {
        without_image = without_image || each->TextOf("image").empty();
      }
      if (without_image) pod->Member("runtimeClassName") = JsonValue::String("process");
    }
  }
  const bool simulated =
      runtime_class.empty() ? runtime == RuntimeKind::kFake : runtime_class == "fake";
  if (simulated && clock == ClockKind::kVirtual && spec->Find("activeDeadlineSeconds") == nullptr &&
      pod->Find("activeDeadlineSeconds") == nullptr) {
    EndSimulatedContainers(pod_template);
  }
  return job->ToString();
}

}  // namespace skiff::sdk
