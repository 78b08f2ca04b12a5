// ApiHandler's answers that servers in the cluster give: the path "proxy" of pods, services and
// nodes.
#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/conditions.h"
#include "api/errors.h"
#include "api/service_port.h"
#include "api/validation/addresses.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/api_handler.h"
#include "apiserver/http/pod_host.h"
#include "apiserver/http/proxy_session.h"
#include "base/status.h"
#include "client/node_reports.h"
#include "client/remote/worker_protocol.h"

namespace skiff::apiserver::http {
namespace {

constexpr absl::string_view kKubeletPort = ":10250";

// "NAME", "NAME:PORT" or "SCHEME:NAME:PORT".
struct ProxyName {
  std::string text;  // All of it.
  std::string name;
  std::string port;
  bool tls = false;
};

absl::StatusOr<ProxyName> ReadProxyName(absl::string_view kind, const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, ':');
  const std::string scheme = parts.size() == 3 ? parts[0] : "";
  const size_t at = parts.size() == 3 ? 1 : 0;
  if (parts.size() > 3 || parts[at].empty() ||
      (!scheme.empty() && scheme != "http" && scheme != "https")) {
    return api::BadRequest(absl::StrCat("invalid ", kind, " request \"", text, "\""));
  }
  return ProxyName{text, parts[at], parts.size() > at + 1 ? parts[at + 1] : "", scheme == "https"};
}

// The first that a container says it has, if none is named; else what the scheme means.
absl::StatusOr<uint16_t> PortOf(const corev1::Pod& pod, const ProxyName& asked) {
  uint32_t port = asked.tls ? 443 : 80;
  if (!asked.port.empty()) {
    if (absl::SimpleAtoi(asked.port, &port) && port > 0 && port <= 65535) return port;
    return api::ServiceUnavailable(absl::StrCat(
        "error trying to reach service: dial tcp: lookup tcp/", asked.port, ": unknown port"));
  }
  for (const corev1::Container& container : pod.spec().containers()) {
    if (!container.ports().empty()) return container.ports(0).container_port();
  }
  return port;
}

// That address is never asked for: the pod's node knows its own. But who reads it there is not to
// take it for another machine's.
absl::StatusOr<ProxyPlace> PlaceIn(const corev1::Pod& pod, uint16_t port, bool tls,
                                   client::NodeDirectory* nodes, Executor* loop) {
  const std::string& ip = pod.status().pod_ip();
  if (!api::CheckEndpointIp(ip).empty()) {
    return api::BadRequest("address not allowed");
  }
  ProxyPlace out;
  SKIFF_ASSIGN_OR_RETURN(client::NodeApi * node, HostOf(pod, nodes));
  out.connect = [node, name_space = pod.metadata().namespace_(), name = pod.metadata().name(), port,
                 loop](ProcessSink sink, ProcessStarted started) {
    node->OpenPort(name_space, name, port, client::PortSide::kAddress, loop, std::move(sink),
                   std::move(started));
  };
  if (tls) out.tls = AnyCertificate();
  out.route.host = client::JoinHostPort(ip, port);
  return out;
}

absl::StatusOr<ProxyPlace> PlaceOf(const corev1::Pod& pod, const ProxyName& asked,
                                   client::NodeDirectory* nodes, Executor* loop) {
  SKIFF_ASSIGN_OR_RETURN(const uint16_t port, PortOf(pod, asked));
  return PlaceIn(pod, port, asked.tls, nodes, loop);
}

absl::Status NoEndpoints(absl::string_view service) {
  return api::ServiceUnavailable(
      absl::StrCat("no endpoints available for service \"", service, "\""));
}

// By number or name; "" is the one without a name.
absl::StatusOr<corev1::ServicePort> FindPort(const corev1::Service& service,
                                             const ProxyName& asked) {
  int32_t number = 0;
  const bool numbered = absl::SimpleAtoi(asked.port, &number);
  for (const corev1::ServicePort& port : service.spec().ports()) {
    if (numbered ? port.port() == number : port.name() == asked.port) return port;
  }
  if (!numbered) return NoEndpoints(asked.text);
  return api::ServiceUnavailable(
      absl::StrCat("no service port ", number, " found for service \"", asked.name, "\""));
}

// One of the pods that serve it, by chance.
absl::StatusOr<ProxyPlace> PlaceBehind(const corev1::Service& service, const ProxyName& asked,
                                       Server* server, client::NodeDirectory* nodes,
                                       Executor* loop) {
  if (service.spec().selector().empty()) return NoEndpoints(asked.name);
  client::ListOptions options;
  options.name_space = service.metadata().namespace_();
  options.label_selector = absl::StrJoin(service.spec().selector(), ",", absl::PairFormatter("="));
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult pods,
                         server->ListNow(api::ResourceOf<corev1::Pod>(), options, false));
  std::vector<const corev1::Pod*> ready;
  for (const api::ObjectPtr& object : pods.items) {
    const auto& pod = object->As<corev1::Pod>();
    const bool serves = api::IsPodReady(pod) || service.spec().publish_not_ready_addresses();
    if (serves && !pod.metadata().has_deletion_timestamp()) ready.push_back(&pod);
  }
  if (ready.empty()) return NoEndpoints(asked.name);
  SKIFF_ASSIGN_OR_RETURN(const corev1::ServicePort port, FindPort(service, asked));
  std::vector<std::pair<const corev1::Pod*, uint16_t>> places;
  for (const corev1::Pod* pod : ready) {
    if (const auto target = api::TargetPortOf(port, *pod)) places.emplace_back(pod, *target);
  }
  if (places.empty()) return NoEndpoints(asked.text);
  const auto& [pod, target] = places[loop->rng().Below(places.size())];
  return PlaceIn(*pod, target, asked.tls, nodes, loop);
}

