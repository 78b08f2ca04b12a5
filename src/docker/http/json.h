// Builds JSON replies, and reads JSON requests so that no setting is ignored.
//
//   Json reply = JsonObject({{"Id", id}, {"State", JsonObject({{"Running", true}, {"Pid", 7}})}});
//
//   Settings body(json);
//   const std::string image = body.String("Image");
//   Settings host = body.Object("HostConfig");
//   const int64_t memory = host.Int("Memory");
//   host.AllowOnly("MemorySwappiness", -1);
//   SKIFF_RETURN_IF_ERROR(body.Finish());  // Refuses HostConfig.Foo, if it is set and was not
//   read.
//
// Threads: plain values.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "api/json_value.h"

namespace skiff::docker {

using Json = api::JsonValue;
using StringMap = std::map<std::string, std::string>;

inline Json ToJson(Json value) { return value; }
inline Json ToJson(std::nullptr_t) { return Json(); }
inline Json ToJson(const char* value) { return Json::String(value); }
inline Json ToJson(const std::string& value) { return Json::String(value); }
inline Json ToJson(absl::string_view value) { return Json::String(value); }
template <std::integral T>
Json ToJson(T value) {
  if constexpr (std::same_as<T, bool>) return Json::Bool(value);
  return Json::Number(static_cast<int64_t>(value));
}
Json ToJson(const std::vector<std::string>& values);
Json ToJson(std::vector<Json> values);
Json ToJson(const StringMap& values);

struct JsonMember {
  template <typename T>
  JsonMember(absl::string_view member_name, T&& member_value)
      : name(member_name), value(ToJson(std::forward<T>(member_value))) {}
  std::string name;
  mutable Json value;  // JsonObject moves it out of the initializer list.
};
Json JsonObject(std::initializer_list<JsonMember> members);

// RFC 3339 with nanoseconds, in UTC. absl::InfinitePast() is Go's zero time, 0001-01-01T00:00:00Z.
std::string FormatTimestamp(absl::Time time);
// Reads `since` and `until`: "SECONDS[.FRACTION]", RFC 3339, a date, or a duration before `now`.
absl::StatusOr<absl::Time> ParseTimestamp(absl::string_view text, absl::Time now);

// Reads the members of a request's object. Names match in any case, as in Go. An absent or null
// member gives the zero value. A member of the wrong type does too, and makes Finish fail.
class Settings {
 public:
  // `object` outlives this reader and its children. Null reads as an empty object.
  explicit Settings(const Json& object);

  // Whether the member is present and not null. This does not count as reading it.
  bool Has(absl::string_view name) const;

  std::string String(absl::string_view name);
  bool Bool(absl::string_view name);
  int64_t Int(absl::string_view name);
  std::optional<bool> OptionalBool(absl::string_view name);
  std::optional<int64_t> OptionalInt(absl::string_view name);
  // A single string is a list of one.
  std::vector<std::string> Strings(absl::string_view name);
  StringMap Map(absl::string_view name);
  // The names of an object's members, for sets such as ExposedPorts and Volumes.
  std::vector<std::string> Keys(absl::string_view name);
  // The member as it is, which counts as read with all its content. Null JSON if it is absent.
  const Json& Raw(absl::string_view name);

  // Readers of nested objects, whose unread members Finish also refuses.
  Settings Object(absl::string_view name);
  std::vector<Settings> Objects(absl::string_view name);                            // An array.
  std::vector<std::pair<std::string, Settings>> ObjectMap(absl::string_view name);  // A map.

  // Refuses the member, with the reason, unless it is absent or has a zero value.
  void Refuse(absl::string_view name, absl::string_view why);
  // The same, but `value` is accepted too.
  template <typename T>
  void AllowOnly(absl::string_view name, T&& value, absl::string_view why = "") {
    if (Raw(name) != ToJson(std::forward<T>(value))) Refuse(name, why);
  }
  // Records kInvalidArgument, "invalid HostConfig.NAME: PROBLEM".
  void Invalid(absl::string_view name, absl::string_view problem);

  // Returns the first recorded error. Otherwise refuses, by their paths, the members of this object
  // and of its children that nobody read and that have no zero value. The zero values are null,
  // false, 0, "", and arrays and objects of only those.
  absl::Status Finish() const;

 private:
  struct Shared;
  Settings(const Json* object, std::string path, std::shared_ptr<Shared> shared);
  const Json* Find(absl::string_view name) const;
  Settings Child(const Json& value, const std::string& name);

  const Json* object_;
  std::string path_;  // "HostConfig."
  std::shared_ptr<Shared> shared_;
};

bool IsZeroValue(const Json& value);

}  // namespace skiff::docker
