#include "apiserver/http/api_handler.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "absl/hash/hash.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/errors.h"
#include "api/password_file.h"
#include "apiserver/aggregation/front_proxy.h"
#include "apiserver/audit/audited_exchange.h"
#include "apiserver/auth/node_authorizer.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/health.h"
#include "apiserver/http/member_list.h"
#include "apiserver/http/options.h"
#include "apiserver/http/queue_status.h"
#include "apiserver/http/table.h"
#include "apiserver/metrics/metrics_api.h"
#include "apiserver/metrics/sleep_metrics.h"
#include "apiserver/rest/selection.h"
#include "apiserver/testing/test_hooks.h"
#include "base/status.h"

namespace skiff::apiserver::http {
namespace {

absl::Status NoSuchPath() {
  metav1::Status status;
  status.set_status("Failure");
  status.set_reason("NotFound");
  status.set_code(404);
  status.set_message("the server could not find the requested resource");
  status.mutable_details();
  return api::FromMetaStatus(status);
}

absl::Status NoSuchMethod() {
  metav1::Status status;
  status.set_status("Failure");
  status.set_reason("MethodNotAllowed");
  status.set_code(405);
  status.set_message("the server does not allow this method on the requested resource");
  status.mutable_details();
  return api::FromMetaStatus(status);
}

// Where others learn how to verify the tokens of service accounts (OpenID Connect Discovery 1.0).
constexpr char kIssuerPath[] = "/.well-known/openid-configuration";
constexpr char kKeysPath[] = "/openid/v1/jwks";

constexpr char kPaths[] =
    R"({"paths":["/.well-known/openid-configuration","/api","/api/v1","/apis","/healthz","/livez",)"
    R"("/metrics","/metrics/slis","/openapi/v2","/openapi/v3","/openid/v1/jwks","/readyz",)"
    R"("/version"]})";

bool IsApi(absl::string_view path) {
  return path == "/api" || path == "/apis" || absl::StartsWith(path, "/api/") ||
         absl::StartsWith(path, "/apis/");
}

// To read what came, or to write all objects of a kind.
bool MayTakeLong(const Request& request, absl::string_view verb) {
  constexpr size_t kLargeBody = 64 << 10;
  return request.body.size() > kLargeBody || verb == "list" || verb == "deletecollection";
}

// A user's long requests have a queue of their own, so that they do not delay its short ones. Many
// programs share an administrator's kubeconfig, so there the user agent tells clients apart.
FairScheduler::ClientId SchedulerClientOf(const Request& request, const RequestInfo& info,
                                          const User& user) {
  const bool admin = absl::c_linear_search(user.groups, kAdmins);
  return absl::HashOf(user.name, admin ? request.Header("user-agent") : absl::string_view(),
                      MayTakeLong(request, info.verb));
}

// Requests that failed authentication or authorization share one queue.
constexpr FairScheduler::ClientId kUnauthorizedClients = 0;

// What goes on for as long as both sides like, and answers at once.
bool IsLongRunning(const RequestInfo& info) {
  static constexpr absl::string_view kStreams[] = {"attach", "exec", "log", "portforward", "proxy"};
  return info.verb == "watch" || info.verb == "proxy" ||
         std::find(std::begin(kStreams), std::end(kStreams), info.subresource) !=
             std::end(kStreams);
}

// Tells the client that its time is over, if it has no answer by then.
void AnswerWithin(absl::Duration timeout, const std::shared_ptr<Exchange>& exchange,
                  Executor* loop) {
  constexpr absl::Duration kMostAreAnswered = absl::Milliseconds(100);  // They leave no timer then.
  const absl::Duration first = std::min(timeout, kMostAreAnswered);
  const std::weak_ptr<Exchange> waiting = exchange;
  loop->PostAfter(first, [waiting, loop, rest = timeout - first] {
    if (waiting.expired()) return;
    loop->PostAfter(rest, [waiting] {
      const auto late = waiting.lock();
      if (late == nullptr) return;
      SendError(*late, api::ServerTimeout("request did not complete within requested timeout"));
    });
  });
}

using PathParts = absl::InlinedVector<absl::string_view, 8>;

PathParts Parts(absl::string_view path) {
  PathParts out;
  for (const absl::string_view part : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    out.push_back(part);
  }
  return out;
}

bool Contains(std::span<const absl::string_view> verbs, absl::string_view verb) {
  return std::find(verbs.begin(), verbs.end(), verb) != verbs.end();
}

}  // namespace

ApiHandler::ApiHandler(Server* server, UvExecutor* loop, client::NodeDirectory* nodes,
                       Metrics* metrics, std::shared_ptr<const Access> access,
                       std::shared_ptr<OpenApi> openapi, std::shared_ptr<SeatPool> seats)
    : server_(server),
      loop_(loop),
      nodes_(nodes),
      metrics_(metrics),
      access_(WithAccounts(*access, server)),
      openapi_(std::move(openapi)),
      scheduler_(std::make_shared<FairScheduler>(
          loop, [loop](Executor::Task task) { loop->PostInTurn(std::move(task)); })),
      flow_filter_(server, loop, metrics,
                   seats != nullptr ? std::move(seats) : std::make_shared<SeatPool>(metrics),
                   scheduler_) {
  server_->SetAuthorizer(access_->authorizer);
}

ApiHandler::~ApiHandler() {
  *alive_ = false;
  scheduler_->Stop();
}

void ApiHandler::SetAddress(std::string address) {
  loop_->Post([this, alive = alive_, address = std::move(address)]() mutable {
    if (*alive) address_ = std::move(address);
  });
}

void ApiHandler::Handle(std::shared_ptr<Exchange> exchange) {
  const Request& request = exchange->request();
  const RequestInfo info = InfoOf(request);
  request_metrics_.Track(*exchange, info, nullptr);
  Requester requester;
  const auto user = access_->Admit(*exchange, info, &requester);
  const bool lacks_keys = absl::IsUnavailable(user.status());
  if (!lacks_keys &&
      (!absl::IsUnauthenticated(user.status()) || request.Header("authorization").empty())) {
    return Serve(Audited(std::move(exchange), info, requester, access_->audit_log), info, user);
  }
  auto admit_again = [this, alive = alive_, exchange, info](const absl::Status& fresh) {
    if (!*alive) return;
    Requester known;
    const absl::StatusOr<UserPtr> admitted =
        fresh.ok() ? access_->Admit(*exchange, info, &known) : fresh;
    Serve(Audited(exchange, info, known, access_->audit_log), info, admitted);
  };
  if (lacks_keys) {
    return access_->AwaitKeys(request, loop_, [admit_again] { admit_again(absl::OkStatus()); });
  }
  // The account, or the pod that its token is for, may be newer than what this member has seen.
  server_->Fresh(loop_, std::move(admit_again));
}

void ApiHandler::Serve(const ExchangePtr& received, const RequestInfo& info,
                       const absl::StatusOr<UserPtr>& user) {
  const ExchangePtr exchange = test_hooks_ != nullptr && user.ok()
                                   ? test_hooks_->Intercept(received, info, **user, loop_)
                                   : received;
  if (exchange == nullptr) return;
  const Request& request = exchange->request();
  absl::Duration timeout;
  if (request.HasQuery("timeout") && !IsLongRunning(info)) {
    const auto read = ReadTimeout(request);
    if (!read.ok()) return SendError(*exchange, read.status());
    timeout = *read;
    if (timeout > absl::ZeroDuration()) AnswerWithin(timeout, exchange, loop_);
  }
  // Errors wait for their turn too. That slows down a client that repeats its request at once.
  if (!user.ok()) {
    return scheduler_->Submit(kUnauthorizedClients,
                              [exchange, error = user.status()] { SendError(*exchange, error); });
  }
  // As in Kubernetes, streams other than watches occupy no seat.
  if (!request.whole || (IsLongRunning(info) && info.verb != "watch")) {
    return Execute(exchange, info, *user);
  }
  const FairScheduler::ClientId client = SchedulerClientOf(request, info, **user);
  flow_filter_.Admit(exchange, AttributesOf(**user, info, request.path), timeout, client,
                     [this, alive = alive_, info, user = *user, client](
                         const ExchangePtr& seated, const absl::Status& status) {
                       if (!*alive) return;
                       if (status.ok()) return Execute(seated, info, user);
                       scheduler_->Submit(client, [seated, status] { SendError(*seated, status); });
                     });
}

void ApiHandler::Schedule(FairScheduler::ClientId client, Exchange& exchange, Executor::Task work) {
  const auto waiting = std::make_shared<Executor::Task>(std::move(work));
  // The work holds the exchange, so the exchange must not hold the work.
  exchange.OnClose([weak = std::weak_ptr<Executor::Task>(waiting)] {
    if (const auto dropped = weak.lock()) *dropped = nullptr;
  });
  scheduler_->Submit(client, [waiting] {
    if (*waiting != nullptr) std::exchange(*waiting, nullptr)();
  });
}

void ApiHandler::Execute(const ExchangePtr& exchange, const RequestInfo& info,
                         const UserPtr& user) {
  const Request& request = exchange->request();
  if (!info.is_resource) {
    return scheduler_->Submit(SchedulerClientOf(request, info, *user), [this, exchange, user] {
      if (!HandleMeta(exchange, *user)) HandleDiscovery(exchange, *user);
    });
  }
  // Who asks for revision 0 takes what is there. Whoever is connected, or asks whose a token is,
  // finds what was just created, and not what is gone.
  const bool reads = IsRead(request) || IsConnect(info.subresource) ||
                     info.subresource == "proxy" || info.resource == "tokenreviews";
  if (!reads || request.Query("resourceVersion") == "0") {
    return Route(exchange, info, user);
  }
  server_->Fresh(loop_, [this, alive = alive_, exchange, info, user](absl::Status fresh) {
    if (!*alive) return;
    if (!fresh.ok()) return SendError(*exchange, fresh);
    Route(exchange, info, user);
  });
}

void ApiHandler::Route(const ExchangePtr& exchange, const RequestInfo& info, UserPtr user) {
  if (extra_routes_ != nullptr &&
      extra_routes_->Serve({exchange, info, user, access_->authorizer, loop_})) {
    return;
  }
  auto target = TargetOf(info, user);
  if (!target.ok()) return AnswerElsewhere(exchange, info.group, info.version, *user);
  request_metrics_.Track(*exchange, info, target->resource);
  if (test_hooks_ != nullptr && (info.verb == "get" || info.verb == "list")) {
    if (auto stale = test_hooks_->StaleState(exchange->request(), *target->resource, *user)) {
      if (target->hooked == nullptr) target->hooked = std::make_shared<Hooked>();
      target->hooked->snapshot = std::move(stale);
    }
  }
  if (const auto timeout = ReadTimeout(exchange->request());
      timeout.ok() && *timeout > absl::ZeroDuration()) {
    target->until = loop_->clock().Monotonic() + *timeout;
  }
  const FairScheduler::ClientId client = SchedulerClientOf(exchange->request(), info, *user);
  target->client = client;
  auto work = [this, exchange, target = *std::move(target)] { HandleResource(exchange, target); };
  if (MayTakeLong(exchange->request(), info.verb)) {
    return Schedule(client, *exchange, std::move(work));
  }
  scheduler_->Submit(client, std::move(work));
}

// Of groups that are not its own Kubernetes knows no more than of any other path.
void ApiHandler::SendNothingThere(Exchange& exchange, absl::string_view group) {
  const auto own = api::Resources();
  const bool is_own = std::any_of(
      own.begin(), own.end(), [group](const auto& resource) { return resource.group == group; });
  if (!is_own) return SendText(exchange, 404, "404 page not found\n");
  SendError(exchange, NoSuchPath());
}

// Health, version, metrics, schema: what is not about objects.
bool ApiHandler::HandleMeta(const ExchangePtr& exchange, const User& user) {
  const Request& request = exchange->request();
  const std::string& path = request.path;
  if (IsApi(path)) return false;
  if (!IsRead(request)) {
    SendText(*exchange, 405, "405 method not allowed\n");
  } else if (IsHealth(path)) {
    SendHealth(exchange, server_, loop_);
  } else if (path == "/version" || path == "/version/") {
    // Other servers ignore the parameter, which lets a client find out what it may rely on.
    const bool features = exchange->request().HasQuery("skiffFeatures");
    SendJson(*exchange, 200, features ? R"({"skiffFeatures":["run","blobs"]})" : VersionJson());
  } else if (path == "/metrics") {
    CountStoredObjects(server_, metrics_);
    exchange->Send(Response::Text(200, metrics_->Text() + SleepMetricsText(*server_->snapshot()),
                                  "text/plain; version=0.0.4"));
  } else if (path == "/metrics/slis") {
    SendHealthMetrics(exchange, server_, loop_);
  } else if (path == "/openapi/v2" || path == "/openapi/v3" ||
             absl::StartsWith(path, "/openapi/v3/")) {
    SendOpenApi(exchange, user);
  } else if (path == kIssuerPath || path == kKeysPath) {
    SendIssuer(exchange);
  } else if (path == kMemberListPath) {
    SendMemberList(exchange, server_, loop_);
  } else if (path == "/") {
    SendJson(*exchange, 200, kPaths);
  } else {
    SendText(*exchange, 404, "404 page not found\n");
  }
  return true;
}

void ApiHandler::SendIssuer(const ExchangePtr& exchange) {
  const bool keys = exchange->request().path == kKeysPath;
  absl::StatusOr<std::string> text;
  if (keys) {
    text = server_->tokens()->KeySet();
    if (!text.ok()) return SendError(*exchange, text.status());
  } else {
    // A pod that asks by the issuer's name may not reach the address on which the server listens.
    const std::string name = server_->network().ApiServiceName();
    const absl::string_view host = exchange->request().Header("host");
    const bool in_cluster = host.substr(0, host.find(':')) == name;
    text = absl::StrCat(R"({"issuer":")", server_->tokens()->issuer(), R"(","jwks_uri":"https://)",
                        in_cluster ? name : address_, kKeysPath,
                        R"(","response_types_supported":["id_token"],)",
                        R"("subject_types_supported":["public"],)",
                        R"("id_token_signing_alg_values_supported":["ES256"]})");
  }
  Response response =
      Response::Text(200, *std::move(text), keys ? "application/jwk-set+json" : "application/json");
  response.headers.emplace_back("Cache-Control", "public, max-age=3600");
  exchange->Send(std::move(response));
}

