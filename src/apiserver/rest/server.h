// The API server without a wire: what create, update, patch, delete, list and watch mean. It is the
// Client of everything in the process, and what apiserver/http calls for everything outside.
//
//   Server server(store.get(), &clock, Rng::FromSystem());
//   server.Bootstrap(loop, [](absl::StatusOr<uint64_t> revision) { … });
//
// Errors are those of api/errors.h, with Kubernetes' reason and details as payload.
//
// Threads: any. Answers come on the executor that the caller names, never from within the call.
// Nothing here blocks. The store must be closed before the server goes: until then writes are on
// their way.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "api/cluster_network.h"
#include "apiserver/admission/webhook_calls.h"
#include "apiserver/aggregation/aggregated_api.h"
#include "apiserver/auth/role_authorizer.h"
#include "apiserver/rest/planner.h"
#include "apiserver/rest/repeated_draws.h"
#include "apiserver/rest/turns.h"
#include "apiserver/webhook/caller.h"
#include "base/mutex.h"
#include "base/shared_slot.h"
#include "client/client.h"
#include "store/store.h"

namespace skiff::apiserver {

class JobPodIndex;

class MetricsCollector;

enum class PatchType { kJson, kMerge, kStrategic, kApply };

// What to do with fields that the schema does not have: Kubernetes' fieldValidation.
enum class FieldValidation { kIgnore, kWarn, kStrict };

// What webhooks have to do with one request: what they were asked, what they said.
struct Hooked {
  WebhookCalls calls;
  std::shared_ptr<Conversions> conversions = std::make_shared<Conversions>();
  RepeatedDraws draws;
  std::optional<absl::Duration> until;               // Once one was asked.
  absl::Duration latest = absl::InfiniteDuration();  // The client waits no longer.
  // Of a read, which is gone through again when they have answered: always on the same state.
  std::shared_ptr<const store::Snapshot> snapshot;

