// JSON to messages, strict about types and forgiving about unknown names, as Kubernetes' decoder
// is.
#include <simdjson.h>

#include <bit>
#include <limits>

#include "absl/container/inlined_vector.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/canonical_json.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/json_value.h"
#include "api/map_field.h"
#include "api/quantity.h"
#include "api/schema.h"
#include "api/time.h"
#include "base/status.h"

namespace skiff::api {
namespace {

// simdjson creates static objects at its first use. Created now, they outlive the host's exit
// handlers (base/exit_pause.h).
__attribute__((constructor(101))) void CreateSimdjsonStatics() {
  [[maybe_unused]] const bool valid = simdjson::validate_utf8("", 0);
}

namespace dom = simdjson::dom;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

absl::string_view View(std::string_view text) { return {text.data(), text.size()}; }

// Go wants its padding, and takes line ends inside it, but no other space.
bool IsWholeBase64(absl::string_view text) {
  size_t size = 0;
  for (const char c : text) {
    if (c == '\n' || c == '\r') continue;
    if (absl::ascii_isspace(static_cast<unsigned char>(c))) return false;
    ++size;
  }
  return size % 4 == 0;
}

const char* TypeName(dom::element value) {
  switch (value.type()) {
    case dom::element_type::ARRAY:
      return "array";
    case dom::element_type::OBJECT:
      return "object";
    case dom::element_type::STRING:
      return "string";
    case dom::element_type::BOOL:
      return "bool";
    case dom::element_type::NULL_VALUE:
      return "null";
    default:
      return "number";
  }
}

class Decoder {
 public:
  explicit Decoder(DecodeNotes* notes) : notes_(notes) {}

  absl::Status Value(const Plan& plan, dom::element value, Message* message, bool top) {
    if (plan.form != JsonForm::kObject) return Special(plan, value, message);
    dom::object object;
    if (value.get(object) != simdjson::SUCCESS) return Mismatch(value, plan.descriptor->name());
    absl::InlinedVector<const FieldPlan*, 16> seen;
    for (const dom::key_value_pair member : object) {
      const absl::string_view name = View(member.key);
      const auto it = plan.members.find(name);
      if (it == plan.members.end()) {
        const bool type_meta = name == "kind" || name == "apiVersion";
        if (!type_meta || (!top && !plan.facts->has_type_meta())) Note("unknown", name);
        if (type_meta && top) NoteType(name, member.value);
        continue;
      }
      const FieldPlan* field = it->second.back();
      if (std::find(seen.begin(), seen.end(), field) != seen.end()) {
        Note("duplicate", name);
        Descend(it->second, message)
            ->GetReflection()
            ->ClearField(Descend(it->second, message), field->field);
      }
      seen.push_back(field);
      if (member.value.is_null()) continue;
      path_.push_back({field->json_name});
      owner_ = plan.descriptor;
      SKIFF_RETURN_IF_ERROR(Field(*field, member.value, Descend(it->second, message)));
      path_.pop_back();
    }
    return absl::OkStatus();
  }

  void NoteDuplicates(dom::element value) {
    std::string json;
    AppendCanonical(value, &json);
  }

  // An object of a custom kind: its metadata is as everywhere, all else is kept as it stands.
  absl::Status Custom(dom::element value, Message* message) {
    dom::object object;
    if (value.get(object) != simdjson::SUCCESS) {
      return Mismatch(value, "map[string]interface {}");
    }
    for (const auto& [name, member] : Sorted(object)) {
      if (name == "kind" || name == "apiVersion") {
        NoteType(name, member);
      } else if (name != "metadata") {
        path_.push_back({name});
        std::string json;
        deepest_ = 0;
        AppendCanonical(member, &json);
        if (deepest_ > kDeepestMember) {
          return absl::InvalidArgumentError(
              absl::StrCat(name, ": nested deeper than ", kDeepestMember, " levels"));
        }
        AppendMember(std::string(name), std::move(json), message);
        path_.pop_back();
      } else if (!member.is_null()) {
        path_.push_back({name});
        owner_ = metav1::ObjectMeta::descriptor();
        SKIFF_RETURN_IF_ERROR(Value(PlanOf(owner_), member, MutableMetaOf(message), false));
        path_.pop_back();
      }
    }
    return absl::OkStatus();
  }

