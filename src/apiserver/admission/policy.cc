#include "apiserver/admission/policy.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "apiserver/custom/rule_source.h"
#include "cel/patterns.h"
#include "k8s.io/apiextensions_apiserver/pkg/apis/apiextensions/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

using cel::Kind;
using cel::Type;
using PolicySpec = admissionregistrationv1::ValidatingAdmissionPolicySpec;

// So many kinds are looked at for each of a policy's rules.
constexpr size_t kMostKinds = 10;

struct TypedKind {
  const api::ResourceInfo* resource;
  const CustomVersion* custom = nullptr;  // Of a custom resource.
};

Type TypeOf(const TypedKind& kind) {
  if (kind.custom == nullptr) return cel::TypeOfMessage(kind.resource->prototype->GetDescriptor());
  using Definition = apiextensionsv1::CustomResourceDefinition;
  for (const auto& version : kind.custom->definition->object->As<Definition>().spec().versions()) {
    if (version.name() != kind.resource->version) continue;
    return TypeOfSchema(version.schema().open_apiv3_schema(), /*resource=*/true).value_or(Type());
  }
  return Type();
}

// All that are served.
std::vector<TypedKind> AllKinds(const std::vector<CustomDefinitionPtr>& custom) {
  std::vector<TypedKind> out;
  for (const api::ResourceInfo& resource : api::Resources()) out.push_back({&resource});
  for (const CustomDefinitionPtr& definition : custom) {
    for (const CustomVersion& version : definition->versions) {
      if (version.served) out.push_back({version.resource, &version});
    }
  }
  return out;
}

// Those that the rules name without wildcards.
std::vector<TypedKind> KindsOf(const PolicySpec& spec, const std::vector<TypedKind>& all) {
  const auto has = [](const auto& list, absl::string_view wanted) {
    return std::find(list.begin(), list.end(), wanted) != list.end();
  };
  std::set<std::tuple<absl::string_view, absl::string_view, absl::string_view>> seen;
  std::vector<TypedKind> out;
  for (const auto& named : spec.match_constraints().resource_rules()) {
    const auto& rule = named.rule_with_operations().rule();
    if (has(rule.api_groups(), "*") || has(rule.api_versions(), "*")) continue;
    for (const TypedKind& kind : all) {
      const api::ResourceInfo& resource = *kind.resource;
      if (has(rule.api_groups(), resource.group) && has(rule.api_versions(), resource.version) &&
          has(rule.resources(), resource.resource) &&
          seen.emplace(resource.group, resource.version, resource.kind).second) {
        out.push_back(kind);
      }
    }
  }
  std::sort(out.begin(), out.end(), [](const TypedKind& a, const TypedKind& b) {
    return std::tie(a.resource->group, a.resource->version, a.resource->kind) <
           std::tie(b.resource->group, b.resource->version, b.resource->kind);
  });
  if (out.size() > kMostKinds) out.resize(kMostKinds);
  return out;
}

// Finds what does not fit one kind.
class TypeChecker {
 public:
  TypeChecker(const PolicySpec& spec, const TypedKind& kind, const std::vector<TypedKind>& all)
      : resource_(*kind.resource) {
    scope_.variables = &fields_;
    scope_.object_type = TypeOf(kind);
    scope_.params = spec.has_param_kind();
    for (const TypedKind& params : all) {
      if (params.resource->kind == spec.param_kind().kind() &&
          params.resource->api_version() == spec.param_kind().api_version()) {
        scope_.params_type = TypeOf(params);
      }
    }
    CompileVariables(spec.variables(), scope_, &fields_);
  }

  // Empty: it fits.
  std::string Check(absl::string_view expression) const {
    const Expression compiled = CompileExpression(expression, scope_, {});
    if (compiled.program != nullptr) return "";
    return absl::StrCat(resource_.group, "/", resource_.version, ", Kind=", resource_.kind, ": ",
                        absl::StripPrefix(compiled.error, "compilation failed: "), "\n");
  }

 private:
  const api::ResourceInfo& resource_;
  std::vector<cel::Field> fields_;
  ExpressionScope scope_;
};

}  // namespace

