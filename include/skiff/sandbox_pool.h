// A warm pool keeps sandboxes started, so that one can be had at once. See docs/sandboxes.md.
//
//   auto pool = skiff::SandboxPool::Open(cluster, {.sandbox = {.image = "python:3.12"}});
//   auto box = (*pool)->Acquire();
//
// Threads: any thread may call, several at once, but not a callback of the cluster. A pool has one
// thread of its own. The cluster may be closed first, but must be destroyed after the pool.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/cluster.h"
#include "skiff/sandbox.h"

namespace skiff {

struct SandboxPoolOptions {
  // For every sandbox. `name` must be empty, and `lifetime` counts from Acquire.
  SandboxOptions sandbox = {};
  size_t size = 4;  // How many are started or starting, from 1 to 256.
  // A sandbox that has waited this long is replaced. From one second to one day.
  absl::Duration max_idle = absl::Minutes(10);
};

struct SandboxPoolStatus {
  size_t ready = 0;
  size_t starting = 0;
  std::string last_error;  // Why the latest start failed; empty once another has succeeded.
  // False once the user was denied to get a node: cordons and taints then go unnoticed.
  bool checks_nodes = true;
};

// The sandboxes that wait in a pool end when the pool is destroyed or its process dies. One that
// was acquired is an ordinary sandbox: it outlives the pool, and never returns to it.
class SKIFF_EXPORT SandboxPool {
 public:
  // Begins to fill the pool, and does not wait. kInvalidArgument: an option. kUnimplemented: the
  // cluster is not Skiff, or has a virtual clock.
  static absl::StatusOr<std::unique_ptr<SandboxPool>> Open(Cluster* cluster,
                                                           const SandboxPoolOptions& options);
  // As Close, but does not wait until the pods are gone.
  virtual ~SandboxPool() = default;

  // Returns a running sandbox that nobody has used, and starts another in its place. Waits if none
  // is ready; callers that wait are served in no particular order. The errors are as for Wait.
  virtual absl::StatusOr<std::unique_ptr<Sandbox>> Acquire(
      absl::Duration timeout = absl::InfiniteDuration()) = 0;
  // Waits until `count` sandboxes are ready. If too many starts fail meanwhile, returns their
  // error, as Cluster::CreateSandbox would; the pool keeps trying. kInvalidArgument: `count` is
  // above the size. kDeadlineExceeded. kUnavailable: the pool or the cluster is closed.
  virtual absl::Status Wait(size_t count, absl::Duration timeout = absl::InfiniteDuration()) = 0;
  virtual SandboxPoolStatus Status() const = 0;

  // Ends the calls of other threads, deletes the sandboxes that were not acquired, and waits up to
  // a minute until their pods are gone. May be repeated.
  virtual absl::Status Close() = 0;
};

}  // namespace skiff