 private:
  // The members in the order of their names; of one name the last.
  std::vector<std::pair<absl::string_view, dom::element>> Sorted(dom::object object) {
    std::vector<std::pair<absl::string_view, dom::element>> out;
    for (const dom::key_value_pair member : object) {
      out.emplace_back(View(member.key), member.value);
    }
    std::stable_sort(out.begin(), out.end(),
                     [](const auto& a, const auto& b) { return a.first < b.first; });
    size_t kept = 0;
    for (size_t i = 0; i < out.size(); ++i) {
      const bool again = kept > 0 && out[kept - 1].first == out[i].first;
      if (again) Note("duplicate", out[i].first);
      out[again ? kept - 1 : kept++] = out[i];
    }
    out.resize(kept);
    return out;
  }

  // As canonical_json.h has it.
  void AppendCanonical(dom::element value, std::string* out) {
    deepest_ = std::max(deepest_, path_.size());
    absl::string_view separator = "";
    switch (value.type()) {
      case dom::element_type::OBJECT:
        out->push_back('{');
        for (const auto& [name, member] : Sorted(value.get_object().value_unsafe())) {
          absl::StrAppend(out, separator);
          AppendJsonString(name, out);
          out->push_back(':');
          path_.push_back({name});
          AppendCanonical(member, out);
          path_.pop_back();
          separator = ",";
        }
        out->push_back('}');
        return;
      case dom::element_type::ARRAY: {
        out->push_back('[');
        int index = 0;
        const dom::array items = value.get_array().value_unsafe();
        for (const dom::element item : items) {
          absl::StrAppend(out, separator);
          path_.push_back({"", index++});
          AppendCanonical(item, out);
          path_.pop_back();
          separator = ",";
        }
        out->push_back(']');
        return;
      }
      case dom::element_type::STRING:
        return AppendJsonString(View(value.get_string().value_unsafe()), out);
      case dom::element_type::INT64:
        absl::StrAppend(out, value.get_int64().value_unsafe());
        return;
      case dom::element_type::UINT64:
        absl::StrAppend(out,
                        RealNumberText(static_cast<double>(value.get_uint64().value_unsafe())));
        return;
      case dom::element_type::DOUBLE:
        absl::StrAppend(out, RealNumberText(value.get_double().value_unsafe()));
        return;
      case dom::element_type::BOOL:
        out->append(value.get_bool().value_unsafe() ? "true" : "false");
        return;
      case dom::element_type::NULL_VALUE:
        out->append("null");
        return;
    }
  }

  // The message that holds the last field of a path through inlined messages.
  static Message* Descend(const std::vector<const FieldPlan*>& path, Message* message) {
    for (size_t i = 0; i + 1 < path.size(); ++i) message = Below(*path[i], message);
    return message;
  }
  static Message* Below(const FieldPlan& field, Message* message) {
    return field.place.MutableBelow(message, *field.message->prototype);
  }

  void Note(absl::string_view what, absl::string_view name) {
    if (notes_ == nullptr || notes_->unknown_or_duplicate.size() >= kMostNotes) return;
    std::string path = JoinedPath();
    if (!path.empty()) path += '.';
    std::string note = absl::StrCat(what, " field \"", path, name, "\"");
    std::vector<std::string>& notes = notes_->unknown_or_duplicate;
    if (std::find(notes.begin(), notes.end(), note) == notes.end())
      notes.push_back(std::move(note));
  }

  void NoteType(absl::string_view name, dom::element value) {
    std::string_view text;
    if (notes_ == nullptr || value.get(text) != simdjson::SUCCESS) return;
    std::string& into = name == "kind" ? notes_->type.kind : notes_->type.api_version;
    if (into.empty()) into = text;
  }

  // Of a custom object's member. Its managed fields nest as deep, a few levels further down, and
  // all of it must be below kMaxNesting.
  static constexpr size_t kDeepestMember = 180;
  size_t deepest_ = 0;

  // Of the path to where the decoder is: a member, or an item.
  struct Step {
    absl::string_view name;
    int index = -1;
  };