  bool open() { return calls.open() || conversions->open(); }
};
using HookedPtr = std::shared_ptr<Hooked>;

struct WriteOptions {
  bool dry_run = false;
  // By the monotonic clock: from then on nothing is begun any more.
  absl::Duration until = absl::InfiniteDuration();
  bool owners_settled = false;  // Env has it.
  UserPtr user = nullptr;       // Who asks for it. Null: somebody in the process, see LocalUser.
  // Gets what admission has to tell who writes, whatever comes of it, before `done` is called.
  std::shared_ptr<std::vector<std::string>> warnings = nullptr;
  // Makes the write, a lone one, once more when others got in between and it is planned again; on
  // any thread, until `done` is called. Null: it is copied before each plan.
  std::function<absl::StatusOr<client::Write>()> again = nullptr;
  // Who writes makes the writes anew where others got in between, which is kAborted then; and none
  // builds on another, but for the namespace that it is in. So they need not be copied.
  bool once = false;
  // Asked before an update of one of some kinds creates what is not there; null: it does not.
  std::function<absl::Status()> may_create = nullptr;
  bool webhooks = true;  // Whether those of the cluster are asked to admit it.
  // Of the same request, what is known already; null: nothing.
  std::shared_ptr<Conversions> conversions = nullptr;
  // Runs what it is given, soon, or drops it when nobody waits for the write any more. So writes
  // that came together pass each stage together (http/README.md). Null: it goes on at once.
  std::shared_ptr<const std::function<void(Executor::Task)>> next_stage = nullptr;
};

// A stream that somebody wants to open to a part of an object.
struct ConnectRequest {
  api::ObjectPtr object;
  std::string subresource;                             // "exec"
  std::unique_ptr<google::protobuf::Message> options;  // What is asked of it: PodExecOptions.
  UserPtr user;                                        // Never null.
};

struct Written {
  uint64_t revision = 0;
  struct Item {
    api::ObjectPtr object;  // As stored; of what was removed, its last state.
    bool removed = false;
    bool created = false;
  };
  std::vector<Item> items;  // In the order of the writes.
};

struct PatchRequest {
  const api::ResourceInfo* resource = nullptr;
  std::string name_space;
  std::string name;
  std::string subresource;  // "", "status", "scale"
  PatchType type = PatchType::kStrategic;
  std::string body;  // JSON
  // Of a custom resource, the version of it. The server sets it.
  CustomVersionPtr custom = nullptr;
  HookedPtr hooked = nullptr;  // The same.
  std::string manager;         // Who patches; of an apply, never empty.
  bool force = false;          // Of an apply: takes what others own.
  // Asked before an apply creates what is not there; null: it may.
  std::function<absl::Status()> may_create = nullptr;
  FieldValidation validation = FieldValidation::kStrict;
  bool dry_run = false;
  absl::Duration until = absl::InfiniteDuration();           // As WriteOptions has it,
  UserPtr user = nullptr;                                    // and there:
  std::shared_ptr<std::vector<std::string>> told = nullptr;  // and there: warnings.
};

// A deletion of all that a list selects.
struct DeleteCollectionRequest {
  const api::ResourceInfo* resource = nullptr;
  client::ListOptions list;  // What is to go.
  bool exact = false;        // As it was at that revision.
  std::optional<int64_t> grace_period_seconds;
  std::string propagation_policy;
  metav1::Preconditions preconditions;  // Of each.
  bool dry_run = false;
  UserPtr user = nullptr;  // As WriteOptions has it, and the next one.
  absl::Duration until = absl::InfiniteDuration();
  HookedPtr hooked = nullptr;  // The server sets it.
};

// A watch of the wire.
class ServedWatch : public client::Watch {
 public:
  // On the watcher's executor: whether it has been told of all that this has seen. Not while a
  // webhook is asked about some of it.
  virtual bool idle() const = 0;
};

struct Patched {
  api::ObjectPtr object;
  std::vector<std::string> warnings;
  bool created = false;  // By an apply.
};

class Server final : public client::Client {
 public:
  // `store` and `clock` outlive it. `rng` makes names and uids. `plugins`: what writes pass, in
  // order. `https` calls webhooks; null: no webhook can be called.
  Server(store::Store* store, const Clock* clock, Rng rng,
         AdmissionPlugins plugins = DefaultAdmission(), std::unique_ptr<HttpsPort> https = nullptr);

  // Makes what every cluster has (api/system_objects.h), as far as nothing is in the way: a
  // controller goes on trying. `done` gets a revision that has it.
  void Bootstrap(Executor* reply_on, client::Callback<uint64_t> done);

  // client::Client. What reads find of a custom resource whose objects a webhook makes over comes
  // in the version that it is stored in: nothing in the process depends on the webhook.
  void Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
           Executor* reply_on, client::Callback<api::ObjectPtr> done) override;
  void List(const api::ResourceInfo& resource, client::ListOptions options, Executor* reply_on,
            client::Callback<client::ListResult> done) override;
  std::unique_ptr<client::Watch> StartWatch(const api::ResourceInfo& resource,
                                            client::WatchOptions options, Executor* reply_on,
                                            client::WatchSink sink) override;
  void Commit(std::vector<client::Write> writes, Executor* reply_on,
              client::Callback<client::WriteResult> done) override;

