#include "sdk/objects/objects.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/errors.h"
#include "api/manifest.h"
#include "api/patch.h"
#include "api/selector.h"
#include "apiserver/custom/definition.h"
#include "base/mutex.h"
#include "base/status.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"
#include "loops/await.h"
#include "sdk/objects/custom_names.h"
#include "sdk/objects/kind_name.h"
#include "sdk/objects/subscription.h"
#include "sdk/objects/three_way.h"
#include "sdk/objects/wait_condition.h"

namespace skiff::sdk {
namespace {

using api::JsonValue;

constexpr int kConflictRetries = 5;

std::string NamespaceFor(const api::ResourceInfo& resource, const std::string& name_space) {
  return resource.namespaced ? name_space : "";
}

absl::StatusOr<std::string> OnlyDocument(const std::string& manifest) {
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> documents, api::ManifestObjects(manifest));
  if (documents.size() == 1) return std::move(documents[0]);
  return absl::InvalidArgumentError(
      absl::StrCat("the manifest holds ", documents.size(), " objects; want exactly one"));
}

// The failure of one document, saying which object it is about if it does not yet.
absl::Status Name(absl::Status status, const std::string& json) {
  const auto value = JsonValue::Parse(json);
  if (!value.ok()) return status;
  const JsonValue* kind = value->Find("kind");
  const JsonValue* meta = value->Find("metadata");
  if (kind == nullptr || meta == nullptr || kind->text().empty()) return status;
  for (const char* field : {"name", "generateName"}) {
    const JsonValue* name = meta->Find(field);
    if (name == nullptr || name->text().empty()) continue;
    const std::string quoted = absl::StrCat("\"", name->text(), "\"");
    if (absl::StrContains(status.message(), quoted)) return status;
    return Annotate(std::move(status), absl::StrCat(kind->text(), " ", quoted));
  }
  return status;
}

}  // namespace

