// The parameter objects of an admission policy's binding.
//
// Threads: any.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "api/type_names.h"
#include "apiserver/admission/admission.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"

namespace skiff::apiserver {

// Returns the objects that `wanted` selects. An error means that the binding is misconfigured.
absl::StatusOr<std::vector<api::ObjectPtr>> SelectParams(
    const admissionregistrationv1::ParamKind& kind, const admissionregistrationv1::ParamRef& wanted,
    const AdmissionRequest& request);

// Returns the parameters with which a policy is evaluated, once each. A policy without parameters
// is evaluated once, with null.
template <typename PolicySpec, typename BindingSpec>
absl::StatusOr<std::vector<api::ObjectPtr>> FindParams(const PolicySpec& policy,
                                                       const BindingSpec& binding,
                                                       const AdmissionRequest& request) {
  if (!policy.has_param_kind() || !binding.has_param_ref()) {
    return std::vector<api::ObjectPtr>{nullptr};
  }
  return SelectParams(policy.param_kind(), binding.param_ref(), request);
}

}  // namespace skiff::apiserver
