#include "harness/fault_json.h"

#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/json_value.h"
#include "base/status.h"

namespace skiff::harness {
namespace {

using api::JsonValue;

constexpr std::pair<const char*, Fault::Kind> kFaultKinds[] = {
    {"killNode", Fault::Kind::kKillNode},
    {"restartNode", Fault::Kind::kRestartNode},
    {"partitionNode", Fault::Kind::kPartitionNode},
    {"fillNode", Fault::Kind::kFillNode},
    {"pressNode", Fault::Kind::kPressNode},
    {"crashContainer", Fault::Kind::kCrashContainer},
    {"failWrites", Fault::Kind::kFailWrites},
    {"slowDisk", Fault::Kind::kSlowDisk},
    {"failDisk", Fault::Kind::kFailDisk},
    {"healWrites", Fault::Kind::kHealWrites},
    {"killMember", Fault::Kind::kKillMember},
    {"restartMember", Fault::Kind::kRestartMember},
    {"partitionMember", Fault::Kind::kPartitionMember},
    {"network", Fault::Kind::kNetwork},
};

absl::Status WrongFaultMember(const std::string& name, const char* want) {
  return absl::InvalidArgumentError(absl::StrCat("fault: ", name, " must be ", want));
}

// One member of a fault, into its place.
absl::Status ReadFaultMember(const std::string& name, const JsonValue& value, Fault* fault) {
  const std::pair<const char*, std::string*> texts[] = {
      {"node", &fault->node},
      {"condition", &fault->condition},
      {"namespace", &fault->name_space},
      {"name", &fault->name},
      {"container", &fault->container},
      {"verb", &fault->verb},
      {"objectKind", &fault->object_kind},
      {"error", &fault->error},
      {"message", &fault->message},
  };
  for (const auto& [member, place] : texts) {
    if (name != member) continue;
    if (!value.is_string()) return WrongFaultMember(name, "a string");
    *place = value.text();
    return absl::OkStatus();
  }
  for (const auto& [member, place] :
       {std::pair("loss", &fault->loss), std::pair("duplicate", &fault->duplicate)}) {
    if (name != member) continue;
    const bool number = value.type() == JsonValue::Type::kNumber;
    if (!number || !absl::SimpleAtod(value.text(), place))
      return WrongFaultMember(name, "a number");
    return absl::OkStatus();
  }
  const std::pair<const char*, int*> numbers[] = {
      {"exitCode", &fault->exit_code}, {"count", &fault->count}, {"member", &fault->member}};
  for (const auto& [member, place] : numbers) {
    if (name != member) continue;
    const bool number = value.type() == JsonValue::Type::kNumber;
    if (!number || !absl::SimpleAtoi(value.text(), place))
      return WrongFaultMember(name, "a whole number");
    return absl::OkStatus();
  }
  if (name == "delayMs") {
    int64_t ms = 0;
    const bool number = value.type() == JsonValue::Type::kNumber;
    if (!number || !absl::SimpleAtoi(value.text(), &ms))
      return WrongFaultMember(name, "a whole number");
    fault->delay = absl::Milliseconds(ms);
    return absl::OkStatus();
  }
  if (name == "on") {
    if (value.type() != JsonValue::Type::kBool) return WrongFaultMember(name, "true or false");
    fault->on = value.boolean();
    return absl::OkStatus();
  }
  if (name != "kind") {
    return absl::InvalidArgumentError(absl::StrCat("fault: there is no member \"", name, "\""));
  }
  for (const auto& [written, kind] : kFaultKinds) {
    if (!value.is_string() || value.text() != written) continue;
    fault->kind = kind;
    return absl::OkStatus();
  }
  std::string known;
  for (const auto& [written, kind] : kFaultKinds) {
    absl::StrAppend(&known, known.empty() ? "" : ", ", written);
  }
  return absl::InvalidArgumentError(
      absl::StrCat("fault kind: \"", value.text(), "\" is not one of ", known));
}

}  // namespace

absl::StatusOr<Fault> ParseFault(absl::string_view text) {
  SKIFF_ASSIGN_OR_RETURN(const JsonValue json, JsonValue::Parse(text));
  if (json.Find("kind") == nullptr) {
    return absl::InvalidArgumentError("fault: an object with a \"kind\" is wanted");
  }
  Fault fault;
  for (const auto& [name, value] : json.entries()) {
    SKIFF_RETURN_IF_ERROR(ReadFaultMember(name, value, &fault));
  }
  return fault;
}

}  // namespace skiff::harness
