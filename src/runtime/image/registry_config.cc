#include "runtime/image/registry_config.h"

#include <re2/re2.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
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
  out.is_upstream = host == CanonicalRegistry(image.registry);
  if (!out.is_upstream) out.query = "?ns=" + image.registry;
  return out;
}

std::string RewriteRepository(const RegistryConfig::Mirror& mirror, std::string repository) {
  static const RE2* const kGroup = new RE2(R"(\$\{?(\d)\}?)");
  for (auto [pattern, replacement] : mirror.rewrites) {
    RE2::GlobalReplace(&replacement, *kGroup, R"(\\\1)");
    if (RE2::Replace(&repository, RE2(pattern, RE2::Quiet), replacement)) break;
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
      if (const RE2 compiled(pattern, RE2::Quiet); !compiled.ok()) {
        return absl::InvalidArgumentError(
            absl::StrCat("mirrors.", name, ".rewrite: ", compiled.error()));
      }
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

}  // namespace skiff::runtime
