// The container of a Compose service, and the settings of its pod.
#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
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
  // An empty entrypoint replaces the image's.
  if (service["entrypoint"] && container->command().empty()) {
    container->mutable_command()->Swap(container->mutable_args());
  }
}

void ConvertEnvironment(const Field& service, Context* context, corev1::Container* container) {
  const Variables& host = context->project.variables;
  Variables variables;
  for (const Field& file : service["env_file"].Items()) {
    const bool required = !file.is_mapping() || file["required"].Bool(true);
    const std::string path = context->HostPath((file.is_mapping() ? file["path"] : file).Text());
    const absl::Status read =
        ReadEnvFile(path, host, &variables, &context->project.unset_variables);
    if (!read.ok() && (required || !absl::IsNotFound(read))) file.Fail(read.message());
  }
  for (const Field& entry : service["environment"].Entries()) {
    variables.erase(entry.key());
    if (entry || host.contains(entry.key())) {
      variables[entry.key()] = entry ? entry.Text() : host.at(entry.key());
    }
  }
  for (const auto& [name, value] : variables) {
    corev1::EnvVar* variable = container->add_env();
    variable->set_name(name);
    variable->set_value(Literal(value));
  }
}

// A readiness probe, because Compose does not restart an unhealthy container.
void ConvertHealthCheck(const Field& check, corev1::Container* container) {
  if (!check) return;
  const Field test = check["test"];
  std::vector<std::string> words =
      test.is_text() ? std::vector<std::string>{"CMD-SHELL", test.Text()} : test.Words();
  if (check["disable"].Bool() || (!words.empty() && words[0] == "NONE")) return check.Skip();
  if (words.empty()) return check.Warn("it has no test, and an image's HEALTHCHECK is not run");
  if (words.size() < 2 || (words[0] != "CMD" && words[0] != "CMD-SHELL")) {
    return test.Fail("expected a command line, or a list that begins with CMD, CMD-SHELL or NONE");
  }
  corev1::Probe* probe = container->mutable_readiness_probe();
  corev1::ExecAction* exec = probe->mutable_handler()->mutable_exec();
  if (words[0] == "CMD-SHELL") {
    exec->add_command("/bin/sh");
    exec->add_command("-c");
  }
  for (size_t i = 1; i < words.size(); ++i) exec->add_command(Literal(words[i]));
  probe->set_period_seconds(check["interval"].Seconds().value_or(kDefaultHealthSeconds));
  probe->set_timeout_seconds(check["timeout"].Seconds().value_or(kDefaultHealthSeconds));
  probe->set_failure_threshold(check["retries"].Count().value_or(3));
  // A pod is not ready until its first success anyway, so early failures do not count.
  static_cast<void>(check["start_period"].Seconds());
}

void ConvertResources(const Field& service, corev1::Container* container) {
  const Field limits = service["deploy"]["resources"]["limits"];
  const Field reserved = service["deploy"]["resources"]["reservations"];
  const auto either = [](const Field& first, const Field& second) {
    return first ? first : second;
  };
  const auto set = [container](const char* name, const api::Quantity& limit,
                               const api::Quantity& request) {
    if (limit.IsZero() && request.IsZero()) return;
    corev1::ResourceRequirements* resources = container->mutable_resources();
    if (!limit.IsZero()) (*resources->mutable_limits())[name] = limit.ToProto();
    (*resources->mutable_requests())[name] = request.ToProto();  // It would default to the limit.
  };
  const auto cores = [](const Field& field) {
    return api::Quantity::FromMilli(field.Millis().value_or(0));
  };
  const auto bytes = [](const Field& field) {
    return api::Quantity::FromInt(field.Bytes().value_or(0), api::Quantity::Format::kBinarySi);
  };
  set("cpu", cores(either(limits["cpus"], service["cpus"])), cores(reserved["cpus"]));
  set("memory", bytes(either(limits["memory"], service["mem_limit"])),
      bytes(either(reserved["memory"], service["mem_reservation"])));
}