// Swagger also in the protobuf that kubectl validates by. The others have no protobuf form, and who
// asks for nothing else is told so.
void ApiHandler::SendOpenApi(const ExchangePtr& exchange, const User& user) {
  constexpr absl::string_view kSwagger = "application/com.github.proto-openapi.spec.v2";
  const absl::string_view accept = exchange->request().Header("accept");
  const std::string& path = exchange->request().path;
  const PathParts parts = Parts(path);  // openapi, v3, apis, GROUP, VERSION
  if (parts.size() == 5 && parts[2] == "apis" &&
      WhatIsServed().Elsewhere(parts[3], parts[4]) != nullptr) {
    return AnswerElsewhere(exchange, parts[3], parts[4], user);
  }
  const OpenApi::Custom& custom = WhatIsServed().custom();
  if (path == "/openapi/v2" && absl::StrContains(accept, kSwagger)) {
    return SendDocument(*exchange,
                        Cached("/openapi/v2 protobuf", absl::StrCat(kSwagger, ".v1.0+protobuf"),
                               [&] { return openapi_->V2Protobuf(custom); }));
  }
  Offer offer;
  offer.yaml = offer.protobuf = false;
  const auto format = Negotiate(accept, offer);
  const OpenApi::Text document = path == "/openapi/v2"   ? openapi_->V2(custom)
                                 : path == "/openapi/v3" ? OpenApiIndex()
                                                         : openapi_->V3(path.substr(12), custom);
  if (document == nullptr) return SendError(*exchange, NoSuchPath());
  if (!format.ok()) return SendError(*exchange, format.status());
  SendDocument(*exchange, Cached(path, "application/json", [&] { return document; }));
}

