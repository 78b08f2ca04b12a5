// The targets for what a node's network receives from clients and from other servers.
#pragma once

#include "absl/strings/string_view.h"

namespace skiff::fuzz {

// What a client sends to a real proxy loop and, after a line "====", what each endpoint replies.
// An HTTP/1.1 endpoint gets only requests that Beast accepts and that the proxy has routed.
void IngressHttp1(absl::string_view input);
// The same with an HTTP/2 client. Each line is a frame: "TYPE FLAGS STREAM PAYLOAD". The payload
// has C escapes, and that of HEADERS and CONTINUATION is "NAME=VALUE|NAME=VALUE" unless it begins
// with an escape. Other lines are sent as bytes. HTTP/2 endpoints of both targets use this form.
void IngressHttp2(absl::string_view input);

// A packet as a query, as an upstream's reply and as a TCP stream: a response has the query's ID
// and fits its size limit, and the stream is cut where its lengths say.
void Dns(absl::string_view input);

}  // namespace skiff::fuzz