void ConvertUser(const Field& user, corev1::Container* container) {
  if (user.Text().empty()) return;
  std::vector<int64_t> ids;
  const std::string text = user.Text();
  for (const absl::string_view part : absl::StrSplit(text, absl::MaxSplits(':', 1))) {
    if (!absl::SimpleAtoi(part == "root" ? "0" : part, &ids.emplace_back())) {
      return user.Warn("only numeric IDs are supported, so the image's user applies");
    }
  }
  container->mutable_security_context()->set_run_as_user(ids[0]);
  if (ids.size() > 1) container->mutable_security_context()->set_run_as_group(ids[1]);
}

void ConvertPrivileges(const Field& service, corev1::Container* container) {
  ConvertUser(service["user"], container);
  const auto security = [container] { return container->mutable_security_context(); };
  const auto capability = [](const Field& name) {
    return std::string(absl::StripPrefix(absl::AsciiStrToUpper(name.Text()), "CAP_"));
  };
  if (service["privileged"].Bool()) security()->set_privileged(true);
  if (service["read_only"].Bool()) security()->set_read_only_root_filesystem(true);
  for (const Field& name : service["cap_add"].Items()) {
    security()->mutable_capabilities()->add_add(capability(name));
  }
  for (const Field& name : service["cap_drop"].Items()) {
    security()->mutable_capabilities()->add_drop(capability(name));
  }
}

void ConvertLabels(const Field& labels, metav1::ObjectMeta* meta) {
  constexpr size_t kMaxKeySize = 63;
  const auto allowed = [](char c) { return absl::ascii_isalnum(c) || absl::StrContains("._-", c); };
  for (const Field& label : labels.Entries()) {
    const std::string& key = label.key();
    if (!key.empty() && key.size() <= kMaxKeySize && std::all_of(key.begin(), key.end(), allowed) &&
        absl::ascii_isalnum(key.front()) && absl::ascii_isalnum(key.back())) {
      (*meta->mutable_annotations())[key] = label.Text();
    } else {
      label.Warn("this is not a valid name for an annotation, and is ignored");
    }
  }
}

}  // namespace

void ConvertContainer(const Field& service, Context* context, corev1::PodTemplateSpec* pod) {
  corev1::PodSpec* spec = pod->mutable_spec();
  corev1::Container* container = spec->mutable_containers(0);
  ConvertCommand(service, container);
  ConvertEnvironment(service, context, container);
  ConvertHealthCheck(service["healthcheck"], container);
  ConvertResources(service, container);
  ConvertPrivileges(service, container);
  ConvertLabels(service["labels"], pod->mutable_metadata());
  if (service["working_dir"]) container->set_working_dir(service["working_dir"].Text());
  if (service["tty"].Bool()) container->set_tty(true);
  if (service["stdin_open"].Bool()) container->set_stdin(true);
  const std::string pull = service["pull_policy"].Text();
  container->set_image_pull_policy(pull == "always"  ? "Always"
                                   : pull == "never" ? "Never"
                                                     : "IfNotPresent");
  if (!pull.empty() && pull != "always" && pull != "never" && pull != "missing") {
    service["pull_policy"].Warn("only always, never and missing are supported");
  }
  for (const Field& entry : service["sysctls"].Entries()) {
    corev1::Sysctl* sysctl = spec->mutable_security_context()->add_sysctls();
    sysctl->set_name(entry.key());
    sysctl->set_value(entry.Text());
  }
  spec->set_termination_grace_period_seconds(
      service["stop_grace_period"].Seconds().value_or(kDefaultStopSeconds));
  // A Compose application expects neither, and variables such as DB_PORT may mislead it.
  spec->set_automount_service_account_token(false);
  spec->set_enable_service_links(false);
}

}  // namespace skiff::cli::compose
