// Writes the status of a node's pods to the API, one write at a time for each pod, and deletes the
// objects of pods that have been removed. A conflict is resolved when the newer object arrives.
//
// Threads: the node's event loop.
#pragma once

#include <functional>
#include <string>

#include "base/metrics.h"
#include "node/pods/node_context.h"

namespace skiff::node {

class DeviceAllocator;

class PodStatusWriter {
 public:
  // `metrics` may be null.
  PodStatusWriter(const NodeContext& node, DeviceAllocator& devices, Metrics* metrics)
      : node_(node), devices_(devices), metrics_(metrics) {}

  // Writes the status if it has changed, and syncs the pod afterwards.
  void Write(const std::string& uid);
  void DeleteObject(const std::string& uid);

  // Returns true if the pod's first status is to wait for the step in `plan`. Each status is a
  // replicated write that every watcher of pods receives, and most pods pass the first steps within
  // milliseconds. The same holds for a container of `run` that has only just started.
  bool Delays(const std::string& uid, PodRecord& pod, const PodPlan& plan);
  void CancelDelay(PodRecord& pod);

  // After the node has halted: calls `done` once no write is in flight.
  void OnFlushed(std::function<void()> done);

 private:
  void WriteAfter(absl::Duration delay, const std::string& uid, PodRecord& pod);
  void RecordPodStart(PodRecord& pod);
  void NotifyIfFlushed();

  const NodeContext& node_;
  DeviceAllocator& devices_;
  Metrics* const metrics_;
  prometheus::Histogram* pod_start_durations_ = nullptr;  // Null until a pod has started.
  std::function<void()> flushed_;
};

}  // namespace skiff::node
