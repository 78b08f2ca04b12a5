#include "options/command_settings.h"

#include <fstream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/json_value.h"
#include "base/status.h"
#include "config/document.h"
#include "options/values.h"

namespace skiff::options {
namespace {

using api::JsonValue;

absl::StatusOr<const Option*> FindKey(const std::string& key, Roles role) {
  std::vector<absl::string_view> known;
  bool of_another = false;
  for (const Option* option : OptionsFor(kBoth)) {
    const absl::string_view flag = FlagOf(*option);
    if (flag.empty()) continue;
    if ((option->roles & role) == 0) {
      of_another = of_another || flag == key;
    } else if (flag == key) {
      return option;
    } else {
      known.push_back(flag);
    }
  }
  const char* const command = role == kDev ? "dev" : role == kServer ? "server" : "node";
  return absl::InvalidArgumentError(
      absl::StrCat("`skiff ", command, "` has no such option",
                   of_another ? "; it belongs to another command" : Suggestion(key, known)));
}

absl::StatusOr<std::string> ItemOf(const JsonValue& value, Type type) {
  if (value.is_null()) return absl::InvalidArgumentError("the value is missing");
  if (value.is_array() || value.is_object()) {
    return absl::InvalidArgumentError("a single value is expected");
  }
  if (value.type() != JsonValue::Type::kBool) return value.text();
  // YAML also reads words such as `no` as booleans.
  if (type == Type::kText || type == Type::kPath || type == Type::kList || type == Type::kMap) {
    return absl::InvalidArgumentError("text is expected; put the value in quotes");
  }
  return value.ToString();
}

absl::StatusOr<std::vector<std::string>> ItemsOf(const JsonValue& value, Type type) {
  std::vector<std::string> out;
  if (type == Type::kMap && value.is_object()) {
    for (const auto& [key, entry] : value.entries()) {
      SKIFF_ASSIGN_OR_RETURN(const std::string text, ItemOf(entry, type));
      out.push_back(absl::StrCat(key, "=", text));
    }
  } else if ((type == Type::kMap || type == Type::kList) && value.is_array()) {
    for (const JsonValue& item : value.items()) {
      SKIFF_ASSIGN_OR_RETURN(out.emplace_back(), ItemOf(item, type));
    }
  } else {
    SKIFF_ASSIGN_OR_RETURN(out.emplace_back(), ItemOf(value, type));
  }
  return out;
}

absl::Status SetItems(const Option& option, const std::vector<std::string>& items,
                      Settings* settings) {
  const Type type = TypeOf(option);
  if (type == Type::kMap) {
    for (const std::string& item : items) SKIFF_RETURN_IF_ERROR(SetValue(option, item, settings));
    return absl::OkStatus();
  }
  std::string text = absl::StrJoin(items, ",");
  if (type == Type::kVerbosity) {
    if (text != "true" && text != "false") {
      return absl::InvalidArgumentError(absl::StrCat("\"", text, "\" is not true or false"));
    }
    const LogVerbosity level = text == "true" ? LogVerbosity::kInfo : LogVerbosity::kWarning;
    text = absl::StrCat(static_cast<int>(level));
  } else if (ValueWordOf(option) == "TOKEN") {
    SKIFF_ASSIGN_OR_RETURN(text, ReadToken(text));
  }
  return SetValue(option, text, settings);
}

}  // namespace

Settings CommandDefaults(Roles role) {
  Settings out;
  out.options.verbosity = LogVerbosity::kWarning;
  if (role == kWorker) {
    out.options.eviction_hard =
        "memory.available<100Mi,nodefs.available<100Mi,nodefs.inodesFree<100,pid.available<100";
    out.worker.certificate_lifetime = absl::Hours(365 * 24);
    return out;
  }
  out.options.listen = "127.0.0.1:6443";
  if (role == kServer) {
    out.options.nodes = 0;
    out.options.member = MemberOptions{.listen = kDefaultPeerListen};
  }
  return out;
}

bool IsSwitch(const Option& option) { return ValueWordOf(option).empty(); }

absl::StatusOr<GivenValues> ParseConfig(absl::string_view yaml, const std::string& file,
                                        Roles role) {
  const auto root = config::ParseDocument(yaml, {.unique_keys = true});
  SKIFF_RETURN_IF_ERROR(Annotate(root.status(), file));
  if (!root->is_null() && !root->is_object()) {
    return absl::InvalidArgumentError(file + ": it must be a mapping, as in `nodes: 2`");
  }
  GivenValues out;
  for (const auto& [key, value] : root->entries()) {
    const std::string origin = absl::StrCat(file, ": ", key);
    const auto option = FindKey(key, role);
    SKIFF_RETURN_IF_ERROR(Annotate(option.status(), origin));
    auto items = ItemsOf(value, TypeOf(**option));
    SKIFF_RETURN_IF_ERROR(Annotate(items.status(), origin));
    out[*option] = {origin, *std::move(items)};
  }
  return out;
}

absl::StatusOr<Settings> CommandSettings(Roles role, GivenValues config, GivenValues flags) {
  flags.merge(config);  // Takes only the options that no flag has set.
  Settings out = CommandDefaults(role);
  for (const auto& [option, given] : flags) {
    SKIFF_RETURN_IF_ERROR(Annotate(SetItems(*option, given.items, &out), given.origin));
  }
  if (out.options.auto_advance) out.clock = "virtual";
  return out;
}

absl::StatusOr<std::string> ReadToken(const std::string& argument) {
  std::string token = argument;
  if (argument.starts_with('@') && !(std::ifstream(argument.substr(1)) >> token)) {
    return absl::NotFoundError("cannot read a token from " + argument.substr(1));
  }
  return std::string(absl::StripAsciiWhitespace(token));
}

}  // namespace skiff::options
