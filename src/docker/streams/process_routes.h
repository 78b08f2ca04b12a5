// GET /containers/{name}/top and /stats; POST /containers/{name}/pause and /unpause.
//
// Threads: as Part.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"

namespace skiff::docker {

// Freezes or thaws a running container, waits until that has happened, and publishes the event.
// kUnimplemented: the node cannot freeze it. kFailedPrecondition: it has ended.
absl::Status SetContainerPaused(Containers& containers, const Container& container, bool paused);

class ProcessRoutes final : public Part {
 public:
  ProcessRoutes(const Context& context, Containers* containers)
      : context_(context), containers_(containers) {}

  void AddRoutes(Router* router) override;

 private:
  absl::Status Top(Exchange& exchange);
  absl::Status Stats(Exchange& exchange);
  absl::Status Pause(Exchange& exchange);
  absl::Status Unpause(Exchange& exchange);
  absl::StatusOr<Json> Sample(const Container& container, const Json& previous, Exchange& exchange);

  const Context& context_;
  Containers* const containers_;
};

}  // namespace skiff::docker
