#include "client/remote/exec_plugin.h"

#include <unistd.h>

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/oidc.h"
#include "client/remote/plugin_process.h"

namespace skiff::client {
namespace {

constexpr char kExecV1[] = "client.authentication.k8s.io/v1";
constexpr char kExecV1Beta1[] = "client.authentication.k8s.io/v1beta1";
constexpr char kExecClusterExtension[] = "client.authentication.k8s.io/exec";

bool IsTrueMember(const api::JsonValue& object, absl::string_view name) {
  const api::JsonValue* member = object.Find(name);
  return member != nullptr && member->boolean();
}

absl::StatusOr<std::vector<api::JsonValue>> ListMember(const api::JsonValue& object,
                                                       absl::string_view name) {
  const api::JsonValue* list = object.Find(name);
  if (list == nullptr) return std::vector<api::JsonValue>();
  if (list->is_null() || list->is_array()) return list->items();
  return absl::InvalidArgumentError(absl::StrCat(name, " must be a list"));
}

absl::Status ReadPluginArguments(const api::JsonValue& exec, ExecPlugin* out) {
  SKIFF_ASSIGN_OR_RETURN(const auto arguments, ListMember(exec, "args"));
  for (const api::JsonValue& argument : arguments) {
    if (!argument.is_string())
      return absl::InvalidArgumentError("args must be strings; quote them");
    out->arguments.push_back(argument.text());
  }
  SKIFF_ASSIGN_OR_RETURN(const auto variables, ListMember(exec, "env"));
  for (const api::JsonValue& variable : variables) {
    const std::string& name = variable.TextOf("name");
    const api::JsonValue* value = variable.Find("value");
    if (name.empty() || absl::StrContains(name, '=') ||
        (value != nullptr && !value->is_null() && !value->is_string())) {
      return absl::InvalidArgumentError("each item of env needs a name, and a string as its value");
    }
    out->environment[name] = variable.TextOf("value");
  }
  return absl::OkStatus();
}

// client-go requires the mode for v1. The Python client does not, so neither does Skiff.
absl::StatusOr<ExecPlugin::Interactive> ParseInteractiveMode(const std::string& mode) {
  if (mode.empty() || mode == "IfAvailable") return ExecPlugin::Interactive::kIfAvailable;
  if (mode == "Never") return ExecPlugin::Interactive::kNever;
  if (mode == "Always") return ExecPlugin::Interactive::kAlways;
  return absl::InvalidArgumentError(
      absl::StrCat("exec: interactiveMode \"", mode, "\" must be Never, IfAvailable or Always"));
}

api::JsonValue ClusterInfo(const RestConfig& config) {
  api::JsonValue out = api::JsonValue::Object();
  const std::pair<const char*, std::string> texts[] = {
      {"server", config.server},
      {"tls-server-name", config.tls_server_name},
      {"certificate-authority-data", absl::Base64Escape(config.ca_pem)},
      {"proxy-url", config.proxy_url}};
  for (const auto& [name, text] : texts) {
    if (!text.empty()) out.Member(name) = api::JsonValue::String(text);
  }
  if (config.insecure_skip_tls_verify) {
    out.Member("insecure-skip-tls-verify") = api::JsonValue::Bool(true);
  }
  if (config.exec->disable_compression) {
    out.Member("disable-compression") = api::JsonValue::Bool(true);
  }
  out.Member("config") =
      api::JsonValue::Parse(config.exec->cluster_config).value_or(api::JsonValue());
  return out;
}

absl::StatusOr<Credential> AskPlugin(const RestConfig& config,
                                     const http::Cancellation& cancellation) {
  const ExecPlugin& plugin = *config.exec;
  const bool interactive =
      plugin.interactive != ExecPlugin::Interactive::kNever && isatty(STDIN_FILENO) == 1;
  if (plugin.interactive == ExecPlugin::Interactive::kAlways && !interactive) {
    return absl::FailedPreconditionError(
        "its interactiveMode is Always, but the standard input is not a terminal");
  }
  PluginCommand command{.program = plugin.command,
                        .arguments = plugin.arguments,
                        .environment = plugin.environment,
                        .search_path = plugin.search_path,
                        .directory = plugin.directory,
                        .inherit_stdin = interactive,
                        .inherit_stderr = interactive || plugin.show_stderr};
  command.environment["KUBERNETES_EXEC_INFO"] = ExecInfoJson(config, interactive);
  const absl::StatusOr<PluginOutput> output = RunPluginProcess(command, cancellation);
  if (absl::IsNotFound(output.status()) && !plugin.install_hint.empty()) {
    return absl::NotFoundError(
        absl::StrCat(output.status().message(), "\n\n", plugin.install_hint));
  }
  SKIFF_RETURN_IF_ERROR(output.status());
  SKIFF_RETURN_IF_ERROR(CheckPluginExit(*output));
  return ParseExecCredential(output->out, plugin.api_version);
}

}  // namespace

absl::StatusOr<ExecPlugin> ParseExecPlugin(const api::JsonValue& exec,
                                           const api::JsonValue& cluster,
                                           const std::filesystem::path& directory,
                                           const KubeconfigOptions& options) {
  ExecPlugin out;
  out.command = exec.TextOf("command");
  if (out.command.empty()) return absl::InvalidArgumentError("exec needs a command");
  if (absl::StrContains(out.command, '/')) out.command = directory / out.command;
  out.api_version = exec.TextOf("apiVersion");
  if (out.api_version.empty() ||
      (!options.lenient && out.api_version != kExecV1 && out.api_version != kExecV1Beta1)) {
    return absl::InvalidArgumentError(
        absl::StrCat("exec needs an apiVersion of ", kExecV1, " or ", kExecV1Beta1));
  }
  SKIFF_RETURN_IF_ERROR(Annotate(ReadPluginArguments(exec, &out), "exec"));
  SKIFF_ASSIGN_OR_RETURN(out.interactive, ParseInteractiveMode(exec.TextOf("interactiveMode")));
  if (options.lenient && out.environment.contains("PATH"))
    out.search_path = out.environment["PATH"];
  out.install_hint = exec.TextOf("installHint");
  out.show_stderr = options.show_plugin_stderr;
  out.provide_cluster_info = IsTrueMember(exec, "provideClusterInfo");
  if (!out.provide_cluster_info) return out;
  out.disable_compression = IsTrueMember(cluster, "disable-compression");
  SKIFF_ASSIGN_OR_RETURN(const auto extensions, ListMember(cluster, "extensions"));
  for (const api::JsonValue& item : extensions) {
    const api::JsonValue* extension = item.Find("extension");
    if (item.TextOf("name") == kExecClusterExtension && extension != nullptr) {
      out.cluster_config = extension->ToString();
    }
  }
  return out;
}

std::string ExecInfoJson(const RestConfig& config, bool interactive) {
  api::JsonValue spec = api::JsonValue::Object();
  if (config.exec->provide_cluster_info) spec.Member("cluster") = ClusterInfo(config);
  spec.Member("interactive") = api::JsonValue::Bool(interactive);
  api::JsonValue info = api::JsonValue::Object();
  info.Member("kind") = api::JsonValue::String("ExecCredential");
  info.Member("apiVersion") = api::JsonValue::String(config.exec->api_version);
  info.Member("spec") = std::move(spec);
  return info.ToString();
}

absl::StatusOr<Credential> ParseExecCredential(absl::string_view output,
                                               const std::string& api_version) {
  const absl::StatusOr<api::JsonValue> json = api::JsonValue::Parse(output);
  if (!json.ok() || json->TextOf("kind") != "ExecCredential") {
    return absl::InvalidArgumentError("its output is not an ExecCredential in JSON");
  }
  if (json->TextOf("apiVersion") != api_version) {
    return absl::InvalidArgumentError(absl::StrCat("it returned the apiVersion \"",
                                                   json->TextOf("apiVersion"),
                                                   "\", but the kubeconfig names ", api_version));
  }
  const api::JsonValue* status = json->Find("status");
  if (status == nullptr) return absl::InvalidArgumentError("its output has no status");
  Credential out;
  const std::string token(absl::StripAsciiWhitespace(StringMember(*status, "token")));
  if (token.find_first_of("\r\n") != std::string::npos) {
    return absl::InvalidArgumentError("its token has more than one line");
  }
  if (!token.empty()) out.authorization = "Bearer " + token;
  out.identity = {StringMember(*status, "clientCertificateData"),
                  StringMember(*status, "clientKeyData")};
  if (out.identity.certificate_pem.empty() != out.identity.key_pem.empty()) {
    return absl::InvalidArgumentError(
        "it must return both clientCertificateData and clientKeyData");
  }
  if (!out.identity.key_pem.empty()) {
    const std::string why = WhyNoKeyPair(out.identity.certificate_pem, out.identity.key_pem);
    if (!why.empty()) return absl::InvalidArgumentError("its certificate is not usable: " + why);
  } else if (token.empty()) {
    return absl::InvalidArgumentError("it returned neither a token nor a certificate");
  }
  const std::string& expiry = status->TextOf("expirationTimestamp");
  // The Python client also reads a time without a zone, as UTC.
  if (!expiry.empty() && !absl::ParseTime(absl::RFC3339_full, expiry, &out.expiry, nullptr) &&
      !absl::ParseTime(absl::RFC3339_full, expiry + "Z", &out.expiry, nullptr)) {
    return absl::InvalidArgumentError("its expirationTimestamp is not an RFC 3339 time");
  }
  return out;
}

absl::StatusOr<Credential> RunExecPlugin(const RestConfig& config,
                                         const http::Cancellation* cancellation) {
  absl::StatusOr<Credential> credential = AskPlugin(config, *cancellation);
  if (credential.ok()) return credential;
  return Annotate(credential.status(), absl::StrCat("cannot get credentials from the exec plugin ",
                                                    config.exec->command));
}

}  // namespace skiff::client
