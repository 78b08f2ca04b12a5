// Messages to JSON, in the way of Go's encoding/json with Kubernetes' tags.
#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/codec.h"
#include "api/custom_kind.h"
#include "api/int_or_string.h"
#include "api/json_value.h"
#include "api/map_field.h"
#include "api/quantity.h"
#include "api/resource.h"
#include "api/schema.h"
#include "api/text_buffer.h"
#include "api/time.h"
#include "base/status.h"

namespace skiff::api {
namespace {

using google::protobuf::Message;

class Encoder {
 public:
  Encoder(int indent, TextBuffer* out) : indent_(indent), out_(*out) {}

  void Top(const Message& message, const JsonOptions& options) {
    const Plan& plan = PlanOf(message.GetDescriptor());
    if (plan.form != JsonForm::kObject) return Special(plan, message);
    Open('{');
    if (!options.kind.empty()) Member("\"kind\":"), AppendJsonString(options.kind, &out_);
    if (!options.api_version.empty()) {
      Member("\"apiVersion\":");
      AppendJsonString(options.api_version, &out_);
    }
    Fields(plan, message);
    Close('}');
  }

  // An object of a custom kind is a map to Kubernetes: all its members stand in their order.
  void Custom(const Message& message, const JsonOptions& options) {
    sorted_ = true;
    Open('{');
    static constexpr absl::string_view kOwn[] = {"apiVersion", "kind", "metadata"};
    size_t own = 0;
    const auto up_to = [&](absl::string_view name) {
      for (; own < std::size(kOwn) && (name.empty() || kOwn[own] < name); ++own) {
        if (own == 2) {
          Member("\"metadata\":");
          Value(PlanOf(metav1::ObjectMeta::descriptor()), *MetaOf(message));
        } else if (!options.kind.empty()) {
          Member(own == 0 ? "\"apiVersion\":" : "\"kind\":");
          AppendJsonString(own == 0 ? options.api_version : options.kind, &out_);
        }
      }
    };
    const Members& names = MemberNames(message);
    for (int i = 0; i < names.size(); ++i) {
      up_to(names.Get(i));
      Member(JsonString(names.Get(i)) + ":");
      out_.append(MemberValues(message).Get(i));
    }
    up_to("");
    Close('}');
  }

 private:
  void NewLine() {
    if (indent_ == 0) return;
    out_.push_back('\n');
    for (int i = 0; i < depth_ * indent_; ++i) out_.push_back(' ');
  }
  void Open(char bracket) {
    out_.push_back(bracket);
    ++depth_;
    first_ = true;
  }
  void Close(char bracket) {
    --depth_;
    if (!first_) NewLine();
    out_.push_back(bracket);
    first_ = false;
  }
  void Item() {
    if (!first_) out_.push_back(',');
    first_ = false;
    NewLine();
  }
  void Member(absl::string_view key) {
    Item();
    out_.append(key);
    if (indent_ != 0) out_.push_back(' ');
  }

  void Value(const Plan& plan, const Message& message) {
    if (plan.form != JsonForm::kObject) return Special(plan, message);
    Open('{');
    Fields(plan, message);
    Close('}');
  }

  void Fields(const Plan& plan, const Message& message) {
    if (!sorted_) {
      for (const FieldPlan& field : plan.fields) {
        if (!field.silent || field.IsIn(message)) Field(field, message);  // Most are absent.
      }
      return;
    }
    absl::InlinedVector<const FieldPlan*, 16> fields;
    for (const FieldPlan& field : plan.fields) fields.push_back(&field);
    std::sort(fields.begin(), fields.end(),
              [](const auto* a, const auto* b) { return a->json_name < b->json_name; });
    for (const FieldPlan* field : fields) Field(*field, message);
  }

  void Field(const FieldPlan& field, const Message& message) {
    const bool has = field.IsIn(message);
    if (!has && field.silent) return;
    if (field.inlined && field.message != nullptr && field.message->form == JsonForm::kObject) {
      if (has) Fields(*field.message, field.Below(message));
      return;
    }
    if (has && IsLeftOut(field, message)) return;
    Member(field.json_key);
    if (!has && (field.is_map || field.is_list || field.facts->pointer())) {
      out_.append("null");
    } else if (field.is_map) {
      MapField(field, message);
    } else if (field.is_list) {
      ListField(field, message);
    } else if (field.message != nullptr) {
      Value(*field.message, field.Below(message));
    } else {
      Scalar(field.place, message);
    }
  }

  // Protobuf from others has zeros in it.
  static bool IsLeftOut(const FieldPlan& field, const Message& message) {
    if (field.is_map || field.is_list || field.facts->pointer()) return false;
    if (field.message == nullptr) return field.facts->omit_empty() && field.place.IsZero(message);
    return field.facts->omit_zero() && field.Below(message).ByteSizeLong() == 0;
  }

  void Scalar(const FieldPlace& place, const Message& message, int index = FieldPlace::kAlone) {
    if (place.value() == FieldPlace::Value::kText) {
      return AppendJsonString(place.Text(message, index), &out_);
    }
    std::string json;
    place.AppendJson(message, index, &json);
    out_.append(json);
  }

