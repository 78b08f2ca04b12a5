#include "apiserver/rest/server.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "api/errors.h"
#include "api/go_text.h"
#include "api/json_value.h"
#include "api/patch.h"
#include "api/scale.h"
#include "api/service_sleep.h"
#include "api/versions.h"
#include "apiserver/rest/apply.h"
#include "apiserver/rest/claim_index.h"
#include "apiserver/rest/component_status.h"
#include "apiserver/rest/job_pod_index.h"
#include "base/status.h"
#include "client/commit_in_steps.h"

namespace skiff::apiserver {
namespace {

// How often a write is planned anew when others get in between, before the client must decide.
constexpr int kAttempts = 16;
// Services that share nothing but a Lease of claims are no conflict for the client to decide on.
constexpr int kClaimAttempts = 1000;
// Of the writes that have lost such a Lease, so many try again at a time. There are 16 Leases.
constexpr uint32_t kClaimRetryLanes = 8;

client::Write CopyOf(const client::Write& write) {
  client::Write copy;
  copy.verb = write.verb;
  copy.resource = write.resource;
  copy.name_space = write.name_space;
  copy.name = write.name;
  copy.subresource = write.subresource;
  if (write.object != nullptr) {
    copy.object.reset(write.object->New());
    copy.object->CopyFrom(*write.object);
  }
  copy.uid = write.uid;
  copy.if_revision = write.if_revision;
  copy.grace_period_seconds = write.grace_period_seconds;
  copy.propagation_policy = write.propagation_policy;
  copy.admitted = write.admitted;
  copy.manager = write.manager;
  return copy;
}

bool IsConditionalPodStatus(const client::Write& write) {
  if (write.verb != client::Write::Verb::kUpdate || write.subresource != "status" ||
      write.resource != &api::ResourceOf<corev1::Pod>() || write.object == nullptr ||
      write.name.empty() || write.name_space.empty()) {
    return false;
  }
  const metav1::ObjectMeta* meta = api::MetaOf(*write.object);
  uint64_t revision = 0;
  return meta != nullptr && absl::SimpleAtoi(meta->resource_version(), &revision) && revision != 0;
}

// Returns the indexes of the preconditions on the Leases of claims.
std::vector<size_t> ClaimGuardsOf(const store::Txn& txn) {
  std::vector<size_t> out;
  for (size_t i = 0; i < txn.preconditions.size(); ++i) {
    if (IsClaimLease(txn.preconditions[i].key)) out.push_back(i);
  }
  return out;
}

bool IsNewer(const absl::StatusOr<api::ObjectPtr>& now, const api::Object& before) {
  return now.ok() && (*now)->revision() != before.revision();
}

// What a patch makes is no such object. Of no kind, as Kubernetes says it, which of a strategic
// patch shows the patch itself.
absl::Status InvalidPatch(const PatchRequest& request, absl::string_view patched,
                          absl::string_view why) {
  std::string shown(patched);
  if (request.type == PatchType::kStrategic) {
    if (const auto patch = api::JsonValue::Parse(request.body); patch.ok())
      shown = api::GoText(*patch);
  }
  return api::Invalid(
      api::ResourceInfo{}, "",
      {{api::FieldError::Kind::kInvalid, "patch", api::JsonString(shown), std::string(why)}});
}

template <typename T>
void Reply(Executor* executor, client::Callback<T> done, absl::StatusOr<T> result) {
  executor->Post([done = std::move(done), result = std::move(result)]() mutable {
    std::move(done)(std::move(result));
  });
}

// A patch changes an object, but not which one it is.
absl::Status CheckSame(const PatchRequest& request, const google::protobuf::Message& made,
                       const api::Object& current) {
  SKIFF_RETURN_IF_ERROR(CheckName(request, *api::MetaOf(made)));
  const std::string& uid = api::MetaOf(made)->uid();
  if (uid.empty() || uid == current.meta().uid()) return absl::OkStatus();
  return api::Invalid(*request.resource, request.name,
                      {{api::FieldError::Kind::kInvalid, "metadata.uid", api::JsonString(uid),
                        "field is immutable"}});
}

}  // namespace

// One Write call on its way, through as many plans as it takes.
struct Server::Attempt {
  std::vector<client::Write> writes;
  WriteOptions options;
  Executor* reply_on;
  client::Callback<Written> done;
  int tries = 0;
  std::vector<size_t> claim_guards;  // The last plan's preconditions on the Leases of claims.
  int lost_claims = 0;
  std::string claim_lane;  // The turn that it takes once it has lost one of them.
  bool planned = false;
  std::vector<std::string> warnings;  // Of the last plan.
  std::string turn;  // The namespace whose quotas it spends of, once nobody else does.
  std::shared_ptr<Hooked> hooked;  // Null: there are no webhooks.
  // A new namespace waits for webhooks only on behalf of what comes with it; came without that.
  bool awaits_parts = false;
  bool bare = false;
  // A lone create, whose object the first plan takes away: where it was to be.
  bool lone_create = false;
  // A single conditional update of a pod's status. A retry would always conflict.
  bool lone_status = false;
  const api::ResourceInfo* resource = nullptr;
  std::string name_space;
  std::string name;

