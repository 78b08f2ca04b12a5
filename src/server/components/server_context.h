// What all components of one server share. It outlives them.
//
// Threads: any.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/metrics.h"
#include "server/serving/api_overrides.h"
#include "skiff/cluster.h"

namespace skiff::server {

struct ServerContext {
  const ClusterOptions options;
  const ApiOverrides overrides;
  const std::shared_ptr<LogSink> sink;  // Null if nothing is logged.
  Metrics metrics;

  Logger Log(std::string component) const { return Logger(sink, std::move(component)); }
};

}  // namespace skiff::server
