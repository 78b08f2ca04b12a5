#include "cli/compose/conversion.h"

#include <openssl/sha.h>

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "base/image_reference.h"
#include "base/status.h"
#include "cli/compose/long_forms.h"
#include "cli/compose/networks.h"
#include "cli/compose/parts.h"

namespace skiff::cli::compose {
namespace {

constexpr char kCompleted[] = "service_completed_successfully";
constexpr char kNoSuchService[] = "there is no such service, or its profile is not enabled";
constexpr int32_t kEndlessRetries = 1'000'000;
constexpr size_t kMaxServices = 10'000;
// An object counts as this many values, which limits a project to 50,000 objects.
constexpr size_t kObjectCost = 10;
constexpr size_t kMaxObjectBytes = size_t{3} << 20;  // The API server takes no larger request.

std::optional<Build> BuildOf(const Field& service, const Context& context) {
  const Field build = service["build"];
  if (!build) return std::nullopt;
  Build out;
  out.may_pull = !service["image"].Text().empty();
  const absl::StatusOr<std::string> image = NormalizeReference(service["image"].Text(absl::StrCat(
      "localhost/", DnsLabelOf(context.project.name), "-", DnsLabelOf(service.key()))));
  if (!image.ok()) service["image"].Fail(image.status().message());
  out.image = image.value_or("");
  out.context = build["context"].Text();
  out.dockerfile_text = build["dockerfile_inline"].Text();
  if (build["dockerfile"]) {
    out.dockerfile = std::filesystem::path(out.context) / build["dockerfile"].Text();
  }
  out.target = build["target"].Text();
  out.network = build["network"].Text();
  for (const Field& argument : build["args"].Entries()) {
    if (argument) out.arguments.push_back(argument.key() + "=" + argument.Text());
  }
  for (const Field& label : build["labels"].Entries()) out.labels[label.key()] = label.Text();
  out.no_cache = build["no_cache"].Bool();
  out.pull = build["pull"].Bool();
  for (const Field& item : build["secrets"].Items()) {
    const std::string name = item.is_text() ? item.Text() : item["source"].Text();
    const Field secret = context.root["secrets"][name];
    const std::string id = item.is_text() ? name : item["target"].Text(name);
    if (secret["file"] || secret.Has(kInheritedContentKey)) {
      secret["environment"].Skip();
      out.secrets.push_back({id, secret["file"].Text(), secret[kInheritedContentKey].Text()});
    } else {
      item.Warn(
          "the build does not get this secret, because it has no file and no variable that is set");
    }
  }
  return out;
}

std::vector<Dependency> DependenciesOf(const Field& service, const Context& context) {
  std::vector<Dependency> out;
  for (const Field& entry : service["depends_on"].Entries()) {
    const std::string condition = entry["condition"].Text("service_started");
    if (condition != "service_started" && condition != "service_healthy" &&
        condition != kCompleted) {
      entry["condition"].Fail(
          absl::StrCat("expected service_started, service_healthy or ", kCompleted));
    }
    const bool required = entry["required"].Bool(true);
    const bool restart = entry["restart"].Bool();
    if (context.services.contains(entry.key())) {
      out.push_back({DnsLabelOf(entry.key()), condition, restart, required});
    } else if (required) {
      entry.Fail(kNoSuchService);
    }
  }
  for (const char* key : {"links", "volumes_from"}) {
    for (const Field& item : service[key].Items()) {
      const std::string other = item.Text().substr(0, item.Text().find(':'));
      if (!context.services.contains(other)) item.Fail(kNoSuchService);
      out.push_back({DnsLabelOf(other), "service_started"});
    }
  }
  return out;
}

// Returns how often a Job is retried, or nothing for a service that is always restarted.
std::optional<int32_t> RetriesOf(const Field& service, const Context& context) {
  const Field policy = service["deploy"]["restart_policy"];
  const Field field = policy["condition"] ? policy["condition"] : service["restart"];
  const bool awaited = context.awaited.contains(service.key());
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

Scale ScaleOf(const Field& service, const Context& context) {
  const Field mode = service["deploy"]["mode"];
  Scale out;
  out.global = mode.Text() == "global";
  out.replicas = Agreed(service["deploy"]["replicas"], service["scale"], &Field::Count).value_or(1);
  out.retries = RetriesOf(service, context);
  if (!out.global && mode.Text("replicated") != "replicated")
    mode.Fail("expected replicated or global");
  if (out.global && out.retries) mode.Note("the pods of a global service are always restarted");
  return out;
}

api::JsonValue WorkloadOf(const std::string& own_name, const Scale& scale,
                          corev1::PodTemplateSpec pod, const Context& context) {
  const std::string name = DnsLabelOf(own_name);
  const auto manifest = [&](auto* workload) {
    (*workload->mutable_metadata()->mutable_annotations())[kNameAnnotation] = own_name;
    return context.Manifest(name, name, workload);
  };
  metav1::LabelSelector selector;
  for (const auto& [key, value] : context.Labels(name)) {
    (*selector.mutable_match_labels())[key] = value;
    (*pod.mutable_metadata()->mutable_labels())[key] = value;
  }
  if (scale.global) {
    appsv1::DaemonSet set;
    *set.mutable_spec()->mutable_selector() = selector;
    *set.mutable_spec()->mutable_template_() = pod;
    return manifest(&set);
  }
  if (scale.retries) {
    batchv1::Job job;
    pod.mutable_spec()->set_restart_policy(*scale.retries == 0 ? "Never" : "OnFailure");
    job.mutable_spec()->set_backoff_limit(*scale.retries);
    job.mutable_spec()->set_parallelism(scale.replicas);
    job.mutable_spec()->set_completions(scale.replicas);
    *job.mutable_spec()->mutable_template_() = pod;
    return manifest(&job);
  }
  appsv1::Deployment deployment;
  deployment.mutable_spec()->set_replicas(scale.replicas);
  // The old pod holds the host ports and the volumes.
  deployment.mutable_spec()->mutable_strategy()->set_type("Recreate");
  *deployment.mutable_spec()->mutable_selector() = selector;
  *deployment.mutable_spec()->mutable_template_() = pod;
  return manifest(&deployment);
}

Service ConvertService(const Field& field, Context* context, Networks* networks) {
  Service out{DnsLabelOf(field.key()), BuildOf(field, *context), DependenciesOf(field, *context)};
  corev1::PodTemplateSpec pod;
  corev1::Container* container = pod.mutable_spec()->add_containers();
  container->set_name(out.name);
  container->set_image(out.build ? out.build->image : field["image"].Text());
  if (container->image().empty()) field.Fail("it needs an image or a build");
  const Scale scale = ScaleOf(field, *context);
  ConvertContainer(field, context, &pod);
  ConvertPrivileges(field, &pod);
  RejectUnenforcedLimits(field);
  ConvertMounts(field, context, &pod);
  out.objects =
      ConvertNetworking(field, !scale.global && scale.replicas > 1, *context, networks, &pod);
  out.objects.push_back(WorkloadOf(field.key(), scale, std::move(pod), *context));
  return out;
}

// Returns the enabled services in the order of the files, and indexes them in the context.
std::vector<Field> EnabledServices(Context* context) {
  std::vector<Field> out;
  const Field all = context->root["services"];
  for (const Field& service : all.Entries()) {
    for (const Field& profile : service["profiles"].Items()) profile.Text();  // Checks the types.
    if (!context->project.Enables(service.value())) {
      service.Skip();
      continue;
    }
    if (out.size() == kMaxServices) {
      all.Fail(absl::StrCat("the project exceeds the limit of ", kMaxServices, " services"));
      return {};
    }
    out.push_back(service);
    context->services.emplace(service.key(), service);
    context->service_names.insert(DnsLabelOf(service.key()));
    for (const Field& entry : service["depends_on"].Entries()) {
      if (entry["condition"].Text() == kCompleted) context->awaited.insert(entry.key());
    }
    for (const Field& link : service["links"].Items()) {
      const size_t colon = link.Text().find(':');
      if (colon != std::string::npos) context->links.emplace(link.Text().substr(0, colon), link);
    }
  }
  if (out.empty()) all.Fail("no service is defined and enabled");
  return out;
}

// Of the services whose dependencies are placed, the first in the files comes next.
absl::StatusOr<std::vector<Service>> InDependencyOrder(std::vector<Service> services) {
  std::multimap<std::string, size_t> dependents;
  std::vector<size_t> unplaced;  // For each service, how many of its dependencies are.
  std::set<size_t> ready;
  for (size_t i = 0; i < services.size(); ++i) {
    for (const Dependency& each : services[i].dependencies) dependents.emplace(each.service, i);
    unplaced.push_back(services[i].dependencies.size());
    if (unplaced.back() == 0) ready.insert(i);
  }
  std::vector<Service> out;
  while (!ready.empty()) {
    out.push_back(std::move(services[ready.extract(ready.begin()).value()]));
    for (auto [at, end] = dependents.equal_range(out.back().name); at != end; ++at) {
      if (--unplaced[at->second] == 0) ready.insert(at->second);
    }
  }
  for (size_t i = 0; i < services.size(); ++i) {
    if (unplaced[i] == 0) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("services.", services[i].name, ".depends_on: it leads to a cycle"));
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
  std::string out = absl::AsciiStrToLower(name.substr(0, kMaxSize));
  absl::c_replace_if(
      out, [](char c) { return !absl::ascii_isalnum(c); }, '-');
  if (out.empty() || !absl::ascii_isalpha(out[0])) out.insert(0, "x");
  out.resize(std::min(out.size(), kMaxSize));
  return out.substr(0, out.find_last_not_of('-') + 1);
}

std::string ShortDigest(absl::string_view text, size_t bytes) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest);
  return absl::BytesToHexString(
      {reinterpret_cast<const char*>(digest), std::min(bytes, sizeof digest)});
}

bool IsLabelName(absl::string_view name) {
  constexpr size_t kMaxSize = 63;
  const auto allowed = [](char c) { return absl::ascii_isalnum(c) || absl::StrContains("._-", c); };
  return !name.empty() && name.size() <= kMaxSize && absl::c_all_of(name, allowed) &&
         absl::ascii_isalnum(name.front()) && absl::ascii_isalnum(name.back());
}

std::map<std::string, std::string> Context::Labels(const std::string& service) const {
  std::map<std::string, std::string> out = {{kProjectLabel, DnsLabelOf(project.name)}};
  if (!service.empty()) out[kServiceLabel] = service;
  return out;
}

api::JsonValue Context::Manifest(const std::string& name, const std::string& service,
                                 google::protobuf::Message* object) const {
  const size_t size = object->ByteSizeLong();
  if (size > kMaxObjectBytes) {
    root.Fail(absl::StrCat("with its variables and files expanded, ",
                           object->GetDescriptor()->name(), " ", name, " exceeds the limit of ",
                           kMaxObjectBytes >> 20, " MiB"));
  }
  if (!root.Spend(kObjectCost, size)) return {};
  metav1::ObjectMeta* meta = api::MutableMetaOf(object);
  meta->set_name(name);
  meta->set_namespace_(options.name_space);
  for (const auto& [key, value] : Labels(service)) (*meta->mutable_labels())[key] = value;
  return ManifestOf(*object);
}

api::JsonValue ManifestOf(const google::protobuf::Message& object) {
  const api::ResourceInfo& resource = api::ResourceOfDescriptor(object.GetDescriptor());
  const std::string version =
      absl::StrCat(resource.group, resource.group.empty() ? "" : "/", resource.version);
  std::string json;
  api::EncodeJson(object, {resource.kind, version}, &json);
  api::JsonValue out = api::JsonValue::Parse(json).value();
  out.Erase("status");
  return out;
}

absl::StatusOr<Conversion> ConvertProject(const Project& project, const ConvertOptions& options) {
  Findings findings{Inputs(project.reader)};
  for (const std::string& warning : project.warnings) findings.inputs.Warn(warning);
  Context context{project, options, Field(project.document, &findings), findings.inputs};
  for (const char* key : {"name", "version"}) context.root[key].Skip();
  const std::vector<Field> fields = EnabledServices(&context);
  Networks networks(context);
  std::vector<Service> services;
  services.reserve(fields.size());
  for (const Field& field : fields) {
    SKIFF_RETURN_IF_ERROR(findings.error);
    services.push_back(ConvertService(field, &context, &networks));
  }
  // As in Compose, a definition that no service uses has no effect.
  for (const char* section : {"volumes", "networks", "secrets", "configs"}) {
    for (const Field& unused : context.root[section].Unread()) unused.Skip();
  }
  SKIFF_RETURN_IF_ERROR(findings.error);
  SKIFF_RETURN_IF_ERROR(CheckUniqueNames(services));
  context.root.WarnOfUnread();
  SKIFF_RETURN_IF_ERROR(findings.error);
  SKIFF_RETURN_IF_ERROR(findings.inputs.Count(0, 0));

  Conversion out;
  SKIFF_ASSIGN_OR_RETURN(out.services, InDependencyOrder(std::move(services)));
  for (auto& [key, object] : context.shared_objects)
    out.shared_objects.push_back(std::move(object));
  out.warnings = findings.inputs.warnings();
  return out;
}

}  // namespace skiff::cli::compose