  void NextStage(Executor::Task stage) {
    options.next_stage == nullptr ? std::move(stage)() : (*options.next_stage)(std::move(stage));
  }

  void GetHooked() {
    hooked = std::make_shared<Hooked>();
    if (options.conversions != nullptr) hooked->conversions = options.conversions;
    hooked->latest = options.until;
    lone_create = lone_status = false;  // It may be planned again.
  }

  // On the way to `done`, what it was made from goes first: `again` may hold what belongs to the
  // loop that is answered. Through Finish, once it may have a turn.
  void Answer(absl::StatusOr<Written> result) {
    options.again = nullptr;
    options.may_create = nullptr;
    if (options.warnings != nullptr) {
      options.warnings->insert(options.warnings->end(), warnings.begin(), warnings.end());
    }
    Reply<Written>(reply_on, std::move(done), std::move(result));
  }

  // What errors will name. Creates are what there is most of, and one of a given name is never
  // planned twice: it either succeeds or is told why not. So its object needs no copy. Services may
  // lose to others by the address they claim, custom objects to a change of their definition.
  void NoteFirst() {
    if (writes.empty()) return;
    const client::Write& write = writes[0];
    resource = write.resource == nullptr ? nullptr : &write.resource->stored();
    name = write.name;
    if (writes.size() != 1 || options.dry_run) return;
    if (options.again == nullptr && IsConditionalPodStatus(write)) {
      lone_status = true;
      name_space = write.name_space;
    }
    if (write.verb != client::Write::Verb::kCreate || !write.subresource.empty()) return;
    const metav1::ObjectMeta* meta = write.object == nullptr ? nullptr : api::MetaOf(*write.object);
    if (meta == nullptr || meta->name().empty() || write.resource == nullptr ||
        write.resource == &api::ResourceOf<corev1::Service>() || api::IsCustom(*write.resource)) {
      return;
    }
    lone_create = true;
    name = meta->name();
    name_space = !meta->namespace_().empty() ? meta->namespace_() : write.name_space;
    if (name_space.empty()) name_space = "default";
  }
};

Server::Server(store::Store* store, const Clock* clock, Rng rng, AdmissionPlugins plugins,
               std::unique_ptr<HttpsPort> https)
    : store_(store),
      clock_(clock),
      plugins_(std::move(plugins)),
      webhooks_(std::move(https)),
      claims_(std::make_shared<ClaimIndex>()),
      job_pods_(std::make_shared<JobPodIndex>()),
      rng_(rng) {
  SetAuthorizer(WithRoles(std::make_shared<AdminAuthorizer>()));
  SetTokens(std::make_shared<AccountTokens>());
}

void Server::StartOver(Rng rng) {
  MutexLock lock(&mutex_);
  rng_ = rng;
  claim_retries_ = 0;
  recent_ips_.clear();
  recent_ports_.clear();
  pinned_.clear();
}

std::string Server::NewUid() {
  MutexLock lock(&mutex_);
  return rng_.Uuid();
}

Env Server::MakeEnv() {
  Env env;
  env.now = clock_->Now();
  env.plugins = &plugins_;
  env.catalogue = &catalogue_;
  env.network = &network_;
  env.claims = claims_.get();
  env.authorizer = authorizer_.load();
  env.tokens = tokens_.load();
  env.new_uid = [this] { return NewUid(); };
  env.name_suffix = [this](int length) {
    MutexLock lock(&mutex_);
    return rng_.NameSuffix(length);
  };
  env.allocate_cluster_ip = [this] { return AllocateClusterIp(*store_->snapshot(), false); };
  env.allocate_cluster_ipv6 = [this] { return AllocateClusterIp(*store_->snapshot(), true); };
  env.allocate_node_port = [this] { return AllocateNodePort(*store_->snapshot()); };
  return env;
}

absl::StatusOr<TokenOwner> Server::OwnerOf(absl::string_view token,
                                           const std::vector<std::string>& audiences) const {
  const auto snapshot = store_->snapshot();
  return tokens()->Authenticate(token, audiences, clock_->Now(),
                                [&snapshot](const api::ResourceInfo& resource,
                                            absl::string_view name_space, absl::string_view name) {
                                  return snapshot->Get(store::Key(resource, name_space, name));
                                });
}

void Server::Fresh(Executor* reply_on, absl::AnyInvocable<void(absl::Status) &&> then) {
  if (store_->alone()) return std::move(then)(absl::OkStatus());
  store_->Barrier([reply_on, then = std::move(then)](absl::Status status) mutable {
    reply_on->Post([then = std::move(then), status = std::move(status)]() mutable {
      std::move(then)(std::move(status));
    });
  });
}

void Server::Write(std::vector<client::Write> writes, WriteOptions options, Executor* reply_on,
                   client::Callback<Written> done) {
  auto attempt = std::make_shared<Attempt>();
  attempt->writes = std::move(writes);
  attempt->options = std::move(options);
  attempt->reply_on = reply_on;
  attempt->done = std::move(done);
  attempt->NoteFirst();
  if (store_->alone()) return attempt->NextStage([this, attempt] { Try(attempt); });
  Fresh(reply_on, [this, attempt = std::move(attempt)](const absl::Status& fresh) {
    if (fresh.ok()) return Try(attempt);
    attempt->Answer(fresh);
  });
}

void Server::Finish(const std::shared_ptr<Attempt>& attempt, absl::StatusOr<Written> result) {
  attempt->Answer(std::move(result));
  if (!attempt->turn.empty()) turns_.Give(attempt->turn);
}

void Server::Try(const std::shared_ptr<Attempt>& attempt) {
  const absl::Duration until = attempt->options.until;
  if (until != absl::InfiniteDuration() && clock_->Monotonic() >= until) {
    return Finish(attempt, api::ServerTimeout("request did not complete within requested timeout"));
  }
  const bool dry_run = attempt->options.dry_run;
  const auto snapshot = store_->snapshot();
  Env env = MakeEnv();
  env.dry_run = dry_run;
  env.owners_settled = attempt->options.owners_settled;
  env.furnishes = furnishes_namespaces_ && !attempt->bare;
  env.user = attempt->options.user.get();
  if (attempt->options.may_create != nullptr) env.may_create = &attempt->options.may_create;
  attempt->warnings.clear();
  env.warnings = &attempt->warnings;
  env.warns = attempt->options.warnings != nullptr;
  if (attempt->hooked == nullptr && ((attempt->options.webhooks && HasWebhooks(*snapshot)) ||
                                     HaveConverter(attempt->writes, *snapshot))) {
    attempt->GetHooked();
  }
  if (attempt->hooked != nullptr) {
    attempt->hooked->draws.Repeat(*snapshot, &env);
    if (attempt->options.webhooks) env.webhooks = &attempt->hooked->calls;
    env.conversions = attempt->hooked->conversions.get();
  }
  const bool previews = dry_run || (attempt->writes.size() > 1 && !attempt->options.once);
  Planner planner(std::move(env), snapshot, previews);
  if (std::exchange(attempt->planned, true) && attempt->options.again != nullptr) {
    auto made = attempt->options.again();
    if (!made.ok()) return Finish(attempt, made.status());
    attempt->writes[0] = *std::move(made);
  }
  // What spends of a quota may have to be planned again.
  if (attempt->lone_create) {
    const auto& quotas = api::ResourceOf<corev1::ResourceQuota>();
    attempt->lone_create = snapshot->Count(store::Prefix(quotas, attempt->name_space)) == 0;
  }
  const bool consume = attempt->lone_create || attempt->lone_status || attempt->options.once ||
                       attempt->options.again != nullptr;
  for (client::Write& write : attempt->writes) {
    if (attempt->hooked != nullptr) {
      attempt->hooked->calls.StartWrite(&write - attempt->writes.data());
    }
    const absl::Status status = planner.Add(consume ? std::move(write) : CopyOf(write));
    if (status.ok()) continue;
    if (attempt->hooked == nullptr || !attempt->hooked->open()) return Finish(attempt, status);
    if (!AwaitsWebhooks(status)) break;  // It may build on one that waits.
  }
  if (attempt->hooked != nullptr && attempt->hooked->open()) {
    attempt->awaits_parts = attempt->writes.size() == 1 && planner.awaits_parts();
    return Await(attempt, [this, attempt] { Try(attempt); });
  }
  store::Txn txn = planner.TakeTxn();
  if (dry_run || txn.ops.empty()) {
    return Conclude(attempt, snapshot->revision(), planner.TakeOutcomes());
  }
  if (const std::string& home = planner.quota_home(); attempt->turn.empty() && !home.empty()) {
    if (!turns_.Take(home, [this, attempt] { Try(attempt); })) return;
    attempt->turn = home;
  }
  attempt->claim_guards = ClaimGuardsOf(txn);
  auto commit = [this, attempt, txn = std::move(txn), outcomes = planner.TakeOutcomes()]() mutable {
    store_->Commit(std::move(txn), [this, attempt, outcomes = std::move(outcomes)](
                                       absl::StatusOr<store::TxnResult> result) mutable {
      OnCommitted(attempt, std::move(outcomes), std::move(result));
    });
  };
  if (!attempt->turn.empty()) return commit();  // Others wait for it.
  attempt->NextStage(std::move(commit));
}

void Server::Await(const std::shared_ptr<Attempt>& attempt, std::function<void()> then) {
  // Others need not wait that long for their turn.
  if (!attempt->turn.empty()) turns_.Give(std::exchange(attempt->turn, ""));
  AskWebhooks(attempt->hooked, [this, attempt, then = std::move(then)](const absl::Status& asked) {
    if (!asked.ok() && !attempt->awaits_parts) return Finish(attempt, asked);
    attempt->bare = !asked.ok();
    then();
  });
}

void Server::OnCommitted(const std::shared_ptr<Attempt>& attempt,
                         std::vector<Planner::Outcome> outcomes,
                         absl::StatusOr<store::TxnResult> result) {
  if (!result.ok()) return Finish(attempt, result.status());
  if (!result->applied) {
    // Somebody was faster. Planned anew, it either fits or says exactly what is wrong.
    if (attempt->lone_create || attempt->lone_status) return Finish(attempt, WhyLost(*attempt));
    if (!attempt->options.once &&
        absl::c_linear_search(attempt->claim_guards, result->failed_precondition) &&
        ++attempt->lost_claims < kClaimAttempts) {
      return RetryClaim(attempt);
    }
    if (!attempt->options.once && ++attempt->tries < kAttempts) return Try(attempt);
    return Finish(attempt, api::Conflict(*attempt->resource, attempt->name,
                                         "too many concurrent writers; try again"));
  }
  for (Planner::Outcome& outcome : outcomes) {
    outcome.preview = outcome.op < 0            ? outcome.unchanged
                      : outcome.last != nullptr ? outcome.last
                                                : result->objects[outcome.op];
  }
  Conclude(attempt, result->revision, std::move(outcomes));
}

void Server::RetryClaim(const std::shared_ptr<Attempt>& attempt) {
  if (attempt->turn.empty()) {
    if (attempt->claim_lane.empty()) {
      // No namespace has a slash in its name.
      attempt->claim_lane = absl::StrCat("claims/", claim_retries_++ % kClaimRetryLanes);
    }
    if (!turns_.Take(attempt->claim_lane, [this, attempt] { RetryClaim(attempt); })) return;
    attempt->turn = attempt->claim_lane;
  }
  Try(attempt);
}

void Server::Conclude(const std::shared_ptr<Attempt>& attempt, uint64_t revision,
                      std::vector<Planner::Outcome> outcomes) {
  job_pods_->Expire(revision);
  Conversions* const conversions =
      attempt->hooked == nullptr ? nullptr : attempt->hooked->conversions.get();
  Written written;
  written.revision = revision;
  for (const Planner::Outcome& outcome : outcomes) {
    written.items.push_back({Served(*outcome.resource, outcome.preview, conversions),
                             outcome.removed, outcome.created});
  }
  if (conversions == nullptr || !conversions->open()) return Finish(attempt, std::move(written));
  Await(attempt, [this, attempt, revision, outcomes = std::move(outcomes)] {
    Conclude(attempt, revision, outcomes);
  });
}

// A create needs its namespace and a free name.
absl::Status Server::WhyLost(const Attempt& attempt) const {
  const api::ResourceInfo& namespaces = api::ResourceOf<corev1::Namespace>();
  const auto snapshot = store_->snapshot();
  if (attempt.lone_status) {
    const std::string key = store::Key(*attempt.resource, attempt.name_space, attempt.name);
    if (snapshot->Get(key) == nullptr) return api::NotFound(*attempt.resource, attempt.name);
    return Modified(*attempt.resource, attempt.name);
  }
  if (attempt.resource->namespaced &&
      snapshot->Get(store::Key(namespaces, "", attempt.name_space)) == nullptr) {
    return api::NotFound(namespaces, attempt.name_space);
  }
  const api::ObjectPtr taken =
      snapshot->Get(store::Key(*attempt.resource, attempt.name_space, attempt.name));
  return taken != nullptr ? NameIsTaken(*taken)
                          : api::AlreadyExists(*attempt.resource, attempt.name);
}

void Server::Commit(std::vector<client::Write> writes, Executor* reply_on,
                    client::Callback<client::WriteResult> done) {
  WriteOptions options;
  if (!writes.empty()) options.user = writes[0].user;
  Write(std::move(writes), std::move(options), reply_on,
        [done = std::move(done)](absl::StatusOr<Written> written) mutable {
          if (!written.ok()) return std::move(done)(written.status());
          client::WriteResult result;
          result.revision = written->revision;
          for (Written::Item& item : written->items) {
            result.objects.push_back(std::move(item.object));
          }
          std::move(done)(std::move(result));
        });
}

absl::StatusOr<api::ObjectPtr> Server::GetNow(const api::ResourceInfo& resource,
                                              absl::string_view name_space, absl::string_view name,
                                              Hooked* hooked) const {
  const api::ObjectPtr found = resource.has_objects()
                                   ? StateFor(hooked)->Get(store::Key(resource, name_space, name))
                                   : FindComponent(resource, name);
  if (found == nullptr) return api::NotFound(resource, name);
  api::ObjectPtr seen =
      Served(resource, found, hooked == nullptr ? nullptr : hooked->conversions.get());
  if (seen == nullptr) return AwaitWebhooks();
  return seen;
}

api::ObjectPtr Server::Served(const api::ResourceInfo& resource, const api::ObjectPtr& object,
                              Conversions* conversions) const {
  if (!api::IsCustom(resource)) return api::AsVersion(resource, object);
  return AsServed(catalogue_, *store_->snapshot(), resource, object, conversions);
}

CustomVersionPtr Server::FindCustom(absl::string_view group, absl::string_view version,
                                    absl::string_view resource) const {
  CustomVersionPtr found = catalogue_.Find(*store_->snapshot(), group, version, resource);
  return found != nullptr && found->served ? found : nullptr;
}

CustomVersionPtr Server::FindCustom(const api::ResourceInfo& resource) const {
  if (!api::IsCustom(resource)) return nullptr;
  return catalogue_.Find(*store_->snapshot(), resource.group, resource.version, resource.resource);
}

std::vector<CustomDefinitionPtr> Server::CustomResources() const {
  return catalogue_.All(*store_->snapshot());
}

absl::StatusOr<autoscalingv1::Scale> Server::ScaleOf(const api::ResourceInfo& resource,
                                                     const api::Object& object) const {
  if (!api::IsCustom(resource)) return api::ScaleOf(object);
  const CustomVersionPtr version = FindCustom(resource);
  if (version == nullptr || !version->scale) return api::NotFound(resource, object.meta().name());
  autoscalingv1::Scale scale = version->ScaleOf(object);
  if (scale.spec().replicas() != kNoReplicas) return scale;
  return api::InternalError(
      absl::StrCat("the spec replicas field \"", version->ReplicasPath(), "\" does not exist"));
}

void Server::Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
                 Executor* reply_on, client::Callback<api::ObjectPtr> done) {
  Fresh(reply_on, [this, &resource, name_space = std::move(name_space), name = std::move(name),
                   reply_on, done = std::move(done)](const absl::Status& fresh) mutable {
    Reply(reply_on, std::move(done), fresh.ok() ? GetNow(resource, name_space, name) : fresh);
  });
}