absl::Status CheckSelectors(const ListQuery& query, const api::ResourceInfo& resource) {
  const auto labels = api::LabelSelector::Parse(query.label_selector);
  if (!labels.ok()) {
    return Annotate(labels.status(), absl::StrCat("label selector \"", query.label_selector, "\""));
  }
  const auto fields = api::FieldSelector::Parse(resource, query.field_selector);
  if (!fields.ok()) {
    return Annotate(fields.status(), absl::StrCat("field selector \"", query.field_selector, "\""));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<api::ObjectPtr>> Objects::Definitions() {
  SKIFF_ASSIGN_OR_RETURN(
      client::ListResult found,
      Await<client::ListResult>(loop_, [&](client::Callback<client::ListResult> done) {
        definitions_->List(api::ResourceOf<apiextensionsv1::CustomResourceDefinition>(), {}, loop_,
                           std::move(done));
      }));
  return std::move(found.items);
}

absl::StatusOr<const api::ResourceInfo*> Objects::Resolve(const std::string& written) {
  auto known = ResolveKind(written);
  if (known.ok()) return known;
  SKIFF_ASSIGN_OR_RETURN(const std::vector<api::ObjectPtr> definitions, Definitions());
  const api::ResourceInfo* custom = FindCustomResource(definitions, written);
  if (custom != nullptr) return custom;
  return known;
}

namespace {

// The fields of a custom object that its schema does not have.
void NoteUnknown(const std::vector<api::ObjectPtr>& definitions, const api::ResourceInfo& resource,
                 const google::protobuf::Message& object, std::vector<std::string>* notes) {
  for (const api::ObjectPtr& definition : definitions) {
    if (definition->meta().name() != resource.qualified()) continue;
    const auto compiled = apiserver::CompileDefinition(definition, nullptr);
    const apiserver::CustomVersion* version = compiled->Find(resource.version);
    const api::MessagePtr pruned(object.New());
    pruned->CopyFrom(object);
    if (version != nullptr) version->Complete(pruned.get(), notes);
  }
}

}  // namespace

// Strictly: an unknown field is an error, as with kubectl.
absl::StatusOr<api::MessagePtr> Objects::Read(const std::string& json) {
  api::DecodeNotes notes;
  absl::StatusOr<api::MessagePtr> message = api::DecodeAnyJson(json, &notes);
  if (absl::IsNotFound(message.status())) {
    SKIFF_ASSIGN_OR_RETURN(const api::TypeMeta type, api::ReadTypeMeta(json));
    SKIFF_ASSIGN_OR_RETURN(const std::vector<api::ObjectPtr> definitions, Definitions());
    const api::ResourceInfo* custom = FindCustomKind(definitions, type.api_version, type.kind);
    if (custom == nullptr) return message;
    message = api::MessagePtr(custom->prototype->New());
    SKIFF_RETURN_IF_ERROR(api::DecodeJson(json, message->get(), &notes));
    NoteUnknown(definitions, *custom, **message, &notes.unknown_or_duplicate);
  }
  SKIFF_RETURN_IF_ERROR(message.status());
  if (notes.unknown_or_duplicate.empty()) return message;
  return api::BadRequest(
      absl::StrCat("strict decoding error: ", absl::StrJoin(notes.unknown_or_duplicate, ", ")));
}

absl::StatusOr<api::MessagePtr> Objects::ReadInto(const std::string& json,
                                                  const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(api::MessagePtr message, Read(json));
  metav1::ObjectMeta* meta = api::MutableMetaOf(message.get());
  if (api::ResourceOfDescriptor(message->GetDescriptor()).namespaced &&
      meta->namespace_().empty()) {
    meta->set_namespace_(name_space);
  }
  return message;
}

absl::StatusOr<client::WriteResult> Objects::Commit(client::Write write) {
  return Await<client::WriteResult>(loop_, [&](client::Callback<client::WriteResult> done) {
    std::vector<client::Write> writes;
    writes.push_back(std::move(write));
    client_->Commit(client::By("skiff", std::move(writes)), loop_, std::move(done));
  });
}

absl::StatusOr<api::ObjectPtr> Objects::Find(const api::ResourceInfo& resource,
                                             const std::string& name_space,
                                             const std::string& name) {
  return Await<api::ObjectPtr>(loop_, [&](client::Callback<api::ObjectPtr> done) {
    client_->Get(resource, NamespaceFor(resource, name_space), name, loop_, std::move(done));
  });
}

absl::StatusOr<Applied::Outcome> Objects::Bring(const api::ObjectPtr& live,
                                                const JsonValue& wanted) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue current, JsonValue::Parse(*live->Json()));
  // Nothing is known of the lists in custom resources: they are replaced whole.
  const google::protobuf::Descriptor* type =
      api::IsCustom(live->message()) ? nullptr : live->message().GetDescriptor();
  const std::string patch =
      ThreeWayPatch(LastAppliedOf(current), WithLastApplied(wanted), current, type).ToString();
  SKIFF_ASSIGN_OR_RETURN(const std::string patched,
                         type == nullptr ? api::MergePatch(*live->Json(), patch)
                                         : api::StrategicMergePatch(*live->Json(), patch, type));
  api::MessagePtr message(live->message().New());
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(patched, message.get()));
  // It has the revision that is there, or else the one that the manifest asks for.
  SKIFF_ASSIGN_OR_RETURN(const client::WriteResult result,
                         Commit(client::Write::Update(std::move(message))));
  return result.objects.at(0)->revision() == live->revision() ? Applied::Outcome::kUnchanged
                                                              : Applied::Outcome::kConfigured;
}

absl::StatusOr<Applied> Objects::ApplyOne(const std::string& json, const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(const api::MessagePtr message, Read(json));
  const api::ResourceInfo& resource = api::ResourceOfDescriptor(message->GetDescriptor());
  const metav1::ObjectMeta* meta = api::MetaOf(*message);
  if (meta->name().empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(std::string(resource.kind), ": metadata.name is required to apply it"));
  }
  Applied applied;
  applied.object = {
      std::string(resource.kind),
      NamespaceFor(resource, meta->namespace_().empty() ? name_space : meta->namespace_()),
      meta->name()};
  // What is remembered of the manifest says where it went: the next one may not, or in other words.
  SKIFF_ASSIGN_OR_RETURN(JsonValue wanted, JsonValue::Parse(json));
  if (resource.namespaced) {
    wanted.Member("metadata").Member("namespace") = JsonValue::String(applied.object.name_space);
  }
  for (int attempt = 0;; ++attempt) {
    absl::Status status;
    const auto live = Find(resource, applied.object.name_space, meta->name());
    if (live.ok()) {
      const auto outcome = Bring(*live, wanted);
      status = outcome.status();
      if (outcome.ok()) applied.outcome = *outcome;
    } else if (absl::IsNotFound(live.status())) {
      api::MessagePtr fresh(resource.prototype->New());
      SKIFF_RETURN_IF_ERROR(api::DecodeJson(WithLastApplied(wanted).ToString(), fresh.get()));
      status = Commit(client::Write::Create(std::move(fresh))).status();
      applied.outcome = Applied::Outcome::kCreated;
    } else {
      status = live.status();
    }
    if (status.ok()) return applied;
    const bool raced = absl::IsAborted(status) || absl::IsAlreadyExists(status);
    if (!raced || attempt == kConflictRetries) return status;
  }
}

