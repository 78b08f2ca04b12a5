#include "apiserver/custom/definition_check.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/conditions.h"
#include "api/object.h"
#include "api/same.h"
#include "api/validation/names.h"
#include "apiserver/custom/json_path.h"
#include "apiserver/custom/schema.h"
#include "apiserver/custom/value_check.h"
#include "apiserver/webhook/client_config_check.h"
#include "base/certificate.h"
#include "cel/patterns.h"

namespace skiff::apiserver {
namespace {

using api::ErrorList;
using api::Path;
using Definition = apiextensionsv1::CustomResourceDefinition;
using Spec = apiextensionsv1::CustomResourceDefinitionSpec;
using Version = apiextensionsv1::CustomResourceDefinitionVersion;

constexpr size_t kMostSelectable = 8;

// All faults of a name as one sentence.
void CheckLabelName(const std::string& name, const Path& path, absl::string_view before,
                    ErrorList* errors) {
  const auto faults = api::CheckDns1035Label(absl::AsciiStrToLower(name));
  const bool right = faults.empty() && (!before.empty() || name == absl::AsciiStrToLower(name));
  if (right) return;
  const auto exact = before.empty() ? api::CheckDns1035Label(name) : faults;
  errors->Invalid(path, name, absl::StrCat(before, absl::StrJoin(exact, ",")));
}

void CheckNames(const Spec& spec, const Path& path, ErrorList* errors) {
  constexpr absl::string_view kMixed = "may have mixed case, but should otherwise match: ";
  const auto& names = spec.names();
  const struct {
    const char* member;
    const std::string& name;
    absl::string_view before;
  } needed[] = {{"plural", names.plural(), ""},
                {"singular", names.singular(), ""},
                {"kind", names.kind(), kMixed},
                {"listKind", names.list_kind(), kMixed}};
  for (const auto& [member, name, before] : needed) {
    if (name.empty()) errors->Required(path / member);
  }
  for (const auto& [member, name, before] : needed) {
    if (!name.empty()) CheckLabelName(name, path / member, before, errors);
  }
  for (int i = 0; i < names.short_names_size(); ++i) {
    CheckLabelName(names.short_names(i), (path / "shortNames")[i], "", errors);
  }
  if (!names.kind().empty() && names.kind() == names.list_kind()) {
    errors->Invalid(path / "listKind", names.list_kind(), "kind and listKind may not be the same");
  }
  for (int i = 0; i < names.categories_size(); ++i) {
    CheckLabelName(names.categories(i), (path / "categories")[i], "", errors);
  }
}

void CheckGroup(const std::string& group, const Path& path, ErrorList* errors) {
  if (group.empty()) return errors->Required(path);
  const auto faults = api::CheckDns1123Subdomain(group);
  if (!faults.empty()) {
    errors->Invalid(path, group, absl::StrJoin(faults, ","));
  } else if (!absl::StrContains(group, '.')) {
    errors->Invalid(path, group, "should be a domain with at least one dot");
  }
}

// `word`: what the field is called in errors; it must be a path from the object.
bool CheckSimplePath(const std::string& text, const Path& path, ErrorList* errors) {
  if (text.empty()) {
    errors->Required(path);
  } else if (text[0] != '.') {
    errors->Invalid(path, text, "must be a simple json path starting with .");
  } else {
    return true;
  }
  return false;
}

void CheckColumns(const Version& version, const Path& path, ErrorList* errors) {
  constexpr absl::string_view kTypes = "must be one of boolean,date,integer,number,string";
  static const auto* const types =
      new std::set<std::string>{"boolean", "date", "integer", "number", "string"};
  static const auto* const formats = new std::set<std::string>{
      "byte", "date", "date-time", "double", "float", "int32", "int64", "password"};
  for (int i = 0; i < version.additional_printer_columns_size(); ++i) {
    const auto& column = version.additional_printer_columns(i);
    const Path at = path[i];
    if (column.name().empty()) errors->Required(at / "name");
    if (column.type().empty()) {
      errors->Required(at / "type", kTypes);
    } else if (!types->contains(column.type())) {
      errors->Invalid(at / "type", column.type(), kTypes);
    }
    if (!column.format().empty() && !formats->contains(column.format())) {
      errors->Invalid(at / "format", column.format(),
                      absl::StrCat("must be one of ", absl::StrJoin(*formats, ",")));
    }
    CheckSimplePath(column.json_path(), at / "JSONPath", errors);
  }
}

void CheckScalePath(const std::string& text, std::initializer_list<absl::string_view> below,
                    absl::string_view where, const Path& path, ErrorList* errors) {
  if (!CheckSimplePath(text, path, errors)) return;
  const bool right = std::any_of(below.begin(), below.end(), [&](absl::string_view one) {
    return absl::StartsWith(text, one);
  });
  if (!right) errors->Invalid(path, text, absl::StrCat("should be a json path under ", where));
}

void CheckParts(const Version& version, const Path& path, ErrorList* errors) {
  if (!version.subresources().has_scale()) return;
  const auto& scale = version.subresources().scale();
  const Path at = path / "scale";
  CheckScalePath(scale.spec_replicas_path(), {".spec."}, ".spec", at / "specReplicasPath", errors);
  CheckScalePath(scale.status_replicas_path(), {".status."}, ".status", at / "statusReplicasPath",
                 errors);
  if (scale.label_selector_path().empty()) return;
  CheckScalePath(scale.label_selector_path(), {".spec.", ".status."}, "either .spec or .status",
                 at / "labelSelectorPath", errors);
}

// What the schema says of a field by its path; null: it is none of its fields.
const Schema* SchemaAt(const Schema& root, absl::string_view path) {
  const Schema* at = &root;
  absl::ConsumePrefix(&path, ".");
  for (const absl::string_view name : absl::StrSplit(path, '.')) {
    at = at->Property(name);
    if (at == nullptr) return nullptr;
  }
  return at;
}

void CheckSelectable(const Version& version, const Path& path, ErrorList* errors) {
  if (version.selectable_fields().empty()) return;
  if (!version.schema().has_open_apiv3_schema()) {
    return errors->Invalid(path, "", "may only be set when validations.schema is included");
  }
  const Schema::Ptr schema = CompileSchema(version.schema().open_apiv3_schema());
  std::set<std::string> seen;
  for (int i = 0; i < version.selectable_fields_size(); ++i) {
    const std::string& field = version.selectable_fields(i).json_path();
    const Path at = path[i] / "jsonPath";
    const Schema* found = field.empty() ? nullptr : SchemaAt(*schema, field);
    if (field.empty()) {
      errors->Required(at);
      continue;
    }
    if (absl::StartsWith(field, ".metadata")) {
      errors->Invalid(at, field, "must not point to fields in metadata");
    } else if (found == nullptr || field[0] != '.') {
      errors->Invalid(at, field, "is an invalid path: does not refer to a valid field");
    } else if (found->type != "string" && found->type != "boolean" && found->type != "integer") {
      errors->Invalid(at, field,
                      "must point to a field of type string, boolean or integer. Enum string "
                      "fields and strings with formats are allowed.");
    }
    if (!seen.insert(field).second) errors->Duplicate(at, field);
  }
  if (seen.size() > kMostSelectable) {
    errors->TooMany(path, static_cast<int64_t>(seen.size()), kMostSelectable);
  }
}

// What all versions have alike is one thing to Kubernetes, and its errors name it so.
template <typename Part>
bool AllAlike(const Spec& spec, const Part& part) {
  return std::all_of(spec.versions().begin(), spec.versions().end(), [&](const Version& version) {
    return api::LooksSame(part(version), part(spec.versions(0)));
  });
}

// Whether the version had the same schema in `old`, which may be null.
bool IsKnown(const Version& version, const Definition* old) {
  if (old == nullptr) return false;
  const auto& versions = old->spec().versions();
  return std::any_of(versions.begin(), versions.end(), [&](const Version& one) {
    return one.name() == version.name() && api::LooksSame(one.schema(), version.schema());
  });
}

// A default for the whole object needs an apiVersion, a kind and valid metadata. Older releases did
// not check this, so a definition that already has such a default is exempt.
void CheckRootDefault(const Version& version, const Definition* old, const Path& path,
                      ErrorList* errors) {
  const auto has_default = [](const Version& one) {
    return one.schema().open_apiv3_schema().has_default_();
  };
  if (!has_default(version) || !errors->empty()) return;
  if (old != nullptr &&
      std::any_of(old->spec().versions().begin(), old->spec().versions().end(), has_default)) {
    return;
  }
  const auto compiled = CompileSchema(version.schema().open_apiv3_schema());
  if (compiled == nullptr || !compiled->default_value) return;
  Schema resource;
  resource.embedded_resource = true;
  std::vector<api::FieldError> found = CheckEmbedded(resource, *compiled->default_value);
  for (api::FieldError& error : found) error.field = absl::StrCat(path.text(), ".", error.field);
  errors->Append(std::move(found));
}

void CheckDeprecation(const Version& version, const Path& path, ErrorList* errors) {
  if (!version.has_deprecation_warning()) return;
  const std::string& warning = version.deprecation_warning();
  if (!version.deprecated()) {
    return errors->Invalid(path, warning, "can only be set for deprecated versions");
  }
  if (warning.size() > 256) errors->Invalid(path, warning, "must be <= 256 characters long");
  if (warning.empty()) errors->Invalid(path, warning, "must not be an empty string");
  const auto is_control = [](char c) { return absl::ascii_iscntrl(static_cast<unsigned char>(c)); };
  const auto at = std::find_if(warning.begin(), warning.end(), is_control);
  if (at != warning.end()) {
    errors->Invalid(path, warning,
                    absl::StrCat("must only contain printable UTF-8 characters; non-printable "
                                 "character found at index ",
                                 at - warning.begin()));
  }
}

bool HasSchemaKeyword(const apiextensionsv1::JSONSchemaProps& schema) {
  const auto in_property = [](const auto& entry) { return HasSchemaKeyword(entry.second); };
  return !schema.schema().empty() ||
         std::any_of(schema.properties().begin(), schema.properties().end(), in_property) ||
         (schema.has_items() && HasSchemaKeyword(schema.items().schema())) ||
         (schema.has_additional_properties() &&
          HasSchemaKeyword(schema.additional_properties().schema()));
}

void CheckVersions(const Spec& spec, const Definition* old, const Path& path, ErrorList* errors) {
  std::set<std::string> names;
  int stored = 0;
  const bool one_schema = AllAlike(
      spec, [](const Version& v) -> auto& { return v.schema(); });
  const bool one_parts = AllAlike(
      spec, [](const Version& v) -> auto& { return v.subresources(); });
  for (int i = 0; i < spec.versions_size(); ++i) {
    const Version& version = spec.versions(i);
    const Path at = (path / "versions")[i];
    const bool first = i == 0;
    if (version.storage()) ++stored;
    CheckLabelName(version.name(), at / "name", "", errors);
    if (version.name().empty()) errors->InvalidEach(at / "name", "", api::CheckDns1035Label(""));
    names.insert(version.name());
    CheckDeprecation(version, at / "deprecationWarning", errors);
    if (!version.schema().has_open_apiv3_schema()) {
      errors->Required(at / "schema" / "openAPIV3Schema");
    } else if (first || !one_schema) {
      const Path root = (one_schema ? path / "validation" : at / "schema") / "openAPIV3Schema";
      CheckSchema(version.schema().open_apiv3_schema(), version.subresources().has_status(),
                  IsKnown(version, old), root, errors);
      CheckRootDefault(version, old, root / "default", errors);
      // Earlier releases stored definitions with "$schema", and those can still be updated.
      if (old == nullptr && HasSchemaKeyword(version.schema().open_apiv3_schema())) {
        errors->Invalid(root, "", "OpenAPIV3Schema 'schema' is not supported");
      }
    }
    if (first || !one_parts) {
      CheckParts(version, one_parts ? path / "subresources" : at / "subresources", errors);
    }
    const bool alone = spec.versions_size() == 1;
    CheckColumns(version, (alone ? path : at) / "additionalPrinterColumns", errors);
    CheckSelectable(version, (alone ? path : at) / "selectableFields", errors);
  }
  if (static_cast<int>(names.size()) != spec.versions_size()) {
    errors->Invalid(path / "versions", spec.versions(), "must contain unique version names");
  }
  if (stored != 1) {
    errors->Invalid(path / "versions", spec.versions(),
                    "must have exactly one version marked as storage version");
  }
  // Kubernetes keeps the first version's name in a field of its own as well.
  if (!spec.versions().empty() && !spec.versions(0).name().empty()) {
    CheckLabelName(spec.versions(0).name(), path / "version", "", errors);
  }
}

const std::string& AuthoritiesOf(const Definition& definition) {
  return definition.spec().conversion().webhook().client_config().ca_bundle();
}

bool IsEstablished(const Definition& definition) {
  const auto* condition = api::FindCondition(definition.status().conditions(), "Established");
  return condition != nullptr && condition->status() == "True";
}

// A definition that names no certificate is not served before it does
// (controllers/custom_definition.h); one that is served may not lose what it has.
void CheckAuthorities(const Definition& now, const Definition* old, const Path& path,
                      ErrorList* errors) {
  const std::string& bundle = AuthoritiesOf(now);
  if (bundle.empty() || HasCertificate(bundle) || old == nullptr || !IsEstablished(*old)) return;
  const std::string& before = AuthoritiesOf(*old);
  if (!before.empty() && !HasCertificate(before)) return;
  errors->Invalid(path, absl::Base64Escape(bundle),
                  absl::StrCat("unable to load root certificates: ",
                               absl::StrContains(bundle, "-----BEGIN ")
                                   ? "no valid certificate authority data seen"
                                   : "unable to parse bytes as PEM block"));
}

void CheckConversion(const Definition& now, const Definition* old, const Path& path,
                     ErrorList* errors) {
  const Spec& spec = now.spec();
  const auto& conversion = spec.conversion();
  const Path config = path / "webhookClientConfig";
  const Path versions = path / "conversionReviewVersions";
  errors->OneOfRequired(path / "strategy", conversion.strategy(), {"None", "Webhook"});
  if (conversion.strategy() != "Webhook") {
    constexpr absl::string_view kUnused = "should not be set when strategy is not set to Webhook";
    if (conversion.webhook().has_client_config()) errors->Forbidden(config, kUnused);
    if (!conversion.webhook().conversion_review_versions().empty()) {
      errors->Forbidden(versions, kUnused);
    }
    return;
  }
  if (spec.preserve_unknown_fields()) {
    errors->Invalid(path / "strategy", conversion.strategy(),
                    "must be None if spec.preserveUnknownFields is true");
  }
  if (!conversion.webhook().has_client_config()) {
    errors->Required(config, "required when strategy is set to Webhook");
  } else {
    CheckClientConfig(conversion.webhook().client_config(), config, errors);
    CheckAuthorities(now, old, config / "caBundle", errors);
  }
  CheckReviewVersions(conversion.webhook().conversion_review_versions(), versions, "", errors);
}

// A version that objects may be stored in stays in the definition.
void CheckStored(const Definition& definition, const Path& path, ErrorList* errors) {
  const auto& versions = definition.spec().versions();
  const auto& stored = definition.status().stored_versions();
  if (stored.empty()) errors->Invalid(path, stored, "must have at least one stored version");
  for (int i = 0; i < stored.size(); ++i) {
    const std::string& name = stored.Get(i);
    const bool there = std::any_of(versions.begin(), versions.end(),
                                   [&](const Version& one) { return one.name() == name; });
    if (there) continue;
    errors->Invalid(
        path[i], name,
        absl::StrCat("missing from spec.versions; ", name,
                     " was previously a storage version, and must remain in spec.versions until a "
                     "storage migration ensures no data remains persisted in ",
                     name, " and removes ", name, " from status.storedVersions"));
  }
}

// Groups of Kubernetes' own are extended by those who have asked.
void CheckApproval(const Definition& definition, const Definition* old, ErrorList* errors) {
  if (!api::IsCommunityGroup(definition.spec().group())) return;
  const auto approval = [](const Definition& of) -> std::string {
    const auto& annotations = of.metadata().annotations();
    const auto found = annotations.find(api::kApprovalAnnotation);
    return found == annotations.end() ? "" : found->second;
  };
  const std::string now = approval(definition);
  if (old != nullptr && approval(*old) == now) return;
  const Path path = Path("metadata.annotations").Key(api::kApprovalAnnotation);
  if (now.empty()) {
    errors->Required(path,
                     "protected groups must have approval annotation \"api-approved.kubernetes.io\""
                     ", see https://github.com/kubernetes/enhancements/pull/1111");
  } else if (!absl::StartsWith(now, "unapproved") && !absl::StartsWith(now, "https://")) {
    errors->Invalid(path, now,
                    "protected groups must have approval annotation \"api-approved.kubernetes.io\" "
                    "with either a URL or a reason starting with \"unapproved\", see "
                    "https://github.com/kubernetes/enhancements/pull/1111");
  }
}

void CheckDefinitionName(const Definition& definition, ErrorList* errors) {
  const Spec& spec = definition.spec();
  const auto check = [&](const char* field, const std::string& name) {
    if (name.empty() || name == absl::StrCat(spec.names().plural(), ".", spec.group())) return;
    errors->Invalid(Path(field), name, "must be spec.names.plural+\".\"+spec.group");
  };
  check("metadata.generateName", definition.metadata().generate_name());
  check("metadata.name", definition.metadata().name());
}

void CheckUnchanged(const Definition& now, const Definition& old, const Path& path,
                    ErrorList* errors) {
  if (IsEstablished(old)) {
    errors->Immutable(path / "scope", now.spec().scope(), now.spec().scope() == old.spec().scope());
    errors->Immutable(path / "names" / "kind", now.spec().names().kind(),
                      now.spec().names().kind() == old.spec().names().kind());
  }
  errors->Immutable(path / "group", now.spec().group(), now.spec().group() == old.spec().group());
  errors->Immutable(path / "names" / "plural", now.spec().names().plural(),
                    now.spec().names().plural() == old.spec().names().plural());
}

}  // namespace

std::vector<api::FieldError> CheckDefinition(const google::protobuf::Message& object,
                                             const google::protobuf::Message* old) {
  if (object.GetDescriptor() != Definition::descriptor()) return {};
  const cel::PatternScope patterns;
  const auto& now = static_cast<const Definition&>(object);
  const auto* before = static_cast<const Definition*>(old);
  const Spec& spec = now.spec();
  ErrorList errors;
  const Path path("spec");
  if (old == nullptr) CheckDefinitionName(now, &errors);
  CheckGroup(spec.group(), path / "group", &errors);
  errors.OneOfRequired(path / "scope", spec.scope(), {"Cluster", "Namespaced"});
  CheckVersions(spec, before, path, &errors);
  CheckNames(spec, path / "names", &errors);
  CheckConversion(now, before, path / "conversion", &errors);
  if (before != nullptr) CheckUnchanged(now, *before, path, &errors);
  CheckStored(now, Path("status.storedVersions"), &errors);
  CheckApproval(now, before, &errors);
  if (spec.preserve_unknown_fields()) {
    errors.Invalid(path / "preserveUnknownFields", true,
                   "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in "
                   "spec.versions[*].schema instead");
  }
  return std::move(errors).Take();
}

namespace {

// Of a structural schema: what stands in its allOf and the like says nothing of formats.
void AddUnknownFormats(const apiextensionsv1::JSONSchemaProps& schema, std::set<std::string>* out) {
  if (schema.type() == "string" && !schema.format().empty() && !IsKnownFormat(schema.format())) {
    out->insert(schema.format());
  }
  for (const auto& [name, property] : schema.properties()) AddUnknownFormats(property, out);
  if (schema.has_items()) AddUnknownFormats(schema.items().schema(), out);
  if (schema.has_additional_properties()) {
    AddUnknownFormats(schema.additional_properties().schema(), out);
  }
}

std::set<std::string> AllUnknownFormats(const Definition& definition) {
  std::set<std::string> out;
  for (const Version& version : definition.spec().versions()) {
    AddUnknownFormats(version.schema().open_apiv3_schema(), &out);
  }
  return out;
}

}  // namespace

std::vector<std::string> UnknownFormats(const Definition& now, const Definition* old) {
  const std::set<std::string> all = AllUnknownFormats(now);
  const std::set<std::string> known =
      old == nullptr ? std::set<std::string>() : AllUnknownFormats(*old);
  std::vector<std::string> out;
  std::set_difference(all.begin(), all.end(), known.begin(), known.end(), std::back_inserter(out));
  return out;
}

}  // namespace skiff::apiserver
