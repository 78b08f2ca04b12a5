// One mutation of a MutatingAdmissionPolicy: an apply configuration or a JSON patch.
//
// Threads: any; immutable.
#pragma once

#include "absl/status/statusor.h"
#include "api/type_names.h"
#include "apiserver/admission/seen_request.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"

namespace skiff::apiserver {

struct CompiledMutation {
  bool is_json_patch = false;
  Expression expression;
};

CompiledMutation CompileMutation(const admissionregistrationv1::Mutation& mutation,
                                 ExpressionScope scope);

// Returns seen->object() after the mutation, or null if a `test` operation skipped the patch.
// kInternal: the patched object cannot be decoded, which fails the request whatever the failure
// policy. Other errors are subject to the failure policy.
absl::StatusOr<api::MessagePtr> ApplyMutation(const CompiledMutation& mutation,
                                              const AdmissionRequest& request, SeenRequest* seen);

}  // namespace skiff::apiserver
