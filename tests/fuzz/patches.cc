#include "absl/container/flat_hash_set.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/field_lookup.h"
#include "api/json_value.h"
#include "api/managed_fields.h"
#include "api/patch.h"
#include "api/types.h"
#include "base/status.h"
#include "sdk/objects/three_way.h"
#include "tests/fuzz/fuzz.h"

namespace skiff::fuzz {
namespace {

using api::JsonValue;

// A merge patch cannot set a member to null, unless within a list.
bool HasNull(const JsonValue& value) {
  return std::any_of(value.entries().begin(), value.entries().end(), [](const auto& entry) {
    return entry.second.is_null() || HasNull(entry.second);
  });
}

// What turns one object into the other, as a merge patch (RFC 7386) and as operations (RFC 6902).
JsonValue Difference(const JsonValue& from, const JsonValue& to, const std::string& path,
                     JsonValue* operations) {
  JsonValue out = JsonValue::Object();
  const auto operation = [&](const char* op, absl::string_view name) -> JsonValue& {
    JsonValue& made = operations->items().emplace_back(JsonValue::Object());
    made.Member("op") = JsonValue::String(op);
    made.Member("path") = JsonValue::String(
        absl::StrCat(path, "/", absl::StrReplaceAll(name, {{"~", "~0"}, {"/", "~1"}})));
    return made;
  };
  for (const auto& [name, value] : from.entries()) {
    if (to.Find(name) != nullptr) continue;
    out.Member(name) = JsonValue();
    operation("remove", name);
  }
  for (const auto& [name, value] : to.entries()) {
    const JsonValue* old = from.Find(name);
    if (old != nullptr && *old == value) continue;
    if (old != nullptr && old->is_object() && value.is_object()) {
      const std::string below =
          absl::StrCat(path, "/", absl::StrReplaceAll(name, {{"~", "~0"}, {"/", "~1"}}));
      out.Member(name) = Difference(*old, value, below, operations);
    } else {
      out.Member(name) = value;
      operation("add", name).Member("value") = value;
    }
  }
  return out;
}

void CheckPlainPatches(const JsonValue& from, const JsonValue& to) {
  if (!from.is_object() || !to.is_object()) return;
  JsonValue operations = JsonValue::Array();
  const std::string merge = Difference(from, to, "", &operations).ToString();
  const auto changed = api::JsonPatch(from.ToString(), operations.ToString());
  SKIFF_CHECK(changed.ok() || operations.items().size() > 10'000);
  if (changed.ok()) SKIFF_CHECK(*JsonValue::Parse(*changed) == to);
  if (HasNull(to)) return;
  const auto merged = api::MergePatch(from.ToString(), merge);
  SKIFF_CHECK(merged.ok());
  SKIFF_CHECK(*JsonValue::Parse(*merged) == to);
}

// Whether the items of every list that a strategic merge patch merges can be told apart.
bool IsPatchable(const JsonValue& value, const google::protobuf::Descriptor* type) {
  for (const auto& [name, member] : value.entries()) {
    const auto* field = api::FindJsonField(type, name);
    if (field == nullptr || field->is_map()) continue;
    const auto& facts = api::FactsOf(field);
    const auto* below = field->message_type();
    if (below != nullptr && api::HasJsonForm(below)) continue;
    if (below != nullptr && !IsPatchable(member, below)) return false;
    absl::flat_hash_set<std::string> seen;
    for (const JsonValue& item : member.items()) {
      if (below != nullptr && !IsPatchable(item, below)) return false;
      if (!absl::StrContains(facts.patch_strategy(), "merge")) continue;
      const bool keyed = !facts.patch_merge_key().empty();
      const JsonValue* key = keyed ? item.Find(facts.patch_merge_key()) : &item;
      if (key == nullptr || !seen.insert(key->ToString()).second) return false;
    }
  }
  return true;
}

// A Pod as the server writes it; null if it is none, or none that such a patch can turn into.
JsonValue PodOf(absl::string_view json) {
  corev1::Pod pod;
  if (!api::DecodeJson(json, &pod).ok()) return {};
  pod.mutable_metadata()->clear_managed_fields();
  const std::string text = JsonOf(pod);
  JsonValue out = *JsonValue::Parse(text);
  // A member named as a directive is one.
  return !absl::StrContains(text, "$") && IsPatchable(out, pod.GetDescriptor()) ? out : JsonValue();
}

// Merged lists keep the order of the older object.
void SortLists(JsonValue* value) {
  for (auto& [name, member] : value->entries()) SortLists(&member);
  for (JsonValue& item : value->items()) SortLists(&item);
  std::sort(value->items().begin(), value->items().end(),
            [](const JsonValue& a, const JsonValue& b) { return a.ToString() < b.ToString(); });
}

void CheckStrategicMergePatch(const JsonValue& from, JsonValue to) {
  if (from.is_null() || to.is_null()) return;
  const auto* type = corev1::Pod::descriptor();
  const std::string patch = sdk::ThreeWayPatch(from, to, from, type).ToString();
  const auto patched = api::StrategicMergePatch(from.ToString(), patch, type);
  SKIFF_CHECK(patched.ok());
  JsonValue result = PodOf(*patched);
  SortLists(&result);
  SortLists(&to);
  SKIFF_CHECK(result == to);
}

absl::StatusOr<api::Applied> ApplyAs(const std::string& manager, const JsonValue& config,
                                     const api::Applied& live) {
  static const auto& never_owned = *new api::FieldSet(api::NeverOwned({}));
  static const auto& blank =
      *new JsonValue(*JsonValue::Parse(JsonOf(corev1::Pod::default_instance())));
  api::ApplyRequest request;
  request.type = &api::MergeTypeOf(corev1::Pod::descriptor());
  request.write.manager = manager;
  request.write.api_version = "v1";
  request.write.now = absl::UnixEpoch();
  request.write.never_owned = &never_owned;
  request.live = &live.object;
  request.managers = live.managers;
  request.blank = &blank;
  request.config = &config;
  request.force = true;
  return api::ApplyConfiguration(std::move(request));
}

std::string OwnersOf(const api::Applied& applied) {
  metav1::ObjectMeta meta;
  api::EncodeManagedFields(applied.managers, meta.mutable_managed_fields());
  return meta.SerializeAsString();
}

}  // namespace

void Patch(absl::string_view input) {
  const absl::string_view document = TakeLine(&input);
  for (const auto& patched :
       {api::JsonPatch(document, input), api::MergePatch(document, input),
        api::StrategicMergePatch(document, input, corev1::Pod::descriptor())}) {
    if (patched.ok()) SKIFF_CHECK(JsonValue::Parse(*patched).ok());
  }
  const auto from = JsonValue::Parse(document);
  const auto to = JsonValue::Parse(input);
  if (!from.ok() || !to.ok()) return;
  CheckPlainPatches(*from, *to);
  CheckStrategicMergePatch(PodOf(document), PodOf(input));
}

void Apply(absl::string_view input) {
  corev1::Pod pod;
  if (!api::DecodeJson(TakeLine(&input), &pod).ok()) return;
  pod.mutable_metadata()->clear_managed_fields();
  api::Applied live;
  live.object = *JsonValue::Parse(JsonOf(pod));
  for (char manager = 'a'; !input.empty() && manager <= 'd'; ++manager) {
    const absl::string_view line = TakeLine(&input);
    const auto config = JsonValue::Parse(line);
    if (!config.ok() || !config->is_object() || !api::DecodeJson(line, &pod).ok()) return;
    auto applied = ApplyAs(std::string(1, manager), *config, live);
    if (!applied.ok()) return;
    const auto again = ApplyAs(std::string(1, manager), *config, *applied);
    SKIFF_CHECK(again.ok());
    SKIFF_CHECK(again->object == applied->object);
    SKIFF_CHECK(OwnersOf(*again) == OwnersOf(*applied));
    live = *std::move(applied);
  }
}

}  // namespace skiff::fuzz
