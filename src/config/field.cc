#include "config/field.h"

#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"

namespace skiff::config {

const api::JsonValue& Field::value() const {
  static const auto* const kNull = new api::JsonValue();
  return value_ != nullptr ? *value_ : *kNull;
}

absl::Status Field::Error(absl::string_view problem) const {
  const absl::string_view name = place_.empty() ? wording_->root : absl::string_view(place_);
  return absl::InvalidArgumentError(
      absl::StrCat(name, name.empty() ? "" : wording_->separator, problem));
}

Field Field::Member(absl::string_view name) const {
  return {value().Find(name), absl::StrCat(place_, place_.empty() ? "" : ".", name), wording_};
}

absl::StatusOr<std::vector<std::string>> Field::Keys() const {
  if (present() && !value_->is_object()) return Error(wording_->not_mapping);
  std::vector<std::string> out;
  for (const auto& entry : value().entries()) out.push_back(entry.first);
  return out;
}

absl::Status Field::CheckKeys(const std::vector<absl::string_view>& known) const {
  SKIFF_ASSIGN_OR_RETURN(const std::vector<std::string> keys, Keys());
  for (const std::string& key : keys) {
    if (absl::c_linear_search(known, key)) continue;
    const std::string list = absl::StrJoin(known, ", ");
    if (wording_->unknown_key != nullptr) return wording_->unknown_key(*this, key, list);
    return Error(absl::StrCat("has an unknown field \"", key, "\"; it takes ", list));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Field>> Field::Items() const {
  if (present() && !value_->is_array()) return Error(wording_->not_list);
  std::vector<Field> out;
  for (const api::JsonValue& item : value().items()) {
    out.emplace_back(&item, absl::StrCat(place_, "[", out.size(), "]"), wording_);
  }
  return out;
}

absl::StatusOr<std::string> Field::String() const {
  if (present() && !is_string()) return Error(wording_->not_string);
  return value().text();
}

absl::StatusOr<std::string> Field::Text(const std::string& fallback) const {
  if (!present()) return fallback;
  if (!is_string() && value_->type() != api::JsonValue::Type::kNumber) {
    return Error(wording_->not_string);
  }
  if (absl::StrContains(value_->text(), '\n') || absl::StrContains(value_->text(), '\0')) {
    return Error("must be one line of text");
  }
  return value_->text();
}

absl::StatusOr<std::string> Field::Path(const std::string& fallback) const {
  const absl::StatusOr<std::string> text = Text(fallback);
  SKIFF_RETURN_IF_ERROR(text.status());
  const std::filesystem::path path(*text);
  if (!path.is_absolute()) return Error("must be an absolute path");
  std::string clean = path.lexically_normal();
  while (clean.size() > 1 && clean.back() == '/') clean.pop_back();
  return clean;
}

absl::StatusOr<bool> Field::Flag(bool fallback) const {
  if (!present()) return fallback;
  if (value_->type() != api::JsonValue::Type::kBool) return Error(wording_->not_flag);
  return value_->boolean();
}

}  // namespace skiff::config
