#include "sdk/remote/remote_objects.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "sdk/objects/subscription.h"
#include "sdk/transport/https_client.h"

namespace skiff::sdk {
namespace {

constexpr char kMergePatchContentType[] = "application/merge-patch+json";

// Removes the parts that change when no one applies the object.
api::JsonValue DesiredStateOf(api::JsonValue object) {
  object.Erase("status");
  object.Member("metadata").Erase("resourceVersion");
  object.Member("metadata").Erase("managedFields");
  return object;
}

// A server ends its JSON with a newline, and an embedded cluster does not.
absl::StatusOr<std::string> WithoutFinalNewline(absl::StatusOr<std::string> json) {
  if (json.ok()) absl::StripTrailingAsciiWhitespace(&*json);
  return json;
}

}  // namespace

absl::StatusOr<const api::ResourceInfo*> RemoteObjects::Resolve(const std::string& written) {
  SKIFF_ASSIGN_OR_RETURN(const ServedResource resource, discovery_.Named(written));
  return &resource.Typed();
}

absl::StatusOr<std::string> RemoteObjects::PathOf(const ObjectRef& object) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(object.kind));
  return ObjectPath(*resource, object.name_space, object.name);
}

absl::StatusOr<std::string> RemoteObjects::GetJson(const ObjectRef& object) {
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOf(object));
  return WithoutFinalNewline(connection_->Call({.path = path}));
}

absl::StatusOr<std::string> RemoteObjects::ListJson(const ListQuery& query) {
  SKIFF_ASSIGN_OR_RETURN(const api::ResourceInfo* resource, Resolve(query.kind));
  SKIFF_ASSIGN_OR_RETURN(const std::string path, CollectionPath(*resource, query.name_space));
  const std::string selectors = EncodeQuery(
      {{"labelSelector", query.label_selector}, {"fieldSelector", query.field_selector}});
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue list, connection_->GetJson(path + selectors));
  api::JsonValue& items = list.Member("items");
  if (!items.is_array()) items = api::JsonValue::Array();
  // The items of a built-in kind come without their type.
  for (api::JsonValue& item : items.items()) {
    if (!item.is_object() || item.Find("kind") != nullptr) continue;
    item.Erase("apiVersion");
    item.entries().insert(item.entries().begin(),
                          {{"kind", api::JsonValue::String(resource->kind)},
                           {"apiVersion", api::JsonValue::String(resource->api_version())}});
  }
  return list.ToString();
}

absl::StatusOr<std::unique_ptr<Subscription>> RemoteObjects::Watch(
    const ListQuery& query, std::function<void(WatchEvent)> on_event,
    std::function<void(absl::Status)> on_end) {
  SKIFF_ASSIGN_OR_RETURN(const ServedResource served, discovery_.Named(query.kind));
  const api::ResourceInfo& resource = served.Untyped();
  SKIFF_ASSIGN_OR_RETURN(client::ListResult listed, List(resource, query));
  return Subscribe(client_, loop_, resource, ListOptionsOf(resource, query), std::move(on_event),
                   std::move(on_end), std::move(listed));
}

absl::StatusOr<RemoteObjects::Place> RemoteObjects::Locate(const std::string& json,
                                                           const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(api::JsonValue object, api::JsonValue::Parse(json));
  if (object.TextOf("apiVersion").empty() || object.TextOf("kind").empty()) {
    return absl::InvalidArgumentError("an object of the manifest has no apiVersion or no kind");
  }
  SKIFF_ASSIGN_OR_RETURN(const ServedResource served,
                         discovery_.OfKind(object.TextOf("apiVersion"), object.TextOf("kind")));
  const api::JsonValue& metadata = object.Member("metadata");
  if (!metadata.is_null() && !metadata.is_object()) {
    return absl::InvalidArgumentError(served.kind + ": metadata must be an object");
  }
  Place place{&served.Typed(), metadata.TextOf("namespace"), metadata.TextOf("name")};
  if (place.name_space.empty()) place.name_space = name_space;
  if (!served.namespaced) place.name_space.clear();
  return place;
}