absl::StatusOr<std::vector<Applied>> Objects::Apply(const std::string& manifest,
                                                    const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> documents, api::ManifestObjects(manifest));
  std::vector<Applied> out;
  for (const std::string& document : documents) {
    absl::StatusOr<Applied> applied = ApplyOne(document, name_space);
    if (!applied.ok()) return Name(applied.status(), document);
    out.push_back(*std::move(applied));
  }
  return out;
}

absl::StatusOr<std::string> Objects::CreateOne(const std::string& json,
                                               const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(api::MessagePtr message, ReadInto(json, name_space));
  SKIFF_ASSIGN_OR_RETURN(const client::WriteResult result,
                         Commit(client::Write::Create(std::move(message))));
  return *result.objects.at(0)->Json();
}

absl::StatusOr<std::string> Objects::UpdateOne(const std::string& json,
                                               const std::string& name_space,
                                               const std::string& subresource) {
  SKIFF_ASSIGN_OR_RETURN(api::MessagePtr message, ReadInto(json, name_space));
  SKIFF_ASSIGN_OR_RETURN(const client::WriteResult result,
                         Commit(client::Write::Update(std::move(message), subresource)));
  return *result.objects.at(0)->Json();
}

absl::StatusOr<std::string> Objects::Create(const std::string& manifest,
                                            const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(const std::string document, OnlyDocument(manifest));
  auto created = CreateOne(document, name_space);
  if (!created.ok()) return Name(created.status(), document);
  return created;
}

absl::StatusOr<std::string> Objects::Update(const std::string& manifest,
                                            const std::string& name_space,
                                            const std::string& subresource) {
  SKIFF_ASSIGN_OR_RETURN(const std::string document, OnlyDocument(manifest));
  auto updated = UpdateOne(document, name_space, subresource);
  if (!updated.ok()) return Name(updated.status(), document);
  return updated;
}

absl::StatusOr<api::ObjectPtr> Objects::Get(const ObjectRef& object) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(object.kind));
  return Find(*resource, object.name_space, object.name);
}

absl::StatusOr<std::string> Objects::GetJson(const ObjectRef& object) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr found, Get(object));
  return *found->Json();
}

absl::StatusOr<client::ListResult> Objects::List(const ListQuery& query) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(query.kind));
  return List(*resource, query);
}

absl::StatusOr<client::ListResult> Objects::List(const api::ResourceInfo& resource,
                                                 const ListQuery& query) {
  return Await<client::ListResult>(loop_, [&](client::Callback<client::ListResult> done) {
    client_->List(resource, ListOptionsOf(resource, query), loop_, std::move(done));
  });
}

client::ListOptions Objects::ListOptionsOf(const api::ResourceInfo& resource,
                                           const ListQuery& query) {
  client::ListOptions options;
  options.name_space = NamespaceFor(resource, query.name_space);
  options.label_selector = query.label_selector;
  options.field_selector = query.field_selector;
  return options;
}

absl::StatusOr<std::unique_ptr<Subscription>> Objects::Watch(
    const ListQuery& query, std::function<void(WatchEvent)> on_event,
    std::function<void(absl::Status)> on_end) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(query.kind));
  SKIFF_RETURN_IF_ERROR(CheckSelectors(query, *resource));
  return Subscribe(client_, loop_, *resource, ListOptionsOf(*resource, query), std::move(on_event),
                   std::move(on_end));
}

absl::StatusOr<std::string> Objects::ListJson(const ListQuery& query) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(query.kind));
  SKIFF_RETURN_IF_ERROR(CheckSelectors(query, *resource));
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult result, List(*resource, query));
  std::string out = absl::StrCat("{\"kind\":\"", resource->kind, "List\",\"apiVersion\":\"",
                                 resource->api_version(), "\",\"metadata\":{\"resourceVersion\":\"",
                                 result.revision, "\"},\"items\":[");
  for (const api::ObjectPtr& item : result.items) {
    absl::StrAppend(&out, out.back() == '[' ? "" : ",", *item->Json());
  }
  return out + "]}";
}

