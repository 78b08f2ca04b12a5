// What the parts of the Docker daemon work with, and the contract of a part.
//
// Threads: any. Everything in a Context outlives the parts.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/executor.h"
#include "base/log.h"
#include "client/client.h"
#include "client/node_api.h"
#include "docker/core/event_bus.h"
#include "docker/http/router.h"
#include "images/image_service.h"
#include "runtime/image/image_puller.h"
#include "sdk/objects/objects.h"
#include "skiff/cluster.h"

namespace skiff::docker {

// A container, as the image and system endpoints need it.
struct ContainerSummary {
  std::string id;
  std::string image_id;  // "sha256:HEX"
  std::string state;     // "created", "running", "paused", "restarting" or "exited".
};

// The containers' part sets these in its constructor, for the parts that do not depend on it.
struct Hooks {
  std::function<std::vector<ContainerSummary>()> containers = [] {
    return std::vector<ContainerSummary>();
  };
};

struct Context {
  // The SDK, with all rights. Its calls block, and are kUnavailable once the cluster is closing.
  Cluster* cluster = nullptr;
  sdk::Objects* objects = nullptr;  // Typed objects; blocks.
  // These two are asynchronous. Pass `loop` for their replies, and never block on it.
  client::Client* client = nullptr;
  client::NodeDirectory* nodes = nullptr;
  Executor* loop = nullptr;
  // The images of this machine. Other machines copy them from here.
  runtime::ImagePuller* puller = nullptr;
  images::ImageService* image_service = nullptr;

  std::string name_space;                // Of every object of the daemon. It exists.
  std::string local_node;                // The first node of this process.
  std::vector<std::string> local_nodes;  // All nodes of this process.
  std::string socket_path;               // Absolute.
  std::string directory;                 // Private, in the data directory; for temporary files.
  bool rootless = false;
  Logger log;

  EventBus* events = nullptr;
  Hooks* hooks = nullptr;
  // Is cancelled when the daemon begins to stop.
  http::Cancellation* stopping = nullptr;

  runtime::ImageStore* store() const { return puller->store(); }
};

// One group of endpoints, with its state. The daemon (daemon/daemon.h) constructs all parts, calls
// AddRoutes and Start on each in order, and then opens the socket. To stop, it cancels
// Context::stopping and every exchange, calls Interrupt, waits for the handlers, calls Stop in
// reverse order, and destroys the parts. Interrupt and Stop also follow a failed Start.
class Part {
 public:
  Part() = default;
  Part(const Part&) = delete;
  Part& operator=(const Part&) = delete;
  virtual ~Part() = default;

  virtual void AddRoutes(Router* /*router*/) {}
  // Recovers the state from the cluster's objects. It may block.
  virtual absl::Status Start() { return absl::OkStatus(); }
  // Ends the waits of handlers. It does not block.
  virtual void Interrupt() {}
  // Ends watches and joins threads. Containers keep running.
  virtual void Stop() {}
  // Adds the part's list ("Containers", "Volumes") to the reply of GET /system/df.
  virtual absl::Status AddDiskUsage(Json* /*reply*/) { return absl::OkStatus(); }
};

// The machine's wall clock.
absl::Time Now();

// 64 random hexadecimal digits, for a container, network, exec or anonymous volume.
std::string NewId();

}  // namespace skiff::docker
