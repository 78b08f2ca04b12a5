// What a version of a custom resource makes of its objects.
#include <limits>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/canonical_json.h"
#include "api/codec.h"
#include "api/time.h"
#include "apiserver/custom/completion.h"
#include "apiserver/custom/definition.h"
#include "apiserver/custom/value_check.h"
#include "base/status.h"

namespace skiff::apiserver {
namespace {

using api::FieldError;
using api::JsonValue;
using google::protobuf::Message;
using Names = std::vector<std::string>;

// What stands there; null if nothing does.
const JsonValue* ValueAt(const Names& path, const JsonValue& document) {
  const JsonValue* at = &document;
  for (const std::string& name : path) {
    if (at == nullptr) return nullptr;
    at = api::FindSorted(*at, name);
  }
  return at;
}

void CheckReplicas(const Names& path, const JsonValue& document, std::vector<FieldError>* errors) {
  const JsonValue* value = ValueAt(path, document);
  if (value == nullptr) return;
  int64_t replicas = 0;
  const std::string at = absl::StrCat(".", absl::StrJoin(path, "."));
  const auto fault = [&](const std::string& number, absl::string_view detail) {
    errors->push_back({FieldError::Kind::kInvalid, at, number, std::string(detail)});
  };
  if (value->type() != JsonValue::Type::kNumber || !absl::SimpleAtoi(value->text(), &replicas)) {
    fault("0", absl::StrCat(at, " accessor error: ", value->ToString(),
                            " is of another type, expected int64"));
  } else if (replicas < 0) {
    fault(value->text(), "should be a non-negative integer");
  } else if (replicas > std::numeric_limits<int32_t>::max()) {
    fault(value->text(),
          absl::StrCat("should be less than or equal to ", std::numeric_limits<int32_t>::max()));
  }
}

// Of the pods that are counted, as text.
void CheckSelectorText(const Names& path, const JsonValue& document,
                       std::vector<FieldError>* errors) {
  const JsonValue* value = path.empty() ? nullptr : ValueAt(path, document);
  if (value == nullptr || value->is_string()) return;
  const std::string at = absl::StrCat(".", absl::StrJoin(path, "."));
  errors->push_back({FieldError::Kind::kInvalid, at, "\"\"",
                     absl::StrCat(at, " accessor error: ", value->ToString(),
                                  " is of another type, expected string")});
}

int32_t ReplicasAt(const Names& path, const JsonValue& document) {
  const JsonValue* value = ValueAt(path, document);
  int32_t out = 0;
  if (value != nullptr && !absl::SimpleAtoi(value->text(), &out)) out = 0;
  return out;
}

// Rules are written for values of the size and type that the schema asks for.
bool ForbidsRules(const FieldError& error) {
  using Kind = FieldError::Kind;
  return error.kind == Kind::kNotSupported || error.kind == Kind::kRequired ||
         error.kind == Kind::kTooLong || error.kind == Kind::kTooMany ||
         error.kind == Kind::kTypeInvalid;
}

// A cell of a column that is no text.
std::string CellOf(const std::string& type, const JsonValue& value, absl::Time now) {
  const bool number = value.type() == JsonValue::Type::kNumber;
  double real = 0;
  if (type == "integer" && number && absl::SimpleAtod(value.text(), &real)) {
    int64_t whole;
    return absl::SimpleAtoi(value.text(), &whole) ? value.text()
                                                  : absl::StrCat(static_cast<int64_t>(real));
  }
  if (type == "number" && number) return value.text();
  if (type == "boolean" && value.type() == JsonValue::Type::kBool) return value.ToString();
  if (type == "date" && value.is_string()) {
    const auto time = api::ParseTime(value.text());
    return time.ok() ? api::JsonString(api::HumanDuration(now - *time)) : "\"<invalid>\"";
  }
  return "null";
}

}  // namespace

JsonValue DocumentOf(const Message& custom) {
  const api::ResourceInfo& resource = api::ResourceOfDescriptor(custom.GetDescriptor());
  const std::string api_version = resource.api_version();
  api::JsonOptions options;
  options.kind = resource.kind;
  options.api_version = api_version;
  std::string json;
  api::EncodeJson(custom, options, &json);
  auto document = JsonValue::Parse(json);
  SKIFF_CHECK(document.ok());  // It was written here.
  return *std::move(document);
}

void CustomVersion::Complete(Message* object, std::vector<std::string>* notes,
                             StrayNulls nulls) const {
  if (schema == nullptr) return;
  JsonValue content = api::ContentOf(*object);
  std::vector<std::string> unknown;
  Prune(*schema, &content, notes == nullptr ? nullptr : &unknown);
  for (const std::string& path : unknown) {
    if (notes->size() >= api::kMostNotes) break;
    notes->push_back(absl::StrCat("unknown field \"", path, "\""));
  }
  SetSchemaDefaults(*schema, nulls, &content);
  api::SetContent(content, object);
}

void CustomVersion::TakeOutUnknown(Message* object) const {
  if (schema == nullptr) return;
  JsonValue content = api::ContentOf(*object);
  Prune(*schema, &content, nullptr);
  api::SetContent(content, object);
}

std::vector<FieldError> CustomVersion::Check(const Message& object, const Message* old,
                                             bool status_only,
                                             std::vector<std::string>* warnings) const {
  std::vector<FieldError> errors;
  const JsonValue document = DocumentOf(object);
  JsonValue before;
  if (old != nullptr) before = DocumentOf(*old);
  if (schema != nullptr && !status_only) {
    AppendErrors(CheckValue(*schema, document, old == nullptr ? nullptr : &before, ""), &errors);
  } else if (schema != nullptr) {
    const JsonValue* status = api::FindSorted(document, "status");
    const Schema* of_status = schema->Property("status");
    if (status != nullptr && of_status != nullptr) {
      AppendErrors(CheckValue(*of_status, *status, api::FindSorted(before, "status"), "status"),
                   &errors);
    }
  }
  if (scale) {
    if (!status_only) CheckReplicas(scale->spec_replicas, document, &errors);
    CheckReplicas(scale->status_replicas, document, &errors);
    CheckSelectorText(scale->selector, document, &errors);
  }
  if (schema == nullptr) return errors;
  if (!status_only) AppendErrors(CheckEmbedded(*schema, document), &errors);
  // Whoever finds a list in disorder may leave it so.
  std::vector<FieldError> lists = CheckLists(*schema, document);
  if (!lists.empty() && (old == nullptr || CheckLists(*schema, before).empty())) {
    AppendErrors(std::move(lists), &errors);
  }
  if (rules == nullptr) return errors;
  // The caller reports a missing name, which also prevents the rules from running.
  if (api::MetaOf(object)->name().empty() ||
      std::any_of(errors.begin(), errors.end(), ForbidsRules)) {
    errors.push_back({FieldError::Kind::kInvalid, "<nil>", "null",
                      "some validation rules were not checked because the object was invalid; "
                      "correct the existing errors to complete validation"});
  } else {
    AppendErrors(CheckRules(*rules, document, old == nullptr ? nullptr : &before, warnings),
                 &errors);
  }
  return errors;
}

bool CustomVersion::IsSelectable(absl::string_view field) const {
  if (field == "metadata.name") return true;
  if (field == "metadata.namespace") return resource->namespaced;
  return std::any_of(selectable_fields.begin(), selectable_fields.end(),
                     [&](const auto& known) { return known.first == field; });
}

std::string CustomVersion::SelectableField(const api::Object& object,
                                           absl::string_view field) const {
  if (field == "metadata.name") return object.meta().name();
  if (field == "metadata.namespace") return object.meta().namespace_();
  for (const auto& [name, path] : selectable_fields) {
    if (name != field) continue;
    const JsonValue content = api::ContentOf(object.message());
    const JsonValue* value = path.First(content);
    if (value == nullptr || value->is_null()) return "";
    return value->is_string() ? value->text() : value->ToString();
  }
  return "";
}

std::string CustomVersion::ReplicasPath() const {
  return absl::StrCat(".", absl::StrJoin(scale->spec_replicas, "."));
}

autoscalingv1::Scale CustomVersion::ScaleOf(const api::Object& object) const {
  const JsonValue content = api::ContentOf(object.message());
  const bool is_told = ValueAt(scale->spec_replicas, content) != nullptr;
  autoscalingv1::Scale out;
  metav1::ObjectMeta* meta = out.mutable_metadata();
  meta->set_name(object.meta().name());
  meta->set_namespace_(object.meta().namespace_());
  meta->set_uid(object.meta().uid());
  meta->set_resource_version(object.meta().resource_version());
  *meta->mutable_creation_timestamp() = object.meta().creation_timestamp();
  out.mutable_spec()->set_replicas(is_told ? ReplicasAt(scale->spec_replicas, content)
                                           : kNoReplicas);
  out.mutable_status()->set_replicas(ReplicasAt(scale->status_replicas, content));
  const JsonValue* selector = scale->selector.empty() ? nullptr : ValueAt(scale->selector, content);
  if (selector != nullptr && selector->is_string() && !selector->text().empty()) {
    out.mutable_status()->set_selector(selector->text());
  }
  return out;
}

void CustomVersion::SetReplicas(int32_t replicas, Message* object) const {
  JsonValue content = api::ContentOf(*object);
  JsonValue* at = &content;
  for (const std::string& name : scale->spec_replicas) {
    if (!at->is_object()) *at = JsonValue::Object();
    at = &api::SortedMember(name, at);
  }
  *at = JsonValue::Number(replicas);
  api::SetContent(content, object);
}

std::vector<std::string> CustomVersion::Cells(const api::Object& object, absl::Time now) const {
  std::vector<std::string> out;
  const JsonValue document = DocumentOf(object.message());
  for (const CustomColumn& column : columns) {
    const JsonValue* value = column.path.First(document);
    if (value == nullptr || value->is_null()) {
      out.push_back("null");
    } else if (column.type == "string") {
      out.push_back(api::JsonString(value->is_string() ? value->text() : value->ToString()));
    } else {
      out.push_back(CellOf(column.type, *value, now));
    }
  }
  return out;
}

}  // namespace skiff::apiserver