  void ListField(const FieldPlan& field, const Message& message) {
    const int size = field.place.Size(message);
    Open('[');
    for (int i = 0; i < size; ++i) {
      Item();
      if (field.typed) {
        const ResourceInfo& resource = ResourceOfDescriptor(field.message->descriptor);
        const std::string version = resource.api_version();
        Top(*field.place.Below(message, i), {.kind = resource.kind, .api_version = version});
      } else if (field.message != nullptr) {
        Value(*field.message, *field.place.Below(message, i));
      } else {
        Scalar(field.place, message, i);
      }
    }
    Close(']');
  }

  void MapField(const FieldPlan& field, const Message& message) {
    if (field.message == nullptr) return Texts(field.place, message);
    Open('{');
    if (field.message->form == JsonForm::kQuantity) {
      for (const auto* entry : SortedEntries(field.place.Entries<QuantityProto>(message))) {
        Key(entry->first);
        Special(*field.message, entry->second);
      }
    } else {
      for (const auto& [key, value] : SortedMessages(message, field.field)) {
        Key(key);
        Value(*field.message, *value);
      }
    }
    Close('}');
  }

  void Texts(const FieldPlace& place, const Message& message) {
    Open('{');
    for (const auto* entry : SortedEntries(place.Entries<std::string>(message))) {
      Key(entry->first);
      if (place.value() == FieldPlace::Value::kBytes) {
        Quote(absl::Base64Escape(entry->second));
      } else {
        AppendJsonString(entry->second, &out_);
      }
    }
    Close('}');
  }

  // What has nothing in it to be escaped.
  void Quote(absl::string_view text) {
    out_.push_back('"');
    out_.append(text);
    out_.push_back('"');
  }

  // Of a map.
  void Key(const std::string& key) {
    Item();
    AppendJsonString(key, &out_);
    out_.append(indent_ == 0 ? ":" : ": ");
  }

  void Raw(const std::string& text) {
    if (text.empty()) {
      out_.append("null");
    } else if (indent_ == 0) {
      out_.append(text);
    } else if (const auto parsed = JsonValue::Parse(text); parsed.ok()) {
      out_.append(parsed->ToString());
    } else {
      out_.append("null");
    }
  }

  template <typename T>
  void Moment(const T& time, std::string (*format)(absl::Time)) {
    if (!time.has_seconds()) {
      out_.append("null");
    } else {
      Quote(format(ToAbsl(time)));
    }
  }

  void Special(const Plan& plan, const Message& message) {
    switch (plan.form) {
      case JsonForm::kObject:
        return;
      case JsonForm::kTime:
        return Moment(static_cast<const metav1::Time&>(message), api::FormatTime);
      case JsonForm::kMicroTime:
        return Moment(static_cast<const metav1::MicroTime&>(message), api::FormatMicroTime);
      case JsonForm::kDuration:
        return AppendJsonString(
            GoDuration(static_cast<const metav1::Duration&>(message).duration()), &out_);
      case JsonForm::kQuantity: {
        const std::string& text = plan.parts[0].place.Text(message);
        return AppendJsonString(text.empty() ? "0" : text, &out_);
      }
      case JsonForm::kIntOrString: {
        const auto& value = static_cast<const IntOrString&>(message);
        if (value.type() != 0) return AppendJsonString(value.str_val(), &out_);
        out_.append(absl::AlphaNum(value.int_val()).Piece());
        return;
      }
      case JsonForm::kRaw:
        return Raw(plan.parts[0].place.Text(message));
      case JsonForm::kStringList:
        return ListField(plan.parts[0], message);
      case JsonForm::kSchemaOrArray:
      case JsonForm::kSchemaOrBool:
      case JsonForm::kSchemaOrStringArray:
        return Union(plan, message);
    }
  }

  // The three either-or types of a CRD's schema: one field is a JSONSchemaProps, the other a list
  // or bool.
  void Union(const Plan& plan, const Message& message) {
    const bool or_bool = plan.form == JsonForm::kSchemaOrBool;
    const FieldPlan& schema = plan.parts[or_bool ? 1 : 0];
    const FieldPlan& other = plan.parts[or_bool ? 0 : 1];
    if (schema.IsIn(message)) return Value(*schema.message, schema.Below(message));
    if (or_bool) return Scalar(other.place, message);
    ListField(other, message);
  }

  // Go's time.Duration.String() for whole units down to nanoseconds: "1h2m3s", "1.5s", "0s".
  static std::string GoDuration(int64_t nanoseconds) {
    return nanoseconds == 0 ? "0s" : absl::FormatDuration(absl::Nanoseconds(nanoseconds));
  }

  const int indent_;
  TextBuffer& out_;
  int depth_ = 0;
  bool first_ = true;
  bool sorted_ = false;  // Members by name, and not as they are declared.
};

}  // namespace

void EncodeJson(const Message& message, const JsonOptions& options, std::string* out) {
  constexpr size_t kUsual = 16 << 10;
  thread_local TextBuffer text;  // Its room is the next one's, if it is not too much.
  text.clear();
  Encoder encoder(options.indent, &text);
  IsCustom(message) ? encoder.Custom(message, options) : encoder.Top(message, options);
  AppendHtmlSafe({text.data(), text.size()}, out);
  if (text.capacity() > kUsual) text = TextBuffer();
}

}  // namespace skiff::api
