#include "http/https_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "http/async_client.h"

namespace skiff {
namespace {

constexpr int kMaxConnectionsPerServer = 64;
constexpr absl::Duration kLongestCall = absl::Hours(1);

http::ClientRequest ClientRequestOf(HttpsRequest request) {
  http::ClientRequest out;
  out.method = request.body.empty() ? "GET" : "POST";
  out.url = std::move(request.url);
  out.headers = {{"Content-Type", "application/json"}, {"Accept", "application/json"}};
  for (const std::string& line : request.headers) {
    const std::pair<absl::string_view, absl::string_view> header =
        absl::StrSplit(line, absl::MaxSplits(':', 1));
    const absl::string_view value = absl::StripLeadingAsciiWhitespace(header.second);
    if (!value.empty()) out.headers.emplace_back(header.first, value);
  }
  out.body = std::move(request.body);
  out.timeout = out.connect_timeout = std::min(request.timeout, kLongestCall);
  out.max_body_bytes = request.longest_reply;
  out.connect_to = std::move(request.address);
  out.tls = http::ClientTls{.ca_pem = std::move(request.authorities_pem),
                            .trust_host_cas = false,
                            .insecure = request.any_certificate,
                            .identity = std::move(request.identity)};
  return out;
}

absl::StatusOr<HttpsReply> HttpsReplyOf(absl::StatusOr<http::ClientResponse> response) {
  if (response.ok()) return HttpsReply{response->status, std::move(response->body)};
  if (!absl::IsInvalidArgument(response.status())) return response.status();
  return absl::UnavailableError(response.status().message());
}

}  // namespace

HttpsClient::HttpsClient()
    : client_(
          std::make_unique<http::AsyncClient>(http::ClientOptions(), kMaxConnectionsPerServer)) {}

HttpsClient::~HttpsClient() = default;

void HttpsClient::Post(HttpsRequest request, Done done) {
  if (!absl::StartsWithIgnoreCase(request.url, "https://")) {
    return std::move(done)(absl::UnavailableError("the URL must begin with https://"));
  }
  http::AsyncHandlers handlers;
  handlers.on_done = [done =
                          std::move(done)](absl::StatusOr<http::ClientResponse> response) mutable {
    std::move(done)(HttpsReplyOf(std::move(response)));
  };
  client_->Start(ClientRequestOf(std::move(request)), std::move(handlers));
}

void HttpsClient::Cancel() { client_->CancelAll(); }

void HttpsClient::Stop() { client_->Stop(); }

}  // namespace skiff
