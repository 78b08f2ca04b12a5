// The HTTP side of the metrics APIs and of a node's /stats/summary and /metrics/resource. The
// requests have been authorized already, and the server has a metrics collector.
//
// Threads: the loop of the exchange.
#pragma once

#include <memory>
#include <string>

#include "apiserver/http/transport.h"
#include "apiserver/rest/server.h"
#include "http/message.h"

namespace skiff::apiserver::http {

// Each returns false, without answering, if the path is not one of its own.
bool ServeMetricsApi(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop);
bool ServeNodeStats(const std::shared_ptr<Exchange>& exchange, Server* server, Executor* loop,
                    const std::string& node, const std::string& path);

}  // namespace skiff::apiserver::http
