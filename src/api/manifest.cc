// Encodings, the choice between JSON and YAML, and lists: what apimachinery's YAMLOrJSONDecoder and
// kubectl's resource builder do around the parsers.
#include "api/manifest.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/codec.h"
#include "api/json_value.h"
#include "api/yaml_reader.h"
#include "api/yaml_scalar.h"
#include "base/status.h"

namespace skiff::api {
namespace {

constexpr absl::string_view kUtf8Bom = "\xEF\xBB\xBF";
constexpr absl::string_view kManifestBlanks = " \t\r\n";

void AppendCodePoint(uint32_t code, std::string* out) {
  const int following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr uint32_t kLead[] = {0, 0xC0, 0xE0, 0xF0};
  out->push_back(static_cast<char>(kLead[following] | (code >> (6 * following))));
  for (int i = following - 1; i >= 0; --i) {
    out->push_back(static_cast<char>(0x80 | ((code >> (6 * i)) & 0x3F)));
  }
}

// `bytes` begins with a byte order mark.
absl::StatusOr<std::string> Utf16ToUtf8(absl::string_view bytes) {
  const size_t high = bytes[0] == '\xFE' ? 0 : 1;
  const auto unit = [&](size_t at) -> uint32_t {
    if (at + 1 >= bytes.size()) return 0;
    return static_cast<uint8_t>(bytes[at + high]) * 256U +
           static_cast<uint8_t>(bytes[at + 1 - high]);
  };
  std::string out;
  for (size_t at = 2; at < bytes.size(); at += 2) {
    uint32_t code = unit(at);
    if ((code & 0xFC00) == 0xD800 && (unit(at + 2) & 0xFC00) == 0xDC00) {
      at += 2;
      code = 0x10000 + ((code & 0x3FF) << 10) + (unit(at) & 0x3FF);
    } else if (code == 0 || (code & 0xF800) == 0xD800) {
      return absl::InvalidArgumentError(absl::StrCat("malformed UTF-16 at line ",
                                                     std::count(out.begin(), out.end(), '\n') + 1,
                                                     ": save the file as UTF-8"));
    }
    AppendCodePoint(code, &out);
  }
  return out;
}

// kubectl cuts a stream at each line that begins with `---` and parses the parts one by one. So a
// byte order mark may begin each part, and a comment may follow the dashes without a space.
std::string NormalizeSeparators(absl::string_view text) {
  std::string out;
  bool at_start = true;
  while (!text.empty()) {
    absl::string_view line = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    text.remove_prefix(line.size());
    const absl::string_view bare = absl::StripPrefix(line, kUtf8Bom);
    const bool separator = absl::StartsWith(bare, "---");
    if (at_start || separator) line = bare;
    if (absl::ConsumePrefix(&line, "---#")) out.append("--- #");
    absl::StrAppend(&out, line);
    at_start = separator;
  }
  return out;
}

// The length of the object or array that `text` begins with, if it is JSON.
size_t JsonValueLength(absl::string_view text) {
  size_t depth = 0;
  bool in_string = false;
  for (size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') {
      in_string = !in_string;
    } else if (in_string) {
      if (c == '\\') ++at;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && --depth == 0) {
      return at + 1;
    }
  }
  return text.size();
}

// `text` with blanks in place of its first `count` bytes, so that errors keep their positions.
std::string BlankPrefix(absl::string_view text, size_t count) {
  std::string out(text);
  std::replace_if(
      out.begin(), out.begin() + static_cast<ptrdiff_t>(count), [](char c) { return c != '\n'; },
      ' ');
  return out;
}

// kubectl encodes what it has read again, so 80.0 and 8e1 reach the server as the integer 80.
void ReencodeFloats(JsonValue* value) {
  for (JsonValue& item : value->items()) ReencodeFloats(&item);
  for (JsonValue::Entry& entry : value->entries()) ReencodeFloats(&entry.second);
  if (value->type() != JsonValue::Type::kNumber ||
      value->text().find_first_of(".eE") == std::string::npos) {
    return;
  }
  absl::StatusOr<JsonValue> shortest = JsonValue::Parse(ResolvePlainScalar(value->text()).text);
  if (shortest.ok()) *value = *std::move(shortest);
}

// JSON is nearly YAML, but not quite (tabs, escapes). Values are read as JSON for as long as they
// are JSON, and the rest of the stream as YAML.
absl::StatusOr<std::vector<std::string>> ReadJsonThenYaml(absl::string_view text, bool as_kubectl) {
  std::vector<std::string> out;
  size_t done = 0;
  bool looks_like_json = false;
  for (size_t at = 0; (at = text.find_first_not_of(kManifestBlanks, at)) != text.npos;) {
    if (!out.empty() && absl::StartsWith(text.substr(at), kUtf8Bom)) {
      at += kUtf8Bom.size();
      continue;
    }
    if (!out.empty() && text[at - 1] == '\n' && absl::StartsWith(text.substr(at), "---")) {
      at += 3;
      continue;
    }
    looks_like_json = text[at] == '{' || text[at] == '[';
    if (!looks_like_json) break;
    const absl::string_view json = text.substr(at, JsonValueLength(text.substr(at)));
    absl::StatusOr<JsonValue> value = JsonValue::Parse(json);
    if (!value.ok()) break;
    if (as_kubectl) ReencodeFloats(&*value);
    out.push_back(as_kubectl ? value->ToString() : std::string(json));
    done = at += json.size();
    looks_like_json = false;
  }
  const absl::string_view tail = absl::StripLeadingAsciiWhitespace(text.substr(done));
  if (done != 0 && tail.empty()) return out;
  const absl::string_view gap = text.substr(done, text.size() - done - tail.size());
  if (done != 0 && !looks_like_json && tail[0] != '#' && !absl::StrContains(gap, '\n')) {
    // The last value is followed by something on its own line.
    const auto whole = JsonValue::Parse(text);
    if (!whole.ok()) return whole.status();
  }
  const std::string blanked = done == 0 ? "" : BlankPrefix(text, done);
  const absl::string_view rest = done == 0 ? text : blanked;
  auto documents =
      ReadYamlStream(rest, as_kubectl ? DuplicateKeys::kLastWins : DuplicateKeys::kKeep);
  if (documents.ok()) {
    out.insert(out.end(), std::make_move_iterator(documents->begin()),
               std::make_move_iterator(documents->end()));
    return out;
  }
  // What is neither was most likely meant as JSON if it has JSON's quotes and is one document.
  if (looks_like_json && absl::StrContains(rest, '"') && !absl::StrContains(rest, "\n---")) {
    const auto json = JsonValue::Parse(rest);
    if (!json.ok()) return json.status();
  }
  return documents;
}

absl::StatusOr<std::vector<std::string>> ReadDocumentStream(absl::string_view text,
                                                            bool as_kubectl) {
  std::string owned;
  if (absl::StartsWith(text, "\xFF\xFE") || absl::StartsWith(text, "\xFE\xFF")) {
    SKIFF_ASSIGN_OR_RETURN(owned, Utf16ToUtf8(text));
    text = owned;
  }
  if (absl::StrContains(text, kUtf8Bom) || absl::StrContains(text, "---#")) {
    owned = NormalizeSeparators(text);
    text = owned;
  }
  // Only a block scalar depends on the final newline.
  if (as_kubectl && !absl::EndsWith(text, "\n") && text.find_first_of("|>") != text.npos) {
    owned = absl::StrCat(text, "\n");
    text = owned;
  }
  return ReadJsonThenYaml(text, as_kubectl);
}

// A custom kind may end in "List" too, but its objects have names.
bool IsObjectList(const JsonValue& value) {
  const std::string& kind = value.TextOf("kind");
  if (kind == "List") return true;
  const JsonValue* meta = value.Find("metadata");
  return absl::EndsWith(kind, "List") && value.Find("items") != nullptr &&
         (meta == nullptr ||
          (meta->TextOf("name").empty() && meta->TextOf("generateName").empty()));
}

absl::Status AppendListItems(JsonValue& list, std::vector<std::string>* out) {
  const std::string& kind = list.TextOf("kind");
  JsonValue* items = list.Find("items");
  if (items == nullptr || items->is_null()) return absl::OkStatus();
  const auto is_object = [](const JsonValue& item) { return item.is_object(); };
  if (!items->is_array() || !std::all_of(items->items().begin(), items->items().end(), is_object)) {
    return absl::InvalidArgumentError(absl::StrCat(kind, ": items must be an array of objects"));
  }
  for (JsonValue& item : items->items()) {
    if (kind != "List" && item.TextOf("kind").empty() && item.TextOf("apiVersion").empty()) {
      item.Member("kind") = JsonValue::String(absl::StripSuffix(kind, "List"));
      item.Member("apiVersion") = JsonValue::String(list.TextOf("apiVersion"));
    }
    if (IsObjectList(item)) {
      SKIFF_RETURN_IF_ERROR(AppendListItems(item, out));
    } else {
      out->push_back(item.ToString());
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> YamlToJson(absl::string_view yaml) {
  return ReadDocumentStream(yaml, /*as_kubectl=*/false);
}

absl::StatusOr<std::vector<std::string>> ManifestDocuments(absl::string_view text) {
  return ReadDocumentStream(text, /*as_kubectl=*/true);
}

absl::StatusOr<std::vector<std::string>> ManifestObjects(absl::string_view text) {
  SKIFF_ASSIGN_OR_RETURN(std::vector<std::string> documents, ManifestDocuments(text));
  std::vector<std::string> out;
  for (std::string& document : documents) {
    // Most documents are not lists, and need not be parsed again.
    if (absl::StrContains(document, "List\"")) {
      SKIFF_ASSIGN_OR_RETURN(JsonValue value, JsonValue::Parse(document));
      if (IsObjectList(value)) {
        SKIFF_RETURN_IF_ERROR(AppendListItems(value, &out));
        continue;
      }
    }
    out.push_back(std::move(document));
  }
  return out;
}

}  // namespace skiff::api