absl::StatusOr<api::MessagePtr> ApplyPatch(const google::protobuf::Message& current,
                                           absl::string_view kind, absl::string_view api_version,
                                           const PatchRequest& request,
                                           std::vector<std::string>* warnings) {
  std::string json;
  api::JsonOptions options;
  options.kind = kind;
  options.api_version = api_version;
  api::EncodeJson(current, options, &json);
  absl::StatusOr<std::string> patched;
  switch (request.type) {
    case PatchType::kJson:
      patched = api::JsonPatch(json, request.body);
      break;
    case PatchType::kMerge:
      patched = api::MergePatch(json, request.body);
      break;
    case PatchType::kStrategic:
      patched = api::StrategicMergePatch(json, request.body, current.GetDescriptor());
      break;
    case PatchType::kApply:
      return api::BadRequest("an apply is no patch of what is there");
  }
  SKIFF_RETURN_IF_ERROR(patched.status());
  api::MessagePtr message(current.New());
  api::DecodeNotes notes;
  if (request.validation != FieldValidation::kIgnore) {
    for (const std::string& twice : api::DuplicateFields(request.body)) {
      notes.unknown_or_duplicate.push_back(
          absl::StrCat(request.type == PatchType::kJson ? "json patch " : "", twice));
    }
  }
  if (const absl::Status status = api::DecodeJson(*patched, message.get(), &notes); !status.ok()) {
    return InvalidPatch(request, *patched, status.message());
  }
  const bool is_other = (!notes.type.kind.empty() && notes.type.kind != kind) ||
                        (!notes.type.api_version.empty() && notes.type.api_version != api_version);
  // A strategic merge patch may call the object what it likes.
  if (is_other && request.type != PatchType::kStrategic) {
    return InvalidPatch(request, *patched,
                        absl::StrCat(notes.type.api_version, " ", notes.type.kind, " is no ",
                                     api_version, " ", kind));
  }
  if (request.custom != nullptr && request.subresource != "scale") {
    request.custom->Complete(message.get(), &notes.unknown_or_duplicate);
  }
  if (notes.unknown_or_duplicate.empty() || request.validation == FieldValidation::kIgnore) {
    return message;
  }
  if (request.validation == FieldValidation::kStrict) {
    return InvalidPatch(
        request, *patched,
        absl::StrCat("strict decoding error: ", absl::StrJoin(notes.unknown_or_duplicate, ", ")));
  }
  *warnings = std::move(notes.unknown_or_duplicate);
  return message;
}

