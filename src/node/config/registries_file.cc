#include "node/config/registries_file.h"

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "base/read_file.h"
#include "base/status.h"
#include "config/document.h"
#include "config/field.h"

namespace skiff::node {
namespace {

// Returns the member `name`, or null, which has no members.
const api::JsonValue& MemberOrNull(const api::JsonValue& object, absl::string_view name) {
  return config::Field(object.Find(name), "").value();
}

// An entry of Docker's config.json, or the `auth` of registries.yaml.
absl::StatusOr<runtime::RegistryCredential> DockerCredential(const api::JsonValue& entry) {
  for (const char* field : {"username", "password", "token"}) {
    // YAML reads 012345 as a number, and its digits would be lost.
    const api::JsonValue& value = MemberOrNull(entry, field);
    if (value.is_null() || value.is_string()) continue;
    return absl::InvalidArgumentError(absl::StrCat(field, " must be a string: put it in quotes"));
  }
  runtime::RegistryCredential out;
  out.username = entry.TextOf("username");
  out.password = entry.TextOf("password");
  out.identity_token =
      entry.TextOf(entry.Find("identity_token") ? "identity_token" : "identitytoken");
  out.registry_token = entry.TextOf(entry.Find("token") ? "token" : "registrytoken");
  if (entry.TextOf("auth").empty()) return out;
  std::string pair;
  if (!absl::Base64Unescape(entry.TextOf("auth"), &pair) || !absl::StrContains(pair, ':')) {
    return absl::InvalidArgumentError("auth must be USER:PASSWORD in base64");
  }
  out.username = pair.substr(0, pair.find(':'));
  out.password = pair.substr(pair.find(':') + 1);
  return out;
}

absl::StatusOr<runtime::RegistryConfig::Mirror> ReadMirror(const config::Field& mirror) {
  SKIFF_RETURN_IF_ERROR(mirror.CheckKeys({"endpoint", "rewrite"}));
  runtime::RegistryConfig::Mirror out;
  const auto endpoints = mirror.Member("endpoint").Items();
  if (!endpoints.ok()) return mirror.Member("endpoint").Error("must be a list of URLs");
  for (const config::Field& endpoint : *endpoints) out.endpoints.push_back(endpoint.value().text());
  const config::Field rewrites = mirror.Member("rewrite");
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> patterns, rewrites.Keys());
  for (const std::string& pattern : patterns) {
    out.rewrites.emplace_back(pattern, rewrites.value().TextOf(pattern));
  }
  return out;
}

absl::StatusOr<runtime::RegistryConfig::Host> ReadRegistryHost(const config::Field& host,
                                                               const std::filesystem::path& dir) {
  constexpr char kInsecure[] = "insecure_skip_verify";
  const config::Field auth = host.Member("auth");
  const config::Field tls = host.Member("tls");
  SKIFF_RETURN_IF_ERROR(host.CheckKeys({"auth", "tls"}));
  SKIFF_RETURN_IF_ERROR(
      auth.CheckKeys({"username", "password", "auth", "token", "identity_token", "identitytoken"}));
  SKIFF_RETURN_IF_ERROR(tls.CheckKeys({"ca_file", "cert_file", "key_file", kInsecure}));
  runtime::RegistryConfig::Host out;
  SKIFF_ASSIGN_OR_RETURN(out.credential, DockerCredential(auth.value()));
  SKIFF_ASSIGN_OR_RETURN(out.tls.insecure, tls.Member(kInsecure).Named(kInsecure).Flag(false));
  out.has_tls = !tls.value().entries().empty();
  for (const auto& [field, pem] : {std::pair("ca_file", &out.tls.ca_pem),
                                   std::pair("cert_file", &out.tls.identity.certificate_pem),
                                   std::pair("key_file", &out.tls.identity.key_pem)}) {
    if (tls.value().TextOf(field).empty()) continue;
    const auto text = ReadFileContents(dir / tls.value().TextOf(field));
    if (!text.ok() || !absl::StrContains(*text, "-----BEGIN ")) {
      return absl::InvalidArgumentError(
          absl::StrCat(tls.place(), ".", field, ": ",
                       text.ok() ? "the file is not PEM" : text.status().message()));
    }
    *pem = *text;
  }
  if (out.tls.identity.certificate_pem.empty() != out.tls.identity.key_pem.empty()) {
    return tls.Error("needs both cert_file and key_file, or neither");
  }
  return out;
}

absl::string_view WithoutUrlScheme(absl::string_view key) {
  return absl::StripPrefix(absl::StripPrefix(key, "https://"), "http://");
}

absl::StatusOr<runtime::RegistryConfig> ParseRegistriesFile(const std::string& path) {
  constexpr char kNoFallback[] = "disable-default-registry-endpoint";
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue document,
                         config::ReadDocument(path, {.read_as_written = false}));
  const config::Field root(&document, "");
  SKIFF_RETURN_IF_ERROR(root.CheckKeys({"mirrors", "configs", kNoFallback}));
  SKIFF_ASSIGN_OR_RETURN(const bool no_fallback, root.Member(kNoFallback).Flag(false));
  runtime::RegistryConfig out;
  out.fall_back_to_registry = !no_fallback;
  const auto host_of = [](absl::string_view key) {
    return CanonicalRegistry(absl::StripSuffix(WithoutUrlScheme(key), "/"));
  };
  const config::Field mirrors = root.Member("mirrors");
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> mirrored, mirrors.Keys());
  for (const std::string& name : mirrored) {
    SKIFF_ASSIGN_OR_RETURN(out.mirrors[host_of(name)], ReadMirror(mirrors.Member(name)));
  }
  const std::filesystem::path dir = std::filesystem::path(path).parent_path();
  const config::Field hosts = root.Member("configs");
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> configured, hosts.Keys());
  for (const std::string& name : configured) {
    SKIFF_ASSIGN_OR_RETURN(out.hosts[host_of(name)], ReadRegistryHost(hosts.Member(name), dir));
  }
  SKIFF_RETURN_IF_ERROR(out.Validate());
  return out;
}