absl::StatusOr<Applied> RemoteObjects::ApplyOne(const std::string& json,
                                                const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(const Place place, Locate(json, name_space));
  const std::string kind(place.resource->kind);
  if (place.name.empty()) {
    return absl::InvalidArgumentError(kind + ": metadata.name is required to apply it");
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string path,
                         ObjectPath(*place.resource, place.name_space, place.name));
  const absl::StatusOr<api::JsonValue> before = connection_->GetJson(path);
  if (!absl::IsNotFound(before.status())) SKIFF_RETURN_IF_ERROR(before.status());
  const ApiCall apply{"PATCH", absl::StrCat(path, kStrictWriteQuery, "&force=true"), json,
                      "application/apply-patch+yaml"};
  SKIFF_ASSIGN_OR_RETURN(const api::JsonValue after, connection_->CallJson(apply));
  Applied applied;
  applied.object = {kind, place.name_space, place.name};
  applied.outcome = !before.ok() ? Applied::Outcome::kCreated
                    : DesiredStateOf(*before) == DesiredStateOf(after)
                        ? Applied::Outcome::kUnchanged
                        : Applied::Outcome::kConfigured;
  return applied;
}

absl::StatusOr<std::string> RemoteObjects::CreateOne(const std::string& json,
                                                     const std::string& name_space) {
  SKIFF_ASSIGN_OR_RETURN(const Place place, Locate(json, name_space));
  SKIFF_ASSIGN_OR_RETURN(const std::string path, CollectionPath(*place.resource, place.name_space));
  return WithoutFinalNewline(connection_->Call({"POST", path + kStrictWriteQuery, json}));
}

absl::StatusOr<std::string> RemoteObjects::UpdateOne(const std::string& json,
                                                     const std::string& name_space,
                                                     const std::string& subresource) {
  SKIFF_ASSIGN_OR_RETURN(const Place place, Locate(json, name_space));
  SKIFF_ASSIGN_OR_RETURN(std::string path,
                         ObjectPath(*place.resource, place.name_space, place.name));
  absl::StrAppend(&path, subresource.empty() ? "" : "/", subresource, kStrictWriteQuery);
  return WithoutFinalNewline(connection_->Call({"PUT", path, json}));
}

absl::StatusOr<std::string> RemoteObjects::Patch(const ObjectRef& object, const std::string& patch,
                                                 PatchType type) {
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOf(object));
  const char* content_type = type == PatchType::kMerge  ? kMergePatchContentType
                             : type == PatchType::kJson ? "application/json-patch+json"
                                                        : "application/strategic-merge-patch+json";
  auto stored = connection_->Call({"PATCH", path + kStrictWriteQuery, patch, content_type});
  if (type == PatchType::kStrategic && absl::IsUnimplemented(stored.status())) {
    return absl::InvalidArgumentError(stored.status().message());  // It is a custom resource.
  }
  return WithoutFinalNewline(std::move(stored));
}

absl::Status RemoteObjects::Scale(const ObjectRef& object, int32_t replicas) {
  SKIFF_ASSIGN_OR_RETURN(const ServedResource served, discovery_.Named(object.kind));
  if (!served.scalable) {
    return absl::InvalidArgumentError(absl::StrCat("cannot scale ", object.kind, "/", object.name,
                                                   ": it has no scale subresource"));
  }
  SKIFF_ASSIGN_OR_RETURN(const std::string path, PathOf(object));
  return connection_
      ->Call({"PATCH", absl::StrCat(path, "/scale", kStrictWriteQuery),
              absl::StrCat(R"({"spec":{"replicas":)", replicas, "}}"), kMergePatchContentType})
      .status();
}

}  // namespace skiff::sdk
