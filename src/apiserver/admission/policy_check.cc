// Whether policies and their bindings may be stored.
#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/validation/field_errors.h"
#include "api/validation/kinds.h"
#include "api/validation/names.h"
#include "apiserver/admission/match_check.h"
#include "apiserver/admission/mutating_policy.h"
#include "apiserver/admission/policy.h"
#include "cel/patterns.h"
#include "cel/reserved_words.h"

namespace skiff::apiserver {
namespace {

using admissionregistrationv1::MatchResources;
using api::ErrorList;
using api::Path;
using cel::Kind;
using RuleNames = google::protobuf::RepeatedPtrField<std::string>;
using CheckedPolicy = admissionregistrationv1::ValidatingAdmissionPolicy;
using CheckedBinding = admissionregistrationv1::ValidatingAdmissionPolicyBinding;
using CheckedMutatingPolicy = admissionregistrationv1::MutatingAdmissionPolicy;
using CheckedMutatingBinding = admissionregistrationv1::MutatingAdmissionPolicyBinding;

constexpr int kMostAnnotations = 20;
constexpr size_t kLongestAnnotation = 5 << 10;

bool IsBlankText(const std::string& text) { return absl::StripAsciiWhitespace(text).empty(); }

void CheckNamedRules(
    const google::protobuf::RepeatedPtrField<admissionregistrationv1::NamedRuleWithOperations>& all,
    const Path& path, ErrorList* errors) {
  for (int i = 0; i < all.size(); ++i) {
    std::set<std::string> seen;
    for (int j = 0; j < all[i].resource_names_size(); ++j) {
      const std::string& name = all[i].resource_names(j);
      const Path at = (path[i] / "resourceNames")[j];
      errors->InvalidEach(at, name, api::CheckPathSegment(name));
      if (!seen.insert(name).second) errors->Duplicate(at, name);
    }
    CheckRequestRule(all[i].rule_with_operations(), path[i], errors);
  }
}

void CheckMatchResources(const MatchResources& match, const Path& path, ErrorList* errors) {
  errors->OneOf(path / "matchPolicy", match.match_policy(), {"Equivalent", "Exact"});
  api::CheckLabelSelector(match.namespace_selector(), path / "namespaceSelector", errors);
  api::CheckLabelSelector(match.object_selector(), path / "objectSelector", errors);
  CheckNamedRules(match.resource_rules(), path / "resourceRules", errors);
  CheckNamedRules(match.exclude_resource_rules(), path / "excludeResourceRules", errors);
}

void CheckParamKind(const admissionregistrationv1::ParamKind& kind, const Path& path,
                    ErrorList* errors) {
  const std::string& api_version = kind.api_version();
  const Path at = path / "apiVersion";
  const std::vector<std::string> parts = absl::StrSplit(api_version, '/');
  if (api_version.empty()) {
    errors->Required(at);
  } else if (parts.size() > 2) {
    errors->Invalid(at, api_version, absl::StrCat("unexpected GroupVersion string: ", api_version));
  } else if (parts.back().empty()) {
    errors->Invalid(at, api_version, "version must be specified");
  } else {
    const auto check = [&](const std::string& part, const std::vector<std::string>& faults) {
      if (!faults.empty()) errors->Invalid(at, part, absl::StrJoin(faults, ","));
    };
    if (parts.size() == 2 && !parts[0].empty()) {
      check(parts[0], api::CheckDns1123Subdomain(parts[0]));
    }
    check(parts.back(), api::CheckDns1035Label(parts.back()));
  }
  if (kind.kind().empty()) return errors->Required(path / "kind");
  const auto faults = api::CheckDns1035Label(absl::AsciiStrToLower(kind.kind()));
  if (!faults.empty()) {
    errors->Invalid(path / "kind", kind.kind(),
                    absl::StrCat("may have mixed case, but should otherwise match: ",
                                 absl::StrJoin(faults, ",")));
  }
}

void CheckVariables(const PolicyVariables& variables, const std::vector<NamedExpression>& compiled,
                    const Path& path, ErrorList* errors) {
  for (int i = 0; i < variables.size(); ++i) {
    const std::string& name = variables[i].name();
    if (IsBlankText(name)) {
      errors->Required(path[i] / "name", "name is not specified");
    } else if (!api::CheckCIdentifier(name).empty() || cel::IsReservedWord(name)) {
      errors->Invalid(path[i] / "name", name, "must be a valid CEL identifier");
    }
    if (IsBlankText(variables[i].expression())) {
      errors->Required(path[i] / "expression", "expression is not specified");
    } else {
      CheckCompiled(compiled[i].expression, path[i] / "expression", errors);
    }
  }
}

void CheckValidation(const admissionregistrationv1::Validation& validation,
                     const PolicyValidation& compiled, const Path& path, ErrorList* errors) {
  if (IsBlankText(validation.expression())) {
    errors->Required(path / "expression", "expression is not specified");
  } else {
    CheckCompiled(compiled.rule, path / "expression", errors);
  }
  const std::string& message_expression = validation.message_expression();
  if (!message_expression.empty() && IsBlankText(message_expression)) {
    errors->Invalid(path / "messageExpression", message_expression,
                    "must be non-empty if specified");
  } else if (!message_expression.empty()) {
    CheckCompiled(compiled.message, path / "messageExpression", errors);
  }
  const std::string& message = validation.message();
  if (!message.empty() && IsBlankText(message)) {
    errors->Invalid(path / "message", message, "must be non-empty if specified");
  } else if (absl::StripAsciiWhitespace(message).find_first_of("\r\n") != absl::string_view::npos) {
    errors->Invalid(path / "message", message, "must not contain line breaks");
  }
  if (validation.has_reason()) {
    errors->OneOf(path / "reason", validation.reason(),
                  {"Forbidden", "Invalid", "RequestEntityTooLarge"});
  }
}

void CheckAuditAnnotations(const CheckedPolicy& policy, const AdmissionPolicy& compiled,
                           const Path& path, ErrorList* errors) {
  const auto& annotations = policy.spec().audit_annotations();
  if (annotations.size() > kMostAnnotations) {
    errors->Invalid(
        path, annotations,
        absl::StrCat("must not have more than ", kMostAnnotations, " auditAnnotations"));
  }
  std::set<std::string> keys;
  for (int i = 0; i < annotations.size(); ++i) {
    const std::string& key = annotations[i].key();
    const std::string name = absl::StrCat(policy.metadata().name(), "/", key);
    errors->InvalidEach(path[i] / "key", name, api::CheckQualifiedName(name));
    const Path at = path[i] / "valueExpression";
    const std::string& expression = annotations[i].value_expression();
    if (IsBlankText(expression)) {
      errors->Required(at, "valueExpression is not specified");
    } else if (absl::StripAsciiWhitespace(expression).size() > kLongestAnnotation) {
      errors->Required(at,
                       absl::StrCat("must not exceed ", kLongestAnnotation, " bytes in length"));
    } else {
      CheckCompiled(compiled.annotations[i].expression, at, errors);
    }
    if (!keys.insert(key).second) errors->Duplicate(path[i] / "key", key);
  }
}

// The fields that validating and mutating policies have in common.
template <typename Spec>
void CheckSharedPolicyFields(const Spec& spec, const std::vector<NamedExpression>& variables,
                             const Path& path, ErrorList* errors) {
  errors->OneOf(path / "failurePolicy", spec.failure_policy(), {"Fail", "Ignore"});
  if (spec.has_param_kind()) CheckParamKind(spec.param_kind(), path / "paramKind", errors);
  if (!spec.has_match_constraints()) {
    errors->Required(path / "matchConstraints");
  } else {
    CheckMatchResources(spec.match_constraints(), path / "matchConstraints", errors);
    if (spec.match_constraints().resource_rules().empty()) {
      errors->Required(path / "matchConstraints" / "resourceRules");
    }
  }
  // They are asked before anything else of the policy: its variables are not there yet.
  ExpressionScope scope;
  scope.params = spec.has_param_kind();
  CheckMatchConditions(spec.match_conditions(), scope, path / "matchConditions", errors);
  CheckVariables(spec.variables(), variables, path / "variables", errors);
}

void CheckPolicy(const CheckedPolicy& policy, const Path& path, ErrorList* errors) {
  const cel::PatternScope patterns;
  const auto& spec = policy.spec();
  api::MessagePtr copy(policy.New());
  copy->CopyFrom(policy);
  const auto compiled = CompilePolicy(api::Object::Make(std::move(copy)));
  CheckSharedPolicyFields(spec, compiled->variables, path, errors);
  if (spec.validations().empty() && spec.audit_annotations().empty()) {
    for (const char* member : {"validations", "auditAnnotations"}) {
      errors->Required(path / member,
                       "validations or auditAnnotations must contain at least one item");
    }
  }
  for (int i = 0; i < spec.validations_size(); ++i) {
    CheckValidation(spec.validations(i), compiled->validations[i], (path / "validations")[i],
                    errors);
  }
  CheckAuditAnnotations(policy, *compiled, path / "auditAnnotations", errors);
}

void CheckParamRef(const admissionregistrationv1::ParamRef& ref, const Path& path,
                   ErrorList* errors) {
  if (!ref.name().empty()) {
    errors->InvalidEach(path / "name", ref.name(), api::CheckPathSegment(ref.name()));
  }
  if (ref.has_selector()) api::CheckLabelSelector(ref.selector(), path / "selector", errors);
  if (!ref.name().empty() && ref.has_selector()) {
    errors->Forbidden(path / "name", "name and selector are mutually exclusive");
    errors->Forbidden(path / "selector", "name and selector are mutually exclusive");
  }
  if (ref.name().empty() && !ref.has_selector()) {
    errors->Required(path, "one of name or selector must be specified");
  }
  errors->OneOfRequired(path / "parameterNotFoundAction", ref.parameter_not_found_action(),
                        {"Deny", "Allow"});
}

void CheckActions(const RuleNames& actions, const Path& path, ErrorList* errors) {
  std::set<std::string> seen;
  for (int i = 0; i < actions.size(); ++i) {
    errors->OneOf(path[i], actions[i], {"Audit", "Deny", "Warn"});
    if (!seen.insert(actions[i]).second) errors->Duplicate(path[i], actions[i]);
  }
  if (seen.contains("Deny") && seen.contains("Warn")) {
    errors->Invalid(path, actions,
                    "must not contain both Deny and Warn (repeating the same validation failure "
                    "information in the API response and headers serves no purpose)");
  }
  if (actions.empty()) errors->Required(path, "at least one validation action is required");
}

template <typename Spec>
void CheckSharedBindingFields(const Spec& spec, const Path& path, ErrorList* errors) {
  if (spec.policy_name().empty()) {
    errors->Required(path / "policyName");
  } else {
    errors->InvalidEach(path / "policyName", spec.policy_name(),
                        api::CheckDns1123Subdomain(spec.policy_name()));
  }
  if (spec.has_param_ref()) CheckParamRef(spec.param_ref(), path / "paramRef", errors);
  if (spec.has_match_resources()) {
    CheckMatchResources(spec.match_resources(), path / "matchResources", errors);
  }
}

// A delete has no object to mutate.
void CheckMutatedOperations(const MatchResources& match, const Path& path, ErrorList* errors) {
  for (const auto& rule : match.resource_rules()) {
    for (const std::string& operation : rule.rule_with_operations().operations()) {
      errors->OneOf(path / "resourceRules" / "operations", operation,
                    {"*", "CONNECT", "CREATE", "UPDATE"});
    }
  }
}

void CheckMutation(const admissionregistrationv1::Mutation& mutation,
                   const CompiledMutation& compiled, const Path& path, ErrorList* errors) {
  const std::string& type = mutation.patch_type();
  errors->OneOfRequired(path / "patchType", type, {"ApplyConfiguration", "JSONPatch"});
  if (type != "ApplyConfiguration" && type != "JSONPatch") return;
  const auto check = [&](const char* member, bool present, bool wanted) {
    const std::string when = absl::StrCat(" be specified when patchType is ", type);
    if (!wanted) {
      if (present)
        errors->Invalid(path / member, absl::StrCat("{", member, "}"), "must not" + when);
    } else if (!present) {
      errors->Required(path / member, "must" + when);
    } else if (IsBlankText(compiled.expression.source)) {
      errors->Required(path / member / "expression");
    } else {
      CheckCompiled(compiled.expression, path / member / "expression", errors);
    }
  };
  check("applyConfiguration", mutation.has_apply_configuration(), !compiled.is_json_patch);
  check("jsonPatch", mutation.has_json_patch(), compiled.is_json_patch);
}

void CheckMutatingPolicy(const CheckedMutatingPolicy& policy, const Path& path, ErrorList* errors) {
  const cel::PatternScope patterns;
  const auto& spec = policy.spec();
  const auto compiled =
      CompileMutatingPolicy(api::Object::Make(std::make_unique<CheckedMutatingPolicy>(policy)));
  CheckSharedPolicyFields(spec, compiled->variables, path, errors);
  CheckMutatedOperations(spec.match_constraints(), path / "matchConstraints", errors);
  if (spec.mutations().empty()) {
    errors->Required(path / "mutations", "mutations must contain at least one item");
  }
  for (int i = 0; i < spec.mutations_size(); ++i) {
    CheckMutation(spec.mutations(i), compiled->mutations[i], (path / "mutations")[i], errors);
  }
  errors->OneOfRequired(path / "reinvocationPolicy", spec.reinvocation_policy(),
                        {"IfNeeded", "Never"});
}

}  // namespace

std::vector<api::FieldError> CheckAdmissionPolicy(const google::protobuf::Message& object) {
  ErrorList errors;
  if (object.GetDescriptor() == CheckedPolicy::descriptor()) {
    CheckPolicy(static_cast<const CheckedPolicy&>(object), Path("spec"), &errors);
  } else if (object.GetDescriptor() == CheckedBinding::descriptor()) {
    const auto& spec = static_cast<const CheckedBinding&>(object).spec();
    CheckSharedBindingFields(spec, Path("spec"), &errors);
    CheckActions(spec.validation_actions(), Path("spec.validationActions"), &errors);
  } else if (object.GetDescriptor() == CheckedMutatingPolicy::descriptor()) {
    CheckMutatingPolicy(static_cast<const CheckedMutatingPolicy&>(object), Path("spec"), &errors);
  } else if (object.GetDescriptor() == CheckedMutatingBinding::descriptor()) {
    const auto& spec = static_cast<const CheckedMutatingBinding&>(object).spec();
    CheckSharedBindingFields(spec, Path("spec"), &errors);
    CheckMutatedOperations(spec.match_resources(), Path("spec.matchResources"), &errors);
  }
  return std::move(errors).Take();
}

std::vector<api::FieldError> CheckAdmissionPolicyStatus(const google::protobuf::Message& object) {
  ErrorList errors;
  if (object.GetDescriptor() != CheckedPolicy::descriptor()) return {};
  const auto& status = static_cast<const CheckedPolicy&>(object).status();
  const auto& warnings = status.type_checking().expression_warnings();
  for (int i = 0; i < warnings.size(); ++i) {
    const Path at = Path("status.typeChecking.expressionWarnings")[i];
    if (warnings[i].warning().empty()) errors.Required(at / "warning");
    if (IsBlankText(warnings[i].field_ref())) errors.Required(at / "fieldRef");
  }
  api::CheckConditions(status.conditions(), Path("status.conditions"), &errors);
  return std::move(errors).Take();
}

}  // namespace skiff::apiserver
