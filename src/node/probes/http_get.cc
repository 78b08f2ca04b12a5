#include "node/probes/http_get.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "http/client.h"
#include "node/pods/pod_addresses.h"

namespace skiff::node {
namespace {

constexpr size_t kMostBody = 10 << 10;
constexpr int kMostRequests = 10;

http::ClientRequest ProbeRequest(const HttpPlace& place, const HttpHeaders& headers) {
  const std::string authority = AddressWithPort(place.host, place.port);
  http::ClientRequest request;
  request.url = absl::StrCat(place.tls ? "https://" : "http://", authority);
  for (const char c : place.path) {
    const auto byte = static_cast<unsigned char>(c);
    request.url +=
        byte <= ' ' || byte >= 0x7f ? absl::StrFormat("%%%02X", byte) : std::string(1, c);
  }
  request.headers = headers;
  if (std::none_of(headers.begin(), headers.end(),
                   [](const auto& each) { return absl::EqualsIgnoreCase(each.first, "Host"); })) {
    request.headers.emplace_back("Host", authority);
  }
  request.headers.emplace_back("Connection", "close");
  return request;
}

// Returns the head of the response and, of a redirect, the beginning of its body.
absl::StatusOr<http::ClientResponse> Ask(const HttpPlace& place, const HttpHeaders& headers,
                                         absl::string_view agent, const Deadline& deadline) {
  SKIFF_ASSIGN_OR_RETURN(const UniqueFd fd, Dial(place.host, place.port, deadline));
  http::ClientRequest request = ProbeRequest(place, headers);
  request.connected_fd = fd.get();
  request.timeout = request.connect_timeout = deadline.Remaining();
  http::ClientResponse received;
  http::Cancellation enough;
  http::BodyStream stream;
  stream.on_head = [&](const http::ClientResponse& head) {
    received = head;
    if (head.status / 100 != 3) enough.Cancel();
    return true;
  };
  stream.on_data = [&](absl::string_view data) {
    absl::StrAppend(&received.body, data.substr(0, kMostBody - received.body.size()));
    return received.body.size() < kMostBody;
  };
  http::ClientOptions options;
  options.tls.insecure = true;
  options.user_agent = std::string(agent);
  const absl::Status status = http::Client(options).Do(request, stream, &enough).status();
  if (absl::IsDeadlineExceeded(status)) {
    return absl::DeadlineExceededError(
        "context deadline exceeded (Client.Timeout exceeded while awaiting headers)");
  }
  if (received.status == 0) return status;
  return received;
}

bool IsFollowedRedirect(int status) {
  return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

// "https", or empty.
absl::string_view SchemeOf(absl::string_view location) {
  const size_t end = location.find("://");
  return end < location.find_first_of("/?") ? location.substr(0, end) : "";
}

}  // namespace

HttpPlace PlaceAt(const HttpPlace& from, absl::string_view location) {
  HttpPlace out = from;
  location = location.substr(0, location.find('#'));
  if (const absl::string_view scheme = SchemeOf(location); !scheme.empty()) {
    out.tls = absl::EqualsIgnoreCase(scheme, "https");
    if (!out.tls && !absl::EqualsIgnoreCase(scheme, "http")) return {};
    location.remove_prefix(scheme.size() + 1);
  }
  if (absl::ConsumePrefix(&location, "//")) {
    absl::string_view host = location.substr(0, location.find_first_of("/?"));
    location.remove_prefix(host.size());
    host.remove_prefix(std::min(host.size(), host.find('@') + 1));  // Who asks: nobody minds.
    const size_t colon = host.find(':', std::min(host.size(), host.find(']') + 1));
    if (colon == absl::string_view::npos || !absl::SimpleAtoi(host.substr(colon + 1), &out.port)) {
      out.port = out.tls ? 443 : 80;
    }
    host = host.substr(0, colon);
    if (absl::ConsumePrefix(&host, "[")) absl::ConsumeSuffix(&host, "]");
    out.host = std::string(host);
    out.path = absl::StartsWith(location, "/") ? "" : "/";
  } else if (absl::StartsWith(location, "/")) {
    out.path.clear();
  } else {
    out.path = out.path.substr(0, out.path.find('?'));
    if (!absl::StartsWith(location, "?")) out.path = out.path.substr(0, out.path.rfind('/') + 1);
  }
  absl::StrAppend(&out.path, location);
  return out;
}

absl::StatusOr<HttpAnswer> HttpGet(HttpPlace place, HttpHeaders headers, absl::string_view agent,
                                   const Deadline& deadline) {
  for (int requests = 1; requests <= kMostRequests; ++requests) {
    SKIFF_ASSIGN_OR_RETURN(const http::ClientResponse answer, Ask(place, headers, agent, deadline));
    const std::string location = IsFollowedRedirect(answer.status) ? answer.Header("Location") : "";
    const HttpPlace next = location.empty() ? HttpPlace() : PlaceAt(place, location);
    if (next.host != place.host) {
      return HttpAnswer{answer.status, answer.status / 100 == 3 ? answer.body : ""};
    }
    // What the pod calls the host holds where the redirect calls it nothing.
    if (!SchemeOf(location).empty()) {
      std::erase_if(headers,
                    [](const auto& each) { return absl::EqualsIgnoreCase(each.first, "Host"); });
    }
    place = next;
  }
  return absl::UnavailableError(absl::StrCat("stopped after ", kMostRequests, " redirects"));
}

}  // namespace skiff::node
