#include "cli/compose/merge.h"

#include <iterator>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "cli/compose/long_forms.h"
#include "cli/compose/member_index.h"

namespace skiff::cli::compose {
namespace {

using api::JsonValue;
using KeyPath = std::vector<std::string>;

// Indexing a large mapping again for each of many small files must count towards the limits.
constexpr size_t kIndexedKeyCost = 16;

absl::Status CountIndex(const JsonValue& mapping, Inputs* inputs) {
  size_t bytes = 0;
  for (const auto& entry : mapping.entries()) bytes += entry.first.size() + kIndexedKeyCost;
  return inputs->Count(0, bytes);
}

// Whether the later value replaces the earlier one whole, even if it is null.
bool IsReplaced(const KeyPath& path) {
  if (path.size() < 3 || path[0] != "services") return false;
  if (path.size() == 3) return path[2] == "command" || path[2] == "entrypoint";
  const std::string& parent = path[path.size() - 2];
  if (path.size() == 5) return path[2] == "build" && (parent == "args" || parent == "labels");
  return path.size() == 4 &&
         (parent == "environment" || parent == "labels" || parent == "annotations" ||
          parent == "ulimits" || parent == "sysctls" ||
          (parent == "healthcheck" && path[3] == "test"));
}

// The options of one logging driver mean nothing to another.
bool ChangesLoggingDriver(const KeyPath& path, const JsonValue& from, const JsonValue& into) {
  return path.size() == 3 && path[2] == "logging" && !from.TextOf("driver").empty() &&
         !into.TextOf("driver").empty() && from.TextOf("driver") != into.TextOf("driver");
}

absl::Status MergeAt(JsonValue from, KeyPath* path, Inputs* inputs, JsonValue* into) {
  const bool replaces = IsReplaced(*path) || ChangesLoggingDriver(*path, from, *into);
  if (from.is_null() && !replaces) return absl::OkStatus();
  if (replaces || into->is_null() || into->is_string()) {
    *into = std::move(from);
    return absl::OkStatus();
  }
  if (from.type() != into->type()) {
    return absl::InvalidArgumentError(absl::StrCat(
        absl::StrJoin(*path, "."), ": expected a ", into->is_array() ? "list" : "mapping",
        " to merge with the earlier one; tag it !override to replace that"));
  }
  absl::c_move(from.items(), std::back_inserter(into->items()));
  SKIFF_RETURN_IF_ERROR(CountIndex(*into, inputs));
  MemberIndex members(into);
  for (auto& [key, value] : from.entries()) {
    path->push_back(key);
    SKIFF_RETURN_IF_ERROR(MergeAt(std::move(value), path, inputs, &members[key]));
    path->pop_back();
  }
  return absl::OkStatus();
}

// Nothing if the items of this list are all kept.
std::optional<std::string> IdentityOf(const std::string& list, const JsonValue& item) {
  if (list == "command" || list == "entrypoint" || list == "post_start" || list == "pre_stop") {
    return std::nullopt;
  }
  if (!item.is_object()) return item.ToString();
  if (list == "volumes") return CleanTarget(item.TextOf("target"));
  if (list == "env_file") return item.TextOf("path");
  if (list != "secrets" && list != "configs") return item.ToString();
  const std::string& target = item.TextOf(item.TextOf("target").empty() ? "source" : "target");
  if (absl::StartsWith(target, "/")) return target;
  return (list == "secrets" ? "/run/secrets/" : "/") + target;
}

void RemoveOverridden(const std::string& name, std::vector<JsonValue>* items) {
  std::vector<JsonValue> kept;
  absl::flat_hash_map<std::string, size_t> places;
  for (JsonValue& item : *items) {
    size_t place = kept.size();
    if (const auto identity = IdentityOf(name, item)) {
      place = places.emplace(*identity, place).first->second;
    }
    if (place == kept.size()) kept.emplace_back();
    kept[place] = std::move(item);
  }
  *items = std::move(kept);
}

}  // namespace

absl::Status MergeOver(JsonValue from, KeyPath path, Inputs* inputs, JsonValue* into) {
  return MergeAt(std::move(from), &path, inputs, into);
}

absl::Status ApplyResets(const JsonValue& resets, Inputs* inputs, JsonValue* value) {
  if (resets.entries().empty()) return absl::OkStatus();
  SKIFF_RETURN_IF_ERROR(CountIndex(*value, inputs));
  SKIFF_RETURN_IF_ERROR(CountIndex(resets, inputs));
  const MemberIndex members(value);
  absl::flat_hash_set<std::string> removed;
  for (const auto& [key, below] : resets.entries()) {
    JsonValue* member = members.Find(key);
    if (member == nullptr) continue;
    if (below.boolean()) removed.insert(key);
    SKIFF_RETURN_IF_ERROR(ApplyResets(below, inputs, member));
  }
  std::erase_if(value->entries(), [&](const auto& entry) { return removed.contains(entry.first); });
  return absl::OkStatus();
}

void RemoveOverriddenItems(JsonValue* document) {
  JsonValue* services = document->Find("services");
  if (services == nullptr) return;
  for (auto& service : services->entries()) {
    for (auto& [key, value] : service.second.entries()) {
      if (value.items().size() > 1) RemoveOverridden(key, &value.items());
    }
  }
}

}  // namespace skiff::cli::compose
