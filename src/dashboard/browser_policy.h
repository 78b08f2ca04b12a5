// The rules that keep other web sites from using the dashboard.
//
// The session token travels in a header that only the page's own script can set. It is no cookie,
// because browsers send cookies to every port of a host (RFC 6265, section 8.5).
//
// Threads: any; pure.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "http/message.h"

namespace skiff::dashboard {

// Passes a user's ID token to the relay. A browser cannot send it: parsed names are in lower case.
inline constexpr char kUserTokenHeader[] = "User-Token";

// kPermissionDenied: the Host header is a DNS name, which DNS rebinding needs, or the Origin header
// names another site or port. The port of Host is not checked, so that `ssh -L` works.
// `external_url`, an origin or empty, is accepted in both headers.
absl::Status CheckSameOrigin(const http::Request& request, bool tls,
                             absl::string_view external_url);

// From the Authorization header, or from the subprotocols of a WebSocket. Empty if there is none.
absl::string_view SessionTokenOf(const http::Request& request);

// A response without a body that has the content security policy and forbids framing and caching.
http::Response GuardedResponse(int status, absl::string_view content_type);

// A metav1.Status in JSON, the form in which the API server reports errors too.
std::string FailureJson(int status, absl::string_view message);

void SendGuarded(http::Exchange& exchange, int status, std::string body,
                 absl::string_view content_type = "application/json");
void SendFailure(http::Exchange& exchange, int status, absl::string_view message);

}  // namespace skiff::dashboard
