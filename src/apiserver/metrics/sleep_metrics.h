// The series skiff_service_asleep. It is computed for each scrape, so that a Service costs no
// memory for it, and every member has it.
//
// Threads: any; pure.
#pragma once

#include <string>

#include "store/store.h"

namespace skiff::apiserver {

// Returns lines in the Prometheus text format; none if no Service has an idle time.
std::string SleepMetricsText(const store::Snapshot& state);

}  // namespace skiff::apiserver
