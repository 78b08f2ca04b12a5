// A call of client::NodeApi as an HTTP request to a kubelet's server:
//
//   GET /logs?node=N&namespace=NS&pod=P&container=C&follow=1…
//   GET /process?…&command=sh&command=-c…&stdin=1&tty=1
//   GET /port?…&port=80&side=address
//   GET /stats?node=N
//   GET /report?node=N&path=/metrics
//   GET /export?…&container=C&layer=DIFF_ID
//   GET /call?…&container=C&kind=3&path=/etc
//
// Threads: any.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/container_call.h"
#include "client/node_api.h"
#include "http/message.h"
#include "streaming/kubelet_caller.h"

namespace skiff::streaming {

struct NodeRequest {
  enum class Kind { kLogs, kProcess, kPort, kStats, kExport, kReport, kCall };
  Kind kind = Kind::kLogs;
  KubeletCaller caller;
  std::string node;
  std::string pod_namespace;
  std::string pod;
  std::string container;
  std::string layer;
  std::string report;
  client::LogOptions logs;
  ProcessRequest process;
  ContainerCall call;  // Its `process` is sent as the one above.
  uint16_t port = 0;
  client::PortSide side = client::PortSide::kLocalhost;
};

// Returns the request line and the headers, which ask for an upgrade to the channel protocol.
std::string RequestHead(const NodeRequest& request);

// kNotFound: the path is unknown. kInvalidArgument: a parameter is malformed.
absl::StatusOr<NodeRequest> ParseNodeRequest(const http::Request& request);

}  // namespace skiff::streaming