absl::StatusOr<api::MessagePtr> Server::PatchedPart(const PatchRequest& request,
                                                    const api::Object& current,
                                                    std::vector<std::string>* warnings) const {
  const api::ResourceInfo& resource = *request.resource;
  if (request.subresource != "scale") {
    auto made =
        ApplyPatch(current.message(), resource.kind, resource.api_version(), request, warnings);
    if (made.ok()) api::ApplySleepToPatch(current.message(), request.body, made->get());
    return made;
  }
  if (request.custom == nullptr && !api::HasScale(resource)) {
    return api::MethodNotSupported(resource, "patch");
  }
  if (request.custom != nullptr && !request.custom->scale) {
    return api::NotFound(resource, request.name);
  }
  return ApplyPatch(
      request.custom != nullptr ? request.custom->ScaleOf(current) : api::ScaleOf(current), "Scale",
      "autoscaling/v1", request, warnings);
}

void Server::Patch(PatchRequest request, Executor* reply_on, client::Callback<Patched> done) {
  Fresh(reply_on, [this, request = std::move(request), reply_on,
                   done = std::move(done)](const absl::Status& fresh) mutable {
    if (fresh.ok()) return PatchAgain(std::move(request), 0, reply_on, std::move(done));
    Reply<Patched>(reply_on, std::move(done), fresh);
  });
}

