#include "client/remote/auth_provider.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/percent_encode.h"
#include "base/read_file.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "base/write_fully.h"
#include "client/oidc.h"
#include "client/remote/plugin_process.h"

namespace skiff::client {
namespace {

std::string ProviderSetting(const AuthProvider& provider, const std::string& name,
                            const std::string& otherwise = "") {
  const auto found = provider.config.find(name);
  return found == provider.config.end() || found->second.empty() ? otherwise : found->second;
}

// A token whose expiry is unknown is used until the server rejects it.
absl::Time ProviderTokenExpiry(const AuthProvider& provider) {
  if (provider.name == "oidc") {
    const absl::StatusOr<IdToken> token = IdToken::Parse(ProviderSetting(provider, "id-token"));
    return (token.ok() ? token->TimeClaim("exp") : std::nullopt).value_or(absl::InfiniteFuture());
  }
  const std::string text =
      ProviderSetting(provider, provider.name == "gcp" ? "expiry" : "expires-on");
  if (int64_t seconds = 0; absl::SimpleAtoi(text, &seconds)) return absl::FromUnixSeconds(seconds);
  for (const char* format : {absl::RFC3339_full, "%Y-%m-%d %H:%M:%E*S"}) {
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr)) return time;
  }
  return absl::InfiniteFuture();
}

Credential StoredProviderCredential(const AuthProvider& provider) {
  const std::string token =
      ProviderSetting(provider, provider.name == "oidc" ? "id-token" : "access-token");
  if (token.empty()) return {.expiry = absl::InfinitePast()};
  return {.authorization = "Bearer " + token, .expiry = ProviderTokenExpiry(provider)};
}

absl::StatusOr<std::string> IssuerCaPem(const AuthProvider& provider) {
  std::string pem;
  if (!absl::Base64Unescape(ProviderSetting(provider, "idp-certificate-authority-data"), &pem)) {
    return absl::InvalidArgumentError("idp-certificate-authority-data is not base64");
  }
  const std::string path = ProviderSetting(provider, "idp-certificate-authority");
  if (!pem.empty() || path.empty()) return pem;
  return ReadFileContents(std::filesystem::path(provider.kubeconfig_path).parent_path() / path);
}

absl::StatusOr<api::JsonValue> AskIssuer(http::ClientRequest request,
                                         http::Cancellation* cancellation) {
  const std::string url = request.url;
  http::Client client({.proxy_from_environment = true});
  const auto response = client.Do(std::move(request), {}, cancellation);
  if (!response.ok()) return Annotate(response.status(), url);
  const api::JsonValue body = api::JsonValue::Parse(response->body).value_or(api::JsonValue());
  if (response->status == 200 && body.is_object()) return body;
  const std::string error = StringMember(body, "error").substr(0, 200);
  return absl::UnknownError(
      absl::StrCat(url, " answered ", response->status, error.empty() ? "" : ": ", error));
}

// Replaces the values in the text, so that comments and layout stay. It takes client-go's lock file
// and, like client-go, writes in place, which keeps the file's owner, mode and links.
void ReplaceInKubeconfig(const std::string& path,
                         const std::vector<std::pair<std::string, std::string>>& replacements) {
  const std::string lock = path + ".lock";
  if (std::error_code error; !std::filesystem::is_regular_file(path, error)) return;
  if (!UniqueFd(open(lock.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)).valid()) return;
  const absl::Cleanup unlock = [&] { unlink(lock.c_str()); };
  const UniqueFd file(open(path.c_str(), O_RDWR | O_CLOEXEC));
  std::string text = ReadDescriptorContents(file.get(), path).value_or("");
  if (absl::StrReplaceAll(replacements, &text) == 0) return;
  const off_t size = std::ssize(text);
  // A full disk must fail before the first byte is overwritten.
  if (posix_fallocate(file.get(), 0, size) == 0 && lseek(file.get(), 0, SEEK_SET) == 0 &&
      WriteFully(file.get(), text) && ftruncate(file.get(), size) == 0) {
    fsync(file.get());
  }
}

// Whether the token is too long to occur elsewhere by chance, and needs no quoting in YAML or JSON.
bool IsReplaceableToken(const std::string& token) {
  return token.size() >= 16 && token[0] != '-' && PercentEncode(token, "-._~+/=") == token;
}

void StoreOidcTokens(const api::JsonValue& response, AuthProvider* provider) {
  std::vector<std::pair<std::string, std::string>> replacements;
  for (const auto& [setting, member] :
       {std::pair("id-token", "id_token"), std::pair("refresh-token", "refresh_token")}) {
    const std::string token = StringMember(response, member);
    if (token.empty()) continue;
    const std::string old = std::exchange(provider->config[setting], token);
    if (IsReplaceableToken(old) && IsReplaceableToken(token)) replacements.emplace_back(old, token);
  }
  ReplaceInKubeconfig(provider->kubeconfig_path, replacements);
}

