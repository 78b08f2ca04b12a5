#include "cli/compose/conversion.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "base/image_reference.h"
#include "base/status.h"
#include "cli/compose/parts.h"

namespace skiff::cli::compose {
namespace {

constexpr char kCompleted[] = "service_completed_successfully";
constexpr int32_t kEndlessRetries = 1'000'000;

std::optional<Build> BuildOf(const Field& service, const Context& context) {
  const Field build = service["build"];
  if (!build) return std::nullopt;
  Build out;
  out.may_pull = static_cast<bool>(service["image"]);
  const absl::StatusOr<std::string> image = NormalizeReference(service["image"].Text(absl::StrCat(
      "localhost/", DnsLabelOf(context.project.name), "-", DnsLabelOf(service.key()))));
  if (!image.ok()) service["image"].Fail(image.status().message());
  out.image = image.value_or("");
  out.context = build["context"].Text(".");
  if (!absl::StrContains(out.context, "://")) out.context = context.HostPath(out.context);
  if (build["dockerfile"]) {
    out.dockerfile = std::filesystem::path(out.context) / build["dockerfile"].Text();
  }
  out.target = build["target"].Text();
  for (const Field& argument : build["args"].Entries()) {
    const auto inherited = context.project.variables.find(argument.key());
    if (!argument && inherited == context.project.variables.end()) continue;
    out.arguments.push_back(argument.key() + "=" +
                            (argument ? argument.Text() : inherited->second));
  }
  return out;
}

std::vector<Dependency> DependenciesOf(const Field& service, const std::vector<Field>& services) {
  std::vector<Dependency> out;
  for (const Field& entry : service["depends_on"].Entries()) {
    const std::string condition = entry["condition"].Text("service_started");
    if (condition != "service_started" && condition != "service_healthy" &&
        condition != kCompleted) {
      entry["condition"].Fail(
          absl::StrCat("expected service_started, service_healthy or ", kCompleted));
    }
    const bool required = entry["required"].Bool(true);
    if (absl::c_any_of(services, [&](const Field& other) { return other.key() == entry.key(); })) {
      out.push_back({DnsLabelOf(entry.key()), condition});
    } else if (required) {
      entry.Fail("there is no such service, or its profile is not enabled");
    }
  }
  return out;
}

// Returns how often a Job is retried, or nothing for a service that is always restarted.
std::optional<int32_t> RetriesOf(const Field& service, const std::vector<Field>& services) {
  const Field policy = service["deploy"]["restart_policy"];
  const Field field = policy["condition"] ? policy["condition"] : service["restart"];
  const bool awaited = absl::c_any_of(services, [&service](const Field& other) {
    return other["depends_on"][service.key()]["condition"].Text() == kCompleted;
  });
  const std::string text = field.Text(awaited ? "no" : "always");
  if (text == "always" || text == "unless-stopped" || text == "any") return std::nullopt;
  if (text == "no" || text == "none" || text == "false") return 0;
  if (text == "on-failure") return policy["max_attempts"].Count().value_or(kEndlessRetries);
  int32_t retries = 0;
  if (!absl::StartsWith(text, "on-failure:") ||
      !absl::SimpleAtoi(absl::StripPrefix(text, "on-failure:"), &retries) || retries < 0) {
    field.Fail("expected no, always, unless-stopped or on-failure[:RETRIES]");
  }
  return retries;
}

struct Scale {
  bool global = false;
  int32_t replicas = 1;
  std::optional<int32_t> retries;
};

Scale ScaleOf(const Field& service, const std::vector<Field>& services) {
  const Field mode = service["deploy"]["mode"];
  Scale out;
  out.global = mode.Text() == "global";
  out.replicas =
      service["deploy"]["replicas"].Count().value_or(service["scale"].Count().value_or(1));
  out.retries = RetriesOf(service, services);
  if (!out.global && mode.Text("replicated") != "replicated")
    mode.Fail("expected replicated or global");
  if (out.global && out.retries) mode.Note("the pods of a global service are always restarted");
  return out;
}

api::JsonValue WorkloadOf(const std::string& name, const Scale& scale, corev1::PodTemplateSpec pod,
                          const Context& context) {
  metav1::LabelSelector selector;
  for (const auto& [key, value] : context.Labels(name)) {
    (*selector.mutable_match_labels())[key] = value;
    (*pod.mutable_metadata()->mutable_labels())[key] = value;
  }
  if (scale.global) {
    appsv1::DaemonSet set;
    *set.mutable_spec()->mutable_selector() = selector;
    *set.mutable_spec()->mutable_template_() = pod;
    return context.Manifest(name, name, &set);
  }
  if (scale.retries) {
    batchv1::Job job;
    pod.mutable_spec()->set_restart_policy(*scale.retries == 0 ? "Never" : "OnFailure");
    job.mutable_spec()->set_backoff_limit(*scale.retries);
    job.mutable_spec()->set_parallelism(scale.replicas);
    job.mutable_spec()->set_completions(scale.replicas);
    *job.mutable_spec()->mutable_template_() = pod;
    return context.Manifest(name, name, &job);
  }
  appsv1::Deployment deployment;
  deployment.mutable_spec()->set_replicas(scale.replicas);
  // The old pod holds the host ports and the volumes.
  deployment.mutable_spec()->mutable_strategy()->set_type("Recreate");
  *deployment.mutable_spec()->mutable_selector() = selector;
  *deployment.mutable_spec()->mutable_template_() = pod;
  return context.Manifest(name, name, &deployment);
}

Service ConvertService(const Field& field, const std::vector<Field>& services, Context* context) {
  Service out{DnsLabelOf(field.key()), BuildOf(field, *context), DependenciesOf(field, services)};
  if (field.Has("extends")) field["extends"].Fail("it is not supported; use a YAML anchor");
  corev1::PodTemplateSpec pod;
  corev1::Container* container = pod.mutable_spec()->add_containers();
  container->set_name(out.name);
  container->set_image(out.build ? out.build->image : field["image"].Text());
  if (container->image().empty()) field.Fail("it needs an image or a build");
  const Scale scale = ScaleOf(field, services);
  ConvertContainer(field, context, &pod);
  ConvertMounts(field, context, &pod);
  out.objects =
      ConvertNetworking(field, services, !scale.global && scale.replicas > 1, *context, &pod);
  out.objects.push_back(WorkloadOf(out.name, scale, std::move(pod), *context));
  return out;
}

std::vector<Field> EnabledServices(const Context& context) {
  std::vector<Field> out;
  const std::vector<std::string>& enabled = context.project.profiles;
  for (const Field& service : context.root["services"].Entries()) {
    const std::vector<Field> profiles = service["profiles"].Items();
    const bool active = profiles.empty() || absl::c_any_of(profiles, [&](const Field& profile) {
                          return absl::c_linear_search(enabled, profile.Text()) ||
                                 absl::c_linear_search(enabled, "*");
                        });
    if (active) out.push_back(service);
    if (!active) service.Skip();
  }
  if (out.empty()) context.root["services"].Fail("no service is defined and enabled");
  return out;
}

absl::StatusOr<std::vector<Service>> InDependencyOrder(std::vector<Service> waiting) {
  std::vector<Service> out;
  std::set<std::string> placed;
  while (!waiting.empty()) {
    const auto next = absl::c_find_if(waiting, [&placed](const Service& service) {
      return absl::c_all_of(service.dependencies,
                            [&](const Dependency& each) { return placed.contains(each.service); });
    });
    if (next == waiting.end()) {
      return absl::InvalidArgumentError(
          absl::StrCat("services.", waiting[0].name, ".depends_on: it leads to a cycle"));
    }
    placed.insert(next->name);
    out.push_back(std::move(*next));
    waiting.erase(next);
  }
  return out;
}

absl::Status CheckUniqueNames(const std::vector<Service>& services) {
  std::map<std::string, std::string> owners;
  for (const Service& service : services) {
    for (const api::JsonValue& object : service.objects) {
      const std::string name = object.Find("metadata")->TextOf("name");
      const auto [owner, is_new] = owners.emplace(object.TextOf("kind") + name, service.name);
      if (is_new) continue;
      return absl::InvalidArgumentError(absl::StrCat("the services ", owner->second, " and ",
                                                     service.name, " both need the name ", name));
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::string DnsLabelOf(absl::string_view name) {
  constexpr size_t kMaxSize = 53;  // A label has at most 63 bytes, including a suffix.
  std::string out = absl::AsciiStrToLower(name);
  absl::c_replace_if(
      out, [](char c) { return !absl::ascii_isalnum(c); }, '-');
  if (out.empty() || !absl::ascii_isalpha(out[0])) out.insert(0, "x");
  out.resize(std::min(out.size(), kMaxSize));
  return out.substr(0, out.find_last_not_of('-') + 1);
}

std::string Context::HostPath(const std::string& path) const {
  const auto home = project.variables.find("HOME");
  const bool in_home = path == "~" || absl::StartsWith(path, "~/");
  const std::filesystem::path whole = in_home && home != project.variables.end()
                                          ? std::filesystem::path(home->second + path.substr(1))
                                          : project.directory / path;
  const std::string out = whole.lexically_normal();
  return out == "/" ? out : std::string(absl::StripSuffix(out, "/"));
}

std::map<std::string, std::string> Context::Labels(const std::string& service) const {
  std::map<std::string, std::string> out = {{kProjectLabel, DnsLabelOf(project.name)}};
  if (!service.empty()) out[kServiceLabel] = service;
  return out;
}

api::JsonValue Context::Manifest(const std::string& name, const std::string& service,
                                 google::protobuf::Message* object) const {
  metav1::ObjectMeta* meta = api::MutableMetaOf(object);
  meta->set_name(name);
  meta->set_namespace_(name_space);
  for (const auto& [key, value] : Labels(service)) (*meta->mutable_labels())[key] = value;
  const api::ResourceInfo& resource = api::ResourceOfDescriptor(object->GetDescriptor());
  const std::string version =
      absl::StrCat(resource.group, resource.group.empty() ? "" : "/", resource.version);
  std::string json;
  api::EncodeJson(*object, {resource.kind, version}, &json);
  api::JsonValue out = api::JsonValue::Parse(json).value();
  out.Erase("status");
  return out;
}

absl::StatusOr<Conversion> ConvertProject(const Project& project, const std::string& name_space) {
  Findings findings;
  Context context{project, name_space, Field(project.document, &findings)};
  for (const char* key : {"name", "version"}) context.root[key].Skip();
  if (context.root.Has("include")) context.root["include"].Fail("it is not supported; repeat -f");
  const std::vector<Field> fields = EnabledServices(context);
  std::vector<Service> services;
  services.reserve(fields.size());
  for (const Field& field : fields) services.push_back(ConvertService(field, fields, &context));
  // As in Compose, a definition that no service uses has no effect.
  for (const char* section : {"volumes", "networks", "secrets", "configs"}) {
    for (const Field& unused : context.root[section].Unread()) unused.Skip();
  }
  SKIFF_RETURN_IF_ERROR(findings.error);
  SKIFF_RETURN_IF_ERROR(CheckUniqueNames(services));
  context.root.WarnOfUnread();

  Conversion out;
  SKIFF_ASSIGN_OR_RETURN(out.services, InDependencyOrder(std::move(services)));
  for (auto& [key, object] : context.shared_objects)
    out.shared_objects.push_back(std::move(object));
  for (const std::string& name : context.project.unset_variables) {
    out.warnings.push_back(absl::StrCat("the variable ", name, " is not set, and counts as empty"));
  }
  out.warnings.insert(out.warnings.end(), findings.warnings.begin(), findings.warnings.end());
  return out;
}

}  // namespace skiff::cli::compose
