// Node's answer to a request for its resource usage (stats_sampler.h).
#include "node/node.h"
#include "node/stats_sampler.h"

namespace skiff::node {

void Node::ReadStats(Executor* reply_on, client::StatsCallback done) {
  loop_->Post([this, alive = alive_, reply_on, done = std::move(done)] {
    if (!*alive) return;
    if (sampler_ == nullptr) {
      const bool real = context_.MeasuresMachine();
      sampler_ = std::make_shared<StatsSampler>(
          StatsSampler::Options{options_.name, options_.state_dir, !real,
                                real && !options_.shares_machine, options_.memory_bytes},
          loop_, &pool_, [this] {
            return running_ ? std::optional(context_.PodsWithRunningContainers()) : std::nullopt;
          });
    }
    sampler_->Read([reply_on, done](const absl::StatusOr<client::NodeStats>& stats) {
      reply_on->Post([done, stats]() mutable { done(std::move(stats)); });
    });
  });
}

}  // namespace skiff::node