absl::Status RenewOidcToken(AuthProvider* provider, http::Cancellation* cancellation) {
  const std::string issuer = ProviderSetting(*provider, "idp-issuer-url");
  SKIFF_RETURN_IF_ERROR(Annotate(CheckIssuerUrl(issuer), "idp-issuer-url"));
  SKIFF_ASSIGN_OR_RETURN(const std::string ca_pem, IssuerCaPem(*provider));
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue discovery,
                         AskIssuer(ProviderRequest(DiscoveryUrlOf(issuer), ca_pem), cancellation));
  http::ClientRequest request = ProviderRequest(StringMember(discovery, "token_endpoint"), ca_pem);
  if (!absl::StartsWith(request.url, "https://")) {
    return absl::UnknownError("the issuer's token_endpoint is not an https URL");
  }
  const auto encoded = [&](const char* name) {
    return PercentEncode(ProviderSetting(*provider, name), "-._~");
  };
  request.method = "POST";
  request.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  request.body = "grant_type=refresh_token&refresh_token=" + encoded("refresh-token");
  // RFC 6749, sections 2.3.1 and 3.2.1.
  if (const std::string secret = encoded("client-secret"); secret.empty()) {
    request.body += "&client_id=" + encoded("client-id");
  } else {
    request.headers.emplace_back(
        "Authorization", "Basic " + absl::Base64Escape(encoded("client-id") + ":" + secret));
  }
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue response,
                         AskIssuer(std::move(request), cancellation));
  StoreOidcTokens(response, provider);
  if (!StringMember(response, "id_token").empty()) return absl::OkStatus();
  return absl::UnknownError("the issuer's response has no id_token");
}

// `path` has the form {.a.b}.
std::string TextAtPath(const api::JsonValue& document, const std::string& path) {
  const api::JsonValue* value = &document;
  for (const absl::string_view name :
       absl::StrSplit(path, absl::ByAnyChar("{.}"), absl::SkipEmpty())) {
    if (value != nullptr) value = value->Find(name);
  }
  return value == nullptr ? "" : value->text();
}

absl::Status RenewGcpToken(AuthProvider* provider, const http::Cancellation& cancellation) {
  const auto words_of = [&](const char* name) -> std::vector<std::string> {
    return absl::StrSplit(ProviderSetting(*provider, name), absl::ByAnyChar(" \t\n"),
                          absl::SkipEmpty());
  };
  PluginCommand command{.program = ProviderSetting(*provider, "cmd-path"),
                        .arguments = words_of("cmd-args")};
  const std::vector<std::string> words = words_of("cmd-path");
  if (!provider->config.contains("cmd-args") && !words.empty()) {
    command = {.program = words.front(), .arguments = {words.begin() + 1, words.end()}};
  }
  const absl::StatusOr<PluginOutput> output = RunPluginProcess(command, cancellation);
  SKIFF_RETURN_IF_ERROR(
      Annotate(output.ok() ? CheckPluginExit(*output) : output.status(), command.program));
  const api::JsonValue json = api::JsonValue::Parse(output->out).value_or(api::JsonValue());
  // client-go reads the configured path, and the Python client always reads gcloud's.
  const auto read = [&](const char* key, const std::string& name) {
    const std::string text = TextAtPath(json, ProviderSetting(*provider, key, name));
    return text.empty() ? TextAtPath(json, "credential." + name) : text;
  };
  const std::string token = read("token-key", "access_token");
  if (token.empty()) return absl::UnknownError(command.program + " printed no access token");
  provider->config["access-token"] = token;
  provider->config["expiry"] = read("expiry-key", "token_expiry");
  return absl::OkStatus();
}

// Returns "" if the token can be renewed.
std::string WhyNotRenewable(const AuthProvider& provider) {
  if (provider.name == "azure") return "convert the kubeconfig with `kubelogin convert-kubeconfig`";
  if (provider.name == "gcp" && ProviderSetting(provider, "cmd-path").empty()) {
    return "there is no cmd-path; use the exec plugin gke-gcloud-auth-plugin";
  }
  if (provider.name == "oidc" && ProviderSetting(provider, "refresh-token").empty()) {
    return "there is no refresh-token; log in again";
  }
  return "";
}

}  // namespace

absl::StatusOr<AuthProvider> ParseAuthProvider(const api::JsonValue& provider,
                                               const std::string& kubeconfig_path) {
  AuthProvider out{.name = provider.TextOf("name"), .kubeconfig_path = kubeconfig_path};
  if (out.name != "oidc" && out.name != "gcp" && out.name != "azure") {
    return absl::UnimplementedError(absl::StrCat(
        "auth-provider \"", out.name, "\" is not supported; use an exec plugin or a token"));
  }
  if (const api::JsonValue* config = provider.Find("config")) {
    for (const auto& [name, value] : config->entries()) out.config[name] = value.text();
  }
  if (out.name == "gcp" || !out.config.empty()) return out;
  return absl::InvalidArgumentError(absl::StrCat("auth-provider \"", out.name, "\" has no config"));
}

absl::StatusOr<Credential> ProviderCredential(AuthProvider* provider, absl::Time now, bool rejected,
                                              http::Cancellation* cancellation) {
  const Credential stored = StoredProviderCredential(*provider);
  const std::string context =
      absl::StrCat("cannot renew the token of auth-provider ", provider->name);
  if (const std::string why = WhyNotRenewable(*provider); !why.empty()) {
    if (now < stored.expiry) return stored;
    return absl::UnauthenticatedError(
        absl::StrCat(context, ", which is missing or expired: ", why));
  }
  if (!rejected && now + kCredentialExpiryMargin < stored.expiry) return stored;
  SKIFF_RETURN_IF_ERROR(Annotate(provider->name == "oidc" ? RenewOidcToken(provider, cancellation)
                                                          : RenewGcpToken(provider, *cancellation),
                                 context));
  return StoredProviderCredential(*provider);
}

}  // namespace skiff::client
