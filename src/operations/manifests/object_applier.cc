#include "operations/manifests/object_applier.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/defaulting.h"
#include "api/errors.h"
#include "api/managed_fields.h"
#include "apiserver/rest/server.h"
#include "base/status.h"
#include "operations/manifests/prune_guard.h"
#include "sdk/objects/custom_names.h"
#include "sdk/objects/objects.h"
#include "sdk/objects/three_way.h"

namespace skiff::operations::manifests {
namespace {

using api::JsonValue;

constexpr char kClientSideManager[] = "skiff";
constexpr char kServerSideManager[] = "skiff-manifests";
// The API allows 256 KiB. The rest is for the annotations that admission and controllers add.
constexpr size_t kMostClientSideAnnotationBytes = 240 << 10;

std::string NamespaceOfDocument(const JsonValue& document) {
  const std::string& written = document.Find("metadata")->TextOf("namespace");
  return written.empty() ? "default" : written;
}

bool AnnotationsFit(const JsonValue& annotated, const api::ObjectPtr& live) {
  const JsonValue& own = *annotated.Find("metadata")->Find("annotations");
  size_t bytes = 0;
  for (const auto& [name, value] : own.entries()) bytes += name.size() + value.text().size();
  if (live != nullptr) {
    for (const auto& [name, value] : live->meta().annotations()) {
      if (own.Find(name) == nullptr) bytes += name.size() + value.size();
    }
  }
  return bytes <= kMostClientSideAnnotationBytes;
}

// A strategic merge patch identifies a port by its number, so it confuses 53/TCP with 53/UDP.
bool RepeatsPortNumber(const JsonValue& value) {
  if (const JsonValue* ports = value.Find("ports"); ports != nullptr) {
    std::set<std::string> numbers;
    for (const JsonValue& port : ports->items()) {
      if (!numbers.insert(port.TextOf("port") + port.TextOf("containerPort")).second) return true;
    }
  }
  return absl::c_any_of(value.items(), RepeatsPortNumber) ||
         absl::c_any_of(value.entries(),
                        [](const auto& one) { return RepeatsPortNumber(one.second); });
}

void MarkPrunable(JsonValue* document) {
  JsonValue& annotations = document->Member("metadata").Member("annotations");
  if (!annotations.is_object()) annotations = JsonValue::Object();
  JsonValue& own = annotations.Member(kPruneAnnotation);
  if (own.is_null()) own = JsonValue::String("true");
}

// Returns the fields that came from the last applied configuration or its defaults, and that nobody
// has changed since. The stored owners cannot tell, because the host's calls have the same manager.
absl::StatusOr<api::FieldSet> LastAppliedFields(const apiserver::PatchRequest& request,
                                                const api::Object& live) {
  const google::protobuf::Message& blank = *request.resource->prototype;
  SKIFF_ASSIGN_OR_RETURN(const JsonValue current, JsonValue::Parse(*live.Json()));
  const api::MessagePtr applied(blank.New());
  const api::MessagePtr edited(blank.New());
  SKIFF_RETURN_IF_ERROR(
      api::DecodeJson(DeclaredFields(sdk::LastAppliedOf(current)).ToString(), applied.get()));
  SKIFF_RETURN_IF_ERROR(api::DecodeJson(DeclaredFields(current).ToString(), edited.get()));
  api::FieldWrite write{kServerSideManager, request.resource->api_version()};
  if (request.custom != nullptr) {
    write.custom_type = request.custom->merge_type;
    request.custom->Complete(applied.get(), nullptr);
  } else {
    api::SetDefaults(applied.get());
  }
  api::RecordWrite(write, blank, applied.get());
  write.manager = kClientSideManager;
  api::RecordWrite(write, *applied, edited.get());
  SKIFF_ASSIGN_OR_RETURN(const api::FieldManagers managers,
                         api::DecodeManagedFields(api::MetaOf(*edited)->managed_fields()));
  for (const api::FieldManager& manager : managers) {
    if (manager.name == kServerSideManager) return manager.fields;
  }
  return api::FieldSet();
}

template <typename T>
client::Callback<T> KeepOnlyStatus(client::Callback<bool> done) {
  return [done = std::move(done)](const absl::StatusOr<T>& result) mutable {
    std::move(done)(result.ok() ? absl::StatusOr<bool>(true)
                                : absl::StatusOr<bool>(result.status()));
  };
}

}  // namespace

JsonValue DeclaredFields(JsonValue document) {
  JsonValue* meta = document.Find("metadata");
  if (meta == nullptr) return document;
  for (const char* name : {"namespace", "uid", "resourceVersion", "generation", "creationTimestamp",
                           "selfLink", "managedFields"}) {
    meta->Erase(name);
  }
  if (JsonValue* annotations = meta->Find("annotations"); annotations != nullptr) {
    annotations->Erase(sdk::kLastApplied);
    if (annotations->is_null() || *annotations == JsonValue::Object()) meta->Erase("annotations");
  }
  return document;
}

bool IsAppliedServerSide(const api::Object& live) {
  return !live.meta().annotations().contains(std::string(sdk::kLastApplied)) &&
         absl::c_any_of(live.meta().managed_fields(),
                        [](const auto& entry) { return entry.manager() == kServerSideManager; });
}

absl::Status ObjectApplier::Apply(const JsonValue& document, const api::ObjectPtr& live) {
  apiserver::PatchRequest request;
  SKIFF_ASSIGN_OR_RETURN(request.resource, ResourceOf(document));
  JsonValue wanted = DeclaredFields(document);
  JsonValue& meta = wanted.Member("metadata");
  if (const JsonValue* all = meta.Find("annotations"); all != nullptr && !all->is_object()) {
    return api::BadRequest("metadata.annotations must be a mapping");
  }
  request.name = meta.TextOf("name");
  request.manager = kClientSideManager;
  if (request.resource->namespaced) {
    request.name_space = NamespaceOfDocument(document);
    meta.Member("namespace") = JsonValue::String(request.name_space);
  }
  JsonValue annotated = sdk::WithLastApplied(wanted);
  if (!AnnotationsFit(annotated, live)) return ApplyServerSide(request, std::move(wanted), live);
  if (live == nullptr) {
    // The annotation stays out of the last applied configuration, so later applies keep it.
    MarkPrunable(&annotated);
    return objects_->Create(annotated.ToString(), "default").status();
  }
  SKIFF_ASSIGN_OR_RETURN(const JsonValue current, JsonValue::Parse(*live->Json()));
  if (IsAppliedServerSide(*live) || (!api::IsCustom(live->message()) &&
                                     (RepeatsPortNumber(wanted) || RepeatsPortNumber(current)))) {
    // kInternal: only client-side apply accepts the document, as with a variable that is set twice.
    absl::Status status = ApplyServerSide(request, std::move(wanted), live);
    if (!absl::IsInternal(status)) return status;
  }
  return PatchClientSide(request, annotated, current);
}

absl::StatusOr<const api::ResourceInfo*> ObjectApplier::ResourceOf(const JsonValue& document) {
  const std::string& version = document.TextOf("apiVersion");
  const std::string& kind = document.TextOf("kind");
  if (const api::ResourceInfo* built_in = api::FindKind(version, kind)) return built_in;
  SKIFF_ASSIGN_OR_RETURN(const client::ListResult definitions,
                         objects_->List({"customresourcedefinitions", "", "", ""}));
  if (const auto* custom = sdk::FindCustomKind(definitions.items, version, kind)) return custom;
  return absl::NotFoundError(
      absl::StrCat("no matches for kind \"", kind, "\" in version \"", version, "\""));
}

absl::Status ObjectApplier::PatchClientSide(apiserver::PatchRequest request,
                                            const JsonValue& annotated, const JsonValue& current) {
  const google::protobuf::Message& prototype = *request.resource->prototype;
  const bool custom = api::IsCustom(prototype);
  request.type = custom ? apiserver::PatchType::kMerge : apiserver::PatchType::kStrategic;
  request.body = sdk::ThreeWayPatch(DeclaredFields(sdk::LastAppliedOf(current)), annotated, current,
                                    custom ? nullptr : prototype.GetDescriptor())
                     .ToString();
  return Patch(std::move(request));
}

absl::Status ObjectApplier::ApplyServerSide(apiserver::PatchRequest request, JsonValue wanted,
                                            const api::ObjectPtr& live) {
  // An apply that omitted the prune annotation would remove it. Another value than "true"
  // came from the document, and leaves with it, or belongs to the user who set it.
  if (live == nullptr) {
    MarkPrunable(&wanted);
  } else {
    const auto policy = live->meta().annotations().find(kPruneAnnotation);
    if (policy != live->meta().annotations().end() && policy->second == "true") {
      MarkPrunable(&wanted);
    }
    SKIFF_RETURN_IF_ERROR(AdoptClientSideFields(request, *live));
  }
  request.type = apiserver::PatchType::kApply;
  request.manager = kServerSideManager;
  request.force = true;
  request.body = wanted.ToString();
  return Patch(std::move(request));
}

// Gives the fields of earlier client-side applies to the server-side manager, as kubectl does.
// Otherwise they would stay in the object when they leave the document.
absl::Status ObjectApplier::AdoptClientSideFields(apiserver::PatchRequest request,
                                                  const api::Object& live) {
  using api::PathStep;
  if (!live.meta().annotations().contains(std::string(sdk::kLastApplied))) return absl::OkStatus();
  SKIFF_ASSIGN_OR_RETURN(api::FieldManagers managers,
                         api::DecodeManagedFields(live.meta().managed_fields()));
  const api::FieldPath annotation = {PathStep::Field("metadata"), PathStep::Field("annotations"),
                                     PathStep::Field(sdk::kLastApplied)};
  api::FieldManager own{kServerSideManager, /*applies=*/true, request.resource->api_version()};
  SKIFF_RETURN_IF_ERROR(
      call_([&](apiserver::Server& server, Executor*, client::Callback<bool> done) {
        request.custom = server.FindCustom(*request.resource);
        std::move(done)(true);
      }));
  SKIFF_ASSIGN_OR_RETURN(own.fields, LastAppliedFields(request, live));
  own.fields.Insert(annotation);
  api::FieldManagers result;
  for (api::FieldManager& manager : managers) {
    if (manager.name == kServerSideManager) {
      own.fields = own.fields.Union(manager.fields);
      continue;
    }
    if (!manager.applies) manager.fields = manager.fields.Difference(own.fields);
    if (!manager.fields.empty()) result.push_back(std::move(manager));
  }
  result.push_back(std::move(own));
  metav1::ObjectMeta meta;
  meta.set_resource_version(live.meta().resource_version());
  *meta.mutable_creation_timestamp() = live.meta().creation_timestamp();
  api::EncodeManagedFields(std::move(result), meta.mutable_managed_fields());
  std::string json;
  api::EncodeJson(meta, {}, &json);
  request.type = apiserver::PatchType::kMerge;
  request.body = absl::StrCat(R"({"metadata":)", json, "}");
  return Patch(std::move(request));
}

// The server validates and admits a new object before it checks that the name is free.
absl::Status ObjectApplier::CheckNewJob(const JsonValue& document) {
  api::DecodeNotes notes;
  SKIFF_ASSIGN_OR_RETURN(api::MessagePtr job,
                         api::DecodeAnyJson(DeclaredFields(document).ToString(), &notes));
  if (!notes.unknown_or_duplicate.empty()) {
    return api::BadRequest(
        absl::StrCat("strict decoding error: ", absl::StrJoin(notes.unknown_or_duplicate, ", ")));
  }
  api::MutableMetaOf(job.get())->set_namespace_(NamespaceOfDocument(document));
  const absl::Status status = Write(client::Write::Create(std::move(job)), /*dry_run=*/true);
  return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
}

absl::Status ObjectApplier::Delete(const api::Object& live, const char* propagation_policy) {
  client::Write write = client::Write::Delete(live);
  write.propagation_policy = propagation_policy;
  const absl::Status status = Write(std::move(write), /*dry_run=*/false);
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Status ObjectApplier::Patch(apiserver::PatchRequest request) {
  return call_([&](apiserver::Server& server, Executor* reply_on, client::Callback<bool> done) {
    server.Patch(std::move(request), reply_on, KeepOnlyStatus<apiserver::Patched>(std::move(done)));
  });
}

absl::Status ObjectApplier::Write(client::Write write, bool dry_run) {
  std::vector<client::Write> writes;
  writes.push_back(std::move(write));
  return call_([&](apiserver::Server& server, Executor* reply_on, client::Callback<bool> done) {
    server.Write(client::By(kClientSideManager, std::move(writes)), {.dry_run = dry_run}, reply_on,
                 KeepOnlyStatus<apiserver::Written>(std::move(done)));
  });
}

}  // namespace skiff::operations::manifests
