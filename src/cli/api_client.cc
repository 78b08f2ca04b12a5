#include "cli/api_client.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/errors.h"
#include "base/percent_encode.h"
#include "base/status.h"

namespace skiff::cli {
namespace {

absl::Status ErrorOf(const http::ClientResponse& response) {
  metav1::Status status;
  if (api::DecodeJson(response.body, &status).ok() && !status.message().empty()) {
    return api::FromMetaStatus(status);
  }
  return {response.status == 404 ? absl::StatusCode::kNotFound : absl::StatusCode::kUnknown,
          absl::StrCat("the server answered ", response.status, ": ",
                       absl::StripAsciiWhitespace(response.body))};
}

// The text of a header `Warning: 299 - "TEXT"` (RFC 7234, section 5.5).
std::string WarningText(absl::string_view header) {
  std::string text;
  if (absl::ConsumePrefix(&header, "299 - \"") && absl::ConsumeSuffix(&header, "\"") &&
      absl::CUnescape(header, &text)) {
    return text;
  }
  return std::string(header);
}

}  // namespace

std::string Escape(const std::string& text) { return PercentEncode(text, "-._~"); }

ApiClient::ApiClient(std::string server, http::ClientOptions options)
    : server_(std::move(server)),
      socket_(options.unix_socket),
      options_(options),
      http_(std::make_unique<http::Client>(std::move(options))) {
  common_.url = server_;
}

absl::StatusOr<ApiClient> ApiClient::FromConfig(const client::RestConfig& config,
                                                absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const http::UrlOrigin origin, http::OriginOf(config.server));
  http::ClientOptions options;
  options.tls.ca_pem = config.ca_pem;
  options.tls.insecure = config.insecure_skip_tls_verify;
  options.tls.identity = {config.client_certificate_pem, config.client_key_pem};
  options.proxy_from_environment = true;
  options.proxy_url = config.proxy_url;
  const bool https = origin.scheme == "https";
  const bool loopback = http::IsLoopbackHost(origin.host);
  // With tls-server-name the URL no longer shows that the server is on loopback.
  if (loopback) options.proxy_from_environment = false;
  ApiClient out(config.server, std::move(options));
  http::ClientRequest& common = out.common_;
  common.timeout = timeout;
  if (https && !config.tls_server_name.empty()) {
    const size_t path = config.server.find('/', sizeof "https://");
    common.url = absl::StrCat("https://", config.tls_server_name, ":", origin.port,
                              path == std::string::npos ? "" : config.server.substr(path));
    common.connect_to = absl::StrCat(origin.host, ":", origin.port);
  }
  // Like kubectl, it sends no token across a network without TLS.
  if (!config.token.empty() && (https || loopback)) {
    common.headers.emplace_back("Authorization", "Bearer " + config.token);
  }
  if (!config.impersonate_user.empty()) {
    common.headers.emplace_back("Impersonate-User", config.impersonate_user);
  }
  if (!config.impersonate_uid.empty()) {
    common.headers.emplace_back("Impersonate-Uid", config.impersonate_uid);
  }
  for (const std::string& group : config.impersonate_groups) {
    common.headers.emplace_back("Impersonate-Group", group);
  }
  return out;
}

ApiClient ApiClient::OfMember(const std::string& data_dir) {
  http::ClientOptions options;
  options.unix_socket = data_dir + "/admin.sock";
  return ApiClient("http://member", std::move(options));
}

absl::StatusOr<ApiClient::Reply> ApiClient::Send(http::ClientRequest request,
                                                 http::BodyStream stream) {
  absl::StatusOr<http::ClientResponse> response = http_->Do(std::move(request), std::move(stream));
  if (!response.ok()) {
    return Annotate(
        response.status(),
        socket_.empty()
            ? absl::StrCat("the server ", server_, " cannot be reached")
            : absl::StrCat("no member answers at ", socket_,
                           ": is `skiff server` or `skiff dev` running with this --data-dir?"));
  }
  for (const auto& [name, value] : response->headers) {
    if (absl::EqualsIgnoreCase(name, "Warning") && warnings_.insert(value).second) {
      std::cerr << "Warning: " << WarningText(value) << "\n";
    }
  }
  if (response->status >= 300) return ErrorOf(*response);
  return Reply{response->status, std::move(response->body)};
}

absl::StatusOr<ApiClient::Reply> ApiClient::Call(const std::string& method, const std::string& path,
                                                 const std::string& body,
                                                 const std::string& content_type,
                                                 const std::string& accept) {
  http::ClientRequest request = common_;
  request.method = method;
  request.url += path;
  request.body = body;
  request.headers.emplace_back("Accept", accept);
  request.headers.emplace_back("Content-Type", content_type);
  return Send(std::move(request), {});
}

absl::StatusOr<api::JsonValue> ApiClient::GetJson(const std::string& path,
                                                  const std::string& accept) {
  SKIFF_ASSIGN_OR_RETURN(const Reply reply, Call("GET", path, "", "application/json", accept));
  absl::StatusOr<api::JsonValue> value = api::JsonValue::Parse(reply.body);
  if (value.ok() && value->is_object()) return value;
  return absl::UnknownError(
      absl::StrCat("the response of ", server_, path,
                   " is not a JSON object; is this a Kubernetes API server?"));
}

absl::Status ApiClient::Stream(const std::string& path, std::function<bool(absl::string_view)> take,
                               absl::Duration timeout) {
  http::ClientRequest request = common_;
  request.url += path;
  request.timeout = std::min(request.timeout, timeout);
  http::BodyStream stream;
  stream.on_data = std::move(take);
  return Send(std::move(request), std::move(stream)).status();
}

absl::StatusOr<std::unique_ptr<http::WebSocketClient>> ApiClient::OpenWebSocket(
    const std::string& path, const std::string& protocol) {
  http::ClientRequest request = common_;
  request.url += path;
  http::ClientResponse refusal;
  auto socket = http::WebSocketClient::Open(options_, request, protocol, &refusal);
  if (!socket.ok()) return Annotate(socket.status(), "cannot open a WebSocket to " + server_);
  if (*socket == nullptr) return ErrorOf(refusal);
  return socket;
}

}  // namespace skiff::cli
