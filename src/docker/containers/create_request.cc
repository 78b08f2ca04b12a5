#include "docker/containers/create_request.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/container_annotations.h"
#include "api/on_demand.h"
#include "api/variable_references.h"
#include "base/status.h"
#include "docker/containers/container_record.h"
#include "docker/containers/host_config.h"
#include "docker/http/errors.h"
#include "runtime/signals.h"

namespace skiff::docker {
namespace {

constexpr size_t kShortIdDigits = 12;

Json ListOrNull(const std::vector<std::string>& words) {
  return words.empty() ? Json() : ToJson(words);
}

std::string VariableName(const std::string& entry) { return entry.substr(0, entry.find('=')); }

std::vector<std::string> MergeEnv(Settings& body, const Json& image) {
  std::vector<std::string> env = body.Strings("Env");
  std::map<std::string, bool> has_value;
  for (const std::string& entry : env) {
    if (VariableName(entry).empty())
      body.Invalid("Env", absl::StrCat("\"", entry, "\" has no name"));
    has_value[VariableName(entry)] = absl::StrContains(entry, '=');
  }
  for (const std::string& entry : StringsOf(image, "Env")) {
    const auto given = has_value.find(VariableName(entry));
    if (given == has_value.end()) {
      env.push_back(entry);
    } else if (!given->second) {
      body.Invalid("Env", absl::StrCat("Skiff cannot unset the image's variable ", given->first,
                                       "; give it a value, which may be empty"));
    }
  }
  return env;
}

// An entrypoint in the request also drops the image's command, and [""] clears the entrypoint.
void MergeCommand(Settings& body, const Json& image, Json* config) {
  const bool has_entrypoint = body.Has("Entrypoint");
  std::vector<std::string> entrypoint = body.Strings("Entrypoint");
  std::vector<std::string> command = body.Strings("Cmd");
  if (entrypoint.empty() && command.empty()) command = StringsOf(image, "Cmd");
  if (!has_entrypoint) entrypoint = StringsOf(image, "Entrypoint");
  if (entrypoint.size() == 1 && entrypoint[0].empty()) entrypoint.clear();
  config->Member("Cmd") = ListOrNull(command);
  config->Member("Entrypoint") = ListOrNull(entrypoint);
}

Json MergeSet(std::vector<std::string> keys, const Json& of_image) {
  for (const auto& entry : of_image.entries()) keys.push_back(entry.first);
  if (keys.empty()) return Json();
  Json out = Json::Object();
  for (const std::string& key : keys) out.Member(key) = Json::Object();
  return out;
}

Json MergeHealthCheck(Settings check, const Json& of_image) {
  Json out = Json::Object();
  std::vector<std::string> test = check.Strings("Test");
  if (test.empty()) test = StringsOf(of_image, "Test");
  if (!test.empty()) {
    const bool runs = (test[0] == "CMD" || test[0] == "CMD-SHELL") && test.size() > 1;
    if (!runs && test[0] != "NONE") check.Invalid("Test", "expected NONE, CMD or CMD-SHELL first");
    out.Member("Test") = ToJson(test);
  }
  for (const char* name : {"Interval", "Timeout", "StartPeriod", "StartInterval", "Retries"}) {
    const int64_t given = check.Int(name);
    const int64_t least = absl::string_view(name) == "Retries" ? 1 : 1'000'000;
    if (given != 0 && given < least) check.Invalid(name, least == 1 ? "negative" : "less than 1ms");
    const int64_t value = given != 0 ? given : IntOf(of_image, name);
    if (value > 0) out.Member(name) = ToJson(value);
  }
  return out.entries().empty() ? Json() : out;
}

Json MergeConfig(Settings& body, const Json& image, const std::string& id) {
  Json config = Json::Object();
  const auto set_if_any = [&config](const char* name, Json value) {
    if (!value.is_null() && value != ToJson("")) config.Member(name) = std::move(value);
  };
  const auto text = [&](const char* name) {
    const std::string given = body.String(name);
    return ToJson(given.empty() ? image.TextOf(name) : given);
  };
  const std::string hostname = body.String("Hostname");
  config.Member("Hostname") = ToJson(hostname.empty() ? id.substr(0, kShortIdDigits) : hostname);
  config.Member("Domainname") = ToJson("");
  config.Member("User") = text("User");
  for (const char* name :
       {"AttachStdin", "AttachStdout", "AttachStderr", "Tty", "OpenStdin", "StdinOnce"}) {
    config.Member(name) = ToJson(body.Bool(name));
  }
  config.Member("Env") = ToJson(MergeEnv(body, image));
  MergeCommand(body, image, &config);
  config.Member("Image") = ToJson(body.String("Image"));
  config.Member("Volumes") = MergeSet(body.Keys("Volumes"), MemberOf(image, "Volumes"));
  config.Member("WorkingDir") = text("WorkingDir");
  config.Member("OnBuild") = ListOrNull(body.Strings("OnBuild"));
  StringMap labels = body.Map("Labels");
  for (const auto& [key, value] : MemberOf(image, "Labels").entries()) {
    labels.emplace(key, value.text());
  }
  config.Member("Labels") = ToJson(labels);
  set_if_any("ExposedPorts", MergeSet(body.Keys("ExposedPorts"), MemberOf(image, "ExposedPorts")));
  set_if_any("Healthcheck",
             MergeHealthCheck(body.Object("Healthcheck"), MemberOf(image, "Healthcheck")));
  set_if_any("StopSignal", text("StopSignal"));
  set_if_any("MacAddress", ToJson(body.String("MacAddress")));
  const std::vector<std::string> shell = body.Strings("Shell");
  set_if_any("Shell", ListOrNull(shell.empty() ? StringsOf(image, "Shell") : shell));
  if (const auto timeout = body.OptionalInt("StopTimeout"))
    set_if_any("StopTimeout", ToJson(*timeout));
  if (body.Bool("NetworkDisabled")) config.Member("NetworkDisabled") = ToJson(true);
  return config;
}

std::string PodNameOf(const ContainerRecord& record) {
  constexpr size_t kLongestStem = 40;
  std::string stem = absl::AsciiStrToLower(record.name.substr(0, kLongestStem));
  std::replace_if(
      stem.begin(), stem.end(), [](char c) { return !absl::ascii_isalnum(c); }, '-');
  return absl::StrCat(stem, "-", record.id.substr(0, kShortIdDigits));
}

void FillMainContainer(const ContainerRecord& record, corev1::Container* container) {
  container->set_name(kMainContainer);
  // By ID, so that the image stays the same when its tag moves. Other nodes copy it from a server.
  container->set_image(record.image_id);
  container->set_image_pull_policy("Never");
  for (const std::string& word : CommandOf(record)) {
    container->add_command(api::EscapeVariableReferences(word));
  }
  StringMap env;
  for (const std::string& entry : StringsOf(record.config, "Env")) {
    const size_t equals = entry.find('=');
    if (equals != std::string::npos) env[entry.substr(0, equals)] = entry.substr(equals + 1);
  }
  for (const auto& [name, value] : env) {
    corev1::EnvVar* variable = container->add_env();
    variable->set_name(name);
    variable->set_value(api::EscapeVariableReferences(value));
  }
  if (const std::string& dir = record.config.TextOf("WorkingDir"); !dir.empty()) {
    container->set_working_dir(dir);
  }
  container->set_tty(record.tty);
  container->set_stdin(record.open_stdin);
  container->set_stdin_once(record.open_stdin && record.stdin_once);
}

}  // namespace

absl::Status ReadCreateRequest(const Json& request, const Json& image_config,
                               ContainerRecord* record) {
  Settings body(request);
  const std::string dir = body.String("WorkingDir");
  if (!dir.empty() && dir[0] != '/') body.Invalid("WorkingDir", "it needs to be an absolute path");
  const std::string signal = body.String("StopSignal");
  if (!signal.empty() && !runtime::ParseSignal(signal)) body.Invalid("StopSignal", signal);
  record->config = MergeConfig(body, image_config, record->id);
  body.Refuse("Domainname", "put the domain into Hostname");
  body.AllowOnly("Runtime", kDefaultRuntime);
  body.Bool("ArgsEscaped");  // It has a meaning only on Windows.
  // Some clients repeat the query's parameters in the body.
  for (const char* name : {"name", "platform"}) body.String(name);
  const Json& networking = body.Raw("NetworkingConfig");
  record->networking_config = networking.is_null() ? Json::Object() : networking;
  SKIFF_ASSIGN_OR_RETURN(record->host_config, CanonicalHostConfig(body.Raw("HostConfig")));
  SKIFF_RETURN_IF_ERROR(body.Finish());
  SummarizeSettings(record);
  if (CommandOf(*record).empty()) return absl::InvalidArgumentError("no command specified");
  return absl::OkStatus();
}

absl::StatusOr<corev1::Pod> MakeContainerPod(const ContainerRecord& record,
                                             std::vector<std::string>* warnings) {
  corev1::Pod pod;
  metav1::ObjectMeta* meta = pod.mutable_metadata();
  meta->set_name(PodNameOf(record));
  (*meta->mutable_labels())[kContainerLabel] = record.id.substr(0, 32);
  auto& annotations = *meta->mutable_annotations();
  annotations[kRecordAnnotation] = EncodeRecord(record);
  annotations[api::kRunsAnnotation] = "0";
  if (const std::string& user = record.config.TextOf("User"); !user.empty()) {
    annotations[api::kUserAnnotation] = user;
  }
  if (const std::string& signal = record.config.TextOf("StopSignal"); !signal.empty()) {
    annotations[api::kStopSignalAnnotation] = signal;
  }
  corev1::PodSpec* spec = pod.mutable_spec();
  spec->set_runtime_class_name("linux");
  spec->set_restart_policy("Always");  // The pod then never ends by itself.
  spec->set_termination_grace_period_seconds(
      absl::ToInt64Seconds(std::clamp(StopTimeoutOf(record), absl::Seconds(1), absl::Hours(24))));
  spec->set_automount_service_account_token(false);
  spec->set_enable_service_links(false);
  // Its files are on its node, so it waits for a node that is down.
  for (const char* taint : {"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"}) {
    corev1::Toleration* toleration = spec->add_tolerations();
    toleration->set_key(taint);
    toleration->set_operator_("Exists");
    toleration->set_effect("NoExecute");
  }
  FillMainContainer(record, spec->add_containers());
  SKIFF_RETURN_IF_ERROR(ApplyHostConfig(record.host_config, &pod, warnings));
  return pod;
}

absl::Status FinishContainerPod(const ContainerRecord& record, corev1::Pod* pod) {
  const std::string& hostname = record.config.TextOf("Hostname");
  if (!pod->spec().host_network()) {
    if (record.host_config.TextOf("UTSMode") == "host") {
      return Unsupported("HostConfig.UTSMode", "it needs the network mode host");
    }
    const bool is_valid = std::all_of(hostname.begin(), hostname.end(), [](char c) {
      return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '.';
    });
    if (!is_valid) return Unsupported("Hostname", "use lower case, digits, dashes and dots");
    pod->mutable_spec()->set_hostname_override(hostname);
  } else if (hostname != record.id.substr(0, kShortIdDigits)) {
    return Unsupported("Hostname", "a container on the host's network has the host's name");
  }
  return absl::OkStatus();
}

}  // namespace skiff::docker
