#include "client/remote/kubeconfig.h"

#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "base/read_file.h"
#include "base/status.h"
#include "client/remote/auth_provider.h"
#include "client/remote/exec_plugin.h"

namespace skiff::client {
namespace {

std::string EnvironmentValue(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

const std::string& OverrideOr(const std::string& given, const std::string& otherwise) {
  return given.empty() ? otherwise : given;
}

// One cluster, user or context.
struct KubeconfigEntry {
  api::JsonValue fields = api::JsonValue::Object();
  std::filesystem::path file;  // Relative paths start in its directory. Empty for text in memory.

  bool Has(absl::string_view name) const {
    const api::JsonValue* value = fields.Find(name);
    return value != nullptr && !value->is_null() && (!value->is_string() || !value->text().empty());
  }
  std::string PathOf(absl::string_view name) const {
    return Has(name) ? (file.parent_path() / fields.TextOf(name)).string() : "";
  }
};
using KubeconfigEntries = std::map<std::string, KubeconfigEntry>;

struct MergedKubeconfig {
  KubeconfigEntries clusters;
  KubeconfigEntries users;
  KubeconfigEntries contexts;
  std::string current_context;
  bool lenient = false;
};

// Adds the entries of the list `kind`s whose names no earlier file has defined.
absl::Status MergeEntries(const api::JsonValue& file, const std::string& kind,
                          const std::filesystem::path& path, bool lenient,
                          KubeconfigEntries* into) {
  const api::JsonValue* list = file.Find(kind + "s");
  if (list == nullptr || list->is_null()) return absl::OkStatus();
  if (!list->is_array()) return absl::InvalidArgumentError(kind + "s must be a list");
  std::set<std::string> seen;
  for (const api::JsonValue& item : list->items()) {
    const std::string& name = item.TextOf("name");
    const api::JsonValue* fields = item.Find(kind);
    if (!item.is_object() || (fields != nullptr && !fields->is_null() && !fields->is_object())) {
      return absl::InvalidArgumentError(
          absl::StrCat("each item of ", kind, "s must have a name and a mapping \"", kind, "\""));
    }
    if (!seen.insert(name).second && !lenient) {
      return absl::InvalidArgumentError(
          absl::StrCat("duplicate name \"", name, "\" in the list of ", kind, "s"));
    }
    KubeconfigEntry entry;
    if (fields != nullptr && fields->is_object()) entry.fields = *fields;
    entry.file = path;
    into->emplace(name, std::move(entry));
  }
  return absl::OkStatus();
}

absl::Status MergeKubeconfigText(absl::string_view text, const std::filesystem::path& path,
                                 MergedKubeconfig* into) {
  const absl::StatusOr<std::vector<std::string>> documents = api::YamlToJson(text);
  if (!documents.ok()) return Annotate(documents.status(), "it is not valid YAML");
  if (documents->empty()) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue file, api::JsonValue::Parse(documents->front()));
  const bool is_config = OverrideOr(file.TextOf("kind"), "Config") == "Config" &&
                         OverrideOr(file.TextOf("apiVersion"), "v1") == "v1";
  if (!file.is_object() || !(is_config || (into->lenient && file.Find("clusters") != nullptr))) {
    return absl::InvalidArgumentError("it is not a kubeconfig (apiVersion: v1, kind: Config)");
  }
  SKIFF_RETURN_IF_ERROR(MergeEntries(file, "cluster", path, into->lenient, &into->clusters));
  SKIFF_RETURN_IF_ERROR(MergeEntries(file, "user", path, into->lenient, &into->users));
  SKIFF_RETURN_IF_ERROR(MergeEntries(file, "context", path, into->lenient, &into->contexts));
  if (into->current_context.empty()) into->current_context = file.TextOf("current-context");
  return absl::OkStatus();
}

// An empty name selects an empty entry.
absl::StatusOr<KubeconfigEntry> SelectEntry(const KubeconfigEntries& entries,
                                            absl::string_view kind, const std::string& name) {
  if (const auto found = entries.find(name); found != entries.end()) return found->second;
  if (name.empty()) return KubeconfigEntry();
  std::vector<std::string> names;
  for (const auto& entry : entries) names.push_back(entry.first);
  return absl::InvalidArgumentError(absl::StrCat(
      kind, " \"", name,
      "\" does not exist; defined: ", names.empty() ? "none" : absl::StrJoin(names, ", ")));
}

// The content of the file `given`, or else of the entry's `name`-data or of its file `name`.
absl::StatusOr<std::string> ReadPemField(const KubeconfigEntry& entry, const std::string& name,
                                         const std::string& given, bool lenient) {
  if (given.empty() && entry.Has(name + "-data")) {
    if (entry.Has(name) && !lenient) {
      return absl::InvalidArgumentError(
          absl::StrCat(name, "-data and ", name, " are both specified; remove one"));
    }
    std::string pem;
    if (absl::Base64Unescape(entry.fields.TextOf(name + "-data"), &pem)) return pem;
    return absl::InvalidArgumentError(absl::StrCat(name, "-data is not base64"));
  }
  const std::string path = OverrideOr(given, entry.PathOf(name));
  if (path.empty()) return "";
  absl::StatusOr<std::string> pem = ReadFileContents(path);
  if (!pem.ok()) return Annotate(pem.status(), absl::StrCat("the ", name, " cannot be read"));
  return pem;
}

// The Python client does not open the certificate files of a server without TLS.
bool IgnoresTlsFiles(const KubeconfigOptions& options, const RestConfig& config) {
  return options.lenient && absl::StartsWith(config.server, "http://");
}

absl::Status ResolveCluster(const KubeconfigEntry& cluster, const KubeconfigOptions& options,
                            RestConfig* out) {
  out->server = OverrideOr(options.server, cluster.fields.TextOf("server"));
  out->tls_server_name = options.tls_server_name;
  if (options.tls_server_name.empty() && options.server.empty()) {
    out->tls_server_name = cluster.fields.TextOf("tls-server-name");
  }
  out->proxy_url = cluster.fields.TextOf("proxy-url");
  if (!out->proxy_url.empty() && !absl::StartsWith(out->proxy_url, "http://") &&
      !absl::StartsWith(out->proxy_url, "https://") &&
      !absl::StartsWith(out->proxy_url, "socks5://")) {
    return absl::InvalidArgumentError("proxy-url must begin with http://, https:// or socks5://");
  }
  const api::JsonValue* insecure = cluster.fields.Find("insecure-skip-tls-verify");
  const bool quoted_true =
      options.lenient && insecure != nullptr && absl::EqualsIgnoreCase(insecure->text(), "true");
  const bool quoted_false =
      options.lenient && insecure != nullptr && absl::EqualsIgnoreCase(insecure->text(), "false");
  if (cluster.Has("insecure-skip-tls-verify") && insecure->type() != api::JsonValue::Type::kBool &&
      !quoted_true && !quoted_false) {
    return absl::InvalidArgumentError("insecure-skip-tls-verify must be true or false, unquoted");
  }
  // An override of either way to trust the server replaces both of the file's.
  out->insecure_skip_tls_verify = options.insecure_skip_tls_verify.value_or(
      options.certificate_authority.empty() && insecure != nullptr &&
      (insecure->boolean() || quoted_true));
  const bool skip_file_ca = options.insecure_skip_tls_verify.value_or(false) ||
                            (options.lenient && out->insecure_skip_tls_verify) ||
                            IgnoresTlsFiles(options, *out);
  SKIFF_ASSIGN_OR_RETURN(
      out->ca_pem, ReadPemField(skip_file_ca ? KubeconfigEntry() : cluster, "certificate-authority",
                                options.certificate_authority, options.lenient));
  return absl::OkStatus();
}

absl::Status ReadTokenFile(RestConfig* out) {
  const absl::StatusOr<std::string> text = ReadFileContents(out->token_file);
  if (!text.ok()) return Annotate(text.status(), "the token file cannot be read");
  out->token = std::string(absl::StripAsciiWhitespace(*text));
  return absl::OkStatus();
}

absl::Status ResolveCertificate(const KubeconfigEntry& user, const KubeconfigOptions& options,
                                RestConfig* out) {
  if (IgnoresTlsFiles(options, *out)) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(
      out->client_certificate_pem,
      ReadPemField(user, "client-certificate", options.client_certificate, options.lenient));
  SKIFF_ASSIGN_OR_RETURN(out->client_key_pem,
                         ReadPemField(user, "client-key", options.client_key, options.lenient));
  if (out->client_certificate_pem.empty() || !out->client_key_pem.empty()) return absl::OkStatus();
  if (!options.lenient || !absl::StrContains(out->client_certificate_pem, "PRIVATE KEY-----")) {
    return absl::InvalidArgumentError("a client certificate needs client-key or client-key-data");
  }
  out->client_key_pem = out->client_certificate_pem;
  return absl::OkStatus();
}

absl::Status ResolveToken(const KubeconfigEntry& user, const KubeconfigOptions& options,
                          RestConfig* out) {
  out->token = OverrideOr(options.token, user.fields.TextOf("token"));
  out->token = std::string(absl::StripAsciiWhitespace(out->token));
  if (!options.token.empty() || !user.Has("tokenFile")) return absl::OkStatus();
  if (options.lenient && !out->token.empty()) return absl::OkStatus();
  // The file takes precedence over the inline token, which is the fallback.
  out->token_file = user.PathOf("tokenFile");
  const absl::Status read = ReadTokenFile(out);
  return out->token.empty() ? read : absl::OkStatus();
}

// Chooses one of the token, the auth-provider, the exec plugin and the password.
absl::Status ResolveAuthorization(const KubeconfigEntry& cluster, const KubeconfigEntry& user,
                                  const KubeconfigOptions& options, RestConfig* out) {
  SKIFF_RETURN_IF_ERROR(ResolveToken(user, options, out));
  if (user.Has("auth-provider") && (options.lenient ? options.token : out->token).empty()) {
    auto provider = ParseAuthProvider(*user.fields.Find("auth-provider"), user.file);
    if (provider.ok()) {
      out->auth_provider = *std::move(provider);
      out->token.clear();
      out->token_file.clear();
      return absl::OkStatus();
    }
    const bool has_other = !out->token.empty() || !out->client_certificate_pem.empty() ||
                           user.Has("exec") || user.Has("password");
    if (!options.lenient || !has_other) return provider.status();
  }
  if (!out->token.empty()) return absl::OkStatus();
  // client-go does not run the plugin of a user that has a token or a certificate.
  if (user.Has("exec") && (options.lenient || out->client_certificate_pem.empty())) {
    SKIFF_ASSIGN_OR_RETURN(out->exec, ParseExecPlugin(*user.fields.Find("exec"), cluster.fields,
                                                      user.file.parent_path(), options));
    if (options.lenient) out->exec->directory = cluster.file.parent_path();
  } else if (user.Has("username") && user.fields.Find("password") != nullptr) {
    out->username = user.fields.TextOf("username");
    out->password = user.fields.TextOf("password");
  }
  return absl::OkStatus();
}

absl::Status ResolveUser(const KubeconfigEntry& cluster, const KubeconfigEntry& user,
                         const KubeconfigOptions& options, RestConfig* out) {
  SKIFF_RETURN_IF_ERROR(ResolveCertificate(user, options, out));
  SKIFF_RETURN_IF_ERROR(ResolveAuthorization(cluster, user, options, out));
  if (user.Has("as-user-extra") && !user.fields.Find("as-user-extra")->entries().empty()) {
    return absl::UnimplementedError("\"as-user-extra\" is not supported; remove it");
  }
  out->impersonate_user = OverrideOr(options.impersonate_user, user.fields.TextOf("as"));
  out->impersonate_uid = user.fields.TextOf("as-uid");
  out->impersonate_groups = options.impersonate_groups;
  if (options.impersonate_groups.empty() && user.Has("as-groups")) {
    for (const api::JsonValue& group : user.fields.Find("as-groups")->items()) {
      out->impersonate_groups.push_back(group.text());
    }
  }
  if (out->impersonate_user.empty() &&
      (!out->impersonate_uid.empty() || !out->impersonate_groups.empty())) {
    return absl::InvalidArgumentError("impersonating a uid or groups needs a user (--as)");
  }
  return absl::OkStatus();
}

absl::Status NormalizeServer(RestConfig* out) {
  std::string& server = out->server;
  if (!absl::StrContains(server, "://")) {
    const bool tls = !out->ca_pem.empty() || !out->client_certificate_pem.empty() ||
                     out->insecure_skip_tls_verify;
    server = absl::StrCat(tls ? "https://" : "http://", server);
  }
  const bool https = absl::StartsWithIgnoreCase(server, "https://");
  if (!https && !absl::StartsWithIgnoreCase(server, "http://")) {
    return absl::InvalidArgumentError(
        absl::StrCat("server \"", server, "\" must be an https:// or http:// URL, or HOST:PORT"));
  }
  server = absl::StrCat(https ? "https" : "http", server.substr(server.find("://")));
  server = server.substr(0, server.find_first_of("?#"));
  while (absl::EndsWith(server, "/")) server.pop_back();
  if (https && out->insecure_skip_tls_verify && !out->ca_pem.empty()) {
    return absl::InvalidArgumentError(
        "a certificate authority and insecure-skip-tls-verify are both specified; remove one");
  }
  return absl::OkStatus();
}

absl::StatusOr<RestConfig> ResolveContext(const MergedKubeconfig& merged,
                                          const KubeconfigOptions& options) {
  RestConfig out;
  out.context = OverrideOr(options.context, merged.current_context);
  SKIFF_ASSIGN_OR_RETURN(const KubeconfigEntry context,
                         SelectEntry(merged.contexts, "context", out.context));
  out.name_space = OverrideOr(options.name_space,
                              OverrideOr(context.fields.TextOf("namespace"), out.name_space));
  const std::string cluster_name = OverrideOr(options.cluster, context.fields.TextOf("cluster"));
  auto cluster = SelectEntry(merged.clusters, "cluster", cluster_name);
  if (!cluster.ok() && (options.server.empty() || !options.cluster.empty())) {
    return cluster.status();
  }
  SKIFF_RETURN_IF_ERROR(Annotate(ResolveCluster(cluster.value_or(KubeconfigEntry()), options, &out),
                                 absl::StrCat("cluster \"", cluster_name, "\"")));
  if (out.server.empty()) {
    return absl::InvalidArgumentError(
        out.context.empty() ? "current-context is not set; choose one with --context"
                            : absl::StrCat("context \"", out.context, "\" names no server"));
  }
  // As in client-go, a context whose user is not defined connects without credentials.
  const std::string user_name = OverrideOr(options.user, context.fields.TextOf("user"));
  auto user = SelectEntry(merged.users, "user", user_name);
  if (!user.ok() && !options.user.empty()) return user.status();
  SKIFF_RETURN_IF_ERROR(Annotate(ResolveUser(cluster.value_or(KubeconfigEntry()),
                                             user.value_or(KubeconfigEntry()), options, &out),
                                 absl::StrCat("user \"", user_name, "\"")));
  SKIFF_RETURN_IF_ERROR(NormalizeServer(&out));
  return out;
}

std::vector<std::string> KubeconfigPaths(const KubeconfigOptions& options) {
  if (!options.path.empty()) return {options.path};
  const std::string listed = EnvironmentValue("KUBECONFIG");
  if (!listed.empty()) {
    std::vector<std::string> paths = absl::StrSplit(listed, ':', absl::SkipEmpty());
    for (std::string& path : paths) {
      if (options.lenient && absl::StartsWith(path, "~/"))
        path.replace(0, 1, EnvironmentValue("HOME"));
    }
    return paths;
  }
  if (!options.default_paths.empty()) return options.default_paths;
  return {(std::filesystem::path(EnvironmentValue("HOME")) / ".kube/config").string()};
}

// Applies the overrides to the configuration of the pod.
absl::StatusOr<RestConfig> OverrideInCluster(RestConfig pod, KubeconfigOptions options) {
  if (options.lenient) {  // The Python client has no contexts in a pod, and no $POD_NAMESPACE.
    options.context.clear();
    pod.name_space = std::string(absl::StripAsciiWhitespace(
        ReadFileContents(absl::StrCat(kServiceAccountDir, "/namespace")).value_or("default")));
  }
  MergedKubeconfig merged;
  api::JsonValue& cluster = merged.clusters[""].fields;
  cluster.Member("server") = api::JsonValue::String(pod.server);
  cluster.Member("certificate-authority-data") =
      api::JsonValue::String(absl::Base64Escape(pod.ca_pem));
  merged.users[""].fields.Member("tokenFile") = api::JsonValue::String(pod.token_file);
  merged.contexts[""].fields.Member("namespace") = api::JsonValue::String(pod.name_space);
  return ResolveContext(merged, options);
}

}  // namespace

absl::StatusOr<RestConfig> LoadKubeconfig(const KubeconfigOptions& options) {
  const std::vector<std::string> paths = KubeconfigPaths(options);
  const std::string source = absl::StrCat("kubeconfig ", absl::StrJoin(paths, ":"));
  MergedKubeconfig merged{.lenient = options.lenient};
  bool any_file = false;
  for (const std::string& path : paths) {
    const absl::StatusOr<std::string> text = ReadFileContents(path);
    if (absl::IsNotFound(text.status()) && options.path.empty()) continue;
    if (!text.ok()) return Annotate(text.status(), "the kubeconfig cannot be read");
    any_file = true;
    std::error_code ignored;
    SKIFF_RETURN_IF_ERROR(
        Annotate(MergeKubeconfigText(*text, std::filesystem::absolute(path, ignored), &merged),
                 absl::StrCat("kubeconfig ", path)));
  }
  if (merged.clusters.empty() && merged.contexts.empty() && options.server.empty()) {
    auto pod = InClusterConfig();
    if (pod.ok() && options.path.empty()) return OverrideInCluster(*std::move(pod), options);
    return absl::NotFoundError(
        absl::StrCat(source, any_file ? " defines no cluster" : " cannot be read",
                     ": start a cluster with `skiff dev`, or name the file with --kubeconfig"));
  }
  absl::StatusOr<RestConfig> config = ResolveContext(merged, options);
  if (!config.ok()) return Annotate(config.status(), source);
  return config;
}

absl::StatusOr<RestConfig> ParseKubeconfig(absl::string_view text,
                                           const KubeconfigOptions& options) {
  MergedKubeconfig merged{.lenient = options.lenient};
  SKIFF_RETURN_IF_ERROR(Annotate(MergeKubeconfigText(text, "", &merged), "kubeconfig"));
  absl::StatusOr<RestConfig> config = ResolveContext(merged, options);
  if (!config.ok()) return Annotate(config.status(), "kubeconfig");
  return config;
}

absl::StatusOr<RestConfig> InClusterConfig(const std::string& directory) {
  const std::string host = EnvironmentValue("KUBERNETES_SERVICE_HOST");
  const std::string port = EnvironmentValue("KUBERNETES_SERVICE_PORT");
  if (host.empty() || port.empty()) {
    return absl::NotFoundError(
        "in-cluster configuration: KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT must be "
        "set");
  }
  RestConfig out;
  out.server =
      absl::StrCat("https://", absl::StrContains(host, ':') ? "[" + host + "]" : host, ":", port);
  out.token_file = directory + "/token";
  SKIFF_RETURN_IF_ERROR(Annotate(ReadTokenFile(&out), "in-cluster configuration"));
  out.ca_pem = ReadFileContents(directory + "/ca.crt").value_or("");
  const std::string mounted(
      absl::StripAsciiWhitespace(ReadFileContents(directory + "/namespace").value_or("")));
  out.name_space =
      OverrideOr(EnvironmentValue("POD_NAMESPACE"), OverrideOr(mounted, out.name_space));
  return out;
}

}  // namespace skiff::client
