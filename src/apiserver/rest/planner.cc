#include "apiserver/rest/planner.h"

#include <set>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/custom_kind.h"
#include "api/defaulting.h"
#include "api/errors.h"
#include "api/json_value.h"
#include "api/scale.h"
#include "api/system_objects.h"
#include "api/time.h"
#include "api/validation/validation.h"
#include "api/versions.h"
#include "apiserver/admission/admission.h"
#include "apiserver/admission/webhook_calls.h"
#include "apiserver/custom/definition_check.h"
#include "apiserver/rest/ownership.h"
#include "base/status.h"
#include "client/queue_reapply.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "k8s.io/api/certificates/v1/generated.pb.h"
#include "k8s.io/api/policy/v1/generated.pb.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

// Names that come from generateName keep room for the suffix (apiserver's names.NameGenerator).
constexpr size_t kMaxGeneratedBase = 58;
constexpr int kSuffixLength = 5;
constexpr int kMostDraws = 8;  // Of five thousand such names two are alike as often as not.

// A quota's status that somebody else than its controller has written: it stands until that one
// comes to it.
bool IsOwnAccount(const google::protobuf::Message& object) {
  return object.GetDescriptor() == corev1::ResourceQuota::descriptor() &&
         !api::HasCurrentBounds(static_cast<const corev1::ResourceQuota&>(object));
}

absl::Status Verdict(const api::ResourceInfo& resource, const std::string& name,
                     const std::vector<api::FieldError>& errors) {
  return errors.empty() ? absl::OkStatus() : api::Invalid(resource, name, errors);
}

// Whether a client that updates one has to say which state it saw (AllowUnconditionalUpdate of the
// strategies in Kubernetes' registries).
bool NeedsRevision(const api::ResourceInfo& resource) {
  static const std::set<absl::string_view> kKinds = {"APIService",
                                                     "CSIDriver",
                                                     "CSINode",
                                                     "CSIStorageCapacity",
                                                     "CustomResourceDefinition",
                                                     "Lease",
                                                     "MutatingAdmissionPolicy",
                                                     "MutatingAdmissionPolicyBinding",
                                                     "MutatingWebhookConfiguration",
                                                     "PodDisruptionBudget",
                                                     "RuntimeClass",
                                                     "StorageVersionMigration",
                                                     "ValidatingAdmissionPolicy",
                                                     "ValidatingAdmissionPolicyBinding",
                                                     "ValidatingWebhookConfiguration",
                                                     "VolumeAttachment"};
  return api::IsCustom(resource) || kKinds.count(resource.kind) != 0;
}

// Whether an update makes one where there is none of that name (AllowCreateOnUpdate of the same).
bool IsMadeByUpdate(const api::ResourceInfo& resource) {
  static const std::set<absl::string_view> kKinds = {
      "ClusterRole", "ClusterRoleBinding", "Endpoints",    "Event",  "Lease", "LimitRange",
      "Role",        "RoleBinding",        "RuntimeClass", "Service"};
  return !api::IsCustom(resource) && kKinds.count(resource.kind) != 0;
}

// What the server alone sets; clients send it back to make an object anew.
void ClearSystemFields(metav1::ObjectMeta* meta) {
  meta->clear_uid();
  meta->clear_creation_timestamp();
  meta->clear_deletion_timestamp();
  meta->clear_deletion_grace_period_seconds();
}

// Admission may change an object, but not which one it is.
absl::Status CheckIdentity(const api::ResourceInfo& resource, const metav1::ObjectMeta& now,
                           const metav1::ObjectMeta& old) {
  using Kind = api::FieldError::Kind;
  std::vector<api::FieldError> errors;
  if (now.name() != old.name()) {
    errors.push_back(
        {Kind::kInvalid, "metadata.name", api::JsonString(now.name()), "field is immutable"});
  }
  if (resource.namespaced && now.namespace_() != old.namespace_()) {
    errors.push_back({Kind::kInvalid, "metadata.namespace", api::JsonString(now.namespace_()),
                      "field is immutable"});
  }
  return Verdict(resource, old.name(), errors);
}

bool IsNamespace(const google::protobuf::Message& object) {
  return object.GetDescriptor() == corev1::Namespace::descriptor();
}