const Document& ApiHandler::Cached(const std::string& key, const std::string& content_type,
                                   absl::FunctionRef<std::shared_ptr<const std::string>()> make) {
  auto it = documents_.find(key);
  if (it == documents_.end()) {
    it = documents_.emplace(key, MakeDocument(make(), content_type)).first;
  }
  return it->second;
}

// Made anew when a custom resource or an aggregated API has come, gone or changed; what was made of
// it goes with it.
const Discovery& ApiHandler::WhatIsServed() {
  std::vector<CustomDefinitionPtr> custom = server_->CustomResources();
  std::shared_ptr<const AggregatedApis> aggregated = server_->aggregated();
  if (discovery_ == nullptr || discovery_->custom() != custom ||
      discovery_->aggregated() != aggregated) {
    discovery_ = std::make_unique<Discovery>(
        std::move(custom), std::move(aggregated),
        ServesMetrics(*server_) ? BuiltInResourceMetrics() : absl::Span<const AggregatedApi>());
    documents_.clear();
  }
  return *discovery_;
}

void ApiHandler::HandleDiscovery(const ExchangePtr& exchange, const User& user) {
  const Request& request = exchange->request();
  const PathParts parts = Parts(request.path);
  const bool core = parts[0] == "api";
  const Discovery& discovery = WhatIsServed();
  std::string json;
  if (parts.size() == 1) {
    json = core ? ApiVersionsJson(address_) : discovery.GroupListJson();
  } else if (core) {
    json = discovery.ResourceListJson("", parts[1]);
  } else if (parts.size() == 2) {
    json = discovery.GroupJson(parts[1]);
  } else {
    json = discovery.ResourceListJson(parts[1], parts[2]);
  }
  if (json.empty()) {
    const bool versioned = !core && parts.size() > 2;
    AnswerElsewhere(exchange, core ? "" : parts[1], versioned ? parts[2] : "", user);
  } else if (!IsRead(request)) {
    SendError(*exchange, NoSuchMethod());
  } else if (parts.size() == 1) {
    SendGroups(exchange, core, std::move(json));
  } else {
    SendJson(*exchange, 200, std::move(json));
  }
}

