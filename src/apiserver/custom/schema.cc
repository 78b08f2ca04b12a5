#include "apiserver/custom/schema.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/canonical_json.h"
#include "cel/patterns.h"

namespace skiff::apiserver {
namespace {

using Source = apiextensionsv1::JSONSchemaProps;

std::vector<Schema::Ptr> CompileEach(const google::protobuf::RepeatedPtrField<Source>& sources) {
  std::vector<Schema::Ptr> out;
  for (const Source& source : sources) out.push_back(CompileSchema(source));
  return out;
}

template <typename To, typename From>
void CopyIf(bool there, From value, std::optional<To>* to) {
  if (there) *to = value;
}

// Values of any type stand in definitions as JSON. Members of objects come sorted.
api::JsonValue ValueOf(const apiextensionsv1::JSON& json) {
  auto value = api::JsonValue::Parse(json.raw());
  if (value.ok()) value = api::JsonValue::Parse(api::CanonicalJson(*value));
  return value.ok() ? *std::move(value) : api::JsonValue();
}

void CopyLimits(const Source& from, Schema* to) {
  CopyIf(from.has_maximum(), from.maximum(), &to->maximum);
  CopyIf(from.has_minimum(), from.minimum(), &to->minimum);
  CopyIf(from.has_multiple_of(), from.multiple_of(), &to->multiple_of);
  CopyIf(from.has_max_length(), from.max_length(), &to->max_length);
  CopyIf(from.has_min_length(), from.min_length(), &to->min_length);
  CopyIf(from.has_max_items(), from.max_items(), &to->max_items);
  CopyIf(from.has_min_items(), from.min_items(), &to->min_items);
  CopyIf(from.has_max_properties(), from.max_properties(), &to->max_properties);
  CopyIf(from.has_min_properties(), from.min_properties(), &to->min_properties);
  to->exclusive_maximum = from.exclusive_maximum();
  to->exclusive_minimum = from.exclusive_minimum();
  to->pattern = from.pattern();
  if (!to->pattern.empty()) {
    auto compiled = cel::CompilePattern(to->pattern);
    if (compiled.ok()) to->compiled_pattern = *std::move(compiled);
  }
}

}  // namespace

Schema::Ptr CompileSchema(const Source& source) {
  auto out = std::make_unique<Schema>();
  out->type = source.type();
  out->format = source.format();
  out->nullable = source.nullable();
  out->preserve_unknown_fields = source.x_kubernetes_preserve_unknown_fields();
  out->embedded_resource = source.x_kubernetes_embedded_resource();
  out->int_or_string = source.x_kubernetes_int_or_string();
  if (source.has_default_()) {
    // Null is no default.
    api::JsonValue value = ValueOf(source.default_());
    if (!value.is_null()) out->default_value = std::move(value);
  }
  for (const auto& [name, property] : source.properties()) {
    out->properties.emplace_back(name, CompileSchema(property));
  }
  std::sort(out->properties.begin(), out->properties.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  if (source.has_additional_properties()) {
    const auto& additional = source.additional_properties();
    out->additional = Schema::Additional{};
    out->additional->allowed = additional.allows() || additional.has_schema();
    if (additional.has_schema()) out->additional->schema = CompileSchema(additional.schema());
  }
  if (source.items().has_schema()) out->items = CompileSchema(source.items().schema());
  out->list_type = source.x_kubernetes_list_type();
  out->list_map_keys.assign(source.x_kubernetes_list_map_keys().begin(),
                            source.x_kubernetes_list_map_keys().end());
  out->map_type = source.x_kubernetes_map_type();
  CopyLimits(source, out.get());
  for (const auto& value : source.enum_()) {
    const api::JsonValue& one = out->enumeration.emplace_back(ValueOf(value));
    if (one.is_string()) out->enumerated_texts.insert(one.text());
    absl::StrAppend(&out->enumeration_text, out->enumeration_text.empty() ? "" : ", ",
                    api::JsonString(one.is_string() ? one.text() : api::CanonicalJson(one)));
  }
  out->required.assign(source.required().begin(), source.required().end());
  out->all_of = CompileEach(source.all_of());
  out->any_of = CompileEach(source.any_of());
  out->one_of = CompileEach(source.one_of());
  if (source.has_not_()) out->negated = CompileSchema(source.not_());
  return out;
}

const Schema* Schema::Property(absl::string_view name) const {
  const auto found = std::lower_bound(
      properties.begin(), properties.end(), name,
      [](const auto& property, absl::string_view wanted) { return property.first < wanted; });
  return found != properties.end() && found->first == name ? found->second.get() : nullptr;
}

const Schema* Schema::Member(absl::string_view name) const {
  if (const Schema* property = Property(name)) return property;
  return additional ? additional->schema.get() : nullptr;
}

std::string KeysOf(const Schema& list, const api::JsonValue& item) {
  std::string out;
  for (const std::string& key : list.list_map_keys) {
    const api::JsonValue* value = api::FindSorted(item, key);
    absl::StrAppend(&out, out.empty() ? "{" : ",", value == nullptr ? "" : api::JsonString(key),
                    ":", value == nullptr ? "" : api::CanonicalJson(*value));
  }
  return out;
}

KeyedItems::KeyedItems(const Schema& list, const api::JsonValue* items) : list_(list) {
  if (items == nullptr || list.list_type != "map") return;
  for (const api::JsonValue& item : items->items()) by_keys_.emplace(KeysOf(list, item), &item);
}

const api::JsonValue* KeyedItems::Find(const api::JsonValue& item) const {
  if (by_keys_.empty()) return nullptr;
  const auto found = by_keys_.find(KeysOf(list_, item));
  return found == by_keys_.end() ? nullptr : found->second;
}

}  // namespace skiff::apiserver
