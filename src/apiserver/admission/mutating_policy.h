// MutatingAdmissionPolicies: their compiled form, and the admission plugin that applies them.
//
// Threads: any.
#pragma once

#include <memory>
#include <vector>

#include "apiserver/admission/mutation.h"

namespace skiff::apiserver {

struct MutatingPolicy {
  api::ObjectPtr object;  // It owns what `spec` points to.
  const admissionregistrationv1::MutatingAdmissionPolicySpec* spec = nullptr;
  std::vector<NamedExpression> variables;
  std::vector<NamedExpression> conditions;
  std::vector<CompiledMutation> mutations;
};

// An expression that does not compile keeps its error.
std::shared_ptr<const MutatingPolicy> CompileMutatingPolicy(api::ObjectPtr object);

// The plugin caches the policies that it has compiled.
AdmissionPlugin MutatingAdmissionPolicies();

}  // namespace skiff::apiserver
