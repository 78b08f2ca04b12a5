// Cluster::PublishMetric. A series is stored as a ConfigMap (client/metrics_query.h), so every
// member sees it and it is a part of snapshots.
//
// Threads: any but `loop`'s. The call blocks.
#pragma once

#include "sdk/objects/objects.h"
#include "skiff/cluster.h"

namespace skiff::sdk {

absl::Status StoreMetric(const PublishedMetric& metric, Objects* objects, client::Client* client,
                         Executor* loop);

}  // namespace skiff::sdk
