#include "client/remote/wire_format.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/errors.h"
#include "base/percent_encode.h"
#include "base/status.h"
#include "google/protobuf/unknown_field_set.h"

namespace skiff::client {
namespace {

absl::StatusOr<api::ObjectPtr> DecodeBareObject(const google::protobuf::Message& prototype,
                                                absl::string_view raw) {
  api::MessagePtr message(prototype.New());
  SKIFF_RETURN_IF_ERROR(api::DecodeProtobuf(raw, message.get()));
  return api::Object::Make(std::move(message));
}

}  // namespace

std::string ResourcePath(const api::ResourceInfo& resource, absl::string_view name_space,
                         absl::string_view name, absl::string_view subresource) {
  std::string out =
      absl::StrCat(resource.group.empty() ? "/api/" : "/apis/", resource.api_version());
  if (resource.namespaced && !name_space.empty()) {
    absl::StrAppend(&out, "/namespaces/", PercentEncode(name_space, "-"));
  }
  absl::StrAppend(&out, "/", resource.resource);
  if (!name.empty()) absl::StrAppend(&out, "/", PercentEncode(name, "-._~:"));
  if (!subresource.empty()) absl::StrAppend(&out, "/", subresource);
  return out;
}

void AddQuery(absl::string_view name, absl::string_view value, std::string* target) {
  if (value.empty()) return;
  absl::StrAppend(target, absl::StrContains(*target, '?') ? "&" : "?", name, "=",
                  PercentEncode(value, "-._~"));
}

void AddSelectors(const api::ResourceInfo& resource, absl::string_view labels,
                  absl::string_view fields, std::string* target) {
  AddQuery("labelSelector", labels, target);
  AddQuery("fieldSelector", fields, target);
  if (&resource == &api::ResourceOf<corev1::Pod>() &&
      !absl::StrContains(fields, "spec.nodeName=")) {
    AddQuery("view", "addresses", target);
  }
  if (&resource == &api::ResourceOf<corev1::Secret>() && absl::StrContains(fields, "type=Opaque")) {
    AddQuery("view", "passwords", target);
  }
}

absl::StatusOr<api::ObjectPtr> DecodeObject(const google::protobuf::Message& prototype,
                                            absl::string_view bytes) {
  SKIFF_ASSIGN_OR_RETURN(const api::Envelope envelope, api::OpenEnvelope(bytes));
  return DecodeBareObject(prototype, envelope.raw);
}

// Every list message has its ListMeta in field 1 and its items in field 2.
absl::StatusOr<ListResult> DecodeList(const api::ResourceInfo& resource, absl::string_view bytes) {
  SKIFF_ASSIGN_OR_RETURN(const api::Envelope envelope, api::OpenEnvelope(bytes));
  google::protobuf::UnknownFieldSet fields;
  if (!fields.ParseFromArray(envelope.raw.data(), static_cast<int>(envelope.raw.size()))) {
    return absl::InvalidArgumentError("the server's list is not valid protobuf");
  }
  ListResult out;
  metav1::ListMeta meta;
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.type() != google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED) continue;
    if (field.number() == 1) {
      SKIFF_RETURN_IF_ERROR(api::DecodeProtobuf(field.length_delimited(), &meta));
    } else if (field.number() == 2) {
      SKIFF_ASSIGN_OR_RETURN(out.items.emplace_back(),
                             DecodeBareObject(*resource.prototype, field.length_delimited()));
    }
  }
  if (!absl::SimpleAtoi(meta.resource_version(), &out.revision)) {
    return absl::InvalidArgumentError("the server's list has no resourceVersion");
  }
  out.continue_token = meta.continue_();
  out.remaining = meta.remaining_item_count();
  return out;
}

absl::StatusOr<WatchEvent> DecodeWatchEvent(const api::ResourceInfo& resource,
                                            absl::string_view frame) {
  metav1::WatchEvent event;
  if (!event.ParseFromArray(frame.data(), static_cast<int>(frame.size()))) {
    return absl::InvalidArgumentError("the server's watch event is not valid protobuf");
  }
  const std::string& type = event.type();
  if (type == "ERROR") {
    SKIFF_ASSIGN_OR_RETURN(const api::Envelope envelope, api::OpenEnvelope(event.object().raw()));
    metav1::Status status;
    SKIFF_RETURN_IF_ERROR(api::DecodeProtobuf(envelope.raw, &status));
    status.set_status("Failure");
    return api::FromMetaStatus(status);
  }
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr object,
                         DecodeObject(*resource.prototype, event.object().raw()));
  if (type == "BOOKMARK") return WatchEvent{EventType::kBookmark, nullptr, object->revision()};
  return WatchEvent{type == "ADDED"     ? EventType::kAdded
                    : type == "DELETED" ? EventType::kDeleted
                                        : EventType::kModified,
                    object, object->revision()};
}

}  // namespace skiff::client
