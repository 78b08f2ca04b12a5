#include "extensions/custom_admission.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/errors.h"
#include "apiserver/custom/definition.h"
#include "base/callback.h"
#include "base/status.h"
#include "k8s.io/api/authentication/v1/generated.pb.h"
#include "sdk/objects/custom_names.h"
#include "sdk/objects/kind_name.h"

namespace skiff::extensions {
namespace {

using apiserver::AdmissionRequest;
using google::protobuf::Message;

AdmissionVerb VerbOf(AdmissionRequest::Operation operation) {
  switch (operation) {
    case AdmissionRequest::Operation::kCreate:
      return AdmissionVerb::kCreate;
    case AdmissionRequest::Operation::kUpdate:
      return AdmissionVerb::kUpdate;
    case AdmissionRequest::Operation::kDelete:
      return AdmissionVerb::kDelete;
    case AdmissionRequest::Operation::kConnect:
      break;  // Hooks are not asked about streams.
  }
  return AdmissionVerb::kUpdate;
}

std::string JsonOf(const api::ResourceInfo& resource, const Message* object) {
  std::string out;
  if (object == nullptr) return out;
  const std::string api_version = resource.api_version();
  api::EncodeJson(*object, {resource.kind, api_version}, &out);
  return out;
}

// The words are Kubernetes'.
absl::Status Denied(const std::string& hook, const std::string& why) {
  metav1::Status status;
  status.set_status("Failure");
  status.set_message(absl::StrCat("admission webhook \"", hook, "\" denied the request",
                                  why.empty() ? " without explanation" : ": ", why));
  status.set_reason("Forbidden");
  status.set_code(403);
  return api::FromMetaStatus(status);
}

absl::Status Failed(const std::string& hook, absl::string_view why) {
  return api::InternalError(absl::StrCat("failed calling webhook \"", hook, "\": ", why));
}

// `object` gets what `other` has in every field but those named. In place: who holds the object may
// hold its metadata as well.
void TakeFields(const std::set<std::string>& but, Message* other, Message* object) {
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  const google::protobuf::Descriptor* type = object->GetDescriptor();
  for (int i = 0; i < type->field_count(); ++i) {
    if (!but.contains(type->field(i)->name())) fields.push_back(type->field(i));
  }
  object->GetReflection()->SwapFields(other, object, fields);
}

// All but what only the server writes.
void Replace(Message* other, Message* object) {
  if (api::IsCustom(*object)) api::SetMember("status", api::FindMember(*object, "status"), other);
  TakeFields({"metadata", "status"}, other, object);
  TakeFields({"uid", "creation_timestamp", "generation", "resource_version", "deletion_timestamp",
              "deletion_grace_period_seconds", "generate_name"},
             api::MutableMetaOf(other), api::MutableMetaOf(object));
}

class Hook {
 public:
  // `custom`: names of custom resources, which may still be to be defined.
  Hook(AdmissionHook hook, std::set<const api::ResourceInfo*> resources,
       std::set<std::string> custom, std::shared_ptr<const std::atomic<bool>> armed)
      : hook_(std::move(hook)),
        resources_(std::move(resources)),
        custom_(std::move(custom)),
        armed_(std::move(armed)) {}

  absl::Status Check(const AdmissionRequest& request, const Message* object) const {
    if (!IsAbout(request)) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const AdmissionVerdict verdict, Ask(request, object));
    if (!verdict.object_json.has_value()) return absl::OkStatus();
    return Failed(hook_.name, "it changes the object, but is not a mutating one");
  }

  absl::Status Mutate(const AdmissionRequest& request, Message* object) const {
    if (!IsAbout(request)) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const AdmissionVerdict verdict, Ask(request, object));
    if (!verdict.object_json.has_value()) return absl::OkStatus();
    api::DecodeNotes notes;
    const api::MessagePtr decoded(request.resource->prototype->New());
    const absl::Status read = api::DecodeJson(*verdict.object_json, decoded.get(), &notes);
    if (!read.ok()) return Failed(hook_.name, read.message());
    if (!notes.unknown_or_duplicate.empty()) {
      return Failed(hook_.name, absl::StrJoin(notes.unknown_or_duplicate, ", "));
    }
    if (notes.type.api_version != request.resource->api_version() ||
        notes.type.kind != request.resource->kind) {
      return Failed(hook_.name, "it returned an object of another kind");
    }
    const metav1::ObjectMeta& before = *api::MetaOf(*object);
    const metav1::ObjectMeta& after = *api::MetaOf(*decoded);
    if (before.name() != after.name() || before.namespace_() != after.namespace_()) {
      return Failed(hook_.name, absl::StrCat("it returned another object, \"", after.namespace_(),
                                             "/", after.name(), "\""));
    }
    Replace(decoded.get(), object);
    return absl::OkStatus();
  }

