// The bodies of the kubelet's /metrics, /metrics/cadvisor, /metrics/probes and /stats/summary.
//
// Threads: any; the functions are pure.
#pragma once

#include <prometheus/metric_family.h>

#include <map>
#include <string>

#include "node/pods/node_options.h"
#include "node/stats/pod_measurements.h"

namespace skiff::node {

// Collects samples, and prints them grouped by family in the Prometheus text format.
class SeriesWriter {
 public:
  using Labels = std::map<std::string, std::string>;

  // A name that ends in "_total" is that of a counter, and any other that of a gauge.
  void Add(const std::string& name, const Labels& labels, double value);
  std::string Text() const;

 private:
  std::map<std::string, prometheus::MetricFamily> families_;
};

std::string CadvisorText(const NodeOptions& options, const NodeMeasurements& node);
// The series of claims and logs in /metrics.
std::string DiskSeriesText(const NodeMeasurements& node);
// Returns client::SummaryJson with the further measurements.
std::string FullSummaryJson(const NodeMeasurements& node);

}  // namespace skiff::node
