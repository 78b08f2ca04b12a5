#include "docker/build/build_query.h"

#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/images/image_lookup.h"
#include "runtime/image/manifest.h"

namespace skiff::docker {
namespace {

// `cachefrom` only offers more cached steps, and a step's container is always removed, which `rm`
// and `forcerm` ask for. `buildid` names a build for BuildKit.
constexpr absl::string_view kKnownBuildParameters[] = {
    "buildargs", "buildid", "cachefrom",   "dockerfile", "extrahosts", "forcerm",
    "labels",    "memory",  "networkmode", "nocache",    "platform",   "pull",
    "q",         "rm",      "shmsize",     "t",          "target"};

// Clients send every parameter, most with a value that asks for nothing.
absl::Status RefuseOtherBuildParameters(const Exchange& exchange) {
  for (const auto& [name, value] : exchange.request().query) {
    if (absl::c_linear_search(kKnownBuildParameters, name) || !exchange.QueryBool(name) ||
        value == "null" || value == "[]" || value == "{}" || (name == "version" && value == "1") ||
        (name == "isolation" && value == "default") || (name == "memswap" && value == "-1")) {
      continue;
    }
    if (name == "version" || name == "session" || name == "outputs") {
      return Unsupported(
          name, "Skiff does not support BuildKit's session protocol: build with DOCKER_BUILDKIT=0");
    }
    return Unsupported(name, name == "remote" ? "download or clone the context first" : "");
  }
  return absl::OkStatus();
}

// A null value is left out.
absl::StatusOr<StringMap> ReadBuildMap(const Exchange& exchange, const char* name) {
  StringMap out;
  if (exchange.Query(name).empty()) return out;
  const absl::StatusOr<Json> json = Json::Parse(exchange.Query(name));
  const absl::Status malformed =
      absl::InvalidArgumentError(absl::StrCat(name, " must be a JSON object of strings"));
  if (!json.ok() || !(json->is_object() || json->is_null())) return malformed;
  for (const auto& [key, value] : json->entries()) {
    if (value.is_null()) continue;
    if (!value.is_string()) return malformed;
    out[key] = value.text();
  }
  return out;
}

absl::Status ReadBuildNetwork(const Exchange& exchange, Dockerfile* out) {
  const std::string network = exchange.Query("networkmode");
  if (network == "none" || network == "host") {
    out->network = network;
  } else if (!network.empty() && network != "default" && network != "bridge") {
    return Unsupported("networkmode", "a build's network is default, none or host");
  }
  for (const std::string& entry : exchange.QueryAll("extrahosts")) {
    const std::pair<std::string, std::string> host =
        absl::StrSplit(entry, absl::MaxSplits(absl::ByAnyChar(":="), 1));
    if (host.second == "host-gateway") return Unsupported("extrahosts", "host-gateway in a build");
    if (host.first.empty() || host.second.empty()) {
      return absl::InvalidArgumentError("extrahosts must be NAME:ADDRESS, not " + entry);
    }
    out->hosts[host.first] =
        std::string(absl::StripSuffix(absl::StripPrefix(host.second, "["), "]"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Dockerfile> ReadBuildQuery(const Exchange& exchange) {
  SKIFF_RETURN_IF_ERROR(RefuseOtherBuildParameters(exchange));
  const std::string platform = exchange.Query("platform");
  const std::string native = "linux/" + runtime::NativePlatform().architecture;
  if (!platform.empty() && !(platform + "/").starts_with(native + "/") &&
      !absl::StrContains("/" + native + "/", "/" + platform + "/")) {
    return Unsupported("platform", absl::StrCat("invalid platform ", platform,
                                                ": this machine builds only for ", native));
  }
  Dockerfile out;
  out.path = exchange.Query("dockerfile");
  out.target = exchange.Query("target");
  out.no_cache = exchange.QueryBool("nocache");
  out.pull = exchange.QueryBool("pull");
  SKIFF_ASSIGN_OR_RETURN(out.args, ReadBuildMap(exchange, "buildargs"));
  SKIFF_ASSIGN_OR_RETURN(out.labels, ReadBuildMap(exchange, "labels"));
  SKIFF_ASSIGN_OR_RETURN(out.memory_bytes, exchange.QueryInt("memory", 0));
  SKIFF_ASSIGN_OR_RETURN(out.shm_bytes, exchange.QueryInt("shmsize", 0));
  SKIFF_RETURN_IF_ERROR(ReadBuildNetwork(exchange, &out));
  for (const std::string& tag : exchange.QueryAll("t")) {
    if (tag.empty()) continue;
    SKIFF_ASSIGN_OR_RETURN(const ImageReference reference, ParseImageName(tag));
    if (!reference.digest.empty()) return absl::InvalidArgumentError("a tag cannot have a digest");
    out.tags.push_back(reference.Key());
  }
  SKIFF_ASSIGN_OR_RETURN(const auto logins,
                         ParseRegistryConfig(exchange.request().Header("x-registry-config")));
  for (const auto& [host, login] : logins) {
    if (!login.registry_token.empty()) return Unsupported("registrytoken", "pull the image first");
    if (login.username.empty() && login.identity_token.empty()) continue;
    out.logins[host] = {login.username, login.password, login.identity_token};
  }
  return out;
}

}  // namespace skiff::docker
