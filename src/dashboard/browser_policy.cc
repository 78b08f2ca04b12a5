#include "dashboard/browser_policy.h"

#include <arpa/inet.h>

#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"

namespace skiff::dashboard {
namespace {

constexpr char kContentSecurityPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

bool IsAddressOrLocalhost(absl::string_view host) {
  in6_addr parsed{};
  if (absl::ConsumePrefix(&host, "[")) {
    return inet_pton(AF_INET6, std::string(host.substr(0, host.find(']'))).c_str(), &parsed) == 1;
  }
  const std::string name(host.substr(0, host.find(':')));
  return name == "localhost" || inet_pton(AF_INET, name.c_str(), &parsed) == 1;
}

}  // namespace

absl::Status CheckSameOrigin(const http::Request& request, bool tls,
                             absl::string_view external_url) {
  const absl::string_view host = request.Header("host");
  const bool external =
      !external_url.empty() && external_url.substr(external_url.find("://") + 3) == host;
  if (!external && !IsAddressOrLocalhost(host)) {
    return absl::PermissionDeniedError(
        "the dashboard rejects host names to prevent DNS rebinding: use localhost or an IP "
        "address, or give --external-url");
  }
  const absl::string_view origin = request.Header("origin");
  if (!origin.empty() && origin != external_url &&
      (external || origin != absl::StrCat(tls ? "https://" : "http://", host))) {
    return absl::PermissionDeniedError("the dashboard rejects requests from other origins");
  }
  return absl::OkStatus();
}

absl::string_view SessionTokenOf(const http::Request& request) {
  absl::string_view token = request.Header("authorization");
  if (absl::ConsumePrefix(&token, "Bearer ")) return token;
  for (const absl::string_view part :
       absl::StrSplit(request.Header("sec-websocket-protocol"), ',')) {
    token = absl::StripAsciiWhitespace(part);
    if (absl::ConsumePrefix(&token, "session.")) return token;
  }
  return "";
}

http::Response GuardedResponse(int status, absl::string_view content_type) {
  http::Response response;
  response.status = status;
  response.headers = {{"Content-Type", std::string(content_type)},
                      {"Content-Security-Policy", kContentSecurityPolicy},
                      {"X-Content-Type-Options", "nosniff"},
                      {"X-Frame-Options", "DENY"},
                      {"Cross-Origin-Opener-Policy", "same-origin"},
                      {"Cross-Origin-Resource-Policy", "same-origin"},
                      {"Referrer-Policy", "same-origin"},
                      {"Cache-Control", "no-store"}};
  return response;
}

std::string FailureJson(int status, absl::string_view message) {
  return absl::StrCat(R"({"kind":"Status","apiVersion":"v1","status":"Failure","code":)", status,
                      R"(,"message":)", api::JsonValue::String(message).ToString(), "}");
}

void SendGuarded(http::Exchange& exchange, int status, std::string body,
                 absl::string_view content_type) {
  http::Response response = GuardedResponse(status, content_type);
  response.body.emplace_back(std::make_shared<const std::string>(std::move(body)));
  exchange.Send(std::move(response));
}

void SendFailure(http::Exchange& exchange, int status, absl::string_view message) {
  SendGuarded(exchange, status, FailureJson(status, message));
}

}  // namespace skiff::dashboard
