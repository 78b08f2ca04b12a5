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
#include "base/log.h"
#include "base/metrics.h"
#include "base/uv_executor.h"
#include "client/event_recorder.h"
#include "client/informer.h"
#include "client/node_api.h"
#include "network/pod_network.h"
#include "node/device_config.h"
#include "node/handlers.h"
#include "node/pod_plan.h"
#include "node/pod_spec.h"
#include "node/pressure.h"
#include "node/prober.h"
#include "runtime/runtime.h"

namespace skiff::runtime {
class ImagePuller;
}

namespace skiff::node {

class LocalPathDeleter;
class StatsSampler;
struct SampledPod;

// What a node knows and its pods' objects do not say: so that another one may go on in its place.
struct NodeMemory {
  absl::Duration until_lease;  // Before it is to say again that it lives.
  struct OfPod {
    PodMemory memory;
    std::map<std::string, int> seen_ends;
  };
  std::map<std::string, OfPod> pods;  // By uid.
  std::set<std::string> pressures;
  bool full = false;
};

struct NodeOptions {
  std::string name;
  std::string state_dir;
  std::string host_ip = "127.0.0.1";
  std::string pod_cidr;
  int64_t cpu_millis = 0;
  int64_t memory_bytes = 0;
  int64_t disk_bytes = 0;
  int64_t max_pods = 110;
  // One of very many simulated nodes: renews its Lease less often and records only warnings.
  bool lightweight = false;
  std::map<std::string, runtime::Runtime*> runtimes;  // By the handler of a RuntimeClass.
  std::string default_runtime = "linux";
  // By the runtime whose pods have addresses of their own.
  std::map<std::string, network::PodNetwork*> networks;
  // By the runtime whose containers need their images pulled.
  std::map<std::string, runtime::ImagePuller*> image_pullers;
  // Whom pods with dnsPolicy ClusterFirst ask; empty: the kube-dns Service, or without it whom
  // the node asks.
  std::vector<std::string> cluster_dns;
  std::string cluster_domain = "cluster.local";
  int64_t log_max_bytes = 10 << 20;  // A container's log that is larger is rotated,
  int log_max_files = 5;             // and that many files of it are kept.
  // Goes on from there, without a word to the API: nothing has changed.
  std::optional<NodeMemory> memory;
  // Added to the Node object's own.
  std::map<std::string, std::string> labels;
  std::map<std::string, std::string> annotations;
  DeviceConfig devices;         // No other node on the machine may have the same units.
  bool shares_machine = false;  // With other nodes: it then reports the usage of its pods alone.
  std::vector<EvictionThreshold> eviction_thresholds;
};

class Node final : public client::NodeApi {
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
  // Ends; with `remove_pods`, stops and removes every pod of this machine first (SIGTERM, and after
  // at most 5 seconds SIGKILL). Blocks.
  absl::Status Stop(bool remove_pods);
  // Stop without waiting, for many nodes at once: call Halt, then wait until HasActions is false.
  // Pods stay as they are. On the loop.
  void Halt();
  bool HasActions() const { return actions_ > 0; }

  // Nothing is left to do now: its views are complete, no action and no write is under way. On the
  // loop.
  bool Settled() const;
  // The containers that run, as "namespace/pod/container". On the loop.
  std::vector<std::string> Running() const;
  // When it will say that it lives; 0 once stopped. On the loop.
  Executor::TimerId heartbeat() const { return lease_timer_; }
  // Time was passed over in which it would only have said so.
  void SkipHeartbeats(absl::Duration time) { lease_due_ += time; }
  // For another node to go on from. On the loop.
  NodeMemory Memory() const;
  // Faults for tests, on the loop. A condition of the node that is to hold: MemoryPressure,
  // DiskPressure or PIDPressure.
  void SetPressure(const std::string& condition, bool holds);
  // All of what it has for pods is taken, or is free again.
  void SetFull(bool full);

  void StreamLogs(const std::string& pod_namespace, const std::string& pod_name,
                  client::LogOptions options, Executor* reply_on, client::LogSink sink,
                  absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<client::LogStream>>) &&>
                      started) override;
  void OpenProcess(const std::string& pod_namespace, const std::string& pod_name,
                   const std::string& container, ProcessRequest request, Executor* reply_on,
                   ProcessSink sink, ProcessStarted started) override;
  void OpenPort(const std::string& pod_namespace, const std::string& pod_name, uint16_t port,
                client::PortSide side, Executor* reply_on, ProcessSink sink,
                ProcessStarted started) override;
  void ReadStats(Executor* reply_on, client::StatsCallback done) override;

