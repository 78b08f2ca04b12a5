// The node agent: runs the pods that are bound to its node and reports on them. Decisions are pure
// (pod_plan.h, pod_status.h); here they are carried out, one action a pod at a time, each safe to
// repeat.
//
// Threads: Start, Stop and NodeApi from any but the loop's; the rest on the loop, but for actions,
// which run on the pool.
#pragma once

#include <atomic>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "api/pod_resources.h"
#include "base/elastic_pool.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/uv_executor.h"
#include "client/event_recorder.h"
#include "client/informer.h"
#include "client/node_api.h"
#include "node/containers/pod_spec.h"
#include "node/containers/run_inputs.h"
#include "node/containers/service_lookup.h"
#include "node/devices/device_allocator.h"
#include "node/eviction/evictor.h"
#include "node/logs/log_links.h"
#include "node/logs/logs.h"
#include "node/pause/pod_freezer.h"
#include "node/plugins/plugin_registry.h"
#include "node/pods/node_context.h"
#include "node/pods/release_batch.h"
#include "node/probes/pod_probes.h"
#include "node/stats/report_reader.h"
#include "node/stats/stats_sampler.h"
#include "node/status/limitation_reporter.h"
#include "node/status/node_status.h"
#include "node/status/pod_status_writer.h"
#include "node/termination/pod_shutdown.h"
#include "node/volumes/pod_volumes.h"
#include "node/volumes/spare_disk.h"

namespace skiff::node {

class CsiVolumes;
class LocalPathDeleter;

class Node final : public client::NodeApi, private PodWorkers {
 public:
  // Everything given outlives it. On another executor than libuv's (a simulation) everything works
  // but following a log, which ends at what there is.
  Node(NodeOptions options, client::Client* client, UvExecutor* loop, WorkPool* pool, Logger logger,
       Metrics* metrics);
  Node(NodeOptions options, client::Client* client, Executor* loop, WorkPool* pool, Logger logger,
       Metrics* metrics);
  ~Node() override;

  // Takes over the pods that the runtimes have, registers the node, begins.
  void Start();
  // Ends; with `remove_pods`, stops and removes every pod of this machine first. The pods of
  // shutdown() are killed; others get SIGTERM, and after at most 5 seconds SIGKILL. Blocks.
  absl::Status Stop(bool remove_pods);
  PodShutdown& shutdown() { return shutdown_; }
  // Stop without waiting, for many nodes at once: call Halt, then wait until HasActions is false.
  // Pods stay as they are. On the loop.
  void Halt();
  bool HasListedPods() const { return pods_informer_.synced(); }
  bool HasActions() const { return actions_ > 0; }

  // Nothing is left to do now: its views are complete, no action and no write is under way. On the
  // loop.
  bool Settled() const;
  // The containers that run, as "namespace/pod/container". On the loop.
  std::vector<std::string> Running() const;
  // When it will say that it lives; 0 once stopped. On the loop.
  Executor::TimerId heartbeat() const { return node_status_.heartbeat(); }
  // Time was passed over in which it would only have said so.
  void SkipHeartbeats(absl::Duration time) { node_status_.SkipHeartbeats(time); }
  // For another node to go on from. On the loop.
  NodeMemory Memory() const;
  // Faults for tests, on the loop. A condition of the node that is to hold: MemoryPressure,
  // DiskPressure or PIDPressure.
  void SetPressure(const std::string& condition, bool holds) {
    node_status_.SetPressure(condition, holds);
  }
  // All of what it has for pods is taken, or is free again.
  void SetFull(bool full) { node_status_.SetFull(full); }

  void StreamLogs(const std::string& pod_namespace, const std::string& pod_name,
                  client::LogOptions options, Executor* reply_on, client::LogSink sink,
                  absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<client::LogStream>>) &&>
                      started) override {
    logs_.Stream(pod_namespace, pod_name, std::move(options), reply_on, std::move(sink),
                 std::move(started));
  }
  void OpenProcess(const std::string& pod_namespace, const std::string& pod_name,
                   const std::string& container, ProcessRequest request, Executor* reply_on,
                   ProcessSink sink, ProcessStarted started) override;
  void OpenPort(const std::string& pod_namespace, const std::string& pod_name, uint16_t port,
                client::PortSide side, Executor* reply_on, ProcessSink sink,
                ProcessStarted started) override;
  void ExportContainer(const std::string& pod_namespace, const std::string& pod_name,
                       const std::string& container, const std::string& layer, Executor* reply_on,
                       ProcessSink sink, ProcessStarted started) override;
  void OpenContainerCall(const std::string& pod_namespace, const std::string& pod_name,
                         const std::string& container, const ContainerCall& call,
                         Executor* reply_on, ProcessSink sink, ProcessStarted started) override;
  void ReadStats(Executor* reply_on, client::StatsCallback done) override;
  void ReadReport(const std::string& path, Executor* reply_on,
                  client::ReportCallback done) override;