void SendMoved(Exchange& exchange, std::string location) {
  const std::string& query = exchange.request().raw_query;
  Response response;
  response.status = 301;
  if (!query.empty()) absl::StrAppend(&location, "?", query);
  response.headers.emplace_back("Location", std::move(location));
  exchange.Send(std::move(response));
}

// What admission hears of it.
template <typename Options>
std::unique_ptr<google::protobuf::Message> OptionsWith(const std::string& path) {
  auto options = std::make_unique<Options>();
  options->set_path(path);
  return options;
}

std::unique_ptr<google::protobuf::Message> ProxyOptions(absl::string_view kind,
                                                        const std::string& path) {
  if (kind == "Pod") return OptionsWith<corev1::PodProxyOptions>(path);
  if (kind == "Node") return OptionsWith<corev1::NodeProxyOptions>(path);
  return OptionsWith<corev1::ServiceProxyOptions>(path);
}

}  // namespace

void ApiHandler::Proxy(const ExchangePtr& exchange, const Target& target) {
  const Request& request = exchange->request();
  ProxyRoute route;
  route.path = std::string(target.below);
  route.prefix = request.path.substr(0, request.path.size() - route.path.size());
  if (route.path.empty()) {
    // What is there links to its neighbours: they are below the proxy, not beside it.
    if (IsRead(request)) return SendMoved(*exchange, EscapedPath(route.prefix + "/"));
    route.path = "/";
  }
  const auto asked = ReadProxyName(target.resource->singular, target.name);
  if (!asked.ok()) return SendError(*exchange, asked.status());
  const auto object = server_->GetNow(*target.resource, target.name_space, asked->name);
  if (!object.ok()) return SendError(*exchange, object.status());
  ConnectRequest connect{*object, "proxy", ProxyOptions(target.resource->kind, route.path),
                         target.user};
  auto go_on = [this, alive = alive_, exchange, target, asked = *asked, object = *object,
                route](const absl::Status& admitted) {
    if (!*alive) return;
    if (!admitted.ok()) return SendError(*exchange, admitted);
    if (target.resource->kind == "Node") return AskNode(exchange, target, asked.name, route.path);
    absl::StatusOr<ProxyPlace> place =
        target.resource->kind == "Pod"
            ? PlaceOf(object->As<corev1::Pod>(), asked, nodes_, loop_)
            : PlaceBehind(object->As<corev1::Service>(), asked, server_, nodes_, loop_);
    if (!place.ok()) return SendError(*exchange, place.status());
    place->route.prefix = route.prefix;
    place->route.path = route.path;
    ServeProxy(exchange, loop_, *std::move(place));
  };
  server_->AdmitConnect(std::move(connect), loop_, std::move(go_on));
}

// Serves the node's reports, and from the store the pods that it has and those that run.
void ApiHandler::AskNode(const ExchangePtr& exchange, const Target& target, const std::string& name,
                         const std::string& path) {
  if (target.name != name && !absl::EndsWith(target.name, absl::StrCat(name, kKubeletPort))) {
    return SendError(*exchange, api::BadRequest("address not allowed"));
  }
  if (nodes_ == nullptr || nodes_->Find(name) == nullptr) {
    return SendError(*exchange,
                     api::ServiceUnavailable(absl::StrCat("node ", name, " cannot be reached")));
  }
  const absl::string_view list = absl::StripSuffix(path, "/");
  if (list != "/pods" && list != "/runningpods") {
    const client::NodeReport* const report = client::FindNodeReport(path);
    if (report == nullptr) return SendText(*exchange, 404, "404 page not found\n");
    return client::SendNodeReport(exchange, *report, nodes_, name, loop_, alive_);
  }
  Target pods;
  pods.resource = &api::ResourceOf<corev1::Pod>();
  client::ListOptions options;
  options.field_selector =
      absl::StrCat("spec.nodeName=", name, list == "/runningpods" ? ",status.phase=Running" : "");
  SendList(exchange, pods, options, /*exact=*/false);
}

}  // namespace skiff::apiserver::http
