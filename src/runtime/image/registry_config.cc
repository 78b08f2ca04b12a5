#include "runtime/image/registry_config.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "runtime/image/digest.h"

namespace skiff::runtime {
namespace {

template <typename Value>
Value EntryOrWildcard(const std::map<std::string, Value>& table, const std::string& key) {
  auto found = table.find(key);
  if (found == table.end()) found = table.find("*");
  return found == table.end() ? Value() : found->second;
}

// `address`: [SCHEME://]HOST[:PORT][/PATH]. As in k3s, a path replaces "/v2".
RegistryEndpoint EndpointAt(const RegistryConfig& config, absl::string_view address,
                            const ImageReference& image) {
  std::string scheme;
  if (const size_t end = address.find("://"); end != absl::string_view::npos) {
    scheme = std::string(address.substr(0, end));
    address.remove_prefix(end + 3);
  }
  const absl::string_view written = address.substr(0, address.find('/'));
  const absl::string_view path = absl::StripSuffix(address.substr(written.size()), "/");
  const std::string host = CanonicalRegistry(written);
  RegistryEndpoint out;
  out.settings = EntryOrWildcard(config.hosts, host);
  if (scheme.empty()) {
    const auto origin = http::OriginOf("http://" + host);
    out.may_need_tls = origin.ok() && http::IsLoopbackHost(origin->host) && origin->port != "443" &&
                       !(out.settings.has_tls && config.hosts.contains(host));
    scheme = out.may_need_tls ? "http" : "https";
  }
  out.url = absl::StrCat(scheme, "://", host == "docker.io" ? "registry-1.docker.io" : host,
                         path.empty() ? "/v2" : path);
  out.repository = image.repository;
  for (const auto& [name, other] : config.hosts) out.other_credentials[name] = other.credential;
  out.is_upstream = host == CanonicalRegistry(image.registry);
  if (!out.is_upstream) out.query = "?ns=" + image.registry;
  return out;
}

// Go also spells a named group "(?<name>".
std::string Re2Pattern(const std::string& pattern) {
  return absl::StrReplaceAll(pattern, {{"(?<", "(?P<"}});
}

// Converts a template of Go's regexp.Expand to RE2's form. A group that does not exist is empty.
absl::StatusOr<std::string> Re2Replacement(const RE2& pattern, const std::string& replacement) {
  static const RE2* const kToken = new RE2(R"((?s)\$(?:(\d+)|(\w+)|\{(\w+)\})|\$(\$)|(.))");
  std::string out;
  std::array<std::string, 5> parts;
  for (re2::StringPiece rest(replacement);
       RE2::Consume(&rest, *kToken, &parts[0], &parts[1], &parts[2], &parts[3], &parts[4]);) {
    const std::string name = parts[0] + parts[1] + parts[2];
    absl::StrAppend(&out, parts[3], parts[4]);
    int group = -1;
    if (const auto named = pattern.NamedCapturingGroups().find(name);
        named != pattern.NamedCapturingGroups().end()) {
      group = named->second;
    } else if (!absl::SimpleAtoi(name, &group) || group > pattern.NumberOfCapturingGroups()) {
      continue;
    }
    if (group > 9) return absl::InvalidArgumentError("only the first nine groups can be used");
    absl::StrAppend(&out, "\\", group);
  }
  if (std::string error; !pattern.CheckRewriteString(out, &error)) {
    return absl::InvalidArgumentError(error);
  }
  return out;
}

// As in k3s, every match is replaced, and the result is cleaned like a path.
std::string RewriteRepository(const RegistryConfig::Mirror& mirror, const std::string& repository) {
  for (const auto& [text, replacement] : mirror.rewrites) {
    const RE2 pattern(Re2Pattern(text), RE2::Quiet);
    std::string rewritten = repository;
    RE2::GlobalReplace(&rewritten, pattern, Re2Replacement(pattern, replacement).value_or("\\0"));
    if (rewritten == repository) continue;
    return absl::StrJoin(absl::StrSplit(rewritten, '/', absl::SkipEmpty()), "/");
  }
  return repository;
}

}  // namespace

std::vector<std::string> RegistryCredential::Keys() const {
  if (secret_uid.empty()) return {};
  return {
      DigestOf(absl::StrCat(username, "\n", password, "\n", identity_token, "\n", registry_token)),
      "secret:" + secret_uid};
}

absl::Status RegistryConfig::Validate() const {
  for (const auto& [name, mirror] : mirrors) {
    for (const std::string& address : mirror.endpoints) {
      const auto origin = http::OriginOf(EndpointAt(*this, address, {}).url);
      if (address.empty() || !origin.ok() ||
          (origin->scheme != "http" && origin->scheme != "https")) {
        return absl::InvalidArgumentError(absl::StrCat("mirrors.", name, ".endpoint: \"", address,
                                                       "\" is not an http or https URL"));
      }
    }
    for (const auto& [pattern, replacement] : mirror.rewrites) {
      const RE2 compiled(Re2Pattern(pattern), RE2::Quiet);
      SKIFF_RETURN_IF_ERROR(Annotate(compiled.ok() ? Re2Replacement(compiled, replacement).status()
                                                   : absl::InvalidArgumentError(compiled.error()),
                                     absl::StrCat("mirrors.", name, ".rewrite")));
    }
  }
  return absl::OkStatus();
}

std::vector<RegistryEndpoint> EndpointsFor(const RegistryConfig& config,
                                           const ImageReference& image) {
  const RegistryConfig::Mirror mirror = EntryOrWildcard(config.mirrors, image.registry);
  RegistryEndpoint upstream = EndpointAt(config, image.registry, image);
  std::vector<RegistryEndpoint> out;
  bool listed = false;
  for (const std::string& address : mirror.endpoints) {
    RegistryEndpoint& endpoint = out.emplace_back(EndpointAt(config, address, image));
    if (endpoint.url == upstream.url) {
      listed = true;
    } else {
      endpoint.repository = RewriteRepository(mirror, image.repository);
    }
  }
  if (out.empty() || (config.fall_back_to_registry && !listed)) out.push_back(std::move(upstream));
  return out;
}

RegistryEndpoint PushEndpointFor(const RegistryConfig& config, const ImageReference& image) {
  for (const std::string& address : EntryOrWildcard(config.mirrors, image.registry).endpoints) {
    RegistryEndpoint endpoint = EndpointAt(config, address, image);
    if (endpoint.is_upstream) return endpoint;
  }
  return EndpointAt(config, image.registry, image);
}

}  // namespace skiff::runtime
