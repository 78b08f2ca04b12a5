// A request on its way to a server in the cluster, and its answer on the way back: bodies of any
// length both ways, each side made to wait for the other; after an upgrade, the bytes of another
// protocol.
//
// Threads: the loop's.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "apiserver/http/proxy_message.h"
#include "apiserver/http/transport.h"
#include "base/executor.h"
#include "base/process_stream.h"
#include "base/tls.h"
#include "http/message.h"

namespace skiff::apiserver::http {

struct ProxyPlace {
  // Opens a connection to the server. `started` may be called from within the call.
  std::function<void(ProcessSink sink, ProcessStarted started)> connect;
  std::optional<TlsContext> tls;  // None: in the clear.
  std::string server_name;        // As TlsSession has it.
  ProxyRoute route;
  // False: a redirect becomes a 502. A client that followed it would show its token there
  // (CVE-2022-3172).
  bool may_redirect = true;
  // Until the answer begins; then it is 504. Upgrades may take longer.
  absl::Duration patience = absl::InfiniteDuration();
};

// For servers with certificates of their own making, which nobody here can judge.
const TlsContext& AnyCertificate();

// Answers the exchange, with 503 ServiceUnavailable and why where the server does not.
void ServeProxy(std::shared_ptr<Exchange> exchange, Executor* loop, ProxyPlace place);

}  // namespace skiff::apiserver::http
