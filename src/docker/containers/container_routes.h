// The endpoints of a container's life cycle, inspect, list and prune. This part comes after those
// that add ContainerHooks, so that hooks run only between their own Start and Stop.
//
// Threads: as Part.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "docker/containers/container_engine.h"
#include "docker/core/context.h"

namespace skiff::docker {

class ContainerRoutes final : public Part {
 public:
  ContainerRoutes(const Context& context, ContainerEngine* engine)
      : context_(context),
        engine_(engine),
        table_(engine->table()),
        life_cycle_(engine->life_cycle()) {}

  void AddRoutes(Router* router) override;
  absl::Status Start() override;
  void Stop() override { life_cycle_.Stop(); }
  absl::Status AddDiskUsage(Json* reply) override;

 private:
  absl::Status Create(Exchange& exchange);
  absl::Status List(Exchange& exchange);
  absl::Status Prune(Exchange& exchange);
  absl::Status Inspect(Exchange& exchange, const EntryPtr& entry);
  absl::Status StartContainer(Exchange& exchange, const EntryPtr& entry);
  absl::Status StopContainer(Exchange& exchange, const EntryPtr& entry);
  absl::Status Restart(Exchange& exchange, const EntryPtr& entry);
  absl::Status Kill(Exchange& exchange, const EntryPtr& entry);
  absl::Status Wait(Exchange& exchange, const EntryPtr& entry);
  absl::Status Rename(Exchange& exchange, const EntryPtr& entry);
  absl::Status Update(Exchange& exchange, const EntryPtr& entry);
  absl::Status Remove(Exchange& exchange);

  // Returns the containers that match, the newest first.
  absl::StatusOr<std::vector<ContainerPtr>> Select(const Filters& filters);
  bool MatchesHooks(const Container& container, const Filters& filters) const;
  Json Summarize(const Container& container, bool with_size) const;
  void AddSizes(const Container& container, Json* reply) const;

  const Context& context_;
  ContainerEngine* const engine_;
  ContainerTable& table_;
  LifeCycle& life_cycle_;
};

}  // namespace skiff::docker