// The last finalizer is gone from an object that is being deleted, and nothing else holds it.
bool IsReleased(const google::protobuf::Message& now, const metav1::ObjectMeta& before) {
  const metav1::ObjectMeta& meta = *api::MetaOf(now);
  const bool held =
      meta.deletion_grace_period_seconds() > 0 ||
      (IsNamespace(now) && !static_cast<const corev1::Namespace&>(now).spec().finalizers().empty());
  return meta.has_deletion_timestamp() && meta.finalizers().empty() &&
         !before.finalizers().empty() && !held;
}

// What a write on that path of the resource holds; null if the resource has no such path, or not
// for writing.
const google::protobuf::Descriptor* BodyOf(const client::Write& write) {
  if (write.subresource.empty()) return write.resource->prototype->GetDescriptor();
  for (const auto& sub : write.resource->subresources) {
    if (sub.name != write.subresource || sub.name == "log") continue;
    if (sub.name == "scale") return autoscalingv1::Scale::descriptor();
    if (sub.name == "binding") return corev1::Binding::descriptor();
    if (sub.name == "eviction") return policyv1::Eviction::descriptor();
    if (sub.name == "token") return authenticationv1::TokenRequest::descriptor();
    return write.resource->prototype->GetDescriptor();
  }
  return nullptr;
}

// Paths on which something is created; on all others what is there is changed.
bool IsForCreates(const std::string& subresource) {
  return subresource == "binding" || subresource == "eviction" || subresource == "token";
}

