// The image endpoints other than build and commit. They work on this machine's image store.
//
// Threads: as Part.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "docker/core/context.h"

namespace skiff::docker {

class ImageEndpoints final : public Part {
 public:
  explicit ImageEndpoints(const Context& context) : context_(context) {}

  void AddRoutes(Router* router) override;
  absl::Status AddDiskUsage(Json* reply) override;

 private:
  absl::Status List(Exchange& exchange) const;
  absl::Status Inspect(Exchange& exchange) const;
  absl::Status History(Exchange& exchange) const;
  absl::Status Tag(Exchange& exchange) const;

  const Context& context_;
};

// The filter "reference": whether a shell pattern matches a familiar name, with or without its tag.
bool MatchesReference(const std::string& pattern, const std::string& name);

}  // namespace skiff::docker
