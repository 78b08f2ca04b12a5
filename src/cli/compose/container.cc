// The container of a Compose service, and the settings of its pod.
#include <algorithm>
#include <csignal>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/container_annotations.h"
#include "api/quantity.h"
#include "cli/compose/parts.h"

namespace skiff::cli::compose {
namespace {

constexpr int kDefaultHealthSeconds = 30;
constexpr int kDefaultStopSeconds = 10;

// The kubelet expands $(NAME) and $$ in commands and variables.
std::string Literal(const std::string& text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    out.push_back(text[i]);
    if (text[i] == '$' && (text[i + 1] == '$' || text[i + 1] == '(')) out.push_back('$');
  }
  return out;
}

void ConvertCommand(const Field& service, corev1::Container* container) {
  for (const std::string& word : service["entrypoint"].Words())
    container->add_command(Literal(word));
  for (const std::string& word : service["command"].Words()) container->add_args(Literal(word));
  // An empty entrypoint, which may be written [""], replaces the image's.
  if (container->command_size() == 1 && container->command(0).empty()) container->clear_command();
  if (!service["entrypoint"] || !container->command().empty()) return;
  if (container->args().empty()) {
    service["entrypoint"].Note("without a `command`, the image's ENTRYPOINT still runs");
  }
  container->mutable_command()->Swap(container->mutable_args());
}

void ConvertEnvironment(const Field& service, Context* context, corev1::Container* container) {
  const std::vector<Field> entries = service["environment"].Entries();
  Variables own;
  for (const Field& entry : entries) {
    if (entry.key().empty() || absl::ascii_isspace(entry.key().back())) {
      entry.Fail("the variable's name is empty, or ends with a space");
    }
    if (entry) own[entry.key()] = entry.Text();
  }
  const Scope scope = {&context->project.variables, &own};
  Variables variables;
  for (const Field& file : service["env_file"].Items()) {
    const std::string path = file["path"].Text();
    const std::string format = file["format"].Text();
    const bool required = file["required"].Bool(true);
    if (!format.empty() && format != "raw") file["format"].Fail("expected raw");
    if (!file.Spend(0, 0)) return;
    const absl::Status read = format == "raw"
                                  ? ReadRawEnvFile(path, scope, &context->inputs, &variables)
                                  : ReadEnvFile(path, scope, &context->inputs, &variables);
    if (!read.ok() && (required || !absl::IsNotFound(read))) file.Fail(read.message());
  }
  for (const Field& entry : entries) {
    variables.erase(entry.key());
    if (entry) variables[entry.key()] = entry.Text();
  }
  for (const auto& [name, value] : variables) {
    corev1::EnvVar* variable = container->add_env();
    variable->set_name(name);
    variable->set_value(Literal(value));
  }
}

// A readiness probe, because Compose does not restart an unhealthy container.
void ConvertHealthCheck(const Field& check, corev1::PodTemplateSpec* pod) {
  const Field test = check["test"];
  std::vector<std::string> words =
      test.is_text() ? std::vector<std::string>{"CMD-SHELL", test.Text()} : test.Words();
  if (check["disable"].Bool() || (!words.empty() && words[0] == "NONE")) return check.Skip();
  // A pod is not ready until its first success anyway, so early failures do not count.
  static_cast<void>(check["start_period"].Seconds());
  // To Docker, 0 means the default.
  const auto given = [](std::optional<int32_t> value) { return value == 0 ? std::nullopt : value; };
  const std::optional<int32_t> period = given(check["interval"].Seconds());
  const std::optional<int32_t> timeout = given(check["timeout"].Seconds());
  const std::optional<int32_t> retries = given(check["retries"].Count());
  if (words.empty()) {
    api::JsonValue settings = api::JsonValue::Object();
    if (period) settings.Member("periodSeconds") = api::JsonValue::Number(*period);
    if (timeout) settings.Member("timeoutSeconds") = api::JsonValue::Number(*timeout);
    if (retries) settings.Member("failureThreshold") = api::JsonValue::Number(*retries);
    return SetAnnotation(api::kImageHealthCheckAnnotation, settings.ToString(), pod);
  }
  if (words.size() < 2 || (words[0] != "CMD" && words[0] != "CMD-SHELL")) {
    return test.Fail("expected a command line, or a list that begins with CMD, CMD-SHELL or NONE");
  }
  corev1::Probe* probe = pod->mutable_spec()->mutable_containers(0)->mutable_readiness_probe();
  corev1::ExecAction* exec = probe->mutable_handler()->mutable_exec();
  if (words[0] == "CMD-SHELL") {
    exec->add_command("/bin/sh");
    exec->add_command("-c");
  }
  for (size_t i = 1; i < words.size(); ++i) exec->add_command(Literal(words[i]));
  probe->set_period_seconds(period.value_or(kDefaultHealthSeconds));
  probe->set_timeout_seconds(timeout.value_or(kDefaultHealthSeconds));
  probe->set_failure_threshold(retries.value_or(3));
}

// Kubernetes has one hook of each kind, which runs as the container does.
void ConvertHook(const Field& hooks, bool starts, corev1::Container* container) {
  const std::vector<Field> items = hooks.Items();
  if (items.empty()) return;
  if (items.size() > 1) return hooks.Fail("only one hook is supported; join them with sh -c");
  if (items[0].Has("user")) items[0]["user"].Fail("a hook runs as the service's user");
  corev1::Lifecycle* lifecycle = container->mutable_lifecycle();
  corev1::ExecAction* exec =
      (starts ? lifecycle->mutable_post_start() : lifecycle->mutable_pre_stop())->mutable_exec();
  for (const std::string& word : items[0]["command"].Words()) exec->add_command(word);
  if (exec->command().empty()) items[0].Fail("it needs a command");
}

bool IsSignal(const std::string& text) {
  const std::string name(absl::StripPrefix(absl::AsciiStrToUpper(text), "SIG"));
  if (int number = 0; absl::SimpleAtoi(text, &number)) return number > 0 && number <= SIGRTMAX;
  for (int number = 1; number <= SIGSYS; ++number) {
    if (name == sigabbrev_np(number)) return true;
  }
  for (int offset = 1; offset <= SIGRTMAX - SIGRTMIN; ++offset) {
    if (name == absl::StrCat("RTMIN+", offset) || name == absl::StrCat("RTMAX-", offset))
      return true;
  }
  return name == "RTMIN" || name == "RTMAX";
}

void ConvertStopping(const Field& service, corev1::PodTemplateSpec* pod) {
  pod->mutable_spec()->set_termination_grace_period_seconds(
      service["stop_grace_period"].Seconds().value_or(kDefaultStopSeconds));
  const Field signal = service["stop_signal"];
  if (signal.Text().empty()) return;
  if (!IsSignal(signal.Text())) signal.Fail("expected a signal such as SIGINT");
  SetAnnotation(api::kStopSignalAnnotation, signal.Text(), pod);
}

// cpu_quota is in microseconds of each cpu_period.
int64_t QuotaMillis(const Field& service) {
  constexpr int32_t kDefaultPeriod = 100'000;
  const int64_t period = service["cpu_period"].Count().value_or(0);
  const int64_t quota =
      service["cpu_quota"].Text() == "-1" ? 0 : service["cpu_quota"].Count().value_or(0);
  return quota == 0 ? 0
                    : std::max<int64_t>(quota * 1000 / (period > 0 ? period : kDefaultPeriod), 1);
}

void ConvertPidsLimit(const Field& service, corev1::PodTemplateSpec* pod) {
  const Field deployed = service["deploy"]["resources"]["limits"]["pids"];
  const Field own = service["pids_limit"];
  const Field& limit = deployed ? deployed : own;
  if (limit.Text() == "-1" || limit.Text() == "0") return limit.Warn("the node's limit applies");
  if (const auto count = Agreed(deployed, own, &Field::Count))
    SetAnnotation(api::kPidsLimitAnnotation, absl::StrCat(*count), pod);
}

void ConvertResources(const Field& service, corev1::Container* container) {
  const Field limits = service["deploy"]["resources"]["limits"];
  const Field reserved = service["deploy"]["resources"]["reservations"];
  const auto set = [container](const char* name, const api::Quantity& limit,
                               const api::Quantity& request) {
    if (limit.IsZero() && request.IsZero()) return;
    corev1::ResourceRequirements* resources = container->mutable_resources();
    if (!limit.IsZero()) (*resources->mutable_limits())[name] = limit.ToProto();
    (*resources->mutable_requests())[name] = request.ToProto();  // It would default to the limit.
  };
  const auto cores = [](std::optional<int64_t> millis) {
    return api::Quantity::FromMilli(millis.value_or(0));
  };
  const auto bytes = [](std::optional<int64_t> count) {
    return api::Quantity::FromInt(count.value_or(0), api::Quantity::Format::kBinarySi);
  };
  const std::optional<int64_t> cpus = Agreed(limits["cpus"], service["cpus"], &Field::Millis);
  // Both limits hold, and 0 is none.
  const int64_t quota = QuotaMillis(service);
  const int64_t millis = cpus > 0 && (quota == 0 || cpus < quota) ? *cpus : quota;
  set("cpu", cores(millis), cores(reserved["cpus"].Millis()));
  set("memory", bytes(Agreed(limits["memory"], service["mem_limit"], &Field::Bytes)),
      bytes(Agreed(reserved["memory"], service["mem_reservation"], &Field::Bytes)));
  set("ephemeral-storage", bytes(service["storage_opt"]["size"].Bytes()), bytes(0));
}

void ConvertLabels(const Field& service, Context* context, corev1::PodTemplateSpec* pod) {
  const auto add = [pod](const Field& field, const std::string& key, const std::string& value) {
    const size_t slash = key.find('/');
    const std::string prefix = slash == std::string::npos ? "a" : key.substr(0, slash);
    const bool valid_prefix = IsLabelName(prefix) && !absl::StrContains(prefix, '_') &&
                              prefix == absl::AsciiStrToLower(prefix);
    if (valid_prefix && IsLabelName(absl::string_view(key).substr(slash + 1))) {
      return SetAnnotation(key.c_str(), value, pod);
    }
    field.Warn(absl::StrCat("\"", key, "\" is not a valid name for an annotation, and is ignored"));
  };
  for (const Field& file : service["label_file"].Items()) {
    Variables labels;
    if (!file.Spend(0, 0)) return;
    const absl::Status read = ReadEnvFile(file.Text(), {}, &context->inputs, &labels);
    if (!read.ok()) file.Fail(read.message());
    for (const auto& [key, value] : labels) add(file, key, value);
  }
  for (const char* key : {"labels", "annotations"}) {
    for (const Field& label : service[key].Entries()) add(label, label.key(), label.Text());
  }
}

void ConvertPullPolicy(const Field& policy, corev1::Container* container) {
  const std::string text = policy.Text("missing");
  container->set_image_pull_policy(text == "always"  ? "Always"
                                   : text == "never" ? "Never"
                                                     : "IfNotPresent");
  if (text != "always" && text != "never" && text != "missing" && text != "if_not_present") {
    policy.Warn("only always, never and missing are supported");
  }
}

}  // namespace

