#include "docker/http/router.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"

namespace skiff::docker {
namespace {

// Removes a prefix such as "/v1.44" from `*path`, and returns its version.
absl::StatusOr<int> ConsumeVersion(absl::string_view* path) {
  if (path->size() < 3 || !absl::StartsWith(*path, "/v") || !absl::ascii_isdigit((*path)[2])) {
    return kNewestApiVersion;
  }
  const absl::string_view text = path->substr(2, path->find('/', 1) - 2);
  path->remove_prefix(2 + text.size());
  absl::string_view minor = text;
  int version = 0;
  if (!absl::ConsumePrefix(&minor, "1.") || !absl::SimpleAtoi(minor, &version) ||
      version > kNewestApiVersion) {
    return absl::InvalidArgumentError(
        absl::StrCat("client version ", text, " is too new. Maximum supported API version is 1.",
                     kNewestApiVersion));
  }
  if (version >= kOldestApiVersion) return version;
  return absl::InvalidArgumentError(absl::StrCat("client version ", text,
                                                 " is too old. Minimum supported API version is 1.",
                                                 kOldestApiVersion));
}

}  // namespace

void Router::Add(absl::string_view method, absl::string_view pattern, Handler handler) {
  const size_t open = pattern.find('{');
  Route route{.method = std::string(method),
              .prefix = std::string(pattern.substr(0, open)),
              .handler = std::move(handler)};
  if (open == absl::string_view::npos) {
    routes_.insert(routes_.begin(), std::move(route));
    return;
  }
  route.name = absl::StrContains(pattern, "...}") ? Route::Name::kSegments : Route::Name::kSegment;
  route.suffix = std::string(pattern.substr(pattern.find('}') + 1));
  routes_.push_back(std::move(route));
}

absl::Status Router::Dispatch(Exchange& exchange) const {
  absl::string_view path = exchange.request().path;
  SKIFF_ASSIGN_OR_RETURN(const int version, ConsumeVersion(&path));
  // Clients request "/networks/" as well as "/networks".
  absl::ConsumeSuffix(&path, "/");
  for (const Route& route : routes_) {
    absl::string_view name = path;
    if ((route.method != "*" && route.method != exchange.request().method) ||
        !absl::ConsumePrefix(&name, route.prefix) || !absl::ConsumeSuffix(&name, route.suffix) ||
        name.empty() != (route.name == Route::Name::kNone)) {
      continue;
    }
    if (route.name == Route::Name::kSegment) {
      // Docker reports a container's name as "/NAME", and clients send that back.
      absl::ConsumePrefix(&name, "/");
      if (name.empty() || absl::StrContains(name, '/')) continue;
    }
    exchange.SetRoute(version, std::string(name));
    return route.handler(exchange);
  }
  return absl::NotFoundError("page not found");
}

}  // namespace skiff::docker