// The kubelet's rule: each label of the host matches as a glob, the port exactly, and the path as a
// prefix.
bool CredentialKeyMatches(const std::string& key, const ImageReference& image) {
  const std::string host = key.substr(0, key.find('/'));
  if (!absl::StartsWith("/" + image.repository, key.substr(host.size()))) return false;
  if (host == image.registry) return true;
  const std::pair<std::string, std::string> pattern = absl::StrSplit(host, ':');
  const std::pair<std::string, std::string> actual = absl::StrSplit(image.registry, ':');
  const std::vector<std::string> globs = absl::StrSplit(pattern.first, '.');
  const std::vector<std::string> labels = absl::StrSplit(actual.first, '.');
  return pattern.second == actual.second && !absl::StartsWith(image.registry, "[") &&
         std::equal(globs.begin(), globs.end(), labels.begin(), labels.end(),
                    [](const std::string& glob, const std::string& label) {
                      return fnmatch(glob.c_str(), label.c_str(), 0) == 0;
                    });
}

// Go matches the names of JSON fields in any case, and the last one wins.
api::JsonValue WithLowerCaseNames(const api::JsonValue& object) {
  api::JsonValue out = api::JsonValue::Object();
  for (const auto& [name, value] : object.entries())
    out.Member(absl::AsciiStrToLower(name)) = value;
  return out;
}