  // "spec.containers[0].name"
  std::string JoinedPath() const {
    std::string out;
    for (const Step& step : path_) {
      if (step.index >= 0) {
        absl::StrAppend(&out, "[", step.index, "]");
      } else {
        const bool joined = out.empty() || absl::StartsWith(step.name, "[");
        absl::StrAppend(&out, joined ? "" : ".", step.name);
      }
    }
    return out;
  }

  absl::Status Mismatch(dom::element value, absl::string_view type) const {
    std::string what = TypeName(value);
    if (what == "number") absl::StrAppend(&what, " ", View(simdjson::minify(value)));
    if (path_.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("json: cannot unmarshal ", what, " into Go value of type ", type));
    }
    return absl::InvalidArgumentError(absl::StrCat("json: cannot unmarshal ", what,
                                                   " into Go struct field ", owner_->name(), ".",
                                                   JoinedPath(), " of type ", type));
  }

  absl::Status Bad(absl::string_view why) const {
    return absl::InvalidArgumentError(absl::StrCat(JoinedPath(), ": ", why));
  }

  absl::Status Field(const FieldPlan& field, dom::element value, Message* message) {
    if (field.is_map) return MapField(field, value, message);
    if (field.is_list) return ListField(field, value, message, *message->GetReflection());
    if (field.message != nullptr) {
      return Value(*field.message, value, Below(field, message), false);
    }
    if (field.place.is_text()) return Text(field.field, value, field.place.MutableText(message));
    return Scalar(field.field, value, message, *message->GetReflection(), /*add=*/false);
  }

  absl::Status ListField(const FieldPlan& field, dom::element value, Message* message,
                         const Reflection& reflection) {
    dom::array items;
    if (value.get(items) != simdjson::SUCCESS) {
      return Mismatch(value, absl::StrCat("[]", ItemType(field)));
    }
    // A list of owners that is empty, and not absent, says that there are to be none: what a
    // message can only say by one that is empty.
    if (items.size() == 0 && field.message != nullptr &&
        field.message->descriptor == metav1::ManagedFieldsEntry::descriptor()) {
      reflection.AddMessage(message, field.field);
    }
    int index = 0;
    for (const dom::element item : items) {
      path_.push_back({"", index++});
      if (field.message != nullptr) {
        Message* added = reflection.AddMessage(message, field.field);
        if (!item.is_null()) SKIFF_RETURN_IF_ERROR(Value(*field.message, item, added, false));
      } else {
        SKIFF_RETURN_IF_ERROR(Scalar(field.field, item, message, reflection, /*add=*/true));
      }
      path_.pop_back();
    }
    return absl::OkStatus();
  }

  absl::Status MapField(const FieldPlan& field, dom::element value, Message* message) {
    dom::object members;
    if (value.get(members) != simdjson::SUCCESS) {
      return Mismatch(value, absl::StrCat("map[string]", ItemType(field)));
    }
    for (const dom::key_value_pair member : members) {
      const std::string key(member.key);
      if (field.message == nullptr) {
        std::string* const text = Entry<std::string>(field, key, message);
        path_.push_back({key});
        SKIFF_RETURN_IF_ERROR(Text(field.map_value, member.value, text));
      } else {
        Message* const target = field.message->form == JsonForm::kQuantity
                                    ? Entry<QuantityProto>(field, key, message)
                                    : AnyEntry(field, key, message);
        path_.push_back({key});
        target->Clear();
        if (!member.value.is_null()) {
          SKIFF_RETURN_IF_ERROR(Value(*field.message, member.value, target, false));
        }
      }
      path_.pop_back();
    }
    return absl::OkStatus();
  }

  // The value of that key, in a map to T or to any message; made where there is none.
  template <typename T>
  T* Entry(const FieldPlan& field, const std::string& key, Message* message) {
    const auto [entry, fresh] = field.place.MutableEntries<T>(message)->try_emplace(key);
    if (!fresh) Note("duplicate", key);
    return &entry->second;
  }
  Message* AnyEntry(const FieldPlan& field, const std::string& key, Message* message) {
    google::protobuf::MapValueRef entry;
    const bool fresh =
        MapAccess::Insert(*message->GetReflection(), message, field.field, MapKeyOf(key), &entry);
    if (!fresh) Note("duplicate", key);
    return entry.MutableMessageValue();
  }

