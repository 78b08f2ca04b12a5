// POST /build, in the protocol that came before BuildKit, and POST /build/prune.
//
// Threads: as a Part.
#pragma once

#include <string>
#include <vector>

#include "docker/core/context.h"
#include "skiff/images.h"

namespace skiff::docker {

class BuildEndpoints final : public Part {
 public:
  explicit BuildEndpoints(const Context& context) : context_(context) {}

  void AddRoutes(Router* router) override;

 private:
  absl::Status Build(Exchange& exchange);
  // Returns the image's reference. The response begins with the first line of progress.
  absl::StatusOr<std::string> Follow(const Dockerfile& settings, Exchange& exchange) const;
  absl::Status Prune(Exchange& exchange);

  const Context& context_;
};

}  // namespace skiff::docker
