#include "sdk/transport/api_connection.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/errors.h"
#include "base/callback.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "loops/await.h"

namespace skiff::sdk {
namespace {

constexpr absl::Duration kApiConnectTimeout = absl::Seconds(10);
constexpr absl::Duration kThrottledPause = absl::Seconds(1);
constexpr int kMostThrottledAttempts = 10;
constexpr int kMostKeptConnections = 8;
constexpr size_t kMostQuotedBodyBytes = 300;

absl::StatusCode CodeOfHttpStatus(int http_status, absl::string_view reason) {
  switch (http_status) {
    case 400:
    case 406:
    case 413:
    case 422:
      return absl::StatusCode::kInvalidArgument;
    case 401:
      return absl::StatusCode::kUnauthenticated;
    case 403:
      return absl::StatusCode::kPermissionDenied;
    case 404:
      return absl::StatusCode::kNotFound;
    case 405:
    case 415:
      return absl::StatusCode::kUnimplemented;
    case 409:
      return reason == "AlreadyExists" ? absl::StatusCode::kAlreadyExists
                                       : absl::StatusCode::kAborted;
    case 410:
      return absl::StatusCode::kOutOfRange;
    case 429:
    case 507:
      return absl::StatusCode::kResourceExhausted;
    case 502:
    case 503:
    case 504:
      return absl::StatusCode::kUnavailable;
    default:
      return absl::StatusCode::kInternal;
  }
}

// The text of a header `Warning: 299 - "TEXT"` (RFC 7234, section 5.5).
std::string TextOfWarningHeader(absl::string_view header) {
  std::string text;
  if (absl::ConsumePrefix(&header, "299 - \"") && absl::ConsumeSuffix(&header, "\"") &&
      absl::CUnescape(header, &text)) {
    return text;
  }
  return std::string(header);
}

// To the SDK's callers, kDeadlineExceeded means that their own wait is over.
absl::StatusOr<http::ClientResponse> OnlySuccess(absl::StatusOr<http::ClientResponse> response) {
  if (absl::IsDeadlineExceeded(response.status())) {
    return absl::UnavailableError(response.status().message());
  }
  if (!response.ok() || response->status / 100 == 2) return response;
  return ErrorOfResponse(response->status, response->body);
}

}  // namespace

absl::Status ErrorOfResponse(int http_status, absl::string_view body) {
  metav1::Status status;
  if (!api::DecodeJson(body, &status).ok() || status.message().empty()) {
    status.Clear();
    status.set_message(
        absl::StrCat("the server answered ", http_status, ": ",
                     absl::StripAsciiWhitespace(body.substr(0, kMostQuotedBodyBytes))));
  }
  status.set_status("Failure");
  if (status.code() == 0) status.set_code(http_status);
  absl::Status error(CodeOfHttpStatus(http_status, status.reason()), status.message());
  api::FromMetaStatus(status).ForEachPayload(
      [&](absl::string_view type, const absl::Cord& payload) { error.SetPayload(type, payload); });
  return error;
}

absl::Status ConnectionClosedError() { return absl::UnavailableError("the connection is closed"); }

std::string EncodeQuery(
    std::initializer_list<std::pair<absl::string_view, absl::string_view>> parameters) {
  std::string query;
  for (const auto& [name, value] : parameters) {
    if (value.empty()) continue;
    absl::StrAppend(&query, query.empty() ? "?" : "&", name, "=", PercentEncode(value, "-._~"));
  }
  return query;
}

absl::StatusOr<std::string> PathSegment(const std::string& name) {
  if (name.empty() || name == "." || name == ".." || absl::StrContains(name, '/')) {
    return absl::InvalidArgumentError(absl::StrCat("\"", name, "\" is not a valid name"));
  }
  return "/" + PercentEncode(name, "-._~");
}

// Lives on its loop. The callbacks of the attempt under way keep it alive.
class ApiConnection::AsyncCall final : public PendingCall,
                                       public std::enable_shared_from_this<AsyncCall> {
 public:
  AsyncCall(ApiConnection* connection, ApiCall call, http::AsyncHandlers handlers)
      : connection_(connection), call_(std::move(call)), handlers_(std::move(handlers)) {}

  void Begin() {
    connection_->credentials_.GetAsync(
        [self = shared_from_this()](absl::StatusOr<client::Credential> credential) {
          self->handlers_.loop->Post(
              [self, credential = std::move(credential)] { self->Attempt(credential); });
        });
  }

  void Cancel() override {
    cancelled_ = true;
    handlers_.loop->Cancel(head_timer_);
    client().Cancel(id_);
  }
  void SetPaused(bool paused) override { client().SetPaused(id_, paused); }

 private:
  http::AsyncClient& client() const {
    return call_.follows ? connection_->streams_ : connection_->requests_;
  }

  void Attempt(const absl::StatusOr<client::Credential>& credential) {
    if (cancelled_) return;
    if (!credential.ok()) {
      return Finish(connection_->closing_.cancelled() ? ConnectionClosedError()
                                                      : credential.status());
    }
    http::AsyncHandlers attempt{handlers_.loop, handlers_.on_head, handlers_.on_data};
    http::ClientRequest request = connection_->RequestOf(call_, *credential);
    if (call_.follows) {
      head_timer_ = handlers_.loop->PostAfter(kApiRequestTimeout, [self = shared_from_this()] {
        self->Cancel();
        self->Finish(self->connection_->TransportError(absl::UnavailableError("it is silent")));
      });
      attempt.on_head = [self = shared_from_this()](const http::ClientResponse& head) {
        self->handlers_.loop->Cancel(self->head_timer_);
        if (self->handlers_.on_head) self->handlers_.on_head(head);
      };
    } else {
      request.stall_timeout = kApiRequestTimeout;
    }
    attempt.on_done = [self = shared_from_this(),
                       used = *credential](absl::StatusOr<http::ClientResponse> response) {
      self->OnDone(used, std::move(response));
    };
    id_ = client().Start(std::move(request), std::move(attempt));
  }

  void OnDone(const client::Credential& used, absl::StatusOr<http::ClientResponse> response) {
    if (cancelled_) return;
    handlers_.loop->Cancel(head_timer_);
    if (!response.ok()) return Finish(connection_->TransportError(response.status()));
    if (const auto delay = connection_->RetryDelay(*response, used, &attempts_)) {
      handlers_.loop->PostAfter(*delay, [self = shared_from_this()] { self->Begin(); });
      return;
    }
    connection_->ReportWarnings(*response);
    Finish(std::move(response));
  }

  void Finish(absl::StatusOr<http::ClientResponse> response) {
    std::exchange(handlers_.on_done, nullptr)(OnlySuccess(std::move(response)));
  }

  ApiConnection* const connection_;
  const ApiCall call_;
  http::AsyncHandlers handlers_;
  Attempts attempts_;
  http::AsyncClient::RequestId id_ = 0;
  Executor::TimerId head_timer_ = 0;
  bool cancelled_ = false;
};

ApiConnection::ApiConnection(const client::RestConfig& config, http::ClientOptions http_options,
                             ApiConnectionOptions options)
    : server_(config.server),
      http_options_(std::move(http_options)),
      options_(std::move(options)),
      credentials_(config),
      requests_(http_options_, 0, kMostKeptConnections),
      streams_(http_options_, 0, 1),
      blocking_(http_options_) {
  common_.url = server_;
  common_.connect_timeout = kApiConnectTimeout;
  if (!config.impersonate_user.empty()) {
    common_.headers.emplace_back("Impersonate-User", config.impersonate_user);
  }
  if (!config.impersonate_uid.empty()) {
    common_.headers.emplace_back("Impersonate-Uid", config.impersonate_uid);
  }
  for (const std::string& group : config.impersonate_groups) {
    common_.headers.emplace_back("Impersonate-Group", group);
  }
}

absl::StatusOr<std::unique_ptr<ApiConnection>> ApiConnection::Open(const client::RestConfig& config,
                                                                   ApiConnectionOptions options) {
  SKIFF_ASSIGN_OR_RETURN(const http::UrlOrigin origin, http::OriginOf(config.server));
  http::ClientOptions http_options;
  http_options.tls.ca_pem = config.ca_pem;
  http_options.tls.insecure = config.insecure_skip_tls_verify;
  http_options.tls.identity = {config.client_certificate_pem, config.client_key_pem};
  http_options.unix_socket = options.unix_socket;
  // With tls-server-name the URL no longer shows that the server is on loopback.
  http_options.proxy_from_environment = !http::IsLoopbackHost(origin.host) &&
                                        options.unix_socket.empty() && options.use_proxy_variables;
  http_options.proxy_url = config.proxy_url;
  std::unique_ptr<ApiConnection> connection(
      new ApiConnection(config, std::move(http_options), std::move(options)));
  if (origin.scheme == "https" && !config.tls_server_name.empty()) {
    const size_t path = config.server.find('/', sizeof "https://");
    connection->common_.url =
        absl::StrCat("https://", config.tls_server_name, ":", origin.port,
                     path == std::string::npos ? "" : config.server.substr(path));
    connection->common_.connect_to = absl::StrCat(origin.host, ":", origin.port);
  }
  return connection;
}

http::ClientRequest ApiConnection::RequestOf(const ApiCall& call,
                                             const client::Credential& credential) const {
  http::ClientRequest request = common_;
  request.method = call.method;
  request.url += call.path;
  request.body = call.body;
  request.borrowed_body = call.borrowed_body;
  request.timeout = call.timeout;
  request.headers.emplace_back("Accept", call.accept);
  if (!call.body.empty() || !call.borrowed_body.empty()) {
    request.headers.emplace_back("Content-Type", call.content_type);
  }
  if (!credential.authorization.empty()) {
    request.headers.emplace_back("Authorization", credential.authorization);
  }
  if (credential.identity.certificate_pem != http_options_.tls.identity.certificate_pem) {
    request.tls = http_options_.tls;
    request.tls->identity = credential.identity;
  }
  return request;
}

std::optional<absl::Duration> ApiConnection::RetryDelay(const http::ClientResponse& response,
                                                        const client::Credential& used,
                                                        Attempts* attempts) {
  // Skiff also answers 429 when a disk is full, and then does not ask for a repetition.
  if (response.status == 429 && !response.Header("Retry-After").empty() &&
      attempts->throttled++ < kMostThrottledAttempts) {
    return kThrottledPause;
  }
  if (response.status == 401 && !std::exchange(attempts->renewed_credential, true) &&
      credentials_.Invalidate(used)) {
    return absl::ZeroDuration();
  }
  return std::nullopt;
}

absl::Status ApiConnection::TransportError(const absl::Status& status) const {
  if (closing_.cancelled()) return ConnectionClosedError();
  const std::string& where = options_.unix_socket.empty() ? server_ : options_.unix_socket;
  // kUnauthenticated is about the server's certificate here, and not about the user.
  return Annotate(
      absl::IsUnauthenticated(status) ? absl::UnavailableError(status.message()) : status,
      absl::StrCat("the server ", where, " cannot be reached"));
}

void ApiConnection::ReportWarnings(const http::ClientResponse& response) const {
  if (options_.on_warning == nullptr) return;
  for (const auto& header : response.headers) {
    if (!absl::EqualsIgnoreCase(header.first, "Warning")) continue;
    CallHost([&] {
      options_.on_warning(TextOfWarningHeader(header.second));
      return absl::OkStatus();
    }).IgnoreError();
  }
}

absl::StatusOr<http::ClientResponse> ApiConnection::AwaitRequest(http::ClientRequest request) {
  return Await<http::ClientResponse>(nullptr, [&](client::Callback<http::ClientResponse> done) {
    requests_.Start(std::move(request), {.on_done = std::move(done)});
  });
}

absl::StatusOr<http::ClientResponse> ApiConnection::Send(const ApiCall& call,
                                                         const http::BodyStream& stream,
                                                         http::Cancellation* cancellation) {
  http::Cancellation own(cancellation != nullptr ? cancellation : &closing_);
  for (Attempts attempts;;) {
    // A plugin may wait for a person to sign in, so the call's timeout does not apply to it.
    const auto credential = credentials_.Get(absl::InfiniteDuration(), &own);
    if (closing_.cancelled()) return ConnectionClosedError();
    SKIFF_RETURN_IF_ERROR(credential.status());
    auto response = stream.on_data == nullptr && cancellation == nullptr
                        ? AwaitRequest(RequestOf(call, *credential))
                        : blocking_.Do(RequestOf(call, *credential), stream, &own);
    if (!response.ok()) return TransportError(response.status());
    const std::optional<absl::Duration> delay = RetryDelay(*response, *credential, &attempts);
    if (!delay.has_value()) {
      ReportWarnings(*response);
      return response;
    }
    if (!own.Sleep(*delay)) return TransportError(absl::CancelledError("it was cancelled"));
  }
}

absl::StatusOr<std::string> ApiConnection::Call(const ApiCall& call, const http::BodyStream& stream,
                                                http::Cancellation* cancellation) {
  SKIFF_ASSIGN_OR_RETURN(http::ClientResponse response,
                         OnlySuccess(Send(call, stream, cancellation)));
  return std::move(response.body);
}

absl::StatusOr<api::JsonValue> ApiConnection::CallJson(const ApiCall& call) {
  SKIFF_ASSIGN_OR_RETURN(const std::string body, Call(call));
  absl::StatusOr<api::JsonValue> value = api::JsonValue::Parse(body);
  if (value.ok() && value->is_object()) return value;
  return absl::InternalError(
      absl::StrCat("the response of ", server_, call.path,
                   " is not a JSON object; is this a Kubernetes API server?"));
}

std::shared_ptr<PendingCall> ApiConnection::Start(ApiCall call, http::AsyncHandlers handlers) {
  auto pending = std::make_shared<AsyncCall>(this, std::move(call), std::move(handlers));
  pending->Begin();
  return pending;
}

absl::StatusOr<std::unique_ptr<http::WebSocketClient>> ApiConnection::OpenWebSocket(
    const std::string& path, const std::string& protocol) {
  for (Attempts attempts;;) {
    const auto credential = credentials_.Get(absl::InfiniteDuration(), &closing_);
    if (closing_.cancelled()) return ConnectionClosedError();
    SKIFF_RETURN_IF_ERROR(credential.status());
    const ApiCall call{.path = path, .timeout = absl::InfiniteDuration()};
    http::ClientResponse refusal;
    auto socket = http::WebSocketClient::Open(http_options_, RequestOf(call, *credential), protocol,
                                              &refusal, &closing_);
    if (!socket.ok()) return OnlySuccess(TransportError(socket.status())).status();
    if (*socket != nullptr) return socket;
    const std::optional<absl::Duration> delay = RetryDelay(refusal, *credential, &attempts);
    if (!delay.has_value()) return ErrorOfResponse(refusal.status, refusal.body);
    closing_.Sleep(*delay);
  }
}

void ApiConnection::Close() {
  closing_.Cancel();
  credentials_.Stop();
  requests_.Stop();
  streams_.Stop();
}

}  // namespace skiff::sdk
