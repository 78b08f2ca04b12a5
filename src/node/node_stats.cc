// Node's answers to requests for its resource usage (stats_sampler.h) and its reports.
#include "client/node_stats.h"

#include "node/node.h"
#include "node/stats/stats_sampler.h"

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

void Node::ReadReport(const std::string& path, Executor* reply_on, client::ReportCallback done) {
  loop_->Post([this, alive = alive_, path, reply_on, done = std::move(done)] {
    if (!*alive) return;
    reports_.Read(path, [reply_on, done](absl::StatusOr<std::string> body) {
      reply_on->Post([done, body = std::move(body)]() mutable { done(std::move(body)); });
    });
  });
}

}  // namespace skiff::node