  // The same with what only the wire knows. GetNow and ListNow answer at once, from the latest
  // snapshot: kNotFound; kInvalidArgument for selectors and tokens that are none; kOutOfRange (410
  // Expired) for a revision or token whose history is gone; kDeadlineExceeded for a revision that
  // is yet to come. `hooked`, from HookedFor: who asks wants that version, whoever must make
  // objects over; AwaitWebhooks() if somebody must be asked for it first (Ask).
  absl::StatusOr<api::ObjectPtr> GetNow(const api::ResourceInfo& resource,
                                        absl::string_view name_space, absl::string_view name,
                                        Hooked* hooked = nullptr) const;
  // `exact`: at `options.revision` and no later.
  absl::StatusOr<client::ListResult> ListNow(const api::ResourceInfo& resource,
                                             const client::ListOptions& options, bool exact,
                                             Hooked* hooked = nullptr);
  // Null unless a webhook makes its objects over.
  static HookedPtr HookedFor(const CustomVersionPtr& custom);
  // Asks the webhooks that a read waits for. Then it can be done again, unless there is an error:
  // 500 with the webhook's name and what went wrong.
  void Ask(const HookedPtr& hooked, Executor* reply_on,
           absl::AnyInvocable<void(absl::Status) &&> then);
  // As StartWatch, but in the version of `resource`, whoever must make objects over. Events are in
  // order all the same. kInternal: that failed.
  std::unique_ptr<ServedWatch> StartServedWatch(const api::ResourceInfo& resource,
                                                client::WatchOptions options, Executor* reply_on,
                                                client::WatchSink sink);
  void Write(std::vector<client::Write> writes, WriteOptions options, Executor* reply_on,
             client::Callback<Written> done);
  // Made anew on the newer state when others write in between, unless the patch itself names a
  // resourceVersion: then kAborted (Conflict). An apply of what is not there creates it, and one
  // that would change what others own is kAborted as well, with a cause a field.
  void Patch(PatchRequest request, Executor* reply_on, client::Callback<Patched> done);
  // Some at a time, in the order of their keys. What others delete meanwhile is no error; what they
  // create meanwhile stays. `done` gets the objects as they were.
  void DeleteCollection(DeleteCollectionRequest request, Executor* reply_on,
                        client::Callback<Written> done);

  uint64_t revision() const { return store_->snapshot()->revision(); }
  std::shared_ptr<const store::Snapshot> snapshot() const { return store_->snapshot(); }
  // Calls `done` on the store's loop with the state of the Raft group.
  void ReportStore(absl::AnyInvocable<void(store::StoreStatus) &&> done) const {
    store_->Status(std::move(done));
  }

  // The version of a custom resource that is served there; null if there is none.
  CustomVersionPtr FindCustom(absl::string_view group, absl::string_view version,
                              absl::string_view resource) const;
  // The same, served or not; null also for what every cluster has.
  CustomVersionPtr FindCustom(const api::ResourceInfo& resource) const;
  // All of them, by the names of their definitions.
  std::vector<CustomDefinitionPtr> CustomResources() const;
  // Of an object of that resource. kNotFound: it has no scale.
  absl::StatusOr<autoscalingv1::Scale> ScaleOf(const api::ResourceInfo& resource,
                                               const api::Object& object) const;

  // Calls `then` when GetNow, ListNow and StartWatch show all that any member has acknowledged; at
  // once, from within the call, where there are no others. What answers on an executor waits for
  // this by itself. kUnavailable: no majority of the members answers.
  void Fresh(Executor* reply_on, absl::AnyInvocable<void(absl::Status) &&> then);

  // A revision such that a watch of this member has been handed all up to it, when `then` is called
  // on `reply_on`; 0 if no majority answers.
  void Delivered(Executor* reply_on, std::function<void(uint64_t revision)> then);

  // Whether the stream may be opened, as far as admission has a say in it. `done` is called on
  // `reply_on`, or at once, from within the call, where no webhook is to be asked.
  void AdmitConnect(ConnectRequest request, Executor* reply_on,
                    absl::AnyInvocable<void(absl::Status) &&> done);

  // Writes and streams that wait for webhooks end with kUnavailable, soon.
  void CancelWebhooks() { webhooks_.Cancel(); }
  // The same; and none is called any more. Blocks until nothing waits. Before the store is closed.
  void StopWebhooks() { webhooks_.Stop(); }

  // `first`, and where that has no opinion the roles that are stored here. It may outlive this, but
  // not the store.
  std::shared_ptr<const Authorizer> WithRoles(std::shared_ptr<const Authorizer> first) const {
    return std::make_shared<RoleAuthorizer>(std::move(first),
                                            [store = store_] { return store->snapshot(); });
  }
  std::shared_ptr<const Authorizer> authorizer() const { return authorizer_.load(); }
  // Whom policies ask what somebody may do; until then everybody who may write may do everything.
  void SetAuthorizer(std::shared_ptr<const Authorizer> authorizer) {
    authorizer_.store(std::move(authorizer));
  }

