#include "options/description.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/json_value.h"
#include "options/values.h"

namespace skiff::options {
namespace {

const char* NameOfType(Type type) {
  switch (type) {
    case Type::kBoolean:
      return "boolean";
    case Type::kInt32:
      return "int32";
    case Type::kInt64:
      return "int64";
    case Type::kUint64:
      return "uint64";
    case Type::kVerbosity:
      return "verbosity";
    case Type::kDuration:
      return "duration";
    case Type::kText:
      return "text";
    case Type::kPath:
      return "path";
    case Type::kList:
      return "list";
    case Type::kMap:
      return "map";
  }
  return "";
}

std::string DefaultInWords(const Option& option) {
  if (option.default_text != nullptr) return option.default_text;
  const std::string value = ValueOf(option, Settings());
  if (TypeOf(option) == Type::kBoolean) return value == "true" ? "on" : "off";
  return value.empty() ? "none" : absl::StrCat("`", value, "`");
}

}  // namespace

std::string DescribeOptions() {
  using api::JsonValue;
  constexpr std::pair<Roles, const char*> kRoleNames[] = {
      {kDev, "dev"}, {kServer, "server"}, {kWorker, "worker"}};
  JsonValue rows = JsonValue::Array();
  for (const Section& section : Sections()) {
    for (const Option& option : section.options) {
      JsonValue& row = rows.items().emplace_back(JsonValue::Object());
      row.Member("name") = JsonValue::String((option.roles & kProgramOnly) != 0 ? "" : option.name);
      row.Member("type") = JsonValue::String(NameOfType(TypeOf(option)));
      row.Member("roles") = JsonValue::Array();
      for (const auto& [role, name] : kRoleNames) {
        if ((option.roles & role) == 0) continue;
        row.Member("roles").items().push_back(JsonValue::String(name));
      }
      row.Member("flag") = JsonValue::String(option.usage);
      row.Member("section") = JsonValue::String(section.title);
      row.Member("default") = JsonValue::String(DefaultInWords(option));
      row.Member("help") = JsonValue::String(option.help);
    }
  }
  return rows.ToString();
}

std::string PlainText(absl::string_view markdown) {
  std::string text = absl::StrReplaceAll(markdown, {{"**", ""}});
  for (size_t end = text.find("]("); end != std::string::npos; end = text.find("](")) {
    text.erase(end, text.find(')', end) - end + 1);
    if (const size_t start = text.rfind('[', end - 1); start != std::string::npos) {
      text.erase(start, 1);
    }
  }
  return text;
}

}  // namespace skiff::options
