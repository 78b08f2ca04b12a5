// Produces the node's reports (client/node_reports.h) when they are asked for. It keeps nothing
// between requests, and concurrent requests for one path share a measurement.
//
// Threads: the node's event loop. Measurements run on the pool.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "client/node_api.h"
#include "client/node_stats.h"
#include "node/pods/node_context.h"

namespace skiff::node {

class ReportReader {
 public:
  // `stats` is the node itself. `metrics`, the registry of the process, may be null.
  ReportReader(const NodeContext& node, client::NodeApi* stats, WorkPool* pool, Metrics* metrics)
      : node_(node), stats_(stats), pool_(pool), metrics_(metrics) {}

  // As NodeApi::ReadReport. `done` may be called before this returns.
  void Read(const std::string& path, client::ReportCallback done);

 private:
  void Measure(const std::string& path, client::NodeStats stats);
  void Answer(const std::string& path, const absl::StatusOr<std::string>& body);
  std::string KubeletSeries() const;
  std::string ProbeSeries() const;
  std::string PodList() const;

  const NodeContext& node_;
  client::NodeApi* const stats_;
  WorkPool* const pool_;
  Metrics* const metrics_;
  std::map<std::string, std::vector<client::ReportCallback>> waiting_;  // By path.
};

}  // namespace skiff::node
