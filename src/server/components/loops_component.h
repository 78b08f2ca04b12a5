// The clock of a cluster, the source of its event loops, and the loop that answers the host.
//
// Threads: as Component. Between Start and Release, any thread may use the accessors.
#pragma once

#include <cstdint>
#include <memory>

#include "base/component.h"
#include "base/mutex.h"
#include "loops/loops.h"
#include "loops/virtual_time.h"
#include "server/components/server_context.h"

namespace skiff::server {

class LoopsComponent final : public Component {
 public:
  explicit LoopsComponent(ServerContext& context) : options_(context.options) {}

  absl::Status Start() override;
  void Release() override;

  Loops* loops() const { return loops_.get(); }
  // The same object as loops(); null in real time.
  VirtualTime* virtual_time() const { return virtual_time_; }
  // Runs the responses to the host's calls, its watches and its streams.
  Loop* front() const { return front_.get(); }
  // Of a virtual clock, or else 0. Also valid after Release.
  uint64_t seed() const { return seed_; }
  // Whether this thread runs front(). It may be called at any time, also during Release.
  bool InFrontLoop() const;

 private:
  const ClusterOptions& options_;
  std::unique_ptr<Loops> loops_;
  VirtualTime* virtual_time_ = nullptr;
  uint64_t seed_ = 0;
  mutable Mutex release_mutex_;  // Orders InFrontLoop and Release.
  std::unique_ptr<Loop> front_;
};

}  // namespace skiff::server