void Server::PatchAgain(PatchRequest request, int tries, Executor* reply_on,
                        client::Callback<Patched> done) {
  if (request.resource == nullptr) {
    return Reply<Patched>(reply_on, std::move(done),
                          api::BadRequest("the patch names no resource"));
  }
  request.custom = FindCustom(*request.resource);
  // The definition may have changed while its webhook was asked.
  const HookedPtr fresh = HookedFor(request.custom);
  if (request.hooked == nullptr || fresh == nullptr) request.hooked = fresh;
  if (request.custom != nullptr && request.type == PatchType::kStrategic) {
    return Reply<Patched>(
        reply_on, std::move(done),
        api::UnsupportedMediaType("custom resources have no strategic merge patch: send a JSON "
                                  "patch, a merge patch or an apply"));
  }
  if (request.type == PatchType::kApply) {
    return ApplyAgain(std::move(request), tries, reply_on, std::move(done));
  }
  const auto current =
      GetNow(*request.resource, request.name_space, request.name, request.hooked.get());
  if (AwaitsWebhooks(current.status())) {
    return AskThenPatch(std::move(request), tries, reply_on, std::move(done));
  }
  if (!current.ok()) return Reply<Patched>(reply_on, std::move(done), current.status());
  std::vector<std::string> warnings;
  auto made = PatchedPart(request, **current, &warnings);
  const absl::Status same = made.ok() ? CheckSame(request, **made, **current) : made.status();
  if (!same.ok()) return Reply<Patched>(reply_on, std::move(done), same);
  client::Write write;
  write.verb = client::Write::Verb::kUpdate;
  write.resource = request.resource;
  write.name_space = request.name_space;
  write.name = request.name;
  write.subresource = request.subresource;
  write.manager = request.manager;
  // The patch was made on this very state; a revision that the patch itself names is the client's
  // own.
  const std::string wanted = api::MetaOf(**made)->resource_version();
  const bool own = wanted.empty() || wanted == (*current)->meta().resource_version();
  if (own) api::MutableMetaOf(made->get())->clear_resource_version();
  write.if_revision = own ? (*current)->revision() : 0;
  write.object = *std::move(made);
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  WriteOptions options;
  options.dry_run = request.dry_run;
  options.until = request.until;
  options.user = request.user;
  options.warnings = request.told;
  if (request.hooked != nullptr) options.conversions = request.hooked->conversions;
  Write(std::move(writes), std::move(options), reply_on,
        [this, request = std::move(request), tries, reply_on, own, before = *current,
         warnings = std::move(warnings),
         done = std::move(done)](absl::StatusOr<Written> written) mutable {
          // Somebody else wrote in between: the patch is made anew on the newer state.
          if (own && absl::IsAborted(written.status()) && tries + 1 < kAttempts &&
              IsNewer(GetNow(*request.resource, request.name_space, request.name), *before)) {
            request.hooked = nullptr;
            return PatchAgain(std::move(request), tries + 1, reply_on, std::move(done));
          }
          if (!written.ok()) return std::move(done)(written.status());
          std::move(done)(Patched{written->items.at(0).object, std::move(warnings), false});
        });
}