  // A string, or bytes in base64; null is empty.
  absl::Status Text(const FieldDescriptor* field, dom::element value, std::string* out) {
    std::string_view text;
    if (!value.is_null() && value.get(text) != simdjson::SUCCESS) {
      return Mismatch(value, GoType(field));
    }
    if (field->type() != FieldDescriptor::TYPE_BYTES) {
      out->assign(text);
    } else if (!IsWholeBase64(View(text)) || !absl::Base64Unescape(View(text), out)) {
      return Bad("illegal base64 data");
    }
    return absl::OkStatus();
  }

  static std::string ItemType(const FieldPlan& field) {
    if (field.message != nullptr) return field.message->descriptor->name();
    return GoType(field.is_map ? field.map_value : field.field);
  }

  static std::string GoType(const FieldDescriptor* field) {
    switch (field->type()) {
      case FieldDescriptor::TYPE_BYTES:
        return "[]uint8";
      case FieldDescriptor::TYPE_DOUBLE:
        return "float64";
      default:
        return field->cpp_type_name();
    }
  }

  absl::Status Scalar(const FieldDescriptor* field, dom::element value, Message* message,
                      const Reflection& reflection, bool add) {
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_STRING: {
        std::string text;
        SKIFF_RETURN_IF_ERROR(Text(field, value, &text));
        add ? reflection.AddString(message, field, std::move(text))
            : reflection.SetString(message, field, std::move(text));
        return absl::OkStatus();
      }
      case FieldDescriptor::CPPTYPE_INT32: {
        int64_t number = 0;
        if (value.get(number) != simdjson::SUCCESS ||
            number < std::numeric_limits<int32_t>::min() ||
            number > std::numeric_limits<int32_t>::max()) {
          break;
        }
        const int32_t narrow = static_cast<int32_t>(number);
        add ? reflection.AddInt32(message, field, narrow)
            : reflection.SetInt32(message, field, narrow);
        return absl::OkStatus();
      }
      case FieldDescriptor::CPPTYPE_INT64: {
        int64_t number = 0;
        if (value.get(number) != simdjson::SUCCESS) break;
        add ? reflection.AddInt64(message, field, number)
            : reflection.SetInt64(message, field, number);
        return absl::OkStatus();
      }
      case FieldDescriptor::CPPTYPE_BOOL: {
        bool flag = false;
        if (value.get(flag) != simdjson::SUCCESS) break;
        add ? reflection.AddBool(message, field, flag) : reflection.SetBool(message, field, flag);
        return absl::OkStatus();
      }
      case FieldDescriptor::CPPTYPE_DOUBLE: {
        double number = 0;
        if (value.get(number) != simdjson::SUCCESS) break;
        add ? reflection.AddDouble(message, field, number)
            : reflection.SetDouble(message, field, number);
        return absl::OkStatus();
      }
      default:
        break;
    }
    return Mismatch(value, GoType(field));
  }