// /api and /apis: `plain`, or aggregated discovery with the resources of every group.
void ApiHandler::SendGroups(const ExchangePtr& exchange, bool core, std::string plain) {
  Offer offer;
  offer.protobuf = false;
  offer.discovery = true;
  const auto format = Negotiate(exchange->request().Header("accept"), offer);
  if (!format.ok()) return SendError(*exchange, format.status());
  if (format->as.empty()) return SendJson(*exchange, 200, std::move(plain));
  const std::string type = absl::StrCat(
      "application/json;g=apidiscovery.k8s.io;v=", format->version, ";as=APIGroupDiscoveryList");
  SendDocument(*exchange,
               Cached(absl::StrCat(exchange->request().path, " ", format->version), type, [&] {
                 return std::make_shared<const std::string>(
                     discovery_->AggregatedJson(core, format->version) + "\n");
               }));
}

absl::StatusOr<ApiHandler::Target> ApiHandler::TargetOf(const RequestInfo& info, UserPtr user) {
  Target out;
  out.resource = api::FindResource(info.group, info.version, info.resource);
  if (out.resource == nullptr) {
    out.custom = server_->FindCustom(info.group, info.version, info.resource);
    if (out.custom != nullptr) out.resource = out.custom->resource;
    out.hooked = Server::HookedFor(out.custom);
  }
  if (out.resource == nullptr || (!info.rest.empty() && info.subresource != "proxy")) {
    return NoSuchPath();
  }
  if (out.resource->namespaced) out.name_space = std::string(info.name_space);
  out.name = std::string(info.name);
  out.subresource = std::string(info.subresource);
  out.below = info.below;
  // There are no bindings but those of the pods that they name.
  if (out.resource == &api::ResourceOf<corev1::Binding>() && info.verb == "create") {
    out.resource = &api::ResourceOf<corev1::Pod>();
    out.subresource = "binding";
  }
  // The path of a namespace itself looks like that of what is in it.
  const bool of_itself = info.resource == "namespaces" && info.name == info.name_space;
  if (!out.resource->namespaced && !info.name_space.empty() && !of_itself) return NoSuchPath();
  // Of all namespaces together custom resources know lists and watches only.
  const bool of_all = info.verb == "list" || info.verb == "watch";
  if (out.resource->namespaced && out.name_space.empty() &&
      (!out.name.empty() || (out.custom != nullptr && !of_all))) {
    return NoSuchPath();
  }
  out.verb = info.verb;
  out.user = std::move(user);
  return out;
}

