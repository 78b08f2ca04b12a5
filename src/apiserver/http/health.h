// /livez, /readyz and /healthz: what Kubernetes' health endpoints say, and may be asked
// (https://kubernetes.io/docs/reference/using-api/health-checks/).
#pragma once

#include <memory>

#include "absl/strings/string_view.h"
#include "apiserver/http/transport.h"
#include "apiserver/rest/server.h"
#include "http/message.h"

namespace skiff::apiserver::http {

bool IsHealth(absl::string_view path);

// Answers such a path, "/readyz" or "/readyz/ping", on `loop` like all else of the exchange.
void SendHealth(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop);
// The same as metrics: what each check says, for each of the three.
void SendHealthMetrics(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop);

}  // namespace skiff::apiserver::http