// Writes come from the program that embeds us as well: nothing about them is taken for granted.
absl::Status CheckShape(const client::Write& write) {
  if (write.resource == nullptr) return api::BadRequest("the write names no resource");
  if (!write.resource->has_objects()) {
    return api::BadRequest(
        absl::StrCat(write.resource->qualified(), " are not stored, and cannot be written"));
  }
  const auto* body = BodyOf(write);
  const bool create = write.verb == client::Write::Verb::kCreate;
  const bool path_fits =
      write.verb == client::Write::Verb::kDelete
          ? write.subresource.empty()
          : write.subresource.empty() || create == IsForCreates(write.subresource);
  if (body == nullptr || !path_fits) {
    return api::BadRequest(absl::StrCat(write.resource->qualified(), " \"", write.name,
                                        "\" cannot be written on the path \"", write.subresource,
                                        "\" in this way"));
  }
  if (write.verb == client::Write::Verb::kDelete) return absl::OkStatus();
  if (write.object == nullptr) {
    return api::BadRequest(absl::StrCat("the write of ", write.resource->qualified(), " \"",
                                        write.name, "\" holds no object"));
  }
  if (write.object->GetDescriptor() != body) {
    return api::BadRequest(absl::StrCat("a write of ", write.resource->qualified(), " \"",
                                        write.name, "\" must hold a ", std::string(body->name()),
                                        ", not a ", write.object->GetDescriptor()->name()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Modified(const api::ResourceInfo& resource, const std::string& name) {
  return api::Conflict(resource, name,
                       "the object has been modified; please apply your changes to the latest "
                       "version and try again");
}

absl::Status NameIsTaken(const api::Object& object) {
  const absl::Status status = api::AlreadyExists(object.resource(), object.meta().name());
  if (!object.meta().has_deletion_timestamp()) return status;
  metav1::Status whole = api::ToMetaStatus(status);
  whole.set_message(absl::StrCat("object is being deleted: ", whole.message()));
  return api::FromMetaStatus(whole);
}

Planner::Planner(Env env, std::shared_ptr<const store::Snapshot> snapshot, bool previews)
    : env_(std::move(env)),
      user_(env_.user),
      snapshot_(std::move(snapshot)),
      previews_(previews),
      find_([this](const api::ResourceInfo& resource, absl::string_view name_space,
                   absl::string_view name) {
        return Served(resource, Find(store::Key(resource, name_space, name)), env_.conversions);
      }),
      list_([this](const api::ResourceInfo& resource, absl::string_view name_space,
                   absl::FunctionRef<void(const api::ObjectPtr&)> visit) {
        const std::string prefix = store::Prefix(resource, name_space);
        if (!api::IsCustom(resource) && resource.stored_as == nullptr) return Scan(prefix, visit);
        Scan(prefix, [&](const api::ObjectPtr& object) {
          const api::ObjectPtr served = Served(resource, object, env_.conversions);
          if (served != nullptr) visit(served);  // Else the plan is void.
        });
      }),
      find_kind_([this](absl::string_view api_version, absl::string_view kind) {
        return FindKind(api_version, kind);
      }) {
  env_.snapshot = snapshot_.get();
}

AdmissionRequest Planner::RequestOf(AdmissionRequest::Operation operation,
                                    const api::ResourceInfo& resource,
                                    const metav1::ObjectMeta& meta,
                                    const google::protobuf::Message* old,
                                    const std::string& subresource) const {
  AdmissionRequest out{operation,
                       &resource,
                       meta.namespace_(),
                       meta.name(),
                       subresource,
                       old,
                       find_,
                       list_,
                       find_kind_,
                       *env_.user,
                       *env_.authorizer,
                       env_.warnings,
                       env_.dry_run,
                       env_.custom.get(),
                       /*name_generated=*/false,
                       env_.webhooks};
  out.written_as = env_.written_as;
  if (env_.custom != nullptr && env_.custom->definition->converter) {
    out.conversions = env_.conversions;
  }
  if (!env_.tokens->authority_pem().empty()) out.api_volume_suffix = &env_.name_suffix;
  return out;
}

AdmissionRequest Planner::PartRequest(const client::Write& write, const api::Object& old) const {
  const bool create = write.verb == client::Write::Verb::kCreate;
  AdmissionRequest request = RequestOf(
      create ? AdmissionRequest::Operation::kCreate : AdmissionRequest::Operation::kUpdate,
      *write.resource, old.meta(), create ? nullptr : &old.message(), write.subresource);
  request.write = &write;
  return request;
}

absl::Status Planner::MutatePart(const client::Write& write, const api::Object& old,
                                 google::protobuf::Message* object) const {
  return apiserver::MutatePart(*env_.plugins, PartRequest(write, old), object);
}

absl::Status Planner::CheckPart(const client::Write& write, const api::Object& old,
                                const google::protobuf::Message& object) const {
  return apiserver::CheckPart(*env_.plugins, PartRequest(write, old), object);
}

api::ObjectPtr Planner::Served(const api::ResourceInfo& resource, const api::ObjectPtr& object,
                               Conversions* conversions) const {
  if (!api::IsCustom(resource)) return api::AsVersion(resource, object);
  return AsServed(*env_.catalogue, *snapshot_, resource, object, conversions);
}

const api::ResourceInfo* Planner::FindKind(absl::string_view api_version,
                                           absl::string_view kind) const {
  if (const api::ResourceInfo* known = api::FindKind(api_version, kind)) return known;
  for (const CustomDefinitionPtr& definition : env_.catalogue->All(*snapshot_)) {
    for (const CustomVersion& version : definition->versions) {
      if (version.served && version.resource->kind == kind &&
          version.resource->api_version() == api_version) {
        return version.resource;
      }
    }
  }
  return nullptr;
}

absl::Status Planner::Connect(const api::Object& object, const std::string& subresource,
                              google::protobuf::Message* options) const {
  const AdmissionRequest request =
      RequestOf(AdmissionRequest::Operation::kConnect, object.resource(), object.meta(), nullptr,
                subresource);
  SKIFF_RETURN_IF_ERROR(apiserver::MutatePart(*env_.plugins, request, options));
  return apiserver::CheckPart(*env_.plugins, request, *options);
}

store::Txn Planner::TakeTxn() { return std::move(txn_); }

const api::ObjectPtr& Planner::Preview(const Staged& staged) const {
  if (staged.op >= 0 && staged.object == nullptr) {
    const google::protobuf::Message& put = *txn_.ops[staged.op].object;
    api::MessagePtr copy(put.New());
    copy->MergeFrom(put);
    staged.object = api::Object::Make(std::move(copy));
  }
  return staged.object;
}

api::ObjectPtr Planner::Find(const std::string& key) const {
  if (const auto it = staged_.find(key); it != staged_.end()) return Preview(it->second);
  return snapshot_->Get(key);
}

// What is there together with what this transaction makes, by key.
void Planner::Scan(const std::string& prefix,
                   absl::FunctionRef<void(const api::ObjectPtr&)> visit) const {
  auto staged = staged_.lower_bound(prefix);
  const auto next_staged = [&] {
    if (const api::ObjectPtr& object = Preview(staged->second)) visit(object);
    ++staged;
  };
  snapshot_->Scan(prefix, "", [&](absl::string_view key, const api::ObjectPtr& object) {
    while (staged != staged_.end() && staged->first < key) next_staged();
    if (staged != staged_.end() && staged->first == key) {
      next_staged();
    } else {
      visit(object);
    }
    return true;
  });
  while (staged != staged_.end() && absl::StartsWith(staged->first, prefix)) next_staged();
}

absl::Status Planner::Add(client::Write write) {
  if (env_.conversions != nullptr) env_.conversions->StartWrite();
  SKIFF_RETURN_IF_ERROR(CheckShape(write));
  SKIFF_RETURN_IF_ERROR(FindCustom(write));
  const api::ResourceInfo* resource = write.resource;
  TakeAsStored(&write);
  const size_t known = outcomes_.size();
  SKIFF_RETURN_IF_ERROR(Plan(std::move(write)));
  for (size_t i = known; i < outcomes_.size(); ++i) outcomes_[i].resource = resource;
  return absl::OkStatus();
}

void Planner::TakeAsStored(client::Write* write) {
  env_.written_as = nullptr;
  if (write->resource->stored_as == nullptr) return;
  env_.written_as = write->resource;
  write->resource = write->resource->stored_as;
  if (write->object == nullptr) return;
  api::SetDefaults(write->object.get());
  write->object = api::ConvertTo(*write->resource, *write->object);
}

absl::Status Planner::Plan(client::Write&& write) {
  if (!write.resource->namespaced) {
    write.name_space.clear();
    if (write.object != nullptr) api::MutableMetaOf(write.object.get())->clear_namespace_();
  }
  env_.user = user_ != nullptr ? user_ : &LocalUser(write.manager);
  switch (write.verb) {
    case client::Write::Verb::kCreate:
      if (write.subresource == "binding") return Bind(std::move(write));
      if (write.subresource == "eviction") return Evict(std::move(write));
      if (write.subresource == "token") return RequestToken(std::move(write));
      return Create(std::move(write));
    case client::Write::Verb::kUpdate:
      return Update(std::move(write));
    case client::Write::Verb::kDelete:
      return Delete(std::move(write));
  }
  return absl::InternalError("a write of no known verb");
}

// The transaction is void if the object is no longer what it was planned on. What this transaction
// put there itself needs no guard.
void Planner::Guard(const std::string& key, const api::ObjectPtr& old) {
  if (staged_.contains(key)) return;
  txn_.preconditions.push_back(old == nullptr
                                   ? store::Precondition::Absent(key)
                                   : store::Precondition::AtRevision(key, old->revision()));
}

// A transaction changes an object once, however many of its writes do (a finalizer taken off and
// the object deleted): all its changes have one revision, and whoever watches must see the last.
int Planner::AddOp(const std::string& key, const api::ObjectPtr& old, store::Op op) {
  if (const auto known = updates_.find(key); known != updates_.end()) {
    txn_.ops[known->second] = std::move(op);
    const int index = known->second;
    // What is made anew under that name is another object.
    if (txn_.ops[index].object == nullptr) updates_.erase(known);
    return index;
  }
  const int index = static_cast<int>(txn_.ops.size());
  if (previews_ && old != nullptr && op.object != nullptr && !staged_.contains(key)) {
    updates_[key] = index;
  }
  txn_.ops.push_back(std::move(op));
  return index;
}

void Planner::Put(const std::string& key, const api::ObjectPtr& old, api::MessagePtr object) {
  Guard(key, old);
  if (api::IsCustom(*object)) object = AsStored(key, std::move(object));
  if (old != nullptr && object->GetDescriptor() == corev1::ResourceQuota::descriptor()) {
    quota_home_ = old->meta().namespace_();
  }
  // What comes with a new namespace has to see it.
  const bool is_staged = previews_ || (old == nullptr && IsNamespace(*object));
  const int op = AddOp(key, old, store::Op::Put(key, std::move(object)));
  if (is_staged) staged_[key] = {op};
  outcomes_.push_back({op, nullptr, env_.dry_run ? Find(key) : nullptr, false});
  outcomes_.back().created = old == nullptr;
}

void Planner::Remove(const std::string& key, const api::ObjectPtr& old, api::MessagePtr last) {
  Guard(key, old);
  api::ObjectPtr answer;
  if (last != nullptr) {
    answer =
        api::Object::Make(api::IsCustom(*last) ? AsStored(key, std::move(last)) : std::move(last));
  }
  const int op = AddOp(key, old, store::Op::Delete(key));
  staged_[key] = {};
  const api::ObjectPtr preview = answer != nullptr ? answer : old;
  outcomes_.push_back({op, nullptr, preview, true, std::move(answer)});
  if (&old->resource() == &api::ResourceOf<apiextensionsv1::CustomResourceDefinition>()) {
    RemoveObjectsOf(*old);
  }
}

void Planner::KeepAsIs(const api::ObjectPtr& old) { outcomes_.push_back({-1, old, old, false}); }

absl::Status Planner::CheckNamespace(const api::ResourceInfo& resource,
                                     const std::string& name_space, const std::string& name) {
  if (!resource.namespaced) return absl::OkStatus();
  const api::ResourceInfo& namespaces = api::ResourceOf<corev1::Namespace>();
  const std::string key = store::Key(namespaces, "", name_space);
  const api::ObjectPtr found = Find(key);
  if (found == nullptr) return api::NotFound(namespaces, name_space);
  if (found->meta().has_deletion_timestamp()) {
    metav1::Status status = api::ToMetaStatus(
        api::Forbidden(resource, name,
                       absl::StrCat("unable to create new content in namespace ", name_space,
                                    " because it is being terminated")));
    metav1::StatusCause* cause = status.mutable_details()->add_causes();
    cause->set_reason("NamespaceTerminating");
    cause->set_message(absl::StrCat("namespace ", name_space, " is being terminated"));
    cause->set_field("metadata.namespace");
    return api::FromMetaStatus(status);
  }
  if (!staged_.contains(key)) txn_.preconditions.push_back(store::Precondition::Exists(key));
  return absl::OkStatus();
}

absl::Status Planner::Create(client::Write&& write) {
  const api::ResourceInfo& resource = *write.resource;
  metav1::ObjectMeta* meta = api::MutableMetaOf(write.object.get());
  if (resource.namespaced && meta->namespace_().empty()) {
    meta->set_namespace_(write.name_space.empty() ? "default" : write.name_space);
  } else if (!write.name_space.empty() && meta->namespace_() != write.name_space) {
    return api::BadRequest(
        "the namespace of the provided object does not match the namespace sent on the request");
  }
  const std::string version = meta->resource_version();
  meta->clear_resource_version();
  ClearSystemFields(meta);
  AdmissionRequest request =
      RequestOf(AdmissionRequest::Operation::kCreate, resource, *meta, nullptr);
  request.write = &write;
  request.name_generated = meta->name().empty() && !meta->generate_name().empty();
  if (request.name_generated) request.name = meta->generate_name();
  SKIFF_RETURN_IF_ERROR(CheckNamespace(resource, request.name_space, request.name));
  // What the client says is its own; what is filled in from here on is not.
  Complete(env_, write.object.get());
  RecordOwner(env_, write.manager, "", *resource.prototype, write.object.get());
  SKIFF_RETURN_IF_ERROR(Mutate(*env_.plugins, request, write.object.get()));
  if (meta->namespace_() != request.name_space) {
    return api::BadRequest(
        "the namespace of the provided object does not match the namespace sent on the request");
  }
  const bool nameless = meta->name().empty() && !meta->generate_name().empty();
  if (meta->name().empty() && !nameless && &resource == &api::ResourceOf<corev1::LimitRange>()) {
    meta->set_name(env_.new_uid());  // Of no other kind.
  }
  for (int draws = 0; nameless && draws < kMostDraws; ++draws) {
    meta->set_name(absl::StrCat(meta->generate_name().substr(0, kMaxGeneratedBase),
                                env_.name_suffix(kSuffixLength)));
    if (Find(store::Key(resource, request.name_space, meta->name())) == nullptr) break;
  }
  request.name = meta->name();
  PrepareCreate(env_, write.object.get());
  Complete(env_, write.object.get());
  if (env_.dry_run && write.admitted) {  // The caller only asks what mutation makes of the object.
    Put(store::Key(resource, request.name_space, request.name), nullptr, std::move(write.object));
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(FinishCreate(env_, write.object.get()));
  SKIFF_RETURN_IF_ERROR(Verdict(resource, meta->name(), CheckNew(env_, *write.object)));
  Warn(*write.object, nullptr);
  SKIFF_RETURN_IF_ERROR(Check(*env_.plugins, request, write.object.get()));
  // Kubernetes checks the version only when it stores the object, and only if it is a number.
  if (env_.dry_run) {
    if (!version.empty()) meta->set_resource_version(version);
  } else if (uint64_t number = 0; absl::SimpleAtoi(version, &number) && number != 0) {
    return api::BadRequest("resourceVersion should not be set on objects to be created");
  }
  const std::string key = store::Key(resource, request.name_space, request.name);
  if (const api::ObjectPtr taken = Find(key)) return NameIsTaken(*taken);
  const bool is_namespace = IsNamespace(*write.object);
  const std::string name = meta->name();
  SKIFF_RETURN_IF_ERROR(SpendQuotas(resource, nullptr, *write.object));
  GuardClaims(*write.object, nullptr);
  Put(key, nullptr, std::move(write.object));
  return is_namespace ? Furnish(name) : absl::OkStatus();
}

// Every namespace is born with the account that its pods run as, and with what they know the API by
// if they can reach it. To admission these are requests of the control plane's own: who refuses one
// refuses no namespace, and the controllers try again (controllers/namespace_parts.h).
absl::Status Planner::Furnish(const std::string& name_space) {
  if (!env_.furnishes) return absl::OkStatus();
  absl::Status status =
      AddPart(std::make_unique<corev1::ServiceAccount>(api::DefaultAccount(name_space)));
  if (const std::string& authority = env_.tokens->authority_pem(); !authority.empty()) {
    status.Update(  // Webhooks are asked about both at once.
        AddPart(std::make_unique<corev1::ConfigMap>(api::AuthorityMap(name_space, authority))));
  }
  awaits_parts_ = !status.ok();
  return status;
}

absl::Status Planner::AddPart(api::MessagePtr object) {
  constexpr char kManager[] = "kube-controller-manager";
  const Env asked = env_;
  std::vector<std::string> unheard;
  env_.user = &LocalUser(kManager);
  env_.warnings = &unheard;
  env_.owners_settled = false;
  client::Write write = client::Write::Create(std::move(object));
  write.manager = kManager;
  const absl::Status status = Create(std::move(write));
  env_ = asked;
  if (status.ok()) outcomes_.pop_back();  // The client did not ask for it.
  return AwaitsWebhooks(status) ? status : absl::OkStatus();
}

const api::ResourceInfo& Planner::Asked(const client::Write& write) const {
  return env_.written_as != nullptr ? *env_.written_as : *write.resource;
}

absl::StatusOr<api::ObjectPtr> Planner::Present(const client::Write& write,
                                                const std::string& key) {
  const api::ObjectPtr stored = Find(key);
  if (stored == nullptr) return api::NotFound(Asked(write), write.name);
  const api::ObjectPtr old = Served(*write.resource, stored, env_.conversions);
  if (old == nullptr) return AwaitWebhooks();
  return old;
}

absl::StatusOr<api::ObjectPtr> Planner::Current(const client::Write& write,
                                                const std::string& key) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr old, Present(write, key));
  if (!write.uid.empty() && write.uid != old->meta().uid()) {
    return api::Conflict(Asked(write), write.name,
                         absl::StrCat("Precondition failed: UID in precondition: ", write.uid,
                                      ", UID in object meta: ", old->meta().uid()));
  }
  if (write.if_revision != 0 && write.if_revision != old->revision()) {
    return Modified(Asked(write), write.name);
  }
  return old;
}

absl::Status Planner::Update(client::Write&& write) {
  const api::ResourceInfo& resource = *write.resource;
  const bool scale = write.subresource == "scale";
  const metav1::ObjectMeta* meta = api::MetaOf(*write.object);
  if (write.name.empty()) write.name = meta->name();
  if (write.name_space.empty() && resource.namespaced) write.name_space = meta->namespace_();
  if (meta->name() != write.name && !meta->name().empty()) {
    return api::BadRequest(absl::StrCat("the name of the object (", meta->name(),
                                        ") does not match the name on the URL (", write.name, ")"));
  }
  if (resource.namespaced && !meta->namespace_().empty() &&
      meta->namespace_() != write.name_space) {
    return api::BadRequest(
        "the namespace of the provided object does not match the namespace sent on the request");
  }
  if (!meta->resource_version().empty() && write.if_revision == 0 &&
      !absl::SimpleAtoi(meta->resource_version(), &write.if_revision)) {
    return api::BadRequest(absl::StrCat("metadata.resourceVersion: Invalid value: \"",
                                        meta->resource_version(), "\": must be a number"));
  }
  if (write.uid.empty()) write.uid = meta->uid();
  const std::string key = store::Key(resource, write.name_space, write.name);
  if (env_.may_create != nullptr && write.subresource.empty() && IsMadeByUpdate(resource) &&
      Find(key) == nullptr) {
    return CreateInstead(std::move(write));
  }
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr old, Current(write, key));
  if (scale) return UpdateScale(old, key, write);
  if (write.if_revision == 0 && NeedsRevision(resource)) {
    api::ResourceInfo named = resource;  // Kubernetes calls it by that here.
    named.kind = resource.resource;
    return api::Invalid(named, write.name,
                        {{api::FieldError::Kind::kInvalid, "metadata.resourceVersion", "0",
                          "must be specified for an update"}});
  }
  if (write.subresource == "finalize") return Finalize(old, key, write);
  api::MessagePtr object = std::move(write.object);
  if (write.subresource == "status") return UpdateStatus(old, key, std::move(object), write);
  if (write.subresource == "approval") return Approve(old, key, std::move(object), write);
  if (IsPartOfPod(write.subresource)) {
    KeepRestOfPod(write.subresource, old->As<corev1::Pod>(),
                  static_cast<corev1::Pod*>(object.get()));
  }
  return UpdateMain(old, key, std::move(object), write);
}

absl::Status Planner::CreateInstead(client::Write&& write) {
  if (!write.uid.empty()) {
    return api::Conflict(*write.resource, write.name,
                         absl::StrCat("Precondition failed: UID in precondition: ", write.uid,
                                      ", UID in object meta: "));
  }
  SKIFF_RETURN_IF_ERROR((*env_.may_create)());
  api::MutableMetaOf(write.object.get())->clear_resource_version();
  return Create(std::move(write));
}

void Planner::Warn(const google::protobuf::Message& now, const google::protobuf::Message* old) {
  if (env_.warnings == nullptr || !env_.warns) return;
  for (std::string& warning : api::WarningsOf(now, old)) {
    env_.warnings->push_back(std::move(warning));
  }
  using Definition = apiextensionsv1::CustomResourceDefinition;
  if (now.GetDescriptor() != Definition::descriptor()) return;
  for (const std::string& format :
       UnknownFormats(static_cast<const Definition&>(now), static_cast<const Definition*>(old))) {
    env_.warnings->push_back(absl::StrCat("unrecognized format ", api::JsonString(format)));
  }
}

absl::Status Planner::UpdateMain(const api::ObjectPtr& old, const std::string& key,
                                 api::MessagePtr object, const client::Write& write) {
  const api::ResourceInfo& resource = old->resource();
  metav1::ObjectMeta* meta = api::MutableMetaOf(object.get());
  meta->set_name(old->meta().name());
  if (resource.namespaced) meta->set_namespace_(old->meta().namespace_());
  // A client that names no version updates what is there, whatever it is.
  meta->set_resource_version(old->meta().resource_version());
  AdmissionRequest request = RequestOf(AdmissionRequest::Operation::kUpdate, resource, old->meta(),
                                       &old->message(), write.subresource);
  request.write = &write;
  Complete(env_, object.get());
  if (!env_.owners_settled) {
    client::KeepAdmissionInUpdate(old->message(), write.manager, object.get());
  }
  RecordOwner(env_, write.manager, write.subresource, old->message(), object.get());
  SKIFF_RETURN_IF_ERROR(Mutate(*env_.plugins, request, object.get()));
  SKIFF_RETURN_IF_ERROR(CheckIdentity(resource, *meta, old->meta()));
  meta->set_resource_version(old->meta().resource_version());
  Complete(env_, object.get());
  SKIFF_RETURN_IF_ERROR(PrepareUpdate(env_, old->message(), object.get()));
  SKIFF_RETURN_IF_ERROR(Verdict(resource, meta->name(),
                                CheckChanged(env_, *object, old->message(), write.subresource)));
  if (write.subresource.empty()) Warn(*object, &old->message());
  SKIFF_RETURN_IF_ERROR(Check(*env_.plugins, request, object.get()));
  CountIfQuota(object.get());
  const bool same_spec = meta->generation() == old->meta().generation();
  if (same_spec && SameContent(*object, old->message()) && !IsMoved(key, *object)) {
    KeepAsIs(old);
    return absl::OkStatus();
  }
  if (IsReleased(*object, old->meta())) {
    Remove(key, old, std::move(object));
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(SpendQuotas(resource, &old->message(), *object));
  GuardClaims(*object, &old->message());
  Put(key, old, std::move(object));
  return absl::OkStatus();
}

absl::Status Planner::UpdateStatus(const api::ObjectPtr& old, const std::string& key,
                                   api::MessagePtr object, const client::Write& write) {
  SKIFF_RETURN_IF_ERROR(MutatePart(write, *old, object.get()));
  PrepareStatusUpdate(env_, old->message(), object.get());
  if (!IsOwnAccount(*object)) CountIfQuota(object.get());
  Complete(env_, object.get());
  RecordOwner(env_, write.manager, write.subresource, old->message(), object.get());
  SKIFF_RETURN_IF_ERROR(
      Verdict(old->resource(), old->meta().name(), CheckStatus(env_, *object, old->message())));
  SKIFF_RETURN_IF_ERROR(CheckPart(write, *old, *object));
  if (SameContent(*object, old->message()) && !IsMoved(key, *object)) {
    KeepAsIs(old);
  } else if (IsReleased(*object, old->meta())) {
    Remove(key, old, std::move(object));
  } else {
    Put(key, old, std::move(object));
  }
  return absl::OkStatus();
}

absl::Status Planner::Approve(const api::ObjectPtr& old, const std::string& key,
                              api::MessagePtr object, const client::Write& write) {
  using Request = certificatesv1::CertificateSigningRequest;
  SKIFF_RETURN_IF_ERROR(MutatePart(write, *old, object.get()));
  PrepareApproval(env_, old->As<Request>(), static_cast<Request*>(object.get()));
  RecordOwner(env_, write.manager, write.subresource, old->message(), object.get());
  SKIFF_RETURN_IF_ERROR(
      Verdict(old->resource(), old->meta().name(),
              api::ValidateApproval(static_cast<const Request&>(*object), old->As<Request>())));
  SKIFF_RETURN_IF_ERROR(CheckPart(write, *old, *object));
  if (SameContent(*object, old->message())) {
    KeepAsIs(old);
    return absl::OkStatus();
  }
  Put(key, old, std::move(object));
  return absl::OkStatus();
}

absl::Status Planner::UpdateScale(const api::ObjectPtr& old, const std::string& key,
                                  const client::Write& write) {
  const auto& scale = static_cast<const autoscalingv1::Scale&>(*write.object);
  if (env_.custom != nullptr && scale.spec().replicas() == kNoReplicas) {
    return api::BadRequest(absl::StrCat("the spec replicas field \"", env_.custom->ReplicasPath(),
                                        "\" cannot be empty"));
  }
  if (scale.spec().replicas() < 0) {
    api::ResourceInfo kind;
    kind.group = "autoscaling";
    kind.kind = "Scale";
    return api::Invalid(
        kind, old->meta().name(),
        {{api::FieldError::Kind::kInvalid, "spec.replicas", absl::StrCat(scale.spec().replicas()),
          "must be greater than or equal to 0"}});
  }
  api::MessagePtr object = old->Copy();
  if (env_.custom != nullptr) {
    env_.custom->SetReplicas(scale.spec().replicas(), object.get());
  } else {
    api::SetReplicas(object.get(), scale.spec().replicas());
  }
  if (scale.spec().replicas() > 0 || env_.owners_settled) {
    return UpdateMain(old, key, std::move(object), write);
  }
  DisownReplicas(env_.custom.get(), object.get());
  env_.owners_settled = true;
  const absl::Status status = UpdateMain(old, key, std::move(object), write);
  env_.owners_settled = false;
  return status;
}

absl::Status Planner::Finalize(const api::ObjectPtr& old, const std::string& key,
                               const client::Write& write) {
  auto changed = old->CopyAs<corev1::Namespace>();
  const auto& given = static_cast<const corev1::Namespace&>(*write.object);
  *changed->mutable_spec()->mutable_finalizers() = given.spec().finalizers();
  corev1::Namespace admitted = *changed;
  SKIFF_RETURN_IF_ERROR(MutatePart(write, *old, &admitted));
  // Which namespace it is, and whether it is to go, nobody changes on this path.
  changed->mutable_spec()->mutable_finalizers()->Swap(
      admitted.mutable_spec()->mutable_finalizers());
  changed->mutable_metadata()->mutable_labels()->swap(
      *admitted.mutable_metadata()->mutable_labels());
  changed->mutable_metadata()->mutable_annotations()->swap(
      *admitted.mutable_metadata()->mutable_annotations());
  SKIFF_RETURN_IF_ERROR(Verdict(old->resource(), old->meta().name(),
                                CheckChanged(env_, *changed, old->message(), write.subresource)));
  RecordOwner(env_, write.manager, write.subresource, old->message(), changed.get());
  SKIFF_RETURN_IF_ERROR(CheckPart(write, *old, *changed));
  if (old->meta().has_deletion_timestamp() && changed->spec().finalizers().empty() &&
      old->meta().finalizers().empty()) {
    Remove(key, old);
  } else if (SameContent(*changed, old->message())) {
    KeepAsIs(old);
  } else {
    Put(key, old, std::move(changed));
  }
  return absl::OkStatus();
}

}  // namespace skiff::apiserver
