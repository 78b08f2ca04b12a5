// Who writes a policy, or binds one, must be able to read its parameters: what the policy says to
// those whom it refuses may hold them.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "api/errors.h"
#include "api/same.h"
#include "apiserver/admission/policy.h"
#include "apiserver/auth/authorizer.h"

namespace skiff::apiserver {
namespace {

using admissionregistrationv1::ParamKind;

// What is not known of the kind is asked for as a whole.
bool MayRead(const AdmissionRequest& request, const ParamKind* kind, Attributes asked) {
  asked.user = &request.user;
  asked.group = asked.version = asked.resource = "*";
  if (kind != nullptr) {
    const std::vector<absl::string_view> parts = absl::StrSplit(kind->api_version(), '/');
    asked.group = parts.size() == 2 ? parts[0] : "";
    asked.version = parts.back();
    const api::ResourceInfo* resource = request.find_kind(kind->api_version(), kind->kind());
    if (resource != nullptr) asked.resource = resource->resource;
  }
  return request.authorizer.Authorize(asked).allowed();
}

absl::Status MayNotRead(const AdmissionRequest& request, const char* field,
                        const std::string& detail) {
  return api::Invalid(*request.resource, request.name,
                      {{api::FieldError::Kind::kForbidden, field, "",
                        absl::StrCat("user ", request.user.name, " ", detail)}});
}

template <typename ParamPolicy>
absl::Status CheckKindAccess(const AdmissionRequest& request, const ParamPolicy& policy) {
  if (!policy.spec().has_param_kind()) return absl::OkStatus();
  const ParamKind& kind = policy.spec().param_kind();
  if (request.old != nullptr) {
    const auto& before = static_cast<const ParamPolicy*>(request.old)->spec();
    if (before.has_param_kind() && api::LooksSame(before.param_kind(), kind)) {
      return absl::OkStatus();
    }
  }
  Attributes asked;
  asked.verb = "get";
  asked.name = asked.name_space = "*";
  if (MayRead(request, &kind, asked)) return absl::OkStatus();
  return MayNotRead(request, "spec.paramKind",
                    absl::StrCat("must have \"get\" permission on all objects of the referenced "
                                 "paramKind (kind=",
                                 kind.kind(), ", apiVersion=", kind.api_version(), ")"));
}

template <typename ParamPolicy, typename ParamBinding>
absl::Status CheckRefAccess(const AdmissionRequest& request, const ParamBinding& binding) {
  const auto& spec = binding.spec();
  if (!spec.has_param_ref()) return absl::OkStatus();
  if (request.old != nullptr) {
    const auto& before = static_cast<const ParamBinding*>(request.old)->spec();
    if (before.has_param_ref() && before.policy_name() == spec.policy_name() &&
        api::LooksSame(before.param_ref(), spec.param_ref())) {
      return absl::OkStatus();
    }
  }
  const api::ObjectPtr policy =
      request.find(api::ResourceOf<ParamPolicy>(), "", spec.policy_name());
  const bool known = policy != nullptr && policy->As<ParamPolicy>().spec().has_param_kind();
  Attributes asked;
  asked.verb = spec.param_ref().name().empty() ? "list" : "get";
  asked.name = spec.param_ref().name();
  asked.name_space = spec.param_ref().namespace_();
  if (MayRead(request, known ? &policy->As<ParamPolicy>().spec().param_kind() : nullptr, asked)) {
    return absl::OkStatus();
  }
  return MayNotRead(request, "spec.paramRef",
                    absl::StrCat("does not have \"", asked.verb,
                                 "\" permission on the object referenced by paramRef"));
}

template <typename ParamPolicy, typename ParamBinding>
absl::Status CheckAccessOfKinds(const AdmissionRequest& request,
                                const google::protobuf::Message& object) {
  if (object.GetDescriptor() == ParamPolicy::descriptor()) {
    return CheckKindAccess(request, static_cast<const ParamPolicy&>(object));
  }
  if (object.GetDescriptor() != ParamBinding::descriptor()) return absl::OkStatus();
  return CheckRefAccess<ParamPolicy>(request, static_cast<const ParamBinding&>(object));
}

}  // namespace

absl::Status CheckParamAccess(const AdmissionRequest& request,
                              const google::protobuf::Message* object) {
  const auto& groups = request.user.groups;
  const bool master =
      request.user.is_part || std::find(groups.begin(), groups.end(), kAdmins) != groups.end();
  if (master || object == nullptr) return absl::OkStatus();
  namespace v1 = admissionregistrationv1;
  absl::Status status =
      CheckAccessOfKinds<v1::ValidatingAdmissionPolicy, v1::ValidatingAdmissionPolicyBinding>(
          request, *object);
  status.Update(CheckAccessOfKinds<v1::MutatingAdmissionPolicy, v1::MutatingAdmissionPolicyBinding>(
      request, *object));
  return status;
}

}  // namespace skiff::apiserver
