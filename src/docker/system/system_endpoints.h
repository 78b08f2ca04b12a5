// Ping, version, info, disk usage and events, and the answers for what Skiff does not offer.
//
// Threads: as Part.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "docker/core/context.h"

namespace skiff::docker {

class SystemEndpoints final : public Part {
 public:
  // `parts` lists all parts of the daemon, for their disk usage.
  SystemEndpoints(const Context& context, const std::vector<std::unique_ptr<Part>>* parts)
      : context_(context), parts_(parts) {}

  void AddRoutes(Router* router) override;

 private:
  absl::Status Info(Exchange& exchange) const;
  absl::Status DiskUsage(Exchange& exchange) const;

  const Context& context_;
  const std::vector<std::unique_ptr<Part>>* const parts_;
};

}  // namespace skiff::docker