  // What other servers answer for, and clients find here all the same; null: nothing.
  void SetAggregated(std::shared_ptr<const AggregatedApis> apis) {
    aggregated_.store(std::move(apis));
  }
  std::shared_ptr<const AggregatedApis> aggregated() const { return aggregated_.load(); }

  // With false, a namespace is created without its default ServiceAccount and root CA ConfigMap.
  // Call before Bootstrap and any request.
  void SetFurnishesNamespaces(bool furnishes) { furnishes_namespaces_ = furnishes; }

  // Sets the Service range and the node port range. Call before Bootstrap and any request.
  void SetNetwork(api::ClusterNetwork network) { network_ = std::move(network); }
  const api::ClusterNetwork& network() const { return network_; }

  // The source of the metrics APIs; it outlives the server's requests. Null: they are not served.
  // Call before any request.
  void SetMetricsCollector(MetricsCollector* collector) { metrics_collector_ = collector; }
  MetricsCollector* metrics_collector() const { return metrics_collector_; }
  absl::Time Now() const { return clock_->Now(); }

  // Who signs the tokens of service accounts; until then one with a key of its own, whom no other
  // server knows.
  void SetTokens(std::shared_ptr<const AccountTokens> tokens) { tokens_.store(std::move(tokens)); }
  std::shared_ptr<const AccountTokens> tokens() const { return tokens_.load(); }
  // Whose the token of a service account is: see AccountTokens::Authenticate.
  absl::StatusOr<TokenOwner> OwnerOf(absl::string_view token,
                                     const std::vector<std::string>& audiences) const;

  // The store was put back to an earlier state: what was remembered beside it is forgotten, and
  // names and uids come from `rng`.
  void StartOver(Rng rng);

