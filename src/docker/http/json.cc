#include "docker/http/json.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "docker/http/errors.h"

namespace skiff::docker {
namespace {

const Json& NullJson() {
  static const Json* const kNull = new Json();
  return *kNull;
}

std::optional<absl::Time> ParseUnixTime(absl::string_view text) {
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(text, absl::MaxSplits('.', 1));
  std::string fraction(parts.second);
  if (!std::all_of(fraction.begin(), fraction.end(), absl::ascii_isdigit)) return std::nullopt;
  fraction.resize(9, '0');
  int64_t seconds = 0;
  int64_t nanoseconds = 0;
  if (!absl::SimpleAtoi(parts.first, &seconds) || !absl::SimpleAtoi(fraction, &nanoseconds)) {
    return std::nullopt;
  }
  return absl::FromUnixSeconds(seconds) + absl::Nanoseconds(nanoseconds);
}

}  // namespace

Json ToJson(const std::vector<std::string>& values) {
  Json array = Json::Array();
  for (const std::string& value : values) array.items().push_back(Json::String(value));
  return array;
}

Json ToJson(std::vector<Json> values) {
  Json array = Json::Array();
  array.items() = std::move(values);
  return array;
}

Json ToJson(const StringMap& values) {
  Json object = Json::Object();
  for (const auto& [key, value] : values) object.entries().emplace_back(key, Json::String(value));
  return object;
}

Json JsonObject(std::initializer_list<JsonMember> members) {
  Json object = Json::Object();
  object.entries().reserve(members.size());
  for (const JsonMember& member : members) {
    object.entries().emplace_back(member.name, std::move(member.value));
  }
  return object;
}

std::string FormatTimestamp(absl::Time time) {
  if (time == absl::InfinitePast()) return "0001-01-01T00:00:00Z";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E9SZ", time, absl::UTCTimeZone());
}

absl::StatusOr<absl::Time> ParseTimestamp(absl::string_view text, absl::Time now) {
  if (const std::optional<absl::Time> time = ParseUnixTime(text)) return *time;
  for (const char* format : {"%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%dT%H:%M:%E*S", "%Y-%m-%d"}) {
    absl::Time time;
    if (absl::ParseTime(format, text, &time, nullptr)) return time;
  }
  if (absl::Duration ago; absl::ParseDuration(text, &ago)) return now - ago;
  return absl::InvalidArgumentError(absl::StrCat(
      "invalid time \"", text, "\": expected a Unix time, an RFC 3339 time or a duration"));
}

bool IsZeroValue(const Json& value) {
  switch (value.type()) {
    case Json::Type::kNull:
      return true;
    case Json::Type::kBool:
      return !value.boolean();
    case Json::Type::kNumber:
      return value == Json::Number(0);
    case Json::Type::kString:
      return value.text().empty();
    case Json::Type::kArray:
      return std::all_of(value.items().begin(), value.items().end(), IsZeroValue);
    case Json::Type::kObject:
      break;
  }
  return std::all_of(value.entries().begin(), value.entries().end(),
                     [](const Json::Entry& entry) { return IsZeroValue(entry.second); });
}

struct Settings::Shared {
  absl::Status error;
  std::set<const Json*> read;
  std::vector<std::pair<const Json*, std::string>> objects;  // Each that has a reader, by path.
};

Settings::Settings(const Json& object) : Settings(&object, "", std::make_shared<Shared>()) {
  if (!object.is_object() && !object.is_null()) {
    shared_->error = absl::InvalidArgumentError("invalid request: expected a JSON object");
  }
}

Settings::Settings(const Json* object, std::string path, std::shared_ptr<Shared> shared)
    : object_(object), path_(std::move(path)), shared_(std::move(shared)) {
  shared_->objects.emplace_back(object_, path_);
}

const Json* Settings::Find(absl::string_view name) const {
  const Json* found = nullptr;
  for (const auto& [key, value] : object_->entries()) {
    if (key == name) return &value;
    if (absl::EqualsIgnoreCase(key, name)) found = &value;
  }
  return found;
}

bool Settings::Has(absl::string_view name) const {
  const Json* value = Find(name);
  return value != nullptr && !value->is_null();
}

const Json& Settings::Raw(absl::string_view name) {
  const Json* value = Find(name);
  if (value == nullptr) return NullJson();
  shared_->read.insert(value);
  return *value;
}

void Settings::Invalid(absl::string_view name, absl::string_view problem) {
  shared_->error.Update(
      absl::InvalidArgumentError(absl::StrCat("invalid ", path_, name, ": ", problem)));
}

void Settings::Refuse(absl::string_view name, absl::string_view why) {
  if (!IsZeroValue(Raw(name))) shared_->error.Update(Unsupported(absl::StrCat(path_, name), why));
}

std::string Settings::String(absl::string_view name) {
  const Json& value = Raw(name);
  if (value.is_string()) return value.text();
  if (!value.is_null()) Invalid(name, "expected a string");
  return "";
}

std::optional<bool> Settings::OptionalBool(absl::string_view name) {
  const Json& value = Raw(name);
  if (value.type() == Json::Type::kBool) return value.boolean();
  if (!value.is_null()) Invalid(name, "expected true or false");
  return std::nullopt;
}

std::optional<int64_t> Settings::OptionalInt(absl::string_view name) {
  const Json& value = Raw(name);
  int64_t number = 0;
  if (value.type() == Json::Type::kNumber && absl::SimpleAtoi(value.text(), &number)) return number;
  if (!value.is_null()) Invalid(name, "expected an integer");
  return std::nullopt;
}

bool Settings::Bool(absl::string_view name) { return OptionalBool(name).value_or(false); }

int64_t Settings::Int(absl::string_view name) { return OptionalInt(name).value_or(0); }

std::vector<std::string> Settings::Strings(absl::string_view name) {
  const Json& value = Raw(name);
  if (value.is_string()) return {value.text()};
  if (!value.is_array() && !value.is_null()) Invalid(name, "expected an array of strings");
  std::vector<std::string> strings;
  for (const Json& item : value.items()) {
    if (!item.is_string() && !item.is_null()) Invalid(name, "expected an array of strings");
    strings.push_back(item.text());
  }
  return strings;
}

StringMap Settings::Map(absl::string_view name) {
  const Json& value = Raw(name);
  if (!value.is_object() && !value.is_null()) Invalid(name, "expected an object of strings");
  StringMap map;
  for (const auto& [key, item] : value.entries()) {
    if (!item.is_string() && !item.is_null()) Invalid(name, "expected an object of strings");
    map[key] = item.text();
  }
  return map;
}

std::vector<std::string> Settings::Keys(absl::string_view name) {
  const Json& value = Raw(name);
  if (!value.is_object() && !value.is_null()) Invalid(name, "expected an object");
  std::vector<std::string> keys;
  for (const Json::Entry& entry : value.entries()) keys.push_back(entry.first);
  return keys;
}

Settings Settings::Child(const Json& value, const std::string& name) {
  if (!value.is_object() && !value.is_null()) Invalid(name, "expected an object");
  return Settings(&value, absl::StrCat(path_, name, "."), shared_);
}

Settings Settings::Object(absl::string_view name) { return Child(Raw(name), std::string(name)); }

std::vector<Settings> Settings::Objects(absl::string_view name) {
  const Json& value = Raw(name);
  if (!value.is_array() && !value.is_null()) Invalid(name, "expected an array");
  std::vector<Settings> children;
  for (const Json& item : value.items()) {
    children.push_back(Child(item, absl::StrCat(name, "[", children.size(), "]")));
  }
  return children;
}

std::vector<std::pair<std::string, Settings>> Settings::ObjectMap(absl::string_view name) {
  const Json& value = Raw(name);
  if (!value.is_object() && !value.is_null()) Invalid(name, "expected an object");
  std::vector<std::pair<std::string, Settings>> children;
  for (const auto& [key, item] : value.entries()) {
    children.emplace_back(key, Child(item, absl::StrCat(name, ".", key)));
  }
  return children;
}

absl::Status Settings::Finish() const {
  if (!shared_->error.ok()) return shared_->error;
  std::string unread;
  std::set<const Json*> seen;
  for (const auto& [object, path] : shared_->objects) {
    if (!absl::StartsWith(path, path_) || !seen.insert(object).second) continue;
    for (const auto& [key, value] : object->entries()) {
      if (shared_->read.contains(&value) || IsZeroValue(value)) continue;
      absl::StrAppend(&unread, unread.empty() ? "" : ", ", path, key);
    }
  }
  return unread.empty() ? absl::OkStatus() : Unsupported(unread);
}

}  // namespace skiff::docker