 private:
  struct ImagePull;
  struct Pod {
    api::ObjectPtr object;  // Null: the API does not have it any more.
    runtime::Runtime* runtime = nullptr;
    std::optional<runtime::PodState> state;
    PodMemory memory;
    std::string ip;
    bool busy = false;       // An action is under way,
    bool paused = false;     // or a pause before the next.
    bool dirty = false;      // The runtime spoke since its state was read.
    bool writing = false;    // A status is under way.
    bool measuring = false;  // What it takes of the disk is being looked at.
    bool gone = false;       // The API has forgotten it: its last object stays until it has ended.
    bool removed = false;    // Nothing of it is left here but its address,
    bool detached = false;   // and not that either.
    bool stale_volumes = false;  // What its volumes show has changed.
    struct Token {
      api::ObjectPtr response;
      Executor::TimerId renewal = 0;
    };
    std::map<std::string, Token> tokens;  // By their references.
    Executor::TimerId wake = 0;
    Executor::TimerId status_timer = 0;        // Set while its first status is delayed.
    std::optional<absl::Time> start_time;      // When that delay began.
    std::optional<absl::Duration> first_seen;  // By the monotonic clock, until it first runs.
    std::map<std::string, bool> ready;
    // By container, until it starts. Dropping one cancels it.
    std::map<std::string, std::shared_ptr<ImagePull>> pulls;
    std::map<std::string, std::unique_ptr<Prober>> probers;
    std::map<std::string, int> seen_ends;  // Attempt whose end was counted.
  };
  using PodPtr = std::shared_ptr<Pod>;

  // A ConfigMap or Secret, and the pods that have it as a volume.
  struct Followed {
    std::unique_ptr<client::Informer> informer;
    std::set<std::string> pods;  // Uids.
  };

  struct LogFollower {
    std::string container;
    int attempt;
    std::function<void()> ended;
  };