// Whether the verb can be about what the path names: one object, those of a namespace, or all.
bool ApiHandler::FitsPath(const Target& target) {
  const absl::string_view verb = target.verb;
  if (verb == "create" && target.subresource.empty() && !target.name.empty()) return false;
  if (target.name.empty() && (verb == "update" || verb == "patch")) return false;
  const bool everywhere = target.resource->namespaced && target.name_space.empty();
  return !everywhere || (verb != "create" && verb != "deletecollection");
}

void ApiHandler::HandleResource(const ExchangePtr& exchange, const Target& target) {
  const absl::string_view verb = target.verb;
  std::span<const absl::string_view> verbs = target.resource->verbs;
  if (!target.subresource.empty()) {
    verbs = {};
    const api::ResourceInfo& served = target.custom ? target.custom->served_as : *target.resource;
    for (const auto& sub : served.subresources) {
      if (sub.name == target.subresource) verbs = sub.verbs;
    }
    if (verbs.empty()) {
      return SendError(*exchange,
                       target.custom ? api::NotFound(*target.resource, target.name) : NoSuchPath());
    }
  }
  if (target.subresource == "proxy") return Proxy(exchange, target);  // By whatever method.
  if (!Contains(verbs, verb) || !FitsPath(target)) return SendError(*exchange, NoSuchMethod());
  if (IsConnect(target.subresource)) return Connect(exchange, target);
  if (const absl::Status checked = CheckIncludeObject(exchange->request()); !checked.ok()) {
    return SendError(*exchange, checked);
  }
  if (verb == "watch") return Watch(exchange, target);
  if (verb == "get" || verb == "list") return Read(exchange, target);
  if (verb == "create") return Create(exchange, target);
  if (verb == "update") return Update(exchange, target);
  if (verb == "patch") return Patch(exchange, target);
  if (verb == "delete") return Delete(exchange, target);
  DeleteCollection(exchange, target);
}