 private:
  using Pod = PodRecord;
  using PodPtr = PodRecordPtr;

  void StartOnLoop();
  void OnHeartbeat();
  void OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void OnNewPod(const std::string& uid, const PodPtr& pod);
  // Looks whether the node takes a pod that has just come, and says so if not.
  void Admit(const std::string& uid, Pod& pod);
  void JudgeAgain(const std::string& uid, const api::ObjectPtr& node);
  // The pods that are at work here, but for that one.
  std::vector<const corev1::Pod*> OthersThan(const std::string& uid);
  // The API has forgotten the pod, whose last object that was: what runs of it is ended in order.
  void OnForgotten(Pod& pod, const api::ObjectPtr& last);
  void AdoptFound();
  void OnRuntimeChange(const std::string& uid);
  void Look(const std::string& uid);
  void Sync(const std::string& uid) override;
  void Act(const std::string& uid, const PodPlan& plan);
  // Whether the planned action must not run yet.
  bool MustWait(const std::string& uid, Pod& pod, const PodPlan& plan);
  void StartSandbox(const std::string& uid);
  // Gets the devices of plugins, and then calls StartContainer.
  void PrepareDevices(const std::string& uid, const PodPlan& plan);
  void StartContainer(const std::string& uid, const PodPlan& plan);
  // Looks whether the pod's containers can have what they are to have.
  void Judge(const std::string& uid, Pod& pod);
  api::ResourceAmounts KeptForOthers(const std::string& uid) const;
  void NoteResize(Pod& pod, const std::string& what);
  // More may be free for those that wait for it.
  void LookAtDeferred(const std::string& but);
  void ResizeContainer(const std::string& uid, const PodPlan& plan);
  // One that a probe has found unhealthy, or that is of another image than the pod asks now.
  void ReplaceContainer(const std::string& uid, const PodPlan& plan);
  // Ends a running container, to start it again whatever its policy says of how it ended. That is
  // written down first, so that it holds when the node starts anew; `unrecorded_too`: it ends even
  // if that fails, as with a full disk.
  void EndToRunAgain(const std::string& uid, const std::string& name, int64_t grace_seconds,
                     const std::string& why, bool unrecorded_too);
  void PreStop(const std::string& uid, const PodPlan& plan);
  void StopContainer(const std::string& uid, const PodPlan& plan);
  void Release(const std::string& uid);
  void Remove(const std::string& uid);
  void GiveBackAddress(const std::string& uid);
  void RetainAddresses();
  void RemoveForgottenVolumes();
  void RemoveKeptFiles(const std::string& uid);
  bool LacksNetwork(const Pod& pod) const;
  void OnStartResult(const std::string& uid, const PodPlan& plan, const absl::Status& status);
  // Containers that were on their way in `before` and have started since.
  void NoteStarts(const std::string& uid, const std::optional<runtime::PodState>& before);
  void OnStarted(const std::string& uid, const corev1::Container& container);
  void OnStartFailure(const std::string& uid, const PodPlan& plan, const absl::Status& status);
  void PostStart(const std::string& uid, const corev1::Container& container);
  void OnPostStart(const std::string& uid, const std::string& name, const absl::Status& status);
  void RunHookOf(const std::string& uid, const corev1::Container& container,
                 const corev1::LifecycleHandler& hook, absl::Duration timeout,
                 std::function<void(absl::Status)> then);
  void Stopping(const std::string& uid, const std::string& name, int64_t grace_seconds,
                const std::string& why);
  void RunAction(const std::string& uid, std::function<absl::Status()> work,
                 std::function<void(absl::Status)> then, bool tears_down = false) override;
  void Pause(const std::string& uid, absl::Duration time);
  void CountEnds(Pod& pod);
  void CancelTimers(Pod& pod);
  void Say(const Pod& pod, absl::string_view type, absl::string_view reason,
           const std::string& message, const std::string& container = "") {
    context_.RecordEvent(pod, type, reason, message, container);
  }
  std::string VolumesDir(const std::string& uid) const;
  PodPlaces PlacesOf(const std::string& uid, const Pod& pod) const override;
  PodPtr Find(const std::string& uid) const { return context_.Find(uid); }
  void Postpone(const std::string& uid, const absl::Status& why) override;
  // Returns the network that the next start of a container must connect the pod to, or null.
  network::PodNetwork* NetworkToConnect(const Pod& pod) const;
  void OnSandboxFailure(const std::string& uid, const absl::Status& status);
  void LaunchContainer(const std::string& uid, const PodPlan& plan, const References& references,
                       Variables services);
  runtime::Runtime* RuntimeFor(const corev1::Pod& pod) const;
  absl::Status RemoveAllPods();
  void ReportEnds();
  absl::StatusOr<PodPtr> FindByName(const std::string& pod_namespace,
                                    const std::string& pod_name) const;
  void OpenStream(Executor* reply_on, ProcessStarted started,
                  absl::AnyInvocable<void(ProcessStarted) &&> open);
  // Image pulls (node_images.cc).
  runtime::ImagePuller* PullerOf(const Pod& pod) const;  // Null: the runtime pulls nothing.
  // Drops the pulls that the pod no longer needs. Returns whether `plan` must wait for one.
  bool WaitsForImage(Pod& pod, const PodPlan& plan);
  // Returns the check that precedes a start, for the pool. kNotFound: call BeginPull.
  std::function<absl::Status(const corev1::Container&)> ImageCheck(
      const Pod& pod, const std::string& container) const;
  // Returns false if no pull can help.
  bool BeginPull(const std::string& uid, const PodPlan& plan);
  void RunPull(const std::string& uid, const PodPlan& plan,
               const std::vector<api::ObjectPtr>& secrets);
  // Called when the container has been created.
  void FinishPull(Pod& pod, const corev1::Container& container);
  void CollectImages();

