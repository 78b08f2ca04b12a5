// GET as a kubelet asks it, for probes and hooks: over TLS whoever answers will do, and redirects
// are followed while they stay on the host.
//
// Threads: any; calls block, at most until the deadline.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "node/probes/dial.h"

namespace skiff::node {

struct HttpPlace {
  bool tls = false;
  std::string host;
  int port = 80;
  std::string path;  // With its query: "/healthz?verbose".
};

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

struct HttpAnswer {
  int status = 0;
  std::string body;  // Of a redirect that was not followed: its first 10 KiB. Else empty.
};

// `agent`: "kube-probe/1.37", unless the headers have one. An answer of any status is OK;
// kUnavailable: what came is none, or redirects do not end.
absl::StatusOr<HttpAnswer> HttpGet(HttpPlace place, HttpHeaders headers, absl::string_view agent,
                                   const Deadline& deadline);

// Where the header Location of an answer from there leads (RFC 3986, section 5.2, but for the dots
// in paths). The host is empty where it is no place for HTTP.
HttpPlace PlaceAt(const HttpPlace& from, absl::string_view location);

}  // namespace skiff::node
