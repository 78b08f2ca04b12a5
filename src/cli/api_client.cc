#include "cli/api_client.h"

#include <algorithm>
#include <iostream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/percent_encode.h"
#include "base/status.h"

namespace skiff::cli {

std::string Escape(const std::string& text) { return PercentEncode(text, "-._~"); }

absl::StatusOr<ApiClient> ApiClient::Open(const client::RestConfig& config,
                                          const std::string& socket, absl::Duration timeout) {
  const auto print_once = [printed = std::set<std::string>()](const std::string& warning) mutable {
    if (printed.insert(warning).second) std::cerr << "Warning: " << warning << "\n";
  };
  SKIFF_ASSIGN_OR_RETURN(
      auto connection,
      sdk::ApiConnection::Open(config, {.unix_socket = socket, .on_warning = print_once}));
  return ApiClient(std::move(connection), socket, timeout);
}

absl::StatusOr<ApiClient> ApiClient::FromConfig(const client::RestConfig& config,
                                                absl::Duration timeout) {
  return Open(config, /*socket=*/"", timeout);
}

absl::StatusOr<ApiClient> ApiClient::OfMember(const std::string& data_dir) {
  return Open({.server = "http://member"}, data_dir + "/admin.sock", absl::InfiniteDuration());
}

// ApiConnection::Call would report a timeout as kUnavailable.
absl::StatusOr<std::string> ApiClient::Send(const sdk::ApiCall& call,
                                            const http::BodyStream& stream) {
  absl::StatusOr<http::ClientResponse> response = connection_->Send(call, stream);
  if (response.ok()) {
    if (response->status >= 300) return sdk::ErrorOfResponse(response->status, response->body);
    return std::move(response->body);
  }
  if (socket_.empty()) return response.status();
  const absl::string_view cause = absl::StripPrefix(
      response.status().message(), absl::StrCat("the server ", socket_, " cannot be reached: "));
  return absl::Status(
      response.status().code(),
      absl::StrCat("no member answers at ", socket_,
                   ": is `skiff server` or `skiff dev` running with this --data-dir?: ", cause));
}

absl::StatusOr<std::string> ApiClient::Call(const std::string& method, const std::string& path,
                                            const std::string& body,
                                            const std::string& content_type,
                                            const std::string& accept) {
  return Send({method, path, body, content_type, accept, timeout_}, {});
}

absl::StatusOr<api::JsonValue> ApiClient::GetJson(const std::string& path,
                                                  const std::string& accept) {
  SKIFF_ASSIGN_OR_RETURN(const std::string body, Call("GET", path, "", "application/json", accept));
  absl::StatusOr<api::JsonValue> value = api::JsonValue::Parse(body);
  if (value.ok() && value->is_object()) return value;
  return absl::UnknownError(
      absl::StrCat("the response of ", connection_->server(), path,
                   " is not a JSON object; is this a Kubernetes API server?"));
}

absl::Status ApiClient::Stream(const std::string& path, std::function<bool(absl::string_view)> take,
                               absl::Duration timeout) {
  http::BodyStream stream;
  stream.on_data = std::move(take);
  return Send({.path = path, .accept = "*/*", .timeout = std::min(timeout_, timeout)}, stream)
      .status();
}

absl::StatusOr<std::unique_ptr<http::WebSocketClient>> ApiClient::OpenWebSocket(
    const std::string& path, const std::string& protocol) {
  return connection_->OpenWebSocket(path, protocol);
}

}  // namespace skiff::cli