void Server::AskThenPatch(PatchRequest request, int tries, Executor* reply_on,
                          client::Callback<Patched> done) {
  const HookedPtr hooked = request.hooked;
  Ask(hooked, reply_on,
      [this, request = std::move(request), tries, reply_on,
       done = std::move(done)](absl::Status asked) mutable {
        if (!asked.ok()) return std::move(done)(std::move(asked));
        PatchAgain(std::move(request), tries, reply_on, std::move(done));
      });
}

void Server::ApplyAgain(PatchRequest request, int tries, Executor* reply_on,
                        client::Callback<Patched> done) {
  const auto found =
      GetNow(*request.resource, request.name_space, request.name, request.hooked.get());
  if (AwaitsWebhooks(found.status())) {
    return AskThenPatch(std::move(request), tries, reply_on, std::move(done));
  }
  const api::ObjectPtr before = found.ok() ? *found : nullptr;
  if (before == nullptr && request.may_create != nullptr) {
    const absl::Status allowed = request.may_create();
    if (!allowed.ok()) return Reply<Patched>(reply_on, std::move(done), allowed);
  }
  if (request.hooked != nullptr) request.hooked->conversions->StartWrite();
  auto planned = PlanApply(request, before, clock_->Now());
  if (request.hooked != nullptr && request.hooked->open()) {
    return AskThenPatch(std::move(request), tries, reply_on, std::move(done));
  }
  absl::Status sound = planned.status();
  if (sound.ok() && before != nullptr) sound = CheckSame(request, *planned->write.object, *before);
  if (!sound.ok()) return Reply<Patched>(reply_on, std::move(done), std::move(sound));
  std::vector<client::Write> writes;
  writes.push_back(std::move(planned->write));
  WriteOptions options;
  options.dry_run = request.dry_run;
  options.until = request.until;
  options.user = request.user;
  options.warnings = request.told;
  options.owners_settled = true;
  if (request.hooked != nullptr) options.conversions = request.hooked->conversions;
  Write(std::move(writes), std::move(options), reply_on,
        [this, request = std::move(request), tries, reply_on, before, again = planned->again,
         warnings = std::move(planned->warnings),
         done = std::move(done)](absl::StatusOr<Written> written) mutable {
          const auto now = GetNow(*request.resource, request.name_space, request.name);
          const bool raced = before == nullptr
                                 ? absl::IsAlreadyExists(written.status())
                                 : absl::IsAborted(written.status()) && IsNewer(now, *before);
          if (raced && again && tries + 1 < kAttempts) {
            request.hooked = nullptr;
            return PatchAgain(std::move(request), tries + 1, reply_on, std::move(done));
          }
          if (!written.ok()) return std::move(done)(written.status());
          std::move(done)(
              Patched{written->items.at(0).object, std::move(warnings), before == nullptr});
        });
}

