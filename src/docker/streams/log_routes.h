// GET /containers/{name}/logs.
//
// Threads: as Part.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/node_api.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/streams/node_stream.h"
#include "docker/streams/stream_format.h"

namespace skiff::docker {

// Opens the records of the container's log. Returns null if the container has never run.
absl::StatusOr<std::shared_ptr<NodeStream>> OpenContainerLog(const Context& context,
                                                             const Container& container,
                                                             client::LogOptions options);

// Sends an open log, which may be null, to a client whose response has begun. A log that is
// silent after `follow_until` is over.
absl::Status RelayLog(NodeStream* log, LogFormatter::Options format, absl::Time follow_until,
                      Exchange& exchange);

class LogRoutes final : public Part {
 public:
  LogRoutes(const Context& context, Containers* containers)
      : context_(context), containers_(containers) {}

  void AddRoutes(Router* router) override;

 private:
  absl::Status Logs(Exchange& exchange);

  const Context& context_;
  Containers* const containers_;
};

}  // namespace skiff::docker
