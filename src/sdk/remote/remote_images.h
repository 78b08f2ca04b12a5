// Image builds and container snapshots over a connection. Only Skiff serves them; another server
// gives kUnimplemented.
//
// Threads: any but the loop. The calls are those of Cluster.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "sdk/images/image_inputs.h"
#include "sdk/transport/api_connection.h"
#include "sdk/transport/task_threads.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

class RemoteImages {
 public:
  // Both outlive it. Callbacks of a build run on `loop`.
  RemoteImages(ApiConnection* connection, Executor* loop) : connection_(connection), loop_(loop) {}

  // `query.pod` is the name of a pod.
  absl::StatusOr<std::string> SaveContainer(const ContainerImageQuery& query);

  absl::StatusOr<std::unique_ptr<Subscription>> StartBuild(
      const ImageDefinition& definition, const ImageBuildOptions& options,
      std::function<void(absl::StatusOr<std::string>)> on_end);

  // Waits for the builds' threads. Call it after the connection's Close.
  void Stop() { threads_.Join(); }

 private:
  class Build;

  ApiConnection* const connection_;
  Executor* const loop_;
  LocalInputs inputs_;
  TaskThreads threads_;
};

}  // namespace skiff::sdk