void ApiHandler::Read(const ExchangePtr& exchange, const Target& target) {
  if (target.subresource == "log") return Logs(exchange, target);
  if (!target.name.empty()) return GetOne(exchange, target);
  List(exchange, target);
}

void ApiHandler::SendErrorOrAsk(const ExchangePtr& exchange, const Target& target,
                                const absl::Status& error) {
  if (!AwaitsWebhooks(error)) return SendError(*exchange, error);
  server_->Ask(target.hooked, loop_, [this, alive = alive_, exchange, target](absl::Status asked) {
    if (!*alive) return;
    if (!asked.ok()) return SendError(*exchange, asked);
    if (!target.name.empty()) return Read(exchange, target);
    Schedule(target.client, *exchange, [this, exchange, target] { Read(exchange, target); });
  });
}

void ApiHandler::GetOne(const ExchangePtr& exchange, const Target& target) {
  const auto format = NegotiateObjects(exchange->request().Header("accept"), target.custom);
  if (!format.ok()) return SendError(*exchange, format.status());
  const auto wanted = ReadResourceVersion(exchange->request());
  if (!wanted.ok()) return SendError(*exchange, wanted.status());
  if (const uint64_t revision = *wanted == 0 ? 0 : server_->revision(); *wanted > revision) {
    return SendError(*exchange, TooLargeResourceVersion(*wanted, revision));
  }
  const auto object =
      server_->GetNow(*target.resource, target.name_space, target.name, target.hooked.get());
  if (!object.ok()) return SendErrorOrAsk(exchange, target, object.status());
  if (target.subresource == "scale") return SendScale(*exchange, **object, *format);
  SendObject(*exchange, 200, *object, *format, loop_->clock().Now());
}