  void StartOnLoop();
  void Register();
  void RenewLease();
  void RenewLeaseAfter(absl::Duration time);
  void ReportNode(const api::ObjectPtr& current);
  void ReportAgain();
  void Describe(corev1::Node* node) const;
  void OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now);
  // Looks whether the node takes a pod that has just come, and says so if not.
  void Admit(const std::string& uid, Pod& pod);
  void JudgeAgain(const std::string& uid, const api::ObjectPtr& node);
  // The pods that are at work here, but for that one.
  std::vector<const corev1::Pod*> OthersThan(const std::string& uid) const;
  // The API has forgotten the pod, whose last object that was: what runs of it is ended in order.
  void OnForgotten(Pod& pod, const api::ObjectPtr& last);
  void AdoptFound();
  void OnRuntimeChange(const std::string& uid);
  void Look(const std::string& uid);
  void Sync(const std::string& uid);
  void Act(const std::string& uid, const PodPlan& plan);
  void StartSandbox(const std::string& uid);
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
  bool LacksNetwork(const Pod& pod) const;
  network::PodNetwork* NetworkOf(const runtime::Runtime& runtime) const;  // Null: none.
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
                 std::function<void(absl::Status)> then, bool tears_down = false);
  void Pause(const std::string& uid, absl::Duration time);
  void CountEnds(Pod& pod);
  void UpdateProbers(const std::string& uid, Pod& pod);
  void Probe(const std::string& uid, Pod& pod, const corev1::Container& container);
  void StartProber(const std::string& uid, Pod& pod, const std::string& key, ProbeKind kind,
                   const corev1::Probe& probe, const corev1::Container& container);
  void OnOpinion(const std::string& uid, const std::string& name, ProbeKind kind,
                 int64_t grace_seconds, bool healthy);
  // Returns true if the pod's first status is to wait for the step in `plan` (status_delay.cc).
  bool DelaysStatus(const std::string& uid, Pod& pod, const PodPlan& plan);
  bool HasOwnAddress(const Pod& pod) const;
  void CancelTimers(Pod& pod);
  void WriteStatus(const std::string& uid);
  void FinishRemoval(const std::string& uid);
  void Say(const Pod& pod, absl::string_view type, absl::string_view reason,
           const std::string& message, const std::string& container = "");
  std::string VolumesDir(const std::string& uid) const;
  PodPlaces PlacesOf(const std::string& uid, const Pod& pod) const;
  PodPtr Find(const std::string& uid) const;
  HandlerTarget TargetOf(const std::string& uid, const Pod& pod,
                         const corev1::Container& container) const;
  // What does not exist is null; where the API cannot tell, all of it is an error.
  void FetchReferences(const api::ObjectPtr& pod, std::vector<std::string> names,
                       std::function<void(absl::StatusOr<References>)> done);
  // The API could not tell what the next step needs: it is tried again after a while.
  void Postpone(const std::string& uid, const absl::Status& why);
  void FetchToken(const api::ObjectPtr& pod, const std::string& name,
                  client::Callback<api::ObjectPtr> done);
  void FollowVolumes(const std::string& uid, const Pod& pod);
  void UnfollowVolumes(const std::string& uid);
  void RefreshVolumes(const std::string& uid);
  void FetchServices(const std::string& uid, std::function<void(absl::StatusOr<Variables>)> done);
  // Reads the address of the kube-dns Service into dns_service_ip_.
  void FetchClusterDns(const std::string& uid, std::function<void()> then);
  void LaunchContainer(const std::string& uid, const PodPlan& plan, const References& references,
                       Variables services);
  runtime::Runtime* RuntimeFor(const corev1::Pod& pod) const;
  absl::Status RemoveAllPods();
  void ReportEnds();
  void LastWord();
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
  void RotateLogs();
  // Of pods that may take only so much of the disk. Those that take more have to go.
  void MeasureDisks();
  void OnMeasured(const std::string& uid, const std::optional<std::string>& excess);
  void EndFollowers(const std::string& uid, const Pod& pod);
  // Resource usage (node_stats.cc).
  std::vector<SampledPod> PodsWithRunningContainers() const;
  bool MeasuresMachine() const;
  void RecordPodStart(Pod& pod);
  // Node-pressure eviction (node_pressure.cc).
  void CheckPressureLater();
  void CheckPressure();
  void OnShortages(const std::vector<Shortage>& shortages);
  void UpdatePressureConditions(const std::vector<Shortage>& shortages);
  void EvictForPressure(const std::string& uid, const Shortage& shortage);
  void DescribePressure(const corev1::NodeStatus& before, corev1::NodeStatus* status) const;
  bool RejectsForPressure(Pod& pod);

  // The pool, for work that Stop waits for: it uses runtimes, which end after the node.
  class CountedPool final : public WorkPool {
   public:
    // Work that waits for containers has threads of its own, so many from when there is any: it
    // must not hold up what starts and stops pods. 0: it shares the node's; kOneEach: what takes as
    // long as its user likes holds up nobody.
    static constexpr int kOneEach = -1;
    CountedPool(Node* node, int own_threads) : node_(node), own_threads_(own_threads) {}
    // Has at most `max_threads` threads of its own, which exist only while there is work.
    struct Elastic {
      int max_threads;
    };
    CountedPool(Node* node, Elastic limit)
        : node_(node), own_threads_(limit.max_threads), elastic_(true) {}
    void Run(Executor::Task work) override;

   private:
    Node* const node_;
    const int own_threads_;
    const bool elastic_ = false;
    std::unique_ptr<WorkPool> own_;
  };

  Node(NodeOptions options, client::Client* client, Executor* loop, UvExecutor* uv_loop,
       WorkPool* pool, Logger logger);

  const NodeOptions options_;
  std::string dns_service_ip_;  // The last known ClusterIP of kube-dns.
  client::Client* const client_;
  Executor* const loop_;
  UvExecutor* const uv_loop_;  // The same; null if it is another kind.
  WorkPool* const shared_pool_;
  const Logger logger_;
  client::EventRecorder events_;
  client::Informer pods_informer_;
  client::Informer node_informer_;
  std::map<std::string, PodPtr> pods_;                         // By uid.
  std::map<std::string, std::vector<LogFollower>> followers_;  // By pod uid.
  std::map<std::string, Followed> followed_;                   // By "NAMESPACE/configmaps/NAME".
  Executor::TimerId lease_timer_ = 0;
  absl::Duration lease_due_;  // By the loop's monotonic clock.
  absl::Duration next_image_collection_;
  std::set<std::string> pressures_;
  bool full_ = false;
  std::set<std::string> deferred_;     // Uids of pods that do not get more resources yet.
  std::atomic<bool> running_ = false;  // Changes on the loop.
  bool found_ = false;
  bool retain_ = false;  // All that the runtimes have is known; the API's pods are not yet.
  bool has_pod_directories_ = false;  // volumes/ and logs/ exist, as a started sandbox has shown.
  int actions_ = 0;                   // On the pool now.
  int reports_ = 0;                   // Writes of its own object that are under way.
  std::function<void()> idle_;        // Called when actions_ is 0 and the node is stopping.
  std::function<void()> written_;     // Likewise when no status is under way.
  CountedPool pool_{this, /*own_threads=*/0};
  CountedPool probes_pool_{this, CountedPool::kOneEach};
  CountedPool hooks_pool_{this, CountedPool::kOneEach};
  // Starts of real pods wait for shims, which must not delay the store's writes on the shared pool.
  CountedPool shim_actions_pool_{this, CountedPool::Elastic{8}};
  CountedPool slow_actions_pool_{this, CountedPool::Elastic{std::numeric_limits<int>::max()}};
  CountedPool streams_pool_{this, /*own_threads=*/4};  // Streams that are being opened.
  std::unique_ptr<LocalPathDeleter> volume_deleter_;   // Null until the node has started.
  std::shared_ptr<StatsSampler> sampler_;              // Null until usage is first read.
  // By pressure condition, while it holds: the monotonic time at which its threshold was last met.
  std::map<std::string, absl::Duration> shortage_seen_at_;
  Metrics* metrics_ = nullptr;
  prometheus::Histogram* pod_start_durations_ = nullptr;  // Null until a pod has started.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// A Node object's description of this machine.
void DescribeMachine(const NodeOptions& options, absl::Time now, corev1::Node* node);

}  // namespace skiff::node
