#include "apiserver/webhook/caller.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/json_value.h"

namespace skiff::apiserver {
namespace {

constexpr size_t kLongestQuote = 2048;

// With the time that it has, as Kubernetes tells webhooks.
std::string UrlOf(const WebhookTarget& target, absl::Duration timeout) {
  std::string url = target.url;
  if (url.empty()) url = target.service.Url(target.path);
  const size_t host = url.find("://") + 3;
  if (url.find('/', host) == std::string::npos) url += '/';
  // client-go cleans the path. envtest relies on that: its URLs have two slashes after the port.
  for (size_t at = host; (at = url.find("//", at)) != std::string::npos;) url.erase(at, 1);
  const int64_t seconds = absl::ToInt64Seconds(absl::Ceil(timeout, absl::Seconds(1)));
  return absl::StrCat(url, "?timeout=", seconds, "s");
}

// What client-go makes of an answer that is none.
std::string RefusalText(const HttpsReply& reply) {
  metav1::Status status;
  const bool json = absl::StartsWith(absl::StripLeadingAsciiWhitespace(reply.body), "{");
  if (json && api::DecodeJson(reply.body, &status).ok() && !status.message().empty()) {
    return status.message();
  }
  const std::string said(json ? "unknown"
                              : absl::StripAsciiWhitespace(reply.body.substr(0, kLongestQuote)));
  switch (reply.status) {
    case 400:
      return "the server rejected our request for an unknown reason";
    case 401:
      return "the server has asked for the client to provide credentials";
    case 403:
    case 406:
    case 415:
      return said;
    case 404:
      return "the server could not find the requested resource";
    case 405:
      return "the server does not allow this method on the requested resource";
    case 409:
      return "the server reported a conflict";
    case 422:
      return "the server rejected our request due to an error in our request";
    case 429:
      return "the server has received too many requests and has asked us to try again later";
    case 503:
      return "the server is currently unable to handle the request";
    case 504:
      return "the server was unable to return a response in the time allotted, but may still be "
             "processing the request";
    default:
      break;
  }
  if (reply.status < 500) {
    return absl::StrCat("the server responded with the status code ", reply.status,
                        " but did not return more information");
  }
  return absl::StrCat("an error on the server (", api::JsonString(said),
                      ") has prevented the request from succeeding");
}

}  // namespace

std::string WhyNoAnswer(const absl::Status& status, const std::string& address) {
  if (absl::IsDeadlineExceeded(status)) return "context deadline exceeded";
  const std::string text(status.message());
  if (text == "connection refused") {
    return absl::StrCat("dial tcp", address.empty() ? "" : " ", address,
                        ": connect: connection refused");
  }
  if (text == "Empty reply from server") return "EOF";
  if (!absl::IsUnauthenticated(status)) return text;
  const bool unknown =
      absl::StrContains(text, "issuer certificate") || absl::StrContains(text, "self-signed");
  return absl::StrCat("tls: failed to verify certificate: x509: ",
                      unknown ? "certificate signed by unknown authority" : text);
}

void WebhookCaller::Call(const WebhookTarget& target, std::string question, absl::Duration timeout,
                         const store::Snapshot& snapshot, uint64_t draw,
                         absl::AnyInvocable<void(absl::StatusOr<std::string>) &&> done) {
  HttpsRequest request;
  request.url = UrlOf(target, timeout);
  const auto fail = [url = request.url](absl::StatusCode code, absl::string_view why) {
    return absl::Status(code, absl::StrCat("Post ", api::JsonString(url), ": ", why));
  };
  if (https_ == nullptr) {
    return std::move(done)(fail(absl::StatusCode::kUnavailable, "this server calls no webhooks"));
  }
  if (target.url.empty()) {
    auto address = AddressOf(target.service, snapshot, draw);
    if (!address.ok()) {
      return std::move(done)(fail(address.status().code(), address.status().message()));
    }
    request.address = *std::move(address);
  }
  request.body = std::move(question);
  request.authorities_pem = target.authorities_pem;
  request.timeout = timeout;
  https_->Post(std::move(request), [fail, address = request.address, done = std::move(done)](
                                       absl::StatusOr<HttpsReply> reply) mutable {
    if (!reply.ok()) {
      return std::move(done)(fail(reply.status().code(), WhyNoAnswer(reply.status(), address)));
    }
    if (reply->status >= 200 && reply->status <= 206)
      return std::move(done)(std::move(reply->body));
    std::move(done)(absl::UnavailableError(RefusalText(*reply)));
  });
}

}  // namespace skiff::apiserver
