// What the parts of a kubelet share: its pods, its sync loop and its connection to the API. Node
// owns the parts, and everything that a context refers to outlives them.
//
// Threads: the node's event loop.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "client/event_recorder.h"
#include "client/informer.h"
#include "node/pods/node_options.h"
#include "node/pods/pod_copies.h"
#include "node/pods/pod_fields.h"

namespace skiff::node {

struct ImagePull;

// The kubelet's record of one pod.
struct PodRecord {
  api::ObjectPtr object;  // Null once the API no longer has the pod.
  runtime::Runtime* runtime = nullptr;
  std::optional<runtime::PodState> state;
  PodMemory memory;
  std::string ip;
  std::string secondary_ip;       // Of the other IP family, in a dual-stack cluster.
  bool busy = false;              // An action is in progress, or the pod is paused.
  bool paused = false;            // It waits before a failed action is retried.
  bool dirty = false;             // The runtime has reported a change since `state` was read.
  bool gone = false;              // The API has dropped it; `object` stays until it has ended.
  bool removed = false;           // Only its address is left on the node.
  bool detached = false;          // Its address has been released.
  bool stale_volumes = false;     // The content of its volumes has changed.
  bool awaits_admission = false;  // LimitationReporter keeps the pod from being synced.
  bool link_is_pending = false;   // It has its address; the start of a container connects it.
  bool release_is_due = false;    // ReleaseBatch no longer delays its teardown.
  Executor::TimerId wake = 0;
  std::map<std::string, bool> ready;  // The results of readiness probes, by container.
  // How often probes have ended so, by container, probe type and result.
  std::map<std::array<std::string, 3>, int64_t> probe_counts;
  // By container, until it starts. Dropping one cancels it.
  std::map<std::string, std::shared_ptr<ImagePull>> pulls;
  std::map<std::string, int> seen_ends;  // By container: the last attempt whose exit was counted.

  // Belongs to PodStatusWriter.
  struct Reporting {
    bool writing = false;                      // A write is in flight.
    Executor::TimerId timer = 0;               // Set while the first status is delayed.
    std::optional<absl::Time> start_time;      // When that delay began.
    std::optional<absl::Duration> first_seen;  // By the monotonic clock, until the pod first runs.
    // The unreported exits of containers that were stopped for a new image, by container, and the
    // monotonic time until which their report may be delayed.
    std::map<std::string, corev1::ContainerStatus> replaced;
    absl::Duration replaced_until;
  } reporting;
};
using PodRecordPtr = std::shared_ptr<PodRecord>;

// The sync loop, which runs one action at a time for each pod.
class PodWorkers {
 public:
  // Plans the pod's next action, unless one is in progress.
  virtual void Sync(const std::string& uid) = 0;
  // Runs `work` on a pool, reads the pod's state, calls `then` and syncs the pod. The pod is busy
  // meanwhile. `tears_down` marks work that may block for long.
  virtual void RunAction(const std::string& uid, std::function<absl::Status()> work,
                         std::function<void(absl::Status)> then, bool tears_down = false) = 0;
  // Logs that the API could not be read for a busy pod, and syncs the pod again after a pause.
  virtual void Postpone(const std::string& uid, const absl::Status& why) = 0;
  virtual PodPlaces PlacesOf(const std::string& uid, const PodRecord& pod) const = 0;

 protected:
  ~PodWorkers() = default;
};

struct NodeContext {
  const NodeOptions& options;
  client::Client* const client;
  Executor* const loop;
  const Logger& logger;
  client::EventRecorder& events;
  const client::Informer& node_informer;
  const std::map<std::string, PodRecordPtr>& pods;  // By uid.
  PodWorkers& workers;
  const std::atomic<bool>& running;
  const std::shared_ptr<bool> alive;  // Callbacks hold a copy; it is false once the node is gone.

  // Null if the node does not have the pod.
  PodRecordPtr Find(const std::string& uid) const;
  // The node's own object; null until the informer has it.
  api::ObjectPtr NodeObject() const { return node_informer.Get("/" + options.name); }
  // Null if the runtime's pods use the host's network.
  network::PodNetwork* NetworkOf(const runtime::Runtime& runtime) const;
  // A pod with `skiff.dev/network: none` has neither address.
  bool HasOwnAddress(const PodRecord& pod) const;
  bool HasHostAddress(const PodRecord& pod) const;
  // Records an event about the pod, or about one of its containers.
  void RecordEvent(const PodRecord& pod, absl::string_view type, absl::string_view reason,
                   const std::string& message, const std::string& container = "") const;
  PodWarner WarnerFor(const std::string& uid) const;
  HandlerTarget TargetOf(const std::string& uid, const PodRecord& pod,
                         const corev1::Container& container) const;
  std::vector<SampledPod> PodsWithRunningContainers() const;
  // False if all usage on the node is simulated.
  bool MeasuresMachine() const;
};

}  // namespace skiff::node
