// ApiHandler's answers that aggregated API servers give.
#include "absl/algorithm/container.h"
#include "apiserver/aggregation/front_proxy.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/api_handler.h"
#include "apiserver/http/proxy_session.h"
#include "apiserver/http/request_info.h"
#include "apiserver/metrics/metrics_api.h"
#include "apiserver/metrics/metrics_routes.h"
#include "http/tcp_stream.h"

namespace skiff::apiserver::http {
namespace {

// As Kubernetes has them.
constexpr absl::Duration kAnswerPatience = absl::Minutes(1);
constexpr absl::string_view kLongParts[] = {"attach", "exec", "log", "portforward", "proxy"};

// Whether nobody can say when its answer should have begun.
bool TakesLong(const RequestInfo& info) {
  return info.verb == "watch" || absl::c_linear_search(kLongParts, info.subresource);
}

}  // namespace

void ApiHandler::AnswerElsewhere(const ExchangePtr& exchange, absl::string_view group,
                                 absl::string_view version, const User& user) {
  const AggregatedApi* const api = WhatIsServed().Elsewhere(group, version);
  const auto is_it = [api](const AggregatedApi& built_in) { return &built_in == api; };
  if (api == nullptr || absl::c_any_of(BuiltInResourceMetrics(), is_it)) {
    if (ServesMetrics(*server_) && ServeMetricsApi(exchange, server_, loop_)) return;
    return SendNothingThere(*exchange, group);
  }
  const auto address = AddressOf(api->service, *server_->snapshot(), loop_->rng().Next());
  if (!api->available || !address.ok()) return SendText(*exchange, 503, "service unavailable\n");
  ProxyPlace place;
  place.connect = [loop = loop_, address = *address](ProcessSink sink, ProcessStarted started) {
    std::move(started)(Dial(loop, address, std::move(sink)));
  };
  place.tls = *api->tls;
  place.server_name = api->server_name;
  place.route.path = exchange->request().path;
  place.route.host = *address;
  place.route.told = IdentityHeaders(user);
  place.route.told.emplace_back("X-Forwarded-Proto", "https");
  place.route.told.emplace_back("X-Forwarded-Host", *address);
  place.may_redirect = false;
  if (!TakesLong(InfoOf(exchange->request()))) place.patience = kAnswerPatience;
  ServeProxy(exchange, loop_, std::move(place));
}

// Their documents are listed with the server's own.
OpenApi::Text ApiHandler::OpenApiIndex() {
  const Discovery& served = WhatIsServed();
  OpenApi::Text own = openapi_->V3Index(served.custom());
  std::string others;
  for (const auto& api : served.aggregated() != nullptr ? *served.aggregated() : AggregatedApis()) {
    const bool elsewhere = served.Elsewhere(api->group, api->version) != nullptr;
    if (!elsewhere || api->openapi_hash.empty()) continue;
    const std::string path = absl::StrCat("apis/", api->group, "/", api->version);
    absl::StrAppend(&others, ",\"", path, "\":{\"serverRelativeURL\":\"/openapi/v3/", path,
                    "?hash=", api->openapi_hash, "\"}");
  }
  if (others.empty()) return own;
  constexpr absl::string_view kEnd = "}}";
  return std::make_shared<const std::string>(
      absl::StrCat(absl::StripSuffix(*own, kEnd), others, kEnd));
}

}  // namespace skiff::apiserver::http
