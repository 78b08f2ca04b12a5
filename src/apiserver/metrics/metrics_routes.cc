#include "apiserver/metrics/metrics_routes.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/options.h"
#include "apiserver/http/request_info.h"
#include "apiserver/metrics/metrics_api.h"

namespace skiff::apiserver::http {
namespace {

// Returns nothing if the API has no such path.
std::optional<client::MetricsQuery> ReadMetricsQuery(const client::MetricsApi& api,
                                                     const Request& request) {
  const RequestInfo info = InfoOf(request);
  if (!info.is_resource || !info.rest.empty()) return std::nullopt;
  client::MetricsQuery query;
  query.api = &api;
  query.name_space = std::string(info.name_space);
  const std::string selector(request.Query("labelSelector"));
  if (&api == &client::kExternalMetricsApi) {
    if (info.name_space.empty() || !info.name.empty()) return std::nullopt;
    query.metric = std::string(info.resource);
    query.metric_label_selector = selector;
    return query;
  }
  query.resource = std::string(info.resource);
  query.name = std::string(info.name);
  query.label_selector = selector;
  if (IsResourceMetricsApi(api)) {
    query.field_selector = std::string(request.Query("fieldSelector"));
    const bool nodes = info.resource == "nodes" && info.name_space.empty();
    const bool pods = info.resource == "pods" && (!info.name_space.empty() || info.name.empty());
    return (nodes || pods) && info.subresource.empty() ? std::optional(query) : std::nullopt;
  }
  query.metric = std::string(info.subresource);
  query.metric_label_selector = std::string(request.Query("metricLabelSelector"));
  if (info.resource == "metrics" && info.subresource.empty()) {
    query.metric = std::exchange(query.name, query.name_space);
    query.resource = "namespaces";
  }
  if (query.name == "*") query.name.clear();
  return info.name_space.empty() || query.metric.empty() ? std::nullopt : std::optional(query);
}

// Returns the cell for "cpu" or "memory" of a NodeMetrics or PodMetrics.
std::string UsageCell(const api::JsonValue& item, absl::string_view resource) {
  api::Quantity sum;
  const auto add = [&](const api::JsonValue& owner) {
    sum.Add(api::Quantity::Parse(owner.Find("usage")->TextOf(resource)).value_or(api::Quantity()));
  };
  if (const api::JsonValue* containers = item.Find("containers")) {
    for (const api::JsonValue& container : containers->items()) add(container);
  } else {
    add(item);
  }
  return api::JsonString(sum.ToString());
}

// `json` is what QueryResourceMetrics has returned.
std::string ResourceMetricsTable(const std::string& json, const std::string& version,
                                 IncludeObject include) {
  const api::JsonValue body = *api::JsonValue::Parse(json);
  std::string out = absl::StrCat(
      R"({"kind":"Table","apiVersion":"meta.k8s.io/)", version,
      R"(","metadata":{},"columnDefinitions":[)"
      R"({"name":"Name","type":"string","format":"name","description":"","priority":0},)"
      R"({"name":"cpu","type":"string","format":"quantity","description":"","priority":0},)"
      R"({"name":"memory","type":"string","format":"quantity","description":"","priority":0},)"
      R"({"name":"Window","type":"string","format":"duration","description":"","priority":0}],)"
      R"("rows":[)");
  const api::JsonValue* const items = body.Find("items");
  for (api::JsonValue item : items != nullptr ? items->items() : std::vector{body}) {
    const api::JsonValue metadata = *item.Find("metadata");
    absl::StrAppend(&out, out.back() == '[' ? "" : ",", R"({"cells":[)",
                    api::JsonString(metadata.TextOf("name")), ",", UsageCell(item, "cpu"), ",",
                    UsageCell(item, "memory"), ",", api::JsonString(item.TextOf("window")), "]");
    if (include == IncludeObject::kObject) {
      item.Member("kind") = api::JsonValue::String(absl::StripSuffix(body.TextOf("kind"), "List"));
      item.Member("apiVersion") = *body.Find("apiVersion");
      absl::StrAppend(&out, R"(,"object":)", item.ToString());
    } else if (include == IncludeObject::kMetadata) {
      absl::StrAppend(&out,
                      R"(,"object":{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/)",
                      version, R"(","metadata":)", metadata.ToString(), "}");
    }
    out += "}";
  }
  return out + "]}";
}

void SendMetricsBody(Exchange& exchange, const Format& format, absl::StatusOr<std::string> body) {
  if (!body.ok()) return SendError(exchange, body.status());
  if (format.as == "Table") {
    body = ResourceMetricsTable(*body, format.version, ReadIncludeObject(exchange.request()));
  }
  if (format.encoding == Encoding::kJson) return SendJson(exchange, 200, *std::move(body));
  exchange.Send(Response::Text(200, api::JsonToYaml(*body).value_or(*body), "application/yaml"));
}

void AnswerMetricsQuery(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop,
                        const client::MetricsQuery& query) {
  const Request& request = exchange->request();
  if (const absl::string_view verb = InfoOf(request).verb; verb != "get" && verb != "list") {
    api::ResourceInfo resource{};
    resource.group = query.api->group;
    resource.resource = query.resource.empty() ? query.metric : query.resource;
    return SendError(*exchange, api::MethodNotSupported(resource, verb));
  }
  Offer offer;
  offer.protobuf = false;
  offer.table = IsResourceMetricsApi(*query.api);
  const auto format = Negotiate(request.Header("accept"), offer);
  const absl::Status valid = format.ok() ? CheckIncludeObject(request) : format.status();
  if (!valid.ok()) return SendError(*exchange, valid);
  // The collector's threads must not hold the last reference to the exchange.
  const auto held = std::make_shared<std::shared_ptr<Exchange>>(exchange);
  const auto answer = [held, loop, format = *format](absl::StatusOr<std::string> body) {
    loop->Post([exchange = std::move(*held), format, body = std::move(body)]() mutable {
      SendMetricsBody(*exchange, format, std::move(body));
    });
  };
  if (IsResourceMetricsApi(*query.api)) {
    QueryResourceMetrics(server, query, answer);
  } else if (query.api == &client::kCustomMetricsApi) {
    QueryCustomMetrics(server, query, answer);
  } else {
    QueryExternalMetrics(server, query, answer);
  }
}

}  // namespace

bool ServeMetricsApi(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop) {
  const Request& request = exchange->request();
  for (const client::MetricsApi* api : {&kResourceMetricsV1Api, &client::kResourceMetricsApi,
                                        &client::kCustomMetricsApi, &client::kExternalMetricsApi}) {
    const std::string root = absl::StrCat("/apis/", api->group, "/", api->version);
    if (absl::StripSuffix(request.path, "/") == root && IsRead(request)) {
      SendJson(*exchange, 200, MetricsResourceList(*api));
      return true;
    }
    if (!request.path.starts_with(root + "/")) continue;
    const auto query = ReadMetricsQuery(*api, request);
    if (query) AnswerMetricsQuery(exchange, server, loop, *query);
    return query.has_value();
  }
  return false;
}

}  // namespace skiff::apiserver::http