bool IsPolicyOrBinding(const api::ResourceInfo& resource) {
  return &resource == &api::ResourceOf<admissionregistrationv1::ValidatingAdmissionPolicy>() ||
         &resource ==
             &api::ResourceOf<admissionregistrationv1::ValidatingAdmissionPolicyBinding>() ||
         &resource == &api::ResourceOf<admissionregistrationv1::MutatingAdmissionPolicy>() ||
         &resource == &api::ResourceOf<admissionregistrationv1::MutatingAdmissionPolicyBinding>();
}

std::vector<NamedExpression> CompileVariables(const PolicyVariables& variables,
                                              const ExpressionScope& scope,
                                              std::vector<cel::Field>* fields) {
  std::vector<NamedExpression> out;
  for (const auto& variable : variables) {
    Expression one = CompileExpression(variable.expression(), scope, {});
    const Type type = one.program == nullptr ? Type() : one.program->type();
    out.push_back({variable.name(), std::move(one)});
    if (absl::StripAsciiWhitespace(variable.expression()).empty()) continue;
    fields->push_back({variable.name(), type});
  }
  return out;
}

std::shared_ptr<const AdmissionPolicy> CompilePolicy(api::ObjectPtr object) {
  const cel::PatternScope patterns;
  auto out = std::make_shared<AdmissionPolicy>();
  const PolicySpec& spec = object->As<admissionregistrationv1::ValidatingAdmissionPolicy>().spec();
  out->spec = &spec;
  out->object = std::move(object);
  std::vector<cel::Field> fields;
  ExpressionScope scope;
  scope.params = spec.has_param_kind();
  if (!spec.variables().empty()) scope.variables = &fields;
  out->variables = CompileVariables(spec.variables(), scope, &fields);
  for (const auto& condition : spec.match_conditions()) {
    out->conditions.push_back(
        {condition.name(), CompileExpression(condition.expression(), scope, {Kind::kBool})});
  }
  for (const auto& annotation : spec.audit_annotations()) {
    out->annotations.push_back(
        {annotation.key(),
         CompileExpression(annotation.value_expression(), scope, {Kind::kString, Kind::kNull})});
  }
  ExpressionScope message_scope = scope;
  message_scope.authorizer = false;
  for (const auto& validation : spec.validations()) {
    PolicyValidation one;
    one.rule = CompileExpression(validation.expression(), scope, {Kind::kBool});
    if (!validation.message_expression().empty()) {
      one.message =
          CompileExpression(validation.message_expression(), message_scope, {Kind::kString});
    }
    one.text = std::string(absl::StripAsciiWhitespace(validation.message()));
    if (one.text.empty()) {
      one.text =
          absl::StrCat("failed expression: ", absl::StripAsciiWhitespace(validation.expression()));
    }
    one.reason = validation.reason();
    out->validations.push_back(std::move(one));
  }
  return out;
}

void CheckTypes(const PolicySpec& spec, const std::vector<CustomDefinitionPtr>& custom,
                admissionregistrationv1::TypeChecking* out) {
  const cel::PatternScope patterns;
  const std::vector<TypedKind> all = AllKinds(custom);
  std::vector<std::unique_ptr<TypeChecker>> checkers;
  for (const TypedKind& kind : KindsOf(spec, all)) {
    checkers.push_back(std::make_unique<TypeChecker>(spec, kind, all));
  }
  const auto check = [&](const std::string& expression, std::string field) {
    std::string warnings;
    for (const auto& checker : checkers) {
      const std::string one = checker->Check(expression);
      if (!one.empty()) absl::StrAppend(&warnings, warnings.empty() ? "" : "\n", one);
    }
    if (warnings.empty()) return;
    auto* warning = out->add_expression_warnings();
    warning->set_field_ref(std::move(field));
    warning->set_warning(std::move(warnings));
  };
  for (int i = 0; i < spec.validations_size(); ++i) {
    const std::string at = absl::StrCat("spec.validations[", i, "].");
    check(spec.validations(i).expression(), at + "expression");
    const std::string& message = spec.validations(i).message_expression();
    if (!message.empty()) check(message, at + "messageExpression");
  }
}

}  // namespace skiff::apiserver
