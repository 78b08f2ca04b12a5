// The kubelet's read-only HTTP paths, which its own port and the API server's node proxy serve.
//
// Threads: the loop of the exchange.
#pragma once

#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "client/node_api.h"
#include "http/message.h"

namespace skiff::client {

// The paths that NodeApi::ReadReport knows.
inline constexpr char kKubeletMetricsPath[] = "/metrics";
inline constexpr char kCadvisorMetricsPath[] = "/metrics/cadvisor";
inline constexpr char kProbeMetricsPath[] = "/metrics/probes";
inline constexpr char kSummaryPath[] = "/stats/summary";
inline constexpr char kPodsPath[] = "/pods";

struct NodeReport {
  const char* path;
  const char* content_type;
  const char* subresource;  // Of nodes. A client of the kubelet's port needs `get` on it,
  bool or_proxy = false;    // or, where this is set, on nodes/proxy.
};

// Returns null if a kubelet has no such path.
const NodeReport* FindNodeReport(absl::string_view path);

// Answers an authorized request. `nodes` must be valid as long as `*alive` is true.
void SendNodeReport(const std::shared_ptr<http::Exchange>& exchange, const NodeReport& report,
                    NodeDirectory* nodes, const std::string& node, Executor* loop,
                    const std::shared_ptr<bool>& alive);

}  // namespace skiff::client