 private:
  bool IsAbout(const AdmissionRequest& request) const {
    const auto names = [&request](const std::string& custom) {
      return request.custom != nullptr && sdk::Makes(*request.custom->definition->object, custom);
    };
    const bool is_meant =
        resources_.contains(request.resource) || std::any_of(custom_.begin(), custom_.end(), names);
    if (!*armed_ || !is_meant) return false;
    const AdmissionVerb verb = VerbOf(request.operation);
    return hook_.verbs.empty() ||
           std::find(hook_.verbs.begin(), hook_.verbs.end(), verb) != hook_.verbs.end();
  }

  // A verdict that allows it.
  absl::StatusOr<AdmissionVerdict> Ask(const AdmissionRequest& request,
                                       const Message* object) const {
    AdmissionReview review;
    review.verb = VerbOf(request.operation);
    review.kind = std::string(request.resource->kind);
    review.name_space = request.name_space;
    // One that the server makes up is not there yet when mutating hooks are asked.
    review.name = request.name_generated ? api::MetaOf(*object)->name() : request.name;
    review.object_json = JsonOf(*request.resource, object);
    review.old_object_json = JsonOf(*request.resource, request.old);
    authenticationv1::UserInfo user;
    apiserver::CopyUser(request.user, &user);
    api::EncodeJson(user, {}, &review.user_json);
    review.dry_run = request.dry_run;
    absl::StatusOr<AdmissionVerdict> verdict = CallHost([&] {
      const CallbackScope scope;
      return hook_.review(review);
    });
    if (!verdict.ok()) return Failed(hook_.name, verdict.status().message());
    if (!verdict->allowed) return Denied(hook_.name, verdict->message);
    return verdict;
  }

  const AdmissionHook hook_;
  const std::set<const api::ResourceInfo*> resources_;
  const std::set<std::string> custom_;
  const std::shared_ptr<const std::atomic<bool>> armed_;
};

}  // namespace

absl::StatusOr<apiserver::AdmissionPlugins> HostedAdmission(
    const std::vector<AdmissionHook>& hooks,
    const std::shared_ptr<const std::atomic<bool>>& armed) {
  apiserver::AdmissionPlugins out;
  std::set<std::string> names;
  for (const AdmissionHook& hook : hooks) {
    const std::string what = absl::StrCat("admission hook \"", hook.name, "\"");
    if (hook.name.empty()) return absl::InvalidArgumentError("an admission hook has no name");
    if (!names.insert(hook.name).second) {
      return absl::InvalidArgumentError(absl::StrCat(what, ": there are two of that name"));
    }
    if (!hook.review) return absl::InvalidArgumentError(absl::StrCat(what, ": it has no callback"));
    if (hook.kinds.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(what, ": it names no kinds"));
    }
    std::set<const api::ResourceInfo*> resources;
    std::set<std::string> custom;
    for (const std::string& kind : hook.kinds) {
      const absl::StatusOr<const api::ResourceInfo*> resource = sdk::ResolveKind(kind);
      if (resource.ok()) {
        resources.insert(*resource);
      } else if (sdk::IsCustomName(kind)) {
        custom.insert(kind);
      } else {
        return Annotate(resource.status(), what);
      }
    }
    const auto made =
        std::make_shared<const Hook>(hook, std::move(resources), std::move(custom), armed);
    apiserver::AdmissionPlugin& plugin = out.emplace_back();
    plugin.name = hook.name;
    if (hook.mutating) {
      plugin.mutate = [made](const AdmissionRequest& request, Message* object) {
        return made->Mutate(request, object);
      };
    } else {
      plugin.check = [made](const AdmissionRequest& request, const Message* object) {
        return made->Check(request, object);
      };
    }
  }
  return out;
}

}  // namespace skiff::extensions
