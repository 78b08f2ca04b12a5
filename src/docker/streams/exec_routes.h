// POST /containers/{name}/exec, and /exec/{id}/start, /resize and /json. As with Docker, the
// records of commands are kept in memory only, and a command outlives its client.
//
// Threads: as Part.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/container_call.h"
#include "base/mutex.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/streams/node_stream.h"
#include "docker/streams/relay.h"

namespace skiff::docker {

class ExecRoutes final : public Part, private ContainerHooks {
 public:
  ExecRoutes(const Context& context, Containers* containers);

  void AddRoutes(Router* router) override;
  void Stop() override;

 private:
  struct Command {
    enum class State { kCreated, kStarting, kRunning, kEnded };

    std::string id;
    ContainerPtr container;
    ContainerCall call;
    std::string detach_keys;
    std::optional<TerminalSize> size;
    State state = State::kCreated;
    std::optional<int> exit_code;
    absl::Time ended_at = absl::InfiniteFuture();
    // Must not be released under the lock, which the loop takes.
    std::shared_ptr<NodeStream> stream;
  };

  void AfterRemove(const Container& container, bool remove_volumes) override;
  void Inspect(const Container& container, Json* reply) override;

  absl::Status Create(Exchange& exchange);
  absl::Status Run(Exchange& exchange);
  absl::Status Resize(Exchange& exchange);
  absl::Status Describe(Exchange& exchange);

  // Returns a copy of the record. kNotFound.
  absl::StatusOr<Command> Find(const std::string& id);
  absl::StatusOr<std::shared_ptr<NodeStream>> Launch(const Command& command);
  void RecordEnd(const std::string& id, int exit_code);
  // Drops the records that ended long ago, and those of the container.
  void Forget(const std::string& container_id = "");

  const Context& context_;
  Containers* const containers_;
  Mutex mutex_;
  CondVar started_;
  std::map<std::string, Command> commands_ ABSL_GUARDED_BY(mutex_);
  absl::Time next_sweep_ ABSL_GUARDED_BY(mutex_) = absl::InfinitePast();
};

}  // namespace skiff::docker
