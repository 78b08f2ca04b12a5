// Cluster's logs: from the node that runs the pod to the host's callbacks.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "client/node_api.h"
#include "sdk/objects/objects.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

// Callbacks run on `loop`. kNotFound: no such pod; kFailedPrecondition: it is on no node yet. If
// `connected`, the API server finds a named pod, and the stream heeds ReportLogProgress.
absl::StatusOr<std::unique_ptr<Subscription>> StartLogs(Objects& objects,
                                                        client::NodeDirectory* nodes,
                                                        Executor* loop, bool connected,
                                                        const LogQuery& query,
                                                        std::function<void(std::string)> on_data,
                                                        std::function<void(absl::Status)> on_end);

}  // namespace skiff::sdk