// One DeleteCollection on its way.
struct Server::Sweep {
  DeleteCollectionRequest request;
  std::vector<api::ObjectPtr> left;  // The next one last.
  Executor* reply_on;
  client::Callback<Written> done;
  Written written;
  size_t batch = 256;

  std::vector<client::Write> Next() {
    std::vector<client::Write> writes;
    for (size_t i = 0; i < batch && i < left.size(); ++i) {
      client::Write write = client::Write::Delete(*left[left.size() - 1 - i]);
      write.grace_period_seconds = request.grace_period_seconds;
      write.propagation_policy = request.propagation_policy;
      TakePreconditions(request.preconditions, &write);
      writes.push_back(std::move(write));
    }
    return writes;
  }
};

void Server::DeleteCollection(DeleteCollectionRequest request, Executor* reply_on,
                              client::Callback<Written> done) {
  if (request.resource == nullptr) {
    return Reply<Written>(reply_on, std::move(done),
                          api::BadRequest("the deletion names no resource"));
  }
  if (request.hooked == nullptr) request.hooked = HookedFor(FindCustom(*request.resource));
  auto found = ListNow(*request.resource, request.list, request.exact, request.hooked.get());
  if (AwaitsWebhooks(found.status())) {
    const HookedPtr hooked = request.hooked;
    return Ask(hooked, reply_on,
               [this, request = std::move(request), reply_on,
                done = std::move(done)](absl::Status asked) mutable {
                 if (!asked.ok()) return std::move(done)(std::move(asked));
                 DeleteCollection(std::move(request), reply_on, std::move(done));
               });
  }
  if (!found.ok()) return Reply<Written>(reply_on, std::move(done), found.status());
  auto sweep = std::make_shared<Sweep>();
  sweep->request = std::move(request);
  sweep->left.assign(found->items.rbegin(), found->items.rend());
  sweep->reply_on = reply_on;
  sweep->done = std::move(done);
  sweep->written.revision = found->revision;
  Fresh(reply_on, [this, sweep = std::move(sweep)](const absl::Status& fresh) {
    if (fresh.ok()) return SweepOn(sweep);
    Reply<Written>(sweep->reply_on, std::move(sweep->done), fresh);
  });
}