void ApiHandler::SendScale(Exchange& exchange, const api::Object& object, const Format& format,
                           const std::vector<std::string>& warnings) {
  const auto scale = server_->ScaleOf(object.resource(), object);
  if (!scale.ok()) return SendError(exchange, scale.status());
  http::SendScale(exchange, *scale, format, loop_->clock().Now(), warnings);
}

namespace {

constexpr char kPartialVersion[] = "meta.k8s.io/v1";
constexpr char kPartialList[] = "PartialObjectMetadataList";

// A list in protobuf, or of the metadata alone (`partial`): pieces around what the objects have
// cached.
std::vector<Piece> ProtobufList(const api::ResourceInfo& resource, bool partial,
                                const client::ListResult& result) {
  metav1::ListMeta meta;
  meta.set_resource_version(absl::StrCat(result.revision));
  meta.set_continue_(result.continue_token);
  if (result.remaining > 0) meta.set_remaining_item_count(result.remaining);
  std::vector<Piece> out = {Shared("")};
  out.reserve(2 * result.items.size() + 2);
  size_t bytes = 0;
  for (const api::ObjectPtr& item : result.items) {
    const auto whole =
        partial ? Shared(api::EncodePartialProtobuf(item->meta())) : item->Protobuf();
    const absl::string_view raw = api::OpenEnvelope(*whole)->raw;
    out.push_back(Shared(api::ProtobufItemHead(raw.size())));
    out.emplace_back(whole, raw);
    bytes += out[out.size() - 2]->size() + raw.size();
  }
  const std::string kind = absl::StrCat(resource.kind, "List");
  out[0] = Shared(partial ? api::ProtobufListHead(meta, kPartialVersion, kPartialList, bytes)
                          : api::ProtobufListHead(meta, resource.api_version(), kind, bytes));
  out.push_back(Shared(std::string(api::kProtobufTail)));
  return out;
}

// A list in JSON, or of the metadata alone (`partial`): pieces around what the objects have cached.
std::vector<Piece> JsonList(const api::ResourceInfo& resource, const CustomVersionPtr& custom,
                            bool partial, const client::ListResult& result) {
  const std::string api_version = partial ? kPartialVersion : resource.api_version();
  const std::string kind = partial             ? kPartialList
                           : custom != nullptr ? custom->definition->list_kind
                                               : absl::StrCat(resource.kind, "List");
  const std::string meta =
      ListMetaJson(absl::StrCat(result.revision), result.continue_token, result.remaining,
                   /*names_end=*/custom != nullptr && !partial);
  std::vector<Piece> out = {
      Shared(absl::StrCat("{\"kind\":\"", kind, "\",\"apiVersion\":\"", api_version,
                          "\",\"metadata\":", meta, ",\"items\":["))};
  // Items of the kinds that every cluster has do not repeat their kind: the list's says it.
  const bool typed = partial || custom != nullptr;
  const size_t type_bytes = typed ? 0
                                  : absl::StrCat("{\"kind\":\"", resource.kind,
                                                 "\",\"apiVersion\":\"", api_version, "\",")
                                        .size();
  const Piece first = Shared(typed ? "" : "{");
  const Piece next = Shared(typed ? "," : ",{");
  out.reserve(2 * result.items.size() + 2);
  for (const api::ObjectPtr& item : result.items) {
    out.push_back(out.size() == 1 ? first : next);
    const auto json = partial ? Shared(api::EncodePartialJson(item->meta())) : item->Json();
    out.emplace_back(json, absl::string_view(*json).substr(type_bytes));
  }
  out.push_back(Shared("]}"));
  return out;
}

// Any thread.
Response ListResponse(const Request& request, const api::ResourceInfo& resource,
                      const Format& format, const client::ListResult& result,
                      const std::vector<std::string>& warnings, absl::Time now) {
  Response response;
  response.headers.emplace_back("Content-Type", ContentType(format.encoding, false));
  response.headers.emplace_back("Cache-Control", kPrivate);
  AddDeprecation(format, resource, &response);
  AddWarnings(warnings, &response);
  if (format.as == "Table") {
    TableOptions table;
    table.version = format.version;
    table.resource_version = absl::StrCat(result.revision);
    table.continue_token = result.continue_token;
    table.remaining = result.remaining;
    table.custom = format.custom;
    table.include = ReadIncludeObject(request);
    response.body.push_back(Shared(TableJson(resource, result.items, table, now)));
  } else if (format.encoding == Encoding::kProtobuf) {
    response.body = ProtobufList(resource, format.partial(), result);
  } else {
    response.body = JsonList(resource, format.custom, format.partial(), result);
  }
  if (format.encoding == Encoding::kYaml) {
    std::string whole;
    for (const Piece& piece : response.body) absl::StrAppend(&whole, *piece);
    const auto yaml = api::JsonToYaml(whole);
    if (yaml.ok()) response.body = {Shared(*yaml)};
  }
  return Readable(request, std::move(response));
}

// Whether encoding the list may keep a loop busy for more than a few milliseconds.
bool IsSlowToEncode(const Request& request, const Format& format, size_t items) {
  constexpr size_t kManyItems = 200;
  const bool reformats = format.encoding == Encoding::kYaml || IsForPeople(request);
  return items >= kManyItems || (reformats && items > 1);
}

}  // namespace