absl::StatusOr<api::JsonValue> DockerAuthsOf(const corev1::Secret& secret) {
  const bool legacy = secret.type() == "kubernetes.io/dockercfg";
  if (!legacy && secret.type() != "kubernetes.io/dockerconfigjson") {
    return absl::InvalidArgumentError(absl::StrCat(
        "its type is ", secret.type(), ", not kubernetes.io/dockerconfigjson or dockercfg"));
  }
  const std::string key = legacy ? ".dockercfg" : ".dockerconfigjson";
  const auto text = secret.data().find(key);
  const auto root = api::JsonValue::Parse(text == secret.data().end() ? "" : text->second);
  if (!root.ok()) return absl::InvalidArgumentError(key + " is not JSON");
  api::JsonValue auths = MemberOrNull(WithLowerCaseNames(*root), "auths");
  if (auths.is_object()) return auths;
  if (legacy) return *root;
  return absl::InvalidArgumentError(key + " has no object \"auths\"");
}

// Collects the entries that match an image.
class Keyring {
 public:
  explicit Keyring(const ImageReference& image) : image_(image) {}

  void AddProblem(const std::string& source, absl::string_view problem) {
    result_.problems.push_back(absl::StrCat(source, problem));
  }

  void Add(const api::JsonValue& auths, const std::string& source, const std::string& secret_uid) {
    for (const auto& [written, entry] : auths.entries()) {
      const std::string key = NormalizeCredentialKey(written);
      auto credential = DockerCredential(WithLowerCaseNames(entry));
      if (!entry.is_object() && !entry.is_null()) {
        credential = absl::InvalidArgumentError("it must be an object");
      }
      if (!credential.ok()) {
        AddProblem(source, absl::StrCat("the entry for ", written.substr(0, 100), ": ",
                                        credential.status().message()));
        continue;
      }
      const bool is_empty = credential->username.empty() && credential->password.empty() &&
                            credential->identity_token.empty() &&
                            credential->registry_token.empty();
      if (is_empty || !CredentialKeyMatches(key, image_)) continue;
      credential->secret_uid = secret_uid;
      matches_.emplace(key, *std::move(credential));
    }
  }

  PullCredentials Finish() && {
    for (auto& [key, credential] : matches_) result_.credentials.push_back(std::move(credential));
    return std::move(result_);
  }

 private:
  const ImageReference& image_;
  // In descending order a longer path precedes its prefix, and a name precedes a wildcard.
  std::multimap<std::string, runtime::RegistryCredential, std::greater<>> matches_;
  PullCredentials result_;
};

}  // namespace

absl::StatusOr<runtime::RegistryConfig> ReadRegistriesFile(const std::string& path) {
  if (path.empty()) return runtime::RegistryConfig();
  auto config = ParseRegistriesFile(path);
  if (!config.ok()) return Annotate(config.status(), "registries file " + path);
  return config;
}

std::string NormalizeCredentialKey(absl::string_view key) {
  key = WithoutUrlScheme(key);
  const absl::string_view host = key.substr(0, key.find('/'));
  absl::string_view path = key.substr(host.size());
  if (absl::StartsWith(path, "/v1/") || absl::StartsWith(path, "/v2/") || path == "/v1" ||
      path == "/v2") {
    path.remove_prefix(3);
  }
  return absl::StrCat(CanonicalRegistry(host), path == "/" ? "" : path);
}

PullCredentials CredentialsFor(const ImageReference& image,
                               const std::vector<api::ObjectPtr>& secrets) {
  Keyring keyring(image);
  for (const api::ObjectPtr& secret : secrets) {
    const std::string source = absl::StrCat("secret \"", secret->meta().name(), "\": ");
    const auto auths = DockerAuthsOf(secret->As<corev1::Secret>());
    if (auths.ok()) {
      keyring.Add(*auths, source, secret->meta().uid());
    } else {
      keyring.AddProblem(source, auths.status().message());
    }
  }
  return std::move(keyring).Finish();
}

PullCredentials CredentialsInDockerConfig(const ImageReference& image,
                                          const api::JsonValue& config) {
  Keyring keyring(image);
  keyring.Add(MemberOrNull(WithLowerCaseNames(config), "auths"), "", "");
  return std::move(keyring).Finish();
}

}  // namespace skiff::node
