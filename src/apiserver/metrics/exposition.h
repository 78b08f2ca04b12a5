// Reads the Prometheus text exposition format, version 0.0.4.
//
// Threads: any.
#pragma once

#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace skiff::apiserver {

using SeriesLabels = std::map<std::string, std::string>;
// By metric name, then by labels.
using ScrapedMetrics = std::map<std::string, std::map<SeriesLabels, double>>;

// Skips malformed lines, values that are not finite, and everything after 10,000 samples.
ScrapedMetrics ParseExposition(absl::string_view text);

// Adds NAME_per_second for every series NAME_total that both scrapes have. A counter that has
// fallen was reset, and has counted from zero.
void AddCounterRates(const ScrapedMetrics& before, absl::Duration elapsed, ScrapedMetrics* now);

}  // namespace skiff::apiserver