void ApiHandler::List(const ExchangePtr& exchange, const Target& target) {
  const Request& request = exchange->request();
  if (target.resource == &api::ResourceOf<batchv1::Job>() && request.HasQuery(kQueueParameter)) {
    return SendQueueStatus(*exchange, *server_, target.name_space);
  }
  auto query = ReadListOptions(request);
  if (!query.ok()) return SendError(*exchange, query.status());
  query->options.name_space = target.name_space;
  if (target.resource == &api::ResourceOf<corev1::Secret>() && !AsksForPasswordHashes(request)) {
    RestrictSecretsOfNode(*server_->snapshot(), *target.user, target.name_space,
                          &query->options.field_selector);
  }
  SendList(exchange, target, query->options, query->exact);
}

void ApiHandler::SendList(const ExchangePtr& exchange, const Target& target,
                          const client::ListOptions& options, bool exact) {
  const auto format = NegotiateObjects(exchange->request().Header("accept"), target.custom);
  if (!format.ok()) return SendError(*exchange, format.status());
  auto result = server_->ListNow(*target.resource, options, exact, target.hooked.get());
  if (!result.ok()) return SendErrorOrAsk(exchange, target, result.status());
  if (AsksForPodAddresses(exchange->request())) {
    for (api::ObjectPtr& pod : result->items) pod = PodAddressesOf(*pod);
  }
  if (AsksForPasswordHashes(exchange->request())) {
    for (api::ObjectPtr& secret : result->items) secret = api::PasswordHashesOf(*secret);
  }
  if (!IsSlowToEncode(exchange->request(), *format, result->items.size())) {
    return SendList(*exchange, *target.resource, *format, *result);
  }
  const auto response = std::make_shared<Response>();
  scheduler_->Offload(
      target.client,
      [response, &request = exchange->request(), target, format = *format,
       list = *std::move(result), now = loop_->clock().Now()] {
        *response = ListResponse(request, *target.resource, format, list, {}, now);
      },
      [exchange, response] { exchange->Send(std::move(*response)); });
}

void ApiHandler::SendList(Exchange& exchange, const api::ResourceInfo& resource,
                          const Format& format, const client::ListResult& result,
                          const std::vector<std::string>& warnings) {
  exchange.Send(
      ListResponse(exchange.request(), resource, format, result, warnings, loop_->clock().Now()));
}

}  // namespace skiff::apiserver::http