  // The pool, for work that Stop waits for: it uses runtimes, which end after the node.
  class CountedPool final : public WorkPool {
   public:
    // Work that waits for containers has threads of its own, at most so many while there is any: it
    // must not hold up what starts and stops pods. 0: it shares the node's; kOneEach: what takes as
    // long as its user likes holds up nobody.
    static constexpr int kOneEach = -1;
    CountedPool(Node* node, int own_threads) : node_(node), own_threads_(own_threads) {}
    void Run(Executor::Task work) override;

   private:
    Node* const node_;
    const int own_threads_;
    std::unique_ptr<ElasticPool> own_;
  };

  Node(NodeOptions options, client::Client* client, Executor* loop, UvExecutor* uv_loop,
       WorkPool* pool, Logger logger, Metrics* metrics);

  const NodeOptions options_;
  client::Client* const client_;
  Executor* const loop_;
  UvExecutor* const uv_loop_;  // The same; null if it is another kind.
  WorkPool* const shared_pool_;
  const Logger logger_;
  client::EventRecorder events_;
  client::Informer pods_informer_;
  client::Informer node_informer_;
  std::map<std::string, PodPtr> pods_;  // By uid.
  std::set<std::string> unfinished_;    // The UIDs of all pods that have not ended, and some more.
  absl::Duration next_image_collection_;
  std::set<std::string> deferred_;     // Uids of pods that do not get more resources yet.
  std::atomic<bool> running_ = false;  // Changes on the loop.
  bool retain_ = false;  // All that the runtimes have is known; the API's pods are not yet.
  bool has_pod_directories_ = false;  // volumes/ and logs/ exist, as a started sandbox has shown.
  int actions_ = 0;                   // On the pool now.
  std::function<void()> idle_;        // Called when actions_ is 0 and the node is stopping.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);

  // The parts come before the pools, whose threads may use them until they are joined.
  const NodeContext context_{options_,       client_, loop_, logger_,  events_,
                             node_informer_, pods_,   *this, running_, alive_};
  PluginRegistry plugins_{context_, uv_loop_};
  DevicePlugins device_plugins_{context_, uv_loop_, [this] {
                                  node_status_.ReportAgain();
                                  devices_.SyncOwners();
                                }};
  DeviceAllocator devices_{context_, uv_loop_, device_plugins_};
  PodVolumes volumes_{context_, &hooks_pool_};
  PodProbes probes_{context_, &probes_pool_};
  ContainerLogs logs_{context_, pods_informer_, uv_loop_, &pool_};
  LogLinks log_links_{context_, &pool_};
  Evictor evictor_{context_, &pool_, &hooks_pool_, [this] { node_status_.ReportAgain(); }};
  PodStatusWriter pod_status_;
  ReportReader reports_;
  NodeStatusWriter node_status_{context_, evictor_, device_plugins_, [this] { OnHeartbeat(); }};
  LimitationReporter limitations_{context_};
  ServiceLookup services_{context_};
  ReleaseBatch releases_{context_};
  PodFreezer freezer_{context_};
  SpareDisk spare_disk_{options_.state_dir + "/" + kSpareDiskFile};

  CountedPool pool_{this, /*own_threads=*/0};
  CountedPool probes_pool_{this, CountedPool::kOneEach};
  CountedPool hooks_pool_{this, CountedPool::kOneEach};
  // Starts of real pods wait for shims, which must not delay the store's writes on the shared pool.
  CountedPool shim_actions_pool_{this, /*own_threads=*/8};
  CountedPool slow_actions_pool_{this, std::numeric_limits<int>::max()};
  CountedPool streams_pool_{this, /*own_threads=*/4};  // Streams that are being opened.
  std::unique_ptr<LocalPathDeleter> volume_deleter_;   // Null until the node has started.
  std::unique_ptr<CsiVolumes> csi_;        // Null until then, and if pods are simulated.
  std::shared_ptr<StatsSampler> sampler_;  // Null until usage is first read.
  PodShutdown shutdown_{context_, csi_};
  RunInputs run_inputs_{context_};
};

}  // namespace skiff::node
