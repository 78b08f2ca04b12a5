// A queue that admits suspended Jobs up to a limit (docs/queue.md).
//
//   skiff::Queue queue(cluster.get(), "uploads");
//   queue.Define({.max_running = 4, .resources = {{"memory", "8Gi"}}});
//   auto position = queue.Position("job-x7k2p");
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "skiff/cluster.h"

namespace skiff {

struct QueueLimits {
  std::optional<int64_t> max_running;  // None: any number. 0 pauses the queue.
  // The most that the running Jobs request together: {"cpu", "4"}, {"nvidia.com/gpu", "2"}.
  std::map<std::string, std::string> resources;
};

struct QueueStatus {
  QueueLimits limits;
  int64_t running = 0;  // Admitted Jobs that have not ended.
  int64_t waiting = 0;
  int64_t oversized = 0;                    // Waiting Jobs that exceed the limits even alone.
  std::map<std::string, std::string> used;  // What the running Jobs request.
};

// A handle to a queue. It holds only the name, so it may be copied, and any thread may use it while
// the cluster exists. Every call blocks, and returns kInvalidArgument for an invalid name.
class SKIFF_EXPORT Queue {
 public:
  Queue(Cluster* cluster, std::string name, std::string name_space = "default")
      : cluster_(cluster), name_(std::move(name)), name_space_(std::move(name_space)) {}

  const std::string& name() const { return name_; }

  // Creates the queue or replaces its limits. Running Jobs continue. kInvalidArgument.
  absl::Status Define(const QueueLimits& limits) const;
  // kNotFound: the queue is not defined.
  absl::StatusOr<QueueStatus> Status() const;
  // The same as the JSON of the HTTP API, with the position of `job` unless that is empty.
  absl::StatusOr<std::string> StatusJson(const std::string& job = "") const;
  // Returns 1 for the Job that is next, and 0 for one that has been admitted. kNotFound: the queue
  // is not defined, or has no such Job.
  absl::StatusOr<int64_t> Position(const std::string& job) const;
  // Running Jobs continue, and waiting ones stay suspended. OK if there is no such queue.
  absl::Status Delete() const;

 private:
  Cluster* cluster_;
  std::string name_;
  std::string name_space_;
};

}  // namespace skiff