 private:
  struct Attempt;
  struct Sweep;
  struct Connecting;
  struct Round;
  struct Pinned {
    std::shared_ptr<const store::Snapshot> snapshot;
    absl::Time until;
  };
  Env MakeEnv();
  std::vector<client::Write> MissingSystemObjects() const;
  // The last one first.
  void MakeInBatches(std::vector<std::vector<client::Write>> batches, Executor* reply_on,
                     client::Callback<uint64_t> done);
  std::string NewUid();
  // As its clients see what is stored of the resource.
  api::ObjectPtr Served(const api::ResourceInfo& resource, const api::ObjectPtr& object,
                        Conversions* conversions = nullptr) const;
  std::shared_ptr<const store::Snapshot> StateFor(Hooked* hooked) const;
  absl::StatusOr<std::string> AllocateClusterIp(const store::Snapshot& snapshot, bool ipv6);
  absl::StatusOr<int32_t> AllocateNodePort(const store::Snapshot& snapshot);
  void Try(const std::shared_ptr<Attempt>& attempt);
  // Plans again a write that has lost a claim's Lease to another Service.
  void RetryClaim(const std::shared_ptr<Attempt>& attempt);
  void TryConnect(const std::shared_ptr<Connecting>& connecting);
  // Asks all that is open. `then` is called on any thread, maybe from within the call, when all
  // have answered or failed. kUnavailable: by CancelWebhooks; kDeadlineExceeded: there is no more
  // time.
  void AskWebhooks(const HookedPtr& hooked, std::function<void(absl::Status)> then);
  void Call(const Hooked& hooked, const WebhookTarget& target, absl::Duration timeout,
            std::string review, absl::AnyInvocable<void(absl::StatusOr<std::string>) &&> done);
  void AskToAdmit(const HookedPtr& hooked, WebhookQuestion question, const std::string& uid,
                  const std::shared_ptr<Round>& round);
  void AskToConvert(const HookedPtr& hooked, ConversionQuestion question, const std::string& uid,
                    const std::shared_ptr<Round>& round);
  // Whether a webhook makes over what some of them write, or what policies know besides.
  bool HaveConverter(const std::vector<client::Write>& writes,
                     const store::Snapshot& snapshot) const;
  bool MayHaveConvertedParams(const store::Snapshot& snapshot) const;
  // `then`: when webhooks have answered what is open.
  void Await(const std::shared_ptr<Attempt>& attempt, std::function<void()> then);
  void Finish(const std::shared_ptr<Attempt>& attempt, absl::StatusOr<Written> result);
  void OnCommitted(const std::shared_ptr<Attempt>& attempt, std::vector<Planner::Outcome> outcomes,
                   absl::StatusOr<store::TxnResult> result);
  // Answers with the outcomes' previews, each as clients of its resource see it.
  void Conclude(const std::shared_ptr<Attempt>& attempt, uint64_t revision,
                std::vector<Planner::Outcome> outcomes);
  absl::Status WhyLost(const Attempt& attempt) const;
  // What the patch makes of the object, or of its scale.
  absl::StatusOr<api::MessagePtr> PatchedPart(const PatchRequest& request,
                                              const api::Object& current,
                                              std::vector<std::string>* warnings) const;
  void PatchAgain(PatchRequest request, int tries, Executor* reply_on,
                  client::Callback<Patched> done);
  void ApplyAgain(PatchRequest request, int tries, Executor* reply_on,
                  client::Callback<Patched> done);
  // Once webhooks have said what a patch is waiting for.
  void AskThenPatch(PatchRequest request, int tries, Executor* reply_on,
                    client::Callback<Patched> done);
  std::unique_ptr<ServedWatch> OpenWatch(const api::ResourceInfo& resource,
                                         const client::WatchOptions& options, Executor* reply_on,
                                         client::WatchSink sink, bool served);
  void SweepOn(std::shared_ptr<Sweep> sweep);
  void Pin(std::shared_ptr<const store::Snapshot> snapshot);
  absl::StatusOr<std::shared_ptr<const store::Snapshot>> SnapshotAt(uint64_t revision);
  absl::StatusOr<std::shared_ptr<const store::Snapshot>> SnapshotFor(
      const client::ListOptions& options, bool exact, std::shared_ptr<const store::Snapshot> latest,
      std::string* after, int64_t* remaining);

  store::Store* const store_;
  const Clock* const clock_;
  const AdmissionPlugins plugins_;
  const CustomCatalogue catalogue_;
  api::ClusterNetwork network_;
  MetricsCollector* metrics_collector_ = nullptr;
  bool furnishes_namespaces_ = true;
  SharedSlot<Authorizer> authorizer_;
  SharedSlot<AccountTokens> tokens_;
  SharedSlot<AggregatedApis> aggregated_;
  Turns turns_;  // Of writes that spend of a namespace's quotas, by its name.
  WebhookCaller webhooks_;
  const std::shared_ptr<ClaimIndex> claims_;  // Locked before `mutex_`.
  std::atomic<uint32_t> claim_retries_ = 0;
  const std::shared_ptr<JobPodIndex> job_pods_;

  Mutex mutex_;
  Rng rng_ ABSL_GUARDED_BY(mutex_);
  // Handed out lately: a snapshot may not show them yet.
  std::deque<std::string> recent_ips_ ABSL_GUARDED_BY(mutex_);
  std::deque<int32_t> recent_ports_ ABSL_GUARDED_BY(mutex_);
  // Snapshots that paginated lists go on from, for a while.
  std::deque<Pinned> pinned_ ABSL_GUARDED_BY(mutex_);
};

// Whether any webhook is asked about writes.
bool HasWebhooks(const store::Snapshot& snapshot);

// The object that a patch makes of `current`, decoded. `warnings` gets the unknown fields where the
// validation is kWarn. kInvalidArgument: a malformed patch or a strict error.
absl::StatusOr<api::MessagePtr> ApplyPatch(const google::protobuf::Message& current,
                                           absl::string_view kind, absl::string_view api_version,
                                           const PatchRequest& request,
                                           std::vector<std::string>* warnings);

}  // namespace skiff::apiserver
