// ValidatingAdmissionPolicies: what a stored one says, compiled once; whether one may be stored.
//
// Threads: any; immutable.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/errors.h"
#include "api/type_names.h"
#include "apiserver/admission/expressions.h"
#include "apiserver/custom/definition.h"
#include "k8s.io/api/admissionregistration/v1/generated.pb.h"

namespace skiff::apiserver {

struct PolicyValidation {
  Expression rule;
  Expression message;  // No source: there is none.
  std::string text;    // What to say where no expression does.
  std::string reason;
};

struct AdmissionPolicy {
  api::ObjectPtr object;  // It keeps what `spec` points to.
  const admissionregistrationv1::ValidatingAdmissionPolicySpec* spec = nullptr;
  std::vector<NamedExpression> variables;
  std::vector<NamedExpression> conditions;
  std::vector<PolicyValidation> validations;
  std::vector<NamedExpression> annotations;

  bool ignores_failures() const { return spec->failure_policy() == "Ignore"; }
};

std::shared_ptr<const AdmissionPolicy> CompilePolicy(api::ObjectPtr object);

// Whether it is one of the four kinds, validating or mutating, to which no policy applies.
bool IsPolicyOrBinding(const api::ResourceInfo& resource);

using PolicyVariables = google::protobuf::RepeatedPtrField<admissionregistrationv1::Variable>;
// Compiles the variables of a policy, each with those before it; `fields` gets their types.
std::vector<NamedExpression> CompileVariables(const PolicyVariables& variables,
                                              const ExpressionScope& scope,
                                              std::vector<cel::Field>* fields);

// What is wrong with a validating or mutating policy or binding, its metadata aside; nothing if
// `object` is of another kind.
std::vector<api::FieldError> CheckAdmissionPolicy(const google::protobuf::Message& object);
std::vector<api::FieldError> CheckAdmissionPolicyStatus(const google::protobuf::Message& object);

// Whether who writes a policy or a binding, `object`, may read the parameters that it names.
// kInvalidArgument (422): they may not.
absl::Status CheckParamAccess(const AdmissionRequest& request,
                              const google::protobuf::Message* object);

// Where the policy's expressions do not fit the kinds that its rules name, be they built in or
// `custom`: it is obeyed all the same.
void CheckTypes(const admissionregistrationv1::ValidatingAdmissionPolicySpec& spec,
                const std::vector<CustomDefinitionPtr>& custom,
                admissionregistrationv1::TypeChecking* out);

}  // namespace skiff::apiserver
