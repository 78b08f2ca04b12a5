// Runs the health checks of running containers. The results are kept in memory, so a container's
// health is "starting" again after the daemon has restarted.
//
// Threads: any; the checks run on the loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "docker/containers/container_table.h"

namespace skiff::docker {

struct HealthCheck {
  std::vector<std::string> command;
  absl::Duration interval;
  absl::Duration timeout;
  absl::Duration start_period;
  absl::Duration start_interval;
  int64_t retries = 0;
};

// Returns the container's check with Docker's defaults, or nothing if it has none. Pure.
std::optional<HealthCheck> HealthCheckOf(const ContainerRecord& record);
// Adds the result of a check that began `age` after the container's start. Pure.
void AddHealthResult(const HealthCheck& check, HealthResult result, absl::Duration age,
                     Health* health);

class HealthMonitor {
 public:
  HealthMonitor(const Context& context, ContainerTable* table);
  ~HealthMonitor();

  // These do nothing for a container without a check.
  void Begin(const EntryPtr& entry);
  void End(const EntryPtr& entry);
  // Ends all checks, and blocks until they have ended.
  void Stop();

 private:
  class Prober;

  const Context& context_;
  ContainerTable* const table_;
  std::map<EntryPtr, std::shared_ptr<Prober>> probers_;  // Belongs to the loop.
};

}  // namespace skiff::docker
