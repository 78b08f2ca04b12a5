// Reads the Prometheus text exposition format, version 0.0.4.
//
// Threads: any.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff::apiserver {

using SeriesLabels = std::map<std::string, std::string>;
// By metric name, then by labels.
using ScrapedMetrics = std::map<std::string, std::map<SeriesLabels, double>>;

// Skips malformed lines and values that are not finite. kResourceExhausted: there are more than
// 100,000 samples.
absl::StatusOr<ScrapedMetrics> ParseExposition(absl::string_view text);

// Adds NAME_per_second for every series NAME_total that both scrapes have. A counter that has
// fallen was reset, and has counted from zero.
void AddCounterRates(const ScrapedMetrics& before, absl::Duration elapsed, ScrapedMetrics* now);

}  // namespace skiff::apiserver
