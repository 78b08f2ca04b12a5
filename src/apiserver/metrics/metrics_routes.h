// The HTTP side of the metrics APIs. The requests have been authorized already, and the server has
// a metrics collector.
//
// Threads: the loop of the exchange.
#pragma once

#include <memory>

#include "apiserver/http/transport.h"
#include "apiserver/rest/server.h"
#include "http/message.h"

namespace skiff::apiserver::http {

// Returns false, without answering, if the path is not one of its own.
bool ServeMetricsApi(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop);

}  // namespace skiff::apiserver::http