  absl::Status Special(const Plan& plan, dom::element value, Message* message) {
    const Reflection& reflection = *message->GetReflection();
    const auto field = [&](int number) { return plan.descriptor->FindFieldByNumber(number); };
    std::string_view text;
    const bool is_text = value.get(text) == simdjson::SUCCESS;
    switch (plan.form) {
      case JsonForm::kObject:
        break;
      case JsonForm::kTime:
      case JsonForm::kMicroTime: {
        if (!is_text) break;
        const auto time =
            plan.form == JsonForm::kTime ? ParseTime(View(text)) : ParseMicroTime(View(text));
        if (!time.ok()) return Bad(time.status().message());
        const int64_t seconds = absl::ToUnixSeconds(*time);
        const int64_t nanos =
            plan.form == JsonForm::kTime
                ? 0
                : absl::ToInt64Microseconds(*time - absl::FromUnixSeconds(seconds)) * 1000;
        reflection.SetInt64(message, field(1), seconds);
        reflection.SetInt32(message, field(2), static_cast<int32_t>(nanos));
        return absl::OkStatus();
      }
      case JsonForm::kDuration: {
        absl::Duration duration;
        if (!is_text) break;
        if (!absl::ParseDuration(View(text), &duration)) {
          return Bad(absl::StrCat("time: invalid duration \"", View(text), "\""));
        }
        reflection.SetInt64(message, field(1), absl::ToInt64Nanoseconds(duration));
        return absl::OkStatus();
      }
      case JsonForm::kQuantity: {
        const std::string written =
            is_text ? std::string(text) : std::string(simdjson::minify(value));
        if (!is_text && !value.is_number()) break;
        const auto quantity = Quantity::Parse(absl::StripAsciiWhitespace(written));
        if (!quantity.ok()) return Bad(quantity.status().message());
        static_cast<QuantityProto*>(message)->set_string(quantity->ToString());
        return absl::OkStatus();
      }
      case JsonForm::kIntOrString: {
        int64_t number = 0;
        if (!is_text &&
            (value.get(number) != simdjson::SUCCESS || number != static_cast<int32_t>(number))) {
          break;
        }
        reflection.SetInt64(message, field(1), is_text ? 1 : 0);
        reflection.SetInt32(message, field(2), static_cast<int32_t>(number));
        reflection.SetString(message, field(3), std::string(text));
        return absl::OkStatus();
      }
      case JsonForm::kRaw:
        reflection.SetString(message, plan.descriptor->field(0), simdjson::minify(value));
        return absl::OkStatus();
      case JsonForm::kStringList: {
        dom::array items;
        if (value.get(items) != simdjson::SUCCESS) break;
        for (const dom::element item : items) {
          SKIFF_RETURN_IF_ERROR(Scalar(field(1), item, message, reflection, /*add=*/true));
        }
        return absl::OkStatus();
      }
      case JsonForm::kSchemaOrArray:
      case JsonForm::kSchemaOrBool:
      case JsonForm::kSchemaOrStringArray:
        return Union(plan, value, message);
    }
    return Mismatch(value, plan.descriptor->name());
  }

  absl::Status Union(const Plan& plan, dom::element value, Message* message) {
    const Reflection& reflection = *message->GetReflection();
    const FieldDescriptor* schema = plan.descriptor->FindFieldByName("schema");
    const Plan& schema_plan = PlanOf(schema->message_type());
    if (value.is_object()) {
      if (plan.form == JsonForm::kSchemaOrBool) {
        reflection.SetBool(message, plan.descriptor->FindFieldByName("allows"), true);
      }
      return Value(schema_plan, value, reflection.MutableMessage(message, schema), false);
    }
    if (plan.form == JsonForm::kSchemaOrBool) {
      return Scalar(plan.descriptor->FindFieldByName("allows"), value, message, reflection, false);
    }
    dom::array items;
    if (value.get(items) != simdjson::SUCCESS) return Mismatch(value, plan.descriptor->name());
    const FieldDescriptor* list = plan.descriptor->FindFieldByNumber(2);
    for (const dom::element item : items) {
      SKIFF_RETURN_IF_ERROR(
          list->message_type() != nullptr
              ? Value(schema_plan, item, reflection.AddMessage(message, list), false)
              : Scalar(list, item, message, reflection, /*add=*/true));
    }
    return absl::OkStatus();
  }

  DecodeNotes* const notes_;
  absl::InlinedVector<Step, 8> path_;
  const google::protobuf::Descriptor* owner_ = nullptr;
};

// The same with integers that no 64 bits hold as floating-point numbers, as Kubernetes reads them.
std::string WithWideIntegersAsFloats(absl::string_view json) {
  constexpr size_t kLongest = 18;  // So many digits always fit.
  std::string out;
  for (size_t i = 0; i < json.size();) {
    size_t end = i + 1;
    if (json[i] == '"') {
      while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
      end = std::min(end + 1, json.size());
    } else if (json[i] == '-' || absl::ascii_isdigit(json[i])) {
      end = std::min(json.find_first_not_of("+-.eE0123456789", i), json.size());
    }
    const absl::string_view token = json.substr(i, end - i);
    absl::StrAppend(&out, token);
    int64_t negative = 0;
    uint64_t positive = 0;
    const bool wide = json[i] != '"' && token.size() > kLongest &&
                      token.find_first_of(".eE") == absl::string_view::npos &&
                      !absl::SimpleAtoi(token, &negative) && !absl::SimpleAtoi(token, &positive);
    if (wide) out += ".0";
    i = end;
  }
  return out;
}

