#include "cli/description.h"

#include <algorithm>
#include <array>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace skiff::cli {
namespace {

constexpr size_t kValueColumn = 24;

// The fields whose keys are data rather than field names.
constexpr std::array<absl::string_view, 11> kMapLabels = {
    "Labels", "Annotations", "Match Labels", "Node Selector", "Limits",    "Requests",
    "Hard",   "Used",        "Capacity",     "Allocatable",   "Parameters"};

std::string WithoutControlCharacters(absl::string_view text) {
  std::string out;
  for (const char c : text) {
    if (absl::ascii_iscntrl(c) && c != '\t') {
      absl::StrAppend(&out, "\\x", absl::Hex(c, absl::kZeroPad2));
    } else {
      out.push_back(c);
    }
  }
  return out;
}

std::string LabelOfFieldName(absl::string_view name) {
  if (!absl::c_all_of(name, absl::ascii_isalnum)) return std::string(name);
  std::string out;
  for (size_t i = 0; i < name.size(); ++i) {
    if (i > 0 && absl::ascii_isupper(name[i]) && !absl::ascii_isupper(name[i - 1])) out += ' ';
    out += i == 0 ? absl::ascii_toupper(name[i]) : name[i];
  }
  return out;
}

bool IsScalarValue(const api::JsonValue& value) { return !value.is_array() && !value.is_object(); }

std::string ScalarText(const api::JsonValue& value) {
  return value.is_string() ? value.text() : value.ToString();
}

}  // namespace

void Description::Field(int depth, absl::string_view label, absl::string_view value) {
  std::string head = absl::StrCat(std::string(2 * static_cast<size_t>(depth), ' '),
                                  WithoutControlCharacters(label), ":");
  value = absl::StripTrailingAsciiWhitespace(value);
  if (!value.empty()) head.resize(std::max(kValueColumn, head.size() + 2), ' ');
  for (const absl::string_view line : absl::StrSplit(value, '\n')) {
    absl::StrAppend(&text_, head, WithoutControlCharacters(line), "\n");
    head.assign(head.size(), ' ');
  }
}

void Description::Tree(int depth, absl::string_view label, const api::JsonValue& value) {
  if (value.is_null() || (value.is_string() && value.text().empty())) return;
  if (IsScalarValue(value)) return Field(depth, label, ScalarText(value));
  if (value.is_object()) {
    const auto is_text = [](const auto& entry) { return entry.second.is_string(); };
    const bool is_map = absl::c_linear_search(kMapLabels, label) || label == "Selector";
    if (is_map && absl::c_all_of(value.entries(), is_text)) {
      return Field(depth, label, PairLines(value));
    }
    // An empty object can have a meaning, as in `emptyDir: {}`.
    Field(depth, label, value.entries().empty() ? "{}" : "");
    return Members(depth + 1, value);
  }
  if (value.items().empty()) return;
  if (absl::c_all_of(value.items(), IsScalarValue)) {
    std::vector<std::string> lines;
    for (const api::JsonValue& item : value.items()) lines.push_back(ScalarText(item));
    return Field(depth, label, absl::StrJoin(lines, "\n"));
  }
  Field(depth, label, "");
  int number = 0;
  for (api::JsonValue item : value.items()) {
    std::string name = item.TextOf("name");
    ++number;
    if (!name.empty()) item.Erase("name");
    const bool only_value = item.entries().size() == 1 && item.Find("value") != nullptr;
    Tree(depth + 1, name.empty() ? absl::StrCat(number) : name,
         only_value ? item.Member("value") : item);
  }
}

void Description::Members(int depth, const api::JsonValue& object) {
  for (const auto& [name, value] : object.entries()) Tree(depth, LabelOfFieldName(name), value);
}

void Description::Table(absl::string_view label, const Rows& rows) {
  Field(0, label, rows.size() <= 1 ? "<none>" : "");
  if (rows.size() <= 1) return;
  Rows cells = rows;
  std::vector<size_t> widths;
  for (std::vector<std::string>& row : cells) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) {
      row[i] = WithoutControlCharacters(absl::StrJoin(absl::StrSplit(row[i], '\n'), " "));
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  for (std::vector<std::string>& row : cells) {
    for (size_t i = 0; i < row.size(); ++i) row[i].resize(widths[i], ' ');
    absl::StrAppend(&text_, "  ", absl::StripTrailingAsciiWhitespace(absl::StrJoin(row, "  ")),
                    "\n");
  }
}

std::string PairLines(const api::JsonValue& map) {
  std::vector<std::string> lines;
  for (const auto& [key, value] : map.entries()) lines.push_back(key + "=" + ScalarText(value));
  return lines.empty() ? "<none>" : absl::StrJoin(lines, "\n");
}

}  // namespace skiff::cli
