#include "cli/compose/field.h"

#include <cmath>
#include <limits>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "cli/compose/variables.h"

namespace skiff::cli::compose {

Field Field::Child(const api::JsonValue* value, const std::string& key) const {
  return {value, key, path_.empty() ? key : absl::StrCat(path_, ".", key), findings_};
}

Field Field::operator[](const std::string& key) const {
  if (*this && !is_mapping()) Fail("expected a mapping");
  const api::JsonValue* member = is_mapping() ? value_->Find(key) : nullptr;
  findings_->read.insert(member);
  return Child(member, key);
}

std::vector<Field> Field::Entries() const {
  std::vector<Field> out;
  if (*this && !is_mapping()) Fail("expected a mapping, or a list of texts");
  if (!is_mapping()) return out;
  for (const auto& [key, value] : value_->entries()) out.push_back((*this)[key]);
  return out;
}

std::vector<Field> Field::Unread() const {
  const std::set<const api::JsonValue*> read = findings_->read;
  std::vector<Field> out = Entries();
  std::erase_if(out, [&read](const Field& entry) { return read.contains(entry.value_); });
  return out;
}

std::vector<Field> Field::Items() const {
  if (is_text()) return {*this};
  std::vector<Field> out;
  if (is_mapping()) Fail("expected a list");
  if (!*this) return out;
  for (const api::JsonValue& item : value_->items()) {
    out.push_back({&item, "", absl::StrCat(path_, "[", out.size(), "]"), findings_});
  }
  return out;
}

std::string Field::Text(const std::string& otherwise) const {
  if (*this && !is_text()) Fail("expected a single value");
  return is_text() ? value_->text() : otherwise;
}

bool Field::Bool(bool otherwise) const {
  const std::string text = absl::AsciiStrToLower(Text());
  if (text == "true" || text == "yes" || text == "on") return true;
  if (text == "false" || text == "no" || text == "off") return false;
  if (*this) Fail("expected true or false");
  return otherwise;
}

std::optional<int32_t> Field::Count() const {
  int32_t out = 0;
  if (absl::SimpleAtoi(Text(), &out) && out >= 0) return out;
  if (*this) Fail("expected a whole number");
  return std::nullopt;
}

std::optional<int64_t> Field::Scaled(absl::string_view number, double factor,
                                     const char* wanted) const {
  constexpr double kLargest = 1e18;
  double value = 0;
  if (absl::SimpleAtod(number, &value) && value >= 0 && value * factor < kLargest) {
    return std::llround(value * factor);
  }
  if (*this) Fail(absl::StrCat("expected ", wanted));
  return std::nullopt;
}

std::optional<int64_t> Field::Bytes() const {
  const std::string text = absl::AsciiStrToLower(Text());
  absl::string_view number = absl::StripSuffix(absl::StripSuffix(text, "b"), "i");
  const size_t unit = number.empty() ? 0 : absl::string_view("kmgt").find(number.back()) + 1;
  if (unit > 0) number.remove_suffix(1);
  return Scaled(number, std::pow(1024.0, unit), "a size such as 512m or 1.5g");
}

std::optional<int64_t> Field::Millis() const {
  return Scaled(Text(), 1000, "a number such as 0.5");
}

std::optional<int32_t> Field::Seconds() const {
  absl::Duration span;
  if (absl::ParseDuration(Text(), &span) && span >= absl::ZeroDuration() &&
      span < absl::Seconds(std::numeric_limits<int32_t>::max())) {
    return static_cast<int32_t>(absl::ToInt64Seconds(absl::Ceil(span, absl::Seconds(1))));
  }
  if (*this) Fail("expected a duration such as 10s or 1m30s");
  return std::nullopt;
}

std::vector<std::string> Field::Words() const {
  std::vector<std::string> out;
  if (!is_text()) {
    for (const Field& item : Items()) out.push_back(item.Text());
    return out;
  }
  const absl::StatusOr<std::vector<std::string>> words = SplitWords(Text());
  if (!words.ok()) Fail(words.status().message());
  return words.value_or(out);
}

void Field::Fail(absl::string_view problem) const {
  findings_->error.Update(absl::InvalidArgumentError(absl::StrCat(path_, ": ", problem)));
}

void Field::Note(absl::string_view problem) const {
  const std::string text = absl::StrCat(path_, ": ", problem);
  if (!absl::c_linear_search(findings_->warnings, text)) findings_->warnings.push_back(text);
}

void Field::Warn(absl::string_view problem) const {
  Note(problem);
  Skip();
}

void Field::WarnOfUnread() const {
  if (!*this || is_text() || findings_->skipped.contains(value_)) return;
  if (!is_mapping()) {
    for (const Field& item : Items()) item.WarnOfUnread();
  }
  for (const auto& [key, value] : value_->entries()) {
    if (findings_->read.contains(&value)) {
      Child(&value, key).WarnOfUnread();
    } else if (!absl::StartsWith(key, "x-")) {
      Child(&value, key).Warn("this key is not supported, and is ignored");
    }
  }
}

}  // namespace skiff::cli::compose
