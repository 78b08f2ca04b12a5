#include "apiserver/admission/policy_params.h"

#include "absl/strings/str_cat.h"
#include "api/selector.h"
#include "apiserver/admission/expressions.h"
#include "base/status.h"

namespace skiff::apiserver {

absl::StatusOr<std::vector<api::ObjectPtr>> SelectParams(
    const admissionregistrationv1::ParamKind& kind, const admissionregistrationv1::ParamRef& wanted,
    const AdmissionRequest& request) {
  const api::ResourceInfo* resource = request.find_kind(kind.api_version(), kind.kind());
  if (resource == nullptr) {
    return absl::NotFoundError(
        absl::StrCat("paramKind kind `&ParamKind{APIVersion:", kind.api_version(),
                     ",Kind:", kind.kind(), ",}` not known"));
  }
  std::string name_space = wanted.namespace_();
  if (!resource->namespaced && !name_space.empty()) {
    return absl::InvalidArgumentError(
        "paramRef.namespace must not be provided for a cluster-scoped `paramKind`");
  }
  if (resource->namespaced && name_space.empty()) name_space = NamespaceOf(request);
  if (resource->namespaced && name_space.empty()) {
    return absl::InvalidArgumentError(
        "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources");
  }
  std::vector<api::ObjectPtr> out;
  if (!wanted.name().empty()) {
    api::ObjectPtr found = request.find(*resource, name_space, wanted.name());
    if (found != nullptr) out.push_back(std::move(found));
  } else {
    SKIFF_ASSIGN_OR_RETURN(const api::LabelSelector selector,
                           api::LabelSelector::FromProto(wanted.selector()));
    request.list(*resource, name_space, [&](const api::ObjectPtr& one) {
      if (selector.Matches(one->meta().labels())) out.push_back(one);
    });
  }
  if (out.empty() && wanted.parameter_not_found_action() == "Deny") {
    return absl::NotFoundError(
        "no params found for policy binding with `Deny` parameterNotFoundAction");
  }
  return out;
}

}  // namespace skiff::apiserver
