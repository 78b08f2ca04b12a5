#include "apiserver/audit/audited_exchange.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "api/time.h"
#include "base/clock.h"
#include "base/percent_encode.h"

namespace skiff::apiserver::http {
namespace {

using api::JsonValue;

void SetIfNotEmpty(JsonValue* object, absl::string_view name, absl::string_view text) {
  if (!text.empty()) object->Member(name) = JsonValue::String(text);
}

JsonValue AuditStrings(const std::vector<std::string>& texts) {
  JsonValue out = JsonValue::Array();
  for (const std::string& text : texts) out.items().push_back(JsonValue::String(text));
  return out;
}

JsonValue AuditUser(const User& user) {
  JsonValue out = JsonValue::Object();
  SetIfNotEmpty(&out, "username", user.name);
  SetIfNotEmpty(&out, "uid", user.uid);
  if (!user.groups.empty()) out.Member("groups") = AuditStrings(user.groups);
  if (!user.extra.empty()) out.Member("extra") = JsonValue::Object();
  for (const auto& [key, values] : user.extra)
    out.Member("extra").Member(key) = AuditStrings(values);
  return out;
}

// Returns a body in JSON, YAML or protobuf as JSON, or null if it is not an object or a patch.
JsonValue AuditBody(absl::string_view body, absl::string_view content_type) {
  std::string converted;
  if (absl::StartsWith(body, api::kProtobufMagic)) {
    const absl::StatusOr<api::Envelope> envelope = api::OpenEnvelope(body);
    if (!envelope.ok()) return {};
    const api::ResourceInfo* resource = api::FindKind(envelope->api_version, envelope->kind);
    api::MessagePtr message(resource != nullptr ? resource->prototype->New() : nullptr);
    if (envelope->kind == "Status") message = std::make_unique<metav1::Status>();
    if (message == nullptr || !api::DecodeProtobuf(envelope->raw, message.get()).ok()) return {};
    api::EncodeJson(*message, {envelope->kind, envelope->api_version}, &converted);
    body = converted;
  } else if (absl::StrContains(content_type, "yaml")) {
    const auto documents = api::YamlToJson(body);
    if (!documents.ok() || documents->size() != 1) return {};
    converted = documents->front();
    body = converted;
  }
  JsonValue out = JsonValue::Parse(body).value_or(JsonValue());
  return out.is_object() || out.is_array() ? out : JsonValue();
}

JsonValue AuditBody(const Response& response) {
  std::string body;
  for (const Piece& piece : response.body) body.append(piece->data(), piece->size());
  for (const auto& [name, value] : response.headers) {
    if (absl::EqualsIgnoreCase(name, "content-type")) return AuditBody(body, value);
  }
  return AuditBody(body, "");
}

void EraseManagedFields(JsonValue* object) {
  if (JsonValue* meta = object->Find("metadata")) meta->Erase("managedFields");
  if (JsonValue* list = object->Find("items")) {
    for (JsonValue& item : list->items()) EraseManagedFields(&item);
  }
}

class AuditedExchange final : public Exchange,
                              public std::enable_shared_from_this<AuditedExchange> {
 public:
  AuditedExchange(std::shared_ptr<Exchange> inner, const AuditRule& rule,
                  std::shared_ptr<AuditLog> log)
      : inner_(std::move(inner)), rule_(rule), log_(std::move(log)), id_(log_->NewId()) {}
  // A stream also ends when its client goes away.
  ~AuditedExchange() override { Complete(); }
  AuditedExchange(const AuditedExchange&) = delete;
  AuditedExchange& operator=(const AuditedExchange&) = delete;

  void Receive(const RequestInfo& info, const Requester& requester) {
    const Request& http = request();
    is_resource_ = info.is_resource && info.subresource != "proxy";
    SetIfNotEmpty(&event_, "kind", "Event");
    SetIfNotEmpty(&event_, "apiVersion", "audit.k8s.io/v1");
    SetIfNotEmpty(&event_, "level", AuditLevelName(rule_.level));
    SetIfNotEmpty(&event_, "auditID", id_);
    SetIfNotEmpty(&event_, "stage", "RequestReceived");
    SetIfNotEmpty(&event_, "requestURI",
                  absl::StrCat(PercentEncode(http.path, "/-._~:@$&+=,"),
                               http.raw_query.empty() ? "" : "?", http.raw_query));
    SetIfNotEmpty(&event_, "verb", info.verb);
    event_.Member("user") = AuditUser(requester.user != nullptr ? *requester.user : User());
    if (requester.impersonated != nullptr) {
      event_.Member("impersonatedUser") = AuditUser(*requester.impersonated);
    }
    if (!client_address().empty()) event_.Member("sourceIPs") = AuditStrings({client_address()});
    SetIfNotEmpty(&event_, "userAgent", http.Header("user-agent"));
    const bool names_itself = info.verb == "create" && info.name.empty();
    JsonValue body;
    if (is_resource_ && (names_itself || rule_.level >= AuditLevel::kRequest)) {
      body = AuditBody(http.body, http.Header("content-type"));
    }
    if (info.is_resource) event_.Member("objectRef") = ObjectRefOf(info, body);
    SetIfNotEmpty(&event_, "requestReceivedTimestamp", api::FormatMicroTime(SystemClock().Now()));
    Record("RequestReceived");
    if (rule_.level >= AuditLevel::kRequest) SetObject("requestObject", std::move(body));
    if (requester.user == nullptr) return;
    event_.Member("annotations") = JsonValue::Object();
    SetIfNotEmpty(&event_.Member("annotations"), "authorization.k8s.io/decision",
                  requester.allowed ? "allow" : "forbid");
  }

  const Request& request() const override { return inner_->request(); }
  const TlsSession* tls() const override { return inner_->tls(); }
  std::string client_address() const override { return inner_->client_address(); }
  void ReadBody(BodySink sink) override { inner_->ReadBody(std::move(sink)); }
  void PauseBody(bool paused) override { inner_->PauseBody(paused); }
  bool Write(std::vector<Piece> pieces) override { return inner_->Write(std::move(pieces)); }
  size_t queued_bytes() const override { return inner_->queued_bytes(); }
  void OnTaken(std::function<void()> callback) override { inner_->OnTaken(std::move(callback)); }
  void OnClose(std::function<void()> callback) override { inner_->OnClose(std::move(callback)); }
  void Observe(const std::shared_ptr<AnswerObserver>& observer) override {
    inner_->Observe(observer);
  }

  void Send(Response response) override {
    if (NoteResponse(&response, response.status)) {
      const bool failed = response.status >= 400;
      const bool wanted = rule_.level == AuditLevel::kRequestResponse && is_resource_;
      JsonValue body = failed || wanted ? AuditBody(response) : JsonValue();
      if (failed && body.TextOf("kind") == "Status") {
        JsonValue& status = event_.Member("responseStatus");
        status = body;
        status.Erase("kind");
        status.Erase("apiVersion");
      }
      if (wanted) SetObject("responseObject", std::move(body));
      Complete();
    }
    inner_->Send(std::move(response));
  }
  void Start(Response head) override {
    if (NoteResponse(&head, head.status)) Record("ResponseStarted");
    inner_->Start(std::move(head));
  }
  void Finish() override {
    Complete();
    inner_->Finish();
  }
  // The request is complete when the upgraded connection is released.
  std::shared_ptr<Duplex> Upgrade(Response head) override {
    if (NoteResponse(&head, 101)) Record("ResponseStarted");
    const auto both =
        std::make_shared<std::pair<std::shared_ptr<Duplex>, std::shared_ptr<Exchange>>>(
            inner_->Upgrade(std::move(head)), shared_from_this());
    if (both->first == nullptr) return nullptr;
    return {both, both->first.get()};
  }

 private:
  static JsonValue ObjectRefOf(const RequestInfo& info, const JsonValue& body) {
    JsonValue out = JsonValue::Object();
    const JsonValue* meta = body.Find("metadata");
    SetIfNotEmpty(&out, "resource", info.resource);
    SetIfNotEmpty(&out, "namespace", info.name_space);
    SetIfNotEmpty(
        &out, "name",
        info.name.empty() && meta != nullptr ? absl::string_view(meta->TextOf("name")) : info.name);
    SetIfNotEmpty(&out, "apiGroup", info.group);
    SetIfNotEmpty(&out, "apiVersion", info.version);
    SetIfNotEmpty(&out, "subresource", info.subresource);
    return out;
  }

  void SetObject(absl::string_view name, JsonValue object) {
    if (object.is_null()) return;
    if (rule_.omit_managed_fields) EraseManagedFields(&object);
    event_.Member(name) = std::move(object);
  }

  // Returns false if there has been a response already, as after a timeout.
  bool NoteResponse(Response* response, int code) {
    if (event_.Find("responseStatus") != nullptr) return false;
    response->headers.emplace_back("Audit-Id", id_);
    JsonValue status = JsonValue::Object();
    status.Member("metadata") = JsonValue::Object();
    status.Member("code") = JsonValue::Number(code);
    event_.Member("responseStatus") = std::move(status);
    return true;
  }

  void Complete() {
    if (!std::exchange(complete_, true)) Record("ResponseComplete");
  }

  void Record(absl::string_view stage) {
    if (absl::c_linear_search(rule_.omitted_stages, stage)) return;
    SetIfNotEmpty(&event_, "stage", stage);
    SetIfNotEmpty(&event_, "stageTimestamp", api::FormatMicroTime(SystemClock().Now()));
    log_->Append(event_.ToString() + "\n");
  }

  const std::shared_ptr<Exchange> inner_;
  const AuditRule& rule_;  // Owned by the log's policy.
  const std::shared_ptr<AuditLog> log_;
  const std::string id_;
  JsonValue event_ = JsonValue::Object();
  bool is_resource_ = false;
  bool complete_ = false;
};

}  // namespace

api::JsonValue DecodedBody(const Response& response) { return AuditBody(response); }

std::shared_ptr<Exchange> Audited(std::shared_ptr<Exchange> exchange, const RequestInfo& info,
                                  const Requester& requester,
                                  const std::shared_ptr<AuditLog>& log) {
  if (log == nullptr) return exchange;
  const User nobody;
  const AuditRule* rule = log->policy().RuleFor(AttributesOf(
      requester.user != nullptr ? *requester.user : nobody, info, exchange->request().path));
  if (rule == nullptr || rule->level == AuditLevel::kNone) return exchange;
  auto audited = std::make_shared<AuditedExchange>(std::move(exchange), *rule, log);
  audited->Receive(info, requester);
  return audited;
}

}  // namespace skiff::apiserver::http
