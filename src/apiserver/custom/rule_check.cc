// Whether the rules of a definition's schema (x-kubernetes-validations) can be obeyed.
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "apiserver/custom/definition_check.h"
#include "apiserver/custom/rule_costs.h"

namespace skiff::apiserver {
namespace {

using api::ErrorList;
using api::JsonString;
using api::Path;
using Source = apiextensionsv1::JSONSchemaProps;
using SourceRule = apiextensionsv1::ValidationRule;

constexpr char kValidations[] = "x-kubernetes-validations";

// A rule as Kubernetes' errors show it: the members of Go's struct.
api::RawJson Shown(const SourceRule& rule) {
  const auto optional = [](bool there, std::string json) { return there ? json : "null"; };
  std::string json = absl::StrCat(
      R"({"Rule":)", JsonString(rule.rule()), R"(,"Message":)", JsonString(rule.message()),
      R"(,"MessageExpression":)", JsonString(rule.message_expression()), R"(,"Reason":)",
      optional(rule.has_reason(), JsonString(rule.reason())), R"(,"FieldPath":)",
      JsonString(rule.field_path()), R"(,"OptionalOldSelf":)",
      optional(rule.has_optional_old_self(), api::JsonOf(rule.optional_old_self())), "}");
  api::RawJson shown;
  api::AppendHtmlSafe(json, &shown.text);
  return shown;
}

bool IsBlank(const std::string& text) { return absl::StripAsciiWhitespace(text).empty(); }
bool HasLines(const std::string& text) {
  return absl::StrContains(absl::StripAsciiWhitespace(text), '\n');
}

void CheckWords(const SourceRule& rule, const Path& path, ErrorList* errors) {
  const std::string& message = rule.message();
  if (IsBlank(rule.rule())) {
    errors->Required(path / "rule", "rule is not specified");
  } else if (!message.empty() && IsBlank(message)) {
    errors->Invalid(path / "message", message, "must be non-empty if specified");
  } else if (HasLines(message)) {
    errors->Invalid(path / "message", message, "must not contain line breaks");
  } else if (HasLines(rule.rule()) && IsBlank(message)) {
    errors->Required(path / "message", "message must be specified if rule contains line breaks");
  }
  if (!rule.message_expression().empty() && IsBlank(rule.message_expression())) {
    errors->Required(path / "messageExpression",
                     "messageExpression must be non-empty if specified");
  }
}

// What is known of the values that rules are of.
struct RulePlace {
  const Path* unrelated = nullptr;  // See CheckNode.
  HowMany many = 1;
};

void ForbidOptionalOldSelf(const SourceRule& rule, const Path& path, ErrorList* errors) {
  if (!rule.has_optional_old_self()) return;
  errors->Invalid(path / "optionalOldSelf", rule.optional_old_self(),
                  "may not be set if oldSelf is not used in rule");
}

void CheckExpressions(const SourceRule& rule, const cel::Type& self, const SchemaSizes& sizes,
                      const RulePlace& place, const Path& path, RuleCosts* costs,
                      ErrorList* errors) {
  const auto program = CompileRule(rule, self);
  if (!program.ok()) {
    errors->Invalid(path / "rule", Shown(rule), program.status().message());
    return ForbidOptionalOldSelf(rule, path, errors);
  }
  costs->AddRule(rule, self, sizes, place.many, path, errors);
  if (!rule.message_expression().empty()) {
    const auto message = CompileMessage(rule, self);
    if (!message.ok()) {
      errors->Invalid(path / "messageExpression", Shown(rule), message.status().message());
    } else {
      costs->AddMessage(rule, self, sizes, path, errors);
    }
  }
  const bool transition = (*program)->Uses("oldSelf");
  if (transition && place.unrelated != nullptr) {
    errors->Invalid(path / "rule", rule.rule(),
                    absl::StrCat("oldSelf cannot be used on the uncorrelatable portion of the "
                                 "schema within ",
                                 place.unrelated->text()));
  } else if (!transition) {
    ForbidOptionalOldSelf(rule, path, errors);
  }
}

// `place.unrelated`: the outermost schema within which nobody can say what a value was before;
// null: none.
void CheckNode(const Source& schema, bool resource, const RulePlace& place, const Path& path,
               RuleCosts* costs, ErrorList* errors) {
  const HowMany many = HowManyBelow(schema, place.many);
  const auto below = [&](const Source& inner, const Path* unrelated_there, const Path& at) {
    CheckNode(inner, inner.x_kubernetes_embedded_resource(), {unrelated_there, many}, at, costs,
              errors);
  };
  if (schema.additional_properties().has_schema()) {
    below(schema.additional_properties().schema(), place.unrelated, path / "additionalProperties");
  }
  std::map<std::string, const Source*> properties;
  for (const auto& [name, property] : schema.properties()) properties[name] = &property;
  for (const auto& [name, property] : properties) {
    below(*property, place.unrelated, (path / "properties").Key(name));
  }
  if (schema.items().has_schema()) {
    const bool related = place.unrelated != nullptr || schema.x_kubernetes_list_type() == "map";
    below(schema.items().schema(), related ? place.unrelated : &path, path / "items");
  }
  if (schema.x_kubernetes_validations().empty()) return;
  const auto self = TypeOfSchema(schema, resource);
  if (!self) {
    return errors->Internal(path / kValidations,
                            "internal error: failed to construct type information for "
                            "x-kubernetes-validations rules: unable to convert structural schema "
                            "to CEL declarations");
  }
  const SchemaSizes sizes(schema, resource);
  for (int i = 0; i < schema.x_kubernetes_validations_size(); ++i) {
    CheckExpressions(schema.x_kubernetes_validations(i), *self, sizes, place,
                     (path / kValidations)[i], costs, errors);
  }
}

}  // namespace

void CheckRuleFields(const Source& schema, const Path& path, ErrorList* errors) {
  for (int i = 0; i < schema.x_kubernetes_validations_size(); ++i) {
    const SourceRule& rule = schema.x_kubernetes_validations(i);
    const Path at = (path / kValidations)[i];
    CheckWords(rule, at, errors);
    if (rule.has_reason()) {
      errors->OneOf(at / "reason", rule.reason(),
                    {"FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid",
                     "FieldValueRequired"});
    }
    const std::string& field = rule.field_path();
    if (field.empty()) continue;
    if (IsBlank(field)) errors->Invalid(at / "fieldPath", field, "must be non-empty if specified");
    if (absl::StrContains(field, '\n')) {
      errors->Invalid(at / "fieldPath", field, "must not contain line breaks");
    }
    if (!ResolveFieldPath(field, schema)) {
      errors->Invalid(at / "fieldPath", field, "must be a valid path");
    }
  }
}

void CheckRuleExpressions(const Source& root, bool known, const Path& path, ErrorList* errors) {
  RuleCosts costs(known);
  CheckNode(root, /*resource=*/true, {}, path, &costs, errors);
  costs.CheckTotal(path, errors);
}

}  // namespace skiff::apiserver