// Parses, or says where the text is malformed. `root` is good until the thread's next text, and as
// long as `large` is.
absl::Status ParseDom(absl::string_view json, dom::parser* large, dom::element* root,
                      bool again = false) {
  // A parser has several buffers. Those for texts of a usual size are kept.
  constexpr size_t kUsual = 16 << 10;
  thread_local dom::parser usual;
  dom::parser& parser = json.size() <= kUsual ? usual : *large;
  if ((parser.capacity() >= json.size() && parser.capacity() != 0) ||
      parser.allocate(std::bit_ceil(std::max<size_t>(json.size(), 1 << 10)), kMaxNesting) ==
          simdjson::SUCCESS) {
    if (parser.parse(json.data(), json.size()).get(*root) == simdjson::SUCCESS) {
      return absl::OkStatus();
    }
  }
  // The slower reader tells line and column.
  SKIFF_RETURN_IF_ERROR(JsonValue::Parse(json).status());
  if (!again) return ParseDom(WithWideIntegersAsFloats(json), large, root, /*again=*/true);
  return absl::InvalidArgumentError("malformed JSON: a number is out of range");
}

}  // namespace

absl::Status DecodeJson(absl::string_view json, Message* message, DecodeNotes* notes) {
  dom::parser parser;
  dom::element root;
  SKIFF_RETURN_IF_ERROR(ParseDom(json, &parser, &root));
  message->Clear();
  if (IsCustom(*message)) return Decoder(notes).Custom(root, message);
  return Decoder(notes).Value(PlanOf(message->GetDescriptor()), root, message, /*top=*/true);
}

std::vector<std::string> DuplicateFields(absl::string_view json) {
  dom::parser parser;
  dom::element root;
  DecodeNotes notes;
  if (ParseDom(json, &parser, &root).ok()) Decoder(&notes).NoteDuplicates(root);
  return std::move(notes.unknown_or_duplicate);
}

absl::StatusOr<TypeMeta> ReadTypeMeta(absl::string_view json) {
  dom::parser parser;
  dom::element root;
  SKIFF_RETURN_IF_ERROR(ParseDom(json, &parser, &root));
  dom::object object;
  if (root.get(object) != simdjson::SUCCESS) {
    return absl::InvalidArgumentError(
        absl::StrCat("want a Kubernetes object; this is a JSON ", TypeName(root)));
  }
  TypeMeta out;
  std::string_view text;
  if (object["apiVersion"].get(text) == simdjson::SUCCESS) out.api_version = std::string(text);
  if (object["kind"].get(text) == simdjson::SUCCESS) out.kind = std::string(text);
  return out;
}

absl::Status CheckComplete(const TypeMeta& type) {
  if (type.kind.empty()) return absl::InvalidArgumentError("Object 'Kind' is missing: set `kind`");
  if (type.api_version.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("Object 'apiVersion' is missing in the ", type.kind, ": set `apiVersion`"));
  }
  return absl::OkStatus();
}

absl::StatusOr<MessagePtr> DecodeAnyJson(absl::string_view json, DecodeNotes* notes) {
  SKIFF_ASSIGN_OR_RETURN(const TypeMeta type, ReadTypeMeta(json));
  SKIFF_RETURN_IF_ERROR(CheckComplete(type));
  const ResourceInfo* resource = FindKind(type.api_version, type.kind);
  if (resource == nullptr) {
    return absl::NotFoundError(absl::StrCat("no matches for kind \"", type.kind, "\" in version \"",
                                            type.api_version, "\""));
  }
  MessagePtr message(resource->prototype->New());
  SKIFF_RETURN_IF_ERROR(DecodeJson(json, message.get(), notes));
  return message;
}

}  // namespace skiff::api
