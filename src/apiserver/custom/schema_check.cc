// What the schema of a CustomResourceDefinition may say at all, and that its defaults obey it.
#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "api/canonical_json.h"
#include "apiserver/custom/completion.h"
#include "apiserver/custom/definition_check.h"
#include "apiserver/custom/rules.h"
#include "apiserver/custom/value_check.h"

namespace skiff::apiserver {
namespace {

using api::ErrorList;
using api::Path;
using Source = apiextensionsv1::JSONSchemaProps;

constexpr char kListType[] = "x-kubernetes-list-type";
constexpr char kListKeys[] = "x-kubernetes-list-map-keys";
constexpr char kMapType[] = "x-kubernetes-map-type";

// Whether there is anything at the root besides what holds of the status as well, which is checked
// alone on its own path.
bool SaysTooMuchForStatus(const Source& root) {
  Source rest = root;
  rest.clear_description();
  rest.clear_type();
  rest.clear_format();
  rest.clear_title();
  rest.clear_maximum();
  rest.clear_exclusive_maximum();
  rest.clear_minimum();
  rest.clear_exclusive_minimum();
  rest.clear_max_length();
  rest.clear_min_length();
  rest.clear_pattern();
  rest.clear_max_items();
  rest.clear_min_items();
  rest.clear_unique_items();
  rest.clear_multiple_of();
  rest.clear_required();
  rest.clear_items();
  rest.clear_properties();
  rest.clear_external_docs();
  rest.clear_example();
  rest.clear_x_kubernetes_preserve_unknown_fields();
  rest.clear_x_kubernetes_validations();
  return api::JsonOf(rest) != "{}";
}

void CheckRoot(const Source& root, bool status, const Path& path, ErrorList* errors) {
  if (status && !root.type().empty() && root.type() != "object") {
    errors->Invalid(path / "type", root.type(),
                    "only \"object\" is allowed as the type at the root of the schema if the "
                    "status subresource is enabled");
  } else if (status && SaysTooMuchForStatus(root)) {
    errors->Invalid(
        path, root,
        "only [Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum "
        "MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items "
        "Properties ExternalDocs Example XPreserveUnknownFields XValidations] fields are allowed "
        "at the root of the schema if the status subresource is enabled");
  }
  if (root.nullable()) errors->Forbidden(path / "nullable", "nullable cannot be true at the root");
}

// Where a schema stands: defaults are not welcome everywhere.
struct Place {
  bool in_metadata = false;
  std::string no_default;  // Why not: "in top-level metadata"; empty: they are.
};

void CheckUnsupported(const Source& schema, const Place& place, const Path& path,
                      ErrorList* errors) {
  if (schema.has_default_() && !place.no_default.empty()) {
    errors->Forbidden(path / "default", absl::StrCat("must not be set ", place.no_default));
  }
  const auto refuse = [&](bool there, const char* name) {
    if (there) errors->Forbidden(path / name, absl::StrCat(name, " is not supported"));
  };
  refuse(!schema.id().empty(), "id");
  refuse(schema.has_additional_items(), "additionalItems");
  refuse(!schema.pattern_properties().empty(), "patternProperties");
  refuse(!schema.definitions().empty(), "definitions");
  refuse(!schema.dependencies().empty(), "dependencies");
  refuse(schema.has_ref(), "$ref");
  if (schema.type() == "null") {
    errors->Forbidden(path / "type", "type cannot be set to null, use nullable as an alternative");
  }
  if (!schema.items().json_schemas().empty()) {
    errors->Forbidden(path / "items", "items must be a schema object and not an array");
  }
  if (schema.unique_items()) {
    errors->Forbidden(
        path / "uniqueItems",
        "uniqueItems cannot be set to true since the runtime complexity becomes quadratic");
  }
  if (schema.has_x_kubernetes_preserve_unknown_fields() &&
      !schema.x_kubernetes_preserve_unknown_fields()) {
    errors->Invalid(path / "x-kubernetes-preserve-unknown-fields", false,
                    "must be true or undefined");
  }
}

// A kind of list or map asks for the type.
void CheckTypeFor(const char* kind, const char* type, const Source& schema, const Path& path,
                  ErrorList* errors) {
  if (schema.type() == type) return;
  const std::string why = absl::StrCat("must be ", type, " if ", kind, " is specified");
  if (schema.type().empty()) {
    errors->Required(path / "type", why);
  } else {
    errors->Invalid(path / "type", schema.type(), why);
  }
}

void CheckListKeys(const Source& schema, const Path& path, ErrorList* errors) {
  const auto& keys = schema.x_kubernetes_list_map_keys();
  const Source& item = schema.items().schema();
  if (keys.empty()) {
    errors->Required(path / kListKeys, absl::StrCat("must not be empty if ", kListType, " is map"));
  }
  if (!schema.has_items()) {
    errors->Required(path / "items", absl::StrCat("must have a schema if ", kListType, " is map"));
  } else if (!schema.items().has_schema()) {
    errors->Invalid(path / "items", schema.items(),
                    absl::StrCat("must only have a single schema if ", kListType, " is map"));
  } else if (item.type() != "object") {
    errors->Invalid(path / "items" / "type", item.type(),
                    absl::StrCat("must be object if parent array's ", kListType, " is map"));
  }
  if (item.type() != "object") return;
  std::set<std::string> seen;
  for (const std::string& key : keys) {
    const Path at = (path / "items" / "properties").Key(key);
    const auto found = item.properties().find(key);
    if (found == item.properties().end()) {
      errors->Invalid(path / kListKeys, keys, "entries must all be names of item properties");
    } else if (found->second.type() == "array" || found->second.type() == "object") {
      errors->Invalid(
          at / "type", item.type(),
          absl::StrCat("must be a scalar type if parent array's ", kListType, " is map"));
    } else if (found->second.nullable()) {
      errors->Forbidden(at / "nullable", absl::StrCat("this property is in ", kListKeys,
                                                      ", so it cannot be nullable"));
    } else if (!found->second.has_default_() &&
               std::find(item.required().begin(), item.required().end(), key) ==
                   item.required().end()) {
      errors->Required(at / "default", absl::StrCat("this property is in ", kListKeys,
                                                    ", so it must have a default or be a required "
                                                    "property"));
    }
    if (!seen.insert(key).second) {
      errors->Invalid(path / kListKeys, keys, "must not contain duplicate entries");
    }
  }
}

void CheckCollections(const Source& schema, const Path& path, ErrorList* errors) {
  const std::string& list = schema.x_kubernetes_list_type();
  if (schema.has_x_kubernetes_map_type()) {
    CheckTypeFor(kMapType, "object", schema, path, errors);
    if (schema.x_kubernetes_map_type() != "atomic" &&
        schema.x_kubernetes_map_type() != "granular") {
      errors->NotSupported(path / kMapType, schema.x_kubernetes_map_type(), {"atomic", "granular"});
    }
  }
  if (schema.has_x_kubernetes_list_type()) {
    CheckTypeFor(kListType, "array", schema, path, errors);
    if (list != "atomic" && list != "set" && list != "map") {
      errors->NotSupported(path / kListType, list, {"atomic", "map", "set"});
    }
  }
  if (!schema.x_kubernetes_list_map_keys().empty() && list != "map") {
    const std::string why = absl::StrCat("must be map if ", kListKeys, " is non-empty");
    if (schema.has_x_kubernetes_list_type()) {
      errors->Invalid(path / kListType, list, why);
    } else {
      errors->Required(path / kListType, why);
    }
  }
  if (list == "map") CheckListKeys(schema, path, errors);
  const Source& item = schema.items().schema();
  if ((list == "map" || list == "set") && item.nullable()) {
    errors->Forbidden(path / "items" / "nullable",
                      absl::StrCat("cannot be nullable when ", kListType, " is ", list));
  }
  if (list != "set") return;
  if (item.type() == "object" && item.x_kubernetes_map_type() != "atomic") {
    errors->Invalid(path / "items" / kMapType, item.x_kubernetes_map_type(),
                    absl::StrCat("must be atomic as item of a list with ", kListType, "=set"));
  } else if (item.type() == "array" && item.has_x_kubernetes_list_type() &&
             item.x_kubernetes_list_type() != "atomic") {
    errors->Invalid(path / "items" / kListType, item.x_kubernetes_list_type(),
                    absl::StrCat("must be atomic as item of a list with ", kListType, "=set"));
  }
}

void CheckAny(const Source& schema, const Place& place, bool root, const Path& path,
              ErrorList* errors);

void CheckMembers(const Source& schema, const Place& place, bool root, const Path& path,
                  ErrorList* errors) {
  if (schema.has_additional_properties()) {
    const auto& additional = schema.additional_properties();
    if (!schema.properties().empty() && (!additional.allows() || additional.has_schema())) {
      errors->Forbidden(path / "additionalProperties",
                        "additionalProperties and properties are mutual exclusive");
    }
    Place inner = place;
    if (place.in_metadata) {
      inner.no_default = "inside additionalProperties applying to object metadata";
    }
    if (additional.has_schema()) {
      CheckAny(additional.schema(), inner, false, path / "additionalProperties", errors);
    }
  }
  std::set<std::string> names;
  for (const auto& [name, property] : schema.properties()) names.insert(name);
  for (const std::string& name : names) {
    Place inner = place;
    if ((root || schema.x_kubernetes_embedded_resource()) &&
        (name == "metadata" || name == "kind" || name == "apiVersion")) {
      inner.in_metadata = true;
      if (root) inner.no_default = absl::StrCat("in top-level ", name);
    }
    CheckAny(schema.properties().at(name), inner, false, (path / "properties").Key(name), errors);
  }
}

void CheckAny(const Source& schema, const Place& place, bool root, const Path& path,
              ErrorList* errors) {
  CheckUnsupported(schema, place, path, errors);
  const std::string& type = schema.type();
  if (!type.empty() && type != "null") {
    errors->OneOf(path / "type", type,
                  {"array", "boolean", "integer", "number", "object", "string"});
  }
  CheckMembers(schema, place, root, path, errors);
  const auto each = [&](const auto& schemas, const char* name) {
    for (int i = 0; i < schemas.size(); ++i) {
      CheckAny(schemas.Get(i), place, false, (path / name)[i], errors);
    }
  };
  if (schema.has_not_()) CheckAny(schema.not_(), place, false, path / "not", errors);
  each(schema.all_of(), "allOf");
  each(schema.one_of(), "oneOf");
  each(schema.any_of(), "anyOf");
  if (schema.items().has_schema()) {
    CheckAny(schema.items().schema(), place, false, path / "items", errors);
  }
  CheckCollections(schema, path, errors);
  CheckRuleFields(schema, path, errors);
}

// Each default is what the schema where it stands would leave as it is, and approve of.
void CheckDefaults(const Schema& schema, const Path& path, ErrorList* errors, bool root = false) {
  if (schema.default_value) {
    const Path at = path / "default";
    const api::RawJson text{api::CanonicalJson(*schema.default_value)};
    api::JsonValue content = *schema.default_value;
    if (root && content.is_object()) {  // A schema need not declare these fields.
      std::erase_if(content.entries(), [](const auto& entry) {
        return entry.first == "apiVersion" || entry.first == "kind" || entry.first == "metadata";
      });
    }
    api::JsonValue pruned = content;
    Prune(schema, &pruned, nullptr);
    if (pruned != content) {
      errors->Invalid(at, text, "must not have unknown fields");
    } else {
      errors->Append(CheckValue(schema, *schema.default_value, nullptr, at.text()));
    }
  }
  for (const auto& [name, property] : schema.properties) {
    CheckDefaults(*property, (path / "properties").Key(name), errors);
  }
  if (schema.items) CheckDefaults(*schema.items, path / "items", errors);
  if (schema.additional && schema.additional->schema) {
    CheckDefaults(*schema.additional->schema, path / "additionalProperties", errors);
  }
}

// Each is also what the rules where it stands let pass, in place of itself and of nothing.
void CheckDefaults(const RuleNode& rules, const Path& path, ErrorList* errors) {
  if (rules.schema->default_value) {
    const api::JsonValue& value = *rules.schema->default_value;
    std::vector<api::FieldError> faults = CheckRules(rules, value, &value);
    if (faults.empty()) faults = CheckRules(rules, value, nullptr);
    for (api::FieldError& fault : faults) {
      const std::string at((path / "default").text());
      const bool whole = fault.field == "<nil>";
      fault.field = whole                   ? at
                    : fault.field[0] == '[' ? absl::StrCat(at, fault.field)
                                            : absl::StrCat(at, ".", fault.field);
    }
    errors->Append(std::move(faults));
  }
  for (const auto& [name, property] : rules.properties) {
    CheckDefaults(*property, (path / "properties").Key(name), errors);
  }
  if (rules.items != nullptr) CheckDefaults(*rules.items, path / "items", errors);
}

}  // namespace

void CheckSchema(const Source& schema, bool status, bool known, const Path& path,
                 ErrorList* errors) {
  ErrorList found;
  CheckRoot(schema, status, path, &found);
  CheckAny(schema, {}, /*root=*/true, path, &found);
  std::vector<api::FieldError> structure = CheckStructure(schema, path);
  const auto compiled = structure.empty() ? CompileSchema(schema) : nullptr;
  if (compiled != nullptr) CheckDefaults(*compiled, path, &found, /*root=*/true);
  found.Append(std::move(structure));
  // What is wrong with the schema would make no sense in the words of a compiler.
  if (found.empty()) CheckRuleExpressions(schema, known, path, &found);
  const RuleNode::Ptr rules = found.empty() ? CompileRules(schema, *compiled) : nullptr;
  if (rules != nullptr) CheckDefaults(*rules, path, &found);
  errors->Append(std::move(found).Take());
}

}  // namespace skiff::apiserver