void ConvertContainer(const Field& service, Context* context, corev1::PodTemplateSpec* pod) {
  corev1::PodSpec* spec = pod->mutable_spec();
  corev1::Container* container = spec->mutable_containers(0);
  ConvertCommand(service, container);
  ConvertEnvironment(service, context, container);
  ConvertLabels(service, context, pod);  // First: the annotations of other keys take precedence.
  ConvertHealthCheck(service["healthcheck"], pod);
  ConvertHook(service["post_start"], /*starts=*/true, container);
  ConvertHook(service["pre_stop"], /*starts=*/false, container);
  ConvertStopping(service, pod);
  ConvertResources(service, container);
  ConvertPidsLimit(service, pod);
  ConvertPullPolicy(service["pull_policy"], container);
  const Field logging = service["logging"];
  if (const std::string driver = logging["driver"].Text("local");
      driver != "local" && driver != "json-file") {
    logging.Warn("the output goes to the node's log files instead");
  }
  if (service["working_dir"]) container->set_working_dir(service["working_dir"].Text());
  if (service["tty"].Bool()) container->set_tty(true);
  if (service["stdin_open"].Bool()) container->set_stdin(true);
  for (const Field& entry : service["sysctls"].Entries()) {
    corev1::Sysctl* sysctl = spec->mutable_security_context()->add_sysctls();
    sysctl->set_name(entry.key());
    sysctl->set_value(entry.Text());
  }
  // A Compose application expects neither, and variables such as DB_PORT may mislead it.
  spec->set_automount_service_account_token(false);
  spec->set_enable_service_links(false);
}

}  // namespace skiff::cli::compose