absl::Status Objects::Delete(const ObjectRef& object, std::optional<int64_t> grace_period_seconds) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(object.kind));
  client::Write write;
  write.verb = client::Write::Verb::kDelete;
  write.resource = resource;
  write.name_space = NamespaceFor(*resource, object.name_space);
  write.name = object.name;
  write.grace_period_seconds = grace_period_seconds;
  write.propagation_policy = "Background";
  const absl::Status status = Commit(std::move(write)).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Status Objects::Wait(const ObjectRef& object, const std::string& condition,
                           absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(object.kind));
  SKIFF_ASSIGN_OR_RETURN(const WaitCondition wanted, WaitCondition::Parse(condition));
  const auto found = Find(*resource, object.name_space, object.name);
  if (!found.ok()) {
    if (absl::IsNotFound(found.status()) && wanted.for_delete()) return absl::OkStatus();
    if (!absl::IsNotFound(found.status()) || !wanted.for_create()) return found.status();
  }

  std::string last = "it does not exist";
  if (found.ok()) {
    SKIFF_ASSIGN_OR_RETURN(const JsonValue now, JsonValue::Parse(*(*found)->Json()));
    if (wanted.Holds(now)) return absl::OkStatus();
    last = wanted.Describe(now);
  }
  return WatchUntil(
      *resource, object,
      [&](const Watched& now) -> std::optional<absl::Status> {
        if (now.gone) {
          return wanted.for_delete() ? absl::OkStatus() : api::NotFound(*resource, object.name);
        }
        const auto json = JsonValue::Parse(*now.object->Json());
        if (!json.ok()) return std::nullopt;
        last = wanted.Describe(*json);
        return wanted.Holds(*json) ? std::optional(absl::OkStatus()) : std::nullopt;
      },
      [&] { return last; }, condition, timeout, wanted.for_create());
}

absl::Status Objects::WaitUntil(const ObjectRef& object,
                                std::function<bool(const api::Object&)> holds,
                                const std::string& what, absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(object.kind));
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr found,
                         Find(*resource, object.name_space, object.name));
  if (holds(*found)) return absl::OkStatus();
  return WatchUntil(
      *resource, object,
      [&](const Watched& now) -> std::optional<absl::Status> {
        if (now.gone) return api::NotFound(*resource, object.name);
        return holds(*now.object) ? std::optional(absl::OkStatus()) : std::nullopt;
      },
      [] { return std::string("it is not so yet"); }, what, timeout, /*may_come=*/false);
}

// While it lives, EndWaits reaches the waiter.
class Objects::Waiting {
 public:
  Waiting(Objects* objects, Waiter* waiter) : objects_(objects), waiter_(waiter) {
    MutexLock lock(&objects_->mutex_);
    objects_->waiters_.insert(waiter_);
    if (!objects_->ended_.ok()) waiter_->Finish(objects_->ended_);
  }
  ~Waiting() {
    MutexLock lock(&objects_->mutex_);
    objects_->waiters_.erase(waiter_);
  }

 private:
  Objects* const objects_;
  Waiter* const waiter_;
};

void Objects::EndWaits(const absl::Status& why) {
  MutexLock lock(&mutex_);
  ended_ = why;
  for (Waiter* waiter : waiters_) waiter->Finish(why);
}

// Looks at each state of the object until `look` has a result.
absl::Status Objects::WatchUntil(const api::ResourceInfo& resource, const ObjectRef& object,
                                 std::function<std::optional<absl::Status>(const Watched&)> look,
                                 std::function<std::string()> describe, const std::string& what,
                                 absl::Duration timeout, bool may_come) {
  Waiter waiter;
  const Waiting waiting(this, &waiter);
  client::ListOptions options;
  options.name_space = NamespaceFor(resource, object.name_space);
  options.field_selector =
      absl::StrCat("metadata.name=",
                   absl::StrReplaceAll(object.name, {{"\\", "\\\\"}, {",", "\\,"}, {"=", "\\="}}));
  const auto see = [&](const Watched& now) {
    MutexLock lock(&waiter.mutex);
    if (waiter.done) return;
    if (auto result = look(now)) {
      waiter.done = true;
      waiter.changed.NotifyAll();
      waiter.result = *std::move(result);
    }
  };
  const auto subscription = SubscribeObjects(
      client_, loop_, resource, options,
      [&](skiff::WatchEvent::Type type, const api::ObjectPtr& now) {
        see({type == skiff::WatchEvent::Type::kDeleted, now});
      },
      [&](absl::Status why) { waiter.Finish(std::move(why)); },
      // Gone before the first look at it.
      [&](bool empty) {
        if (empty && !may_come) see({true, nullptr});
      });
  MutexLock lock(&waiter.mutex);
  const auto is_done = [&waiter]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return waiter.done; };
  if (waiter.changed.AwaitFor(&waiter.mutex, timeout, is_done)) return waiter.result;
  return absl::DeadlineExceededError(absl::StrCat("timed out waiting for ", what, " on ",
                                                  resource.qualified(), "/", object.name, ": ",
                                                  describe()));
}

}  // namespace skiff::sdk
