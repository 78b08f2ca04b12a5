// HEAD, GET and PUT /containers/{name}/archive; GET /containers/{name}/export and /changes; and
// POST /commit. All of them work in every state of a container.
//
// Threads: as Part.
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/container_call.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"

namespace skiff::docker {

class FileRoutes final : public Part {
 public:
  FileRoutes(const Context& context, Containers* containers)
      : context_(context), containers_(containers) {}

  void AddRoutes(Router* router) override;

 private:
  // A container whose files are accessible, through the container `name` of its pod.
  struct Target {
    const Container& container;
    const std::string& name;
  };

  absl::Status StatPath(Exchange& exchange);
  absl::Status ReadArchive(Exchange& exchange);
  absl::Status WriteArchive(Exchange& exchange);
  absl::Status Export(Exchange& exchange);
  absl::Status Changes(Exchange& exchange);
  absl::Status Commit(Exchange& exchange);

  // Calls `use` again if it returns kAborted, because the container ended before the node began.
  absl::Status WithFiles(const std::string& name_or_id, Exchange& exchange,
                         absl::FunctionRef<absl::Status(const Target&)> use);
  // Returns the value of the header X-Docker-Container-Path-Stat.
  absl::StatusOr<std::string> DescribePath(const Target& target, const std::string& path,
                                           Exchange& exchange);
  absl::Status SendArchive(const Target& target, const ContainerCall& call,
                           const std::string& path_stat, Exchange& exchange);
  // Returns the new image's ID.
  absl::StatusOr<std::string> Snapshot(const Target& target, const Json& config,
                                       Exchange& exchange);

  const Context& context_;
  Containers* const containers_;
};

}  // namespace skiff::docker
