#include "cli/compose/field.h"

#include <algorithm>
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
namespace {

// Returns the isolating key that `key` is, apart from case, separators and a final "s"; or null.
const char* IsolatingKeyLike(const std::string& key) {
  constexpr const char* kKeys[] = {"cap_drop",  "cpus",     "host_ip",      "internal",
                                   "mem_limit", "networks", "network_mode", "pids_limit",
                                   "read_only", "user",     "security_opt", "userns_mode"};
  const auto plain = [](absl::string_view text) {
    std::string out = absl::AsciiStrToLower(text);
    std::erase_if(out, [](char c) { return !absl::ascii_isalnum(c); });
    return std::string(absl::StripSuffix(out, "s"));
  };
  const std::string wanted = plain(key);
  const auto* found = absl::c_find_if(kKeys, [&](const char* one) { return plain(one) == wanted; });
  return found == std::end(kKeys) ? nullptr : *found;
}

// Also takes leading weeks and days, as in 1w2d3h.
bool ParseComposeDuration(absl::string_view text, absl::Duration* out) {
  constexpr int kHoursOfDay = 24;
  *out = absl::ZeroDuration();
  for (const auto& [unit, days] : {std::pair{'w', 7}, {'d', 1}}) {
    const size_t end = text.find(unit);
    if (end == absl::string_view::npos) continue;
    uint32_t count = 0;
    if (!absl::SimpleAtoi(text.substr(0, end), &count)) return false;
    *out += absl::Hours(kHoursOfDay * days) * count;
    text.remove_prefix(end + 1);
    if (text.empty()) return true;
  }
  absl::Duration rest;
  if (!absl::ParseDuration(text, &rest)) return false;
  *out += rest;
  return true;
}

}  // namespace

Field Field::Child(const api::JsonValue* value, const std::string& key) const {
  constexpr size_t kMaxShownKey = 100;
  return {value, key, absl::StrCat(path_, path_.empty() ? "" : ".", key.substr(0, kMaxShownKey)),
          findings_};
}

const api::JsonValue* Field::Find(const std::string& key) const {
  constexpr size_t kSmall = 32;
  if (!is_mapping()) return nullptr;
  if (value_->entries().size() <= kSmall) return value_->Find(key);
  auto& index = findings_->indexes[value_];
  if (index.empty()) {
    for (const auto& [name, member] : value_->entries()) index.emplace(name, &member);
  }
  const auto found = index.find(key);
  return found == index.end() ? nullptr : found->second;
}

Field Field::operator[](const std::string& key) const {
  if (*this && !is_mapping()) Fail("expected a mapping");
  const api::JsonValue* member = Find(key);
  findings_->read.insert(member);
  return Child(member, key);
}

std::vector<Field> Field::Entries() const {
  std::vector<Field> out;
  if (*this && !is_mapping()) Fail("expected a mapping, or a list of texts");
  if (!is_mapping()) return out;
  for (const auto& [key, value] : value_->entries()) {
    findings_->read.insert(&value);
    out.push_back(Child(&value, key));
  }
  return out;
}

std::vector<Field> Field::Unread() const {
  std::vector<Field> out;
  if (!is_mapping()) return Entries();
  for (const auto& [key, value] : value_->entries()) {
    if (findings_->read.insert(&value).second) out.push_back(Child(&value, key));
  }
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
  return is_text() && !value_->text().empty() ? value_->text() : otherwise;
}

bool Field::Bool(bool otherwise) const {
  const std::string text = absl::AsciiStrToLower(Text());
  if (text == "true" || text == "yes" || text == "on" || text == "y") return true;
  if (text == "false" || text == "no" || text == "off" || text == "n") return false;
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
    // A tiny limit must not become 0, which is no limit.
    return std::max<int64_t>(std::llround(value * factor), value > 0 ? 1 : 0);
  }
  if (*this) Fail(absl::StrCat("expected ", wanted));
  return std::nullopt;
}

std::optional<int64_t> Field::BytesOf(absl::string_view part) const {
  if (part == "-1") return 0;  // Both mean no limit.
  const std::string text = absl::AsciiStrToLower(part);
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
  if (ParseComposeDuration(Text(), &span) && span >= absl::ZeroDuration() &&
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
  absl::StatusOr<CommandLine> line = SplitWords(Text());
  if (!line.ok()) Fail(line.status().message());
  if (!line.ok() || !Spend(line->words.size(), 0)) return out;
  if (absl::StrContains(Text(), "\xC2\xA0")) {
    Note("it has a no-break space, which does not separate words");
  }
  if (!line->dropped.empty()) {
    Note(absl::StrCat("no shell runs this line, so it ends before \"", line->dropped,
                      "\"; use sh -c, or put that in quotes"));
  }
  return std::move(line->words);
}

void Field::Fail(absl::string_view problem) const {
  if (!findings_->error.ok()) return;
  findings_->error =
      absl::InvalidArgumentError(absl::StrCat(path_, path_.empty() ? "" : ": ", problem));
}

bool Field::Spend(size_t values, size_t bytes) const {
  if (!findings_->error.ok()) return false;
  if (const absl::Status counted = findings_->inputs.Count(values, bytes); !counted.ok()) {
    Fail(counted.message());
  }
  return findings_->error.ok();
}

void Field::Note(absl::string_view problem) const {
  findings_->inputs.Warn(absl::StrCat(path_, ": ", problem));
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
    if (!Spend(0, 0)) return;
    if (findings_->read.contains(&value)) {
      Child(&value, key).WarnOfUnread();
    } else if (!absl::StartsWith(key, "x-")) {
      if (const char* meant = IsolatingKeyLike(key); meant != nullptr) {
        Child(&value, key)
            .Fail(meant == key ? "this key does not belong here"
                               : absl::StrCat("there is no such key; did you mean ", meant, "?"));
      }
      Child(&value, key).Warn("this key is not supported, and is ignored");
    }
  }
}

}  // namespace skiff::cli::compose
