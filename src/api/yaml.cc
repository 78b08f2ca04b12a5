// Writes JSON texts as YAML, as sigs.k8s.io/yaml prints them.
#include <yaml.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "api/yaml_scalar.h"
#include "base/status.h"

namespace skiff::api {
namespace {

bool OneOf(absl::string_view text, std::initializer_list<absl::string_view> words) {
  for (const absl::string_view word : words) {
    if (text == word) return true;
  }
  return false;
}

size_t SkipDigits(absl::string_view text, size_t at) {
  while (at < text.size() && absl::ascii_isdigit(text[at])) ++at;
  return at;
}

struct Emitter {
  Emitter() { SKIFF_CHECK(yaml_emitter_initialize(&emitter) == 1); }
  ~Emitter() { yaml_emitter_delete(&emitter); }
  void Emit(yaml_event_t event) { ok = yaml_emitter_emit(&emitter, &event) == 1 && ok; }
  yaml_emitter_t emitter;
  bool ok = true;
};

// [-+]? digits ( : [0-5]? digit )+ [. digits?]: a number to the base of 60 for readers of YAML 1.1.
bool IsSexagesimal(absl::string_view text) {
  size_t at = !text.empty() && (text[0] == '-' || text[0] == '+') ? 1 : 0;
  size_t end = SkipDigits(text, at);
  if (end == at || end == text.size() || text[end] != ':') return false;
  while (end < text.size() && text[end] == ':') {
    at = end + 1;
    end = SkipDigits(text, at);
    if (end == at || end - at > 2 || (end - at == 2 && text[at] > '5')) return false;
  }
  if (end < text.size() && text[end] == '.') end = SkipDigits(text, end + 1);
  return end == text.size();
}

// Begins as 2026-01-02 does, and goes on as a time does, if it goes on.
bool IsDate(absl::string_view text) {
  const size_t year = SkipDigits(text, 0);
  if (year != 4 || year == text.size() || text[year] != '-') return false;
  const size_t month = SkipDigits(text, year + 1);
  if (month == year + 1 || month == text.size() || text[month] != '-') return false;
  const size_t day = SkipDigits(text, month + 1);
  return day > month + 1 && (day == text.size() || OneOf(text.substr(day, 1), {"T", "t", " "}));
}

// Whether readers of YAML 1.1 or 1.2 might take it for something else than a string.
bool NeedsQuotes(const std::string& text) {
  return ResolvePlainScalar(text).type != YamlScalar::Type::kString || IsSexagesimal(text) ||
         IsDate(text) || OneOf(text, {"<<", "="});
}

// Other characters before letters, and numbers by what they count: a-1, a2, a10, ab.
bool IsKeyBefore(absl::string_view a, absl::string_view b) {
  // Bytes of UTF-8 above ASCII are taken for letters.
  const auto is_letter = [](char c) { return absl::ascii_isalpha(c) || !absl::ascii_isascii(c); };
  while (!a.empty() && !b.empty()) {
    const absl::string_view left = a.substr(0, std::max<size_t>(SkipDigits(a, 0), 1));
    const absl::string_view right = b.substr(0, std::max<size_t>(SkipDigits(b, 0), 1));
    a.remove_prefix(left.size());
    b.remove_prefix(right.size());
    if (left == right) continue;
    if (is_letter(left[0]) != is_letter(right[0])) return is_letter(right[0]);
    const bool numbers = absl::ascii_isdigit(left[0]) && absl::ascii_isdigit(right[0]);
    return numbers && left.size() != right.size() ? left.size() < right.size() : left < right;
  }
  return a.size() < b.size();
}

void EmitScalar(absl::string_view text, yaml_scalar_style_t style, Emitter* out) {
  yaml_event_t event;
  yaml_scalar_event_initialize(&event, nullptr, nullptr,
                               reinterpret_cast<yaml_char_t*>(const_cast<char*>(text.data())),
                               static_cast<int>(text.size()), 1, 1, style);
  out->Emit(event);
}

std::vector<const JsonValue::Entry*> Sorted(const JsonValue& object) {
  std::vector<const JsonValue::Entry*> out;
  for (const JsonValue::Entry& entry : object.entries()) out.push_back(&entry);
  std::sort(out.begin(), out.end(),
            [](const auto* a, const auto* b) { return IsKeyBefore(a->first, b->first); });
  return out;
}

void EmitValue(const JsonValue& value, Emitter* out) {
  yaml_event_t event;
  switch (value.type()) {
    case JsonValue::Type::kNull:
      return EmitScalar("null", YAML_PLAIN_SCALAR_STYLE, out);
    case JsonValue::Type::kBool:
      return EmitScalar(value.boolean() ? "true" : "false", YAML_PLAIN_SCALAR_STYLE, out);
    case JsonValue::Type::kNumber:
      return EmitScalar(value.text(), YAML_PLAIN_SCALAR_STYLE, out);
    case JsonValue::Type::kString: {
      const std::string& text = value.text();
      return EmitScalar(text,
                        NeedsQuotes(text)               ? YAML_DOUBLE_QUOTED_SCALAR_STYLE
                        : absl::StrContains(text, '\n') ? YAML_LITERAL_SCALAR_STYLE
                                                        : YAML_PLAIN_SCALAR_STYLE,
                        out);
    }
    case JsonValue::Type::kArray:
      yaml_sequence_start_event_initialize(
          &event, nullptr, nullptr, 1,
          value.items().empty() ? YAML_FLOW_SEQUENCE_STYLE : YAML_BLOCK_SEQUENCE_STYLE);
      out->Emit(event);
      for (const JsonValue& item : value.items()) EmitValue(item, out);
      yaml_sequence_end_event_initialize(&event);
      return out->Emit(event);
    case JsonValue::Type::kObject:
      yaml_mapping_start_event_initialize(
          &event, nullptr, nullptr, 1,
          value.entries().empty() ? YAML_FLOW_MAPPING_STYLE : YAML_BLOCK_MAPPING_STYLE);
      out->Emit(event);
      for (const JsonValue::Entry* entry : Sorted(value)) {
        const auto& [name, member] = *entry;
        EmitScalar(name,
                   NeedsQuotes(name) ? YAML_DOUBLE_QUOTED_SCALAR_STYLE : YAML_PLAIN_SCALAR_STYLE,
                   out);
        EmitValue(member, out);
      }
      yaml_mapping_end_event_initialize(&event);
      return out->Emit(event);
  }
}

}  // namespace

absl::StatusOr<std::string> JsonToYaml(absl::string_view json) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue value, JsonValue::Parse(json));
  Emitter out;
  std::string text;
  yaml_emitter_set_output(
      &out.emitter,
      [](void* data, unsigned char* bytes, size_t size) {
        static_cast<std::string*>(data)->append(reinterpret_cast<char*>(bytes), size);
        return 1;
      },
      &text);
  yaml_emitter_set_unicode(&out.emitter, 1);
  yaml_emitter_set_width(&out.emitter, -1);
  yaml_event_t event;
  yaml_stream_start_event_initialize(&event, YAML_UTF8_ENCODING);
  out.Emit(event);
  yaml_document_start_event_initialize(&event, nullptr, nullptr, nullptr, 1);
  out.Emit(event);
  EmitValue(value, &out);
  yaml_document_end_event_initialize(&event, 1);
  out.Emit(event);
  yaml_stream_end_event_initialize(&event);
  out.Emit(event);
  if (!out.ok) return absl::InternalError("the YAML could not be written");
  return text;
}

}  // namespace skiff::api