void Server::SweepOn(std::shared_ptr<Sweep> sweep) {
  std::vector<client::Write> writes = sweep->Next();
  if (writes.empty()) {
    return Reply<Written>(sweep->reply_on, std::move(sweep->done), std::move(sweep->written));
  }
  const size_t count = writes.size();
  WriteOptions options;
  options.dry_run = sweep->request.dry_run;
  options.user = sweep->request.user;
  options.until = sweep->request.until;
  if (sweep->request.hooked != nullptr) options.conversions = sweep->request.hooked->conversions;
  Write(std::move(writes), std::move(options), sweep->reply_on,
        [this, sweep, count](absl::StatusOr<Written> written) mutable {
          const bool asked = sweep->request.preconditions.ByteSizeLong() > 0;
          const bool gone =
              absl::IsNotFound(written.status()) || (absl::IsAborted(written.status()) && !asked);
          if (gone && count > 1) {
            sweep->batch = 1;  // One of them is in the way: from here each goes for itself.
            return SweepOn(std::move(sweep));
          }
          if (count > 1 && client::IsTooLarge(written.status())) {
            sweep->batch = count / 2;
            return SweepOn(std::move(sweep));
          }
          if (!written.ok() && !gone) return std::move(sweep->done)(written.status());
          // The client is told what was there, and not what became of it.
          for (size_t i = 0; i < count; ++i) {
            if (written.ok()) {
              sweep->written.items.push_back(
                  {std::move(sweep->left.back()), written->items[i].removed});
            }
            sweep->left.pop_back();
          }
          if (written.ok()) sweep->written.revision = written->revision;
          SweepOn(std::move(sweep));
        });
}

}  // namespace skiff::apiserver
