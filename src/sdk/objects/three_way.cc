#include "sdk/objects/three_way.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/field_lookup.h"
#include "client/queue_reapply.h"

namespace skiff::sdk {
namespace {

using api::JsonValue;

const JsonValue* FindByKey(const JsonValue& list, const std::string& key, const JsonValue& value) {
  for (const JsonValue& item : list.items()) {
    const JsonValue* own = item.Find(key);
    if (own != nullptr && *own == value) return &item;
  }
  return nullptr;
}

const JsonValue& OrNull(const JsonValue* value) {
  static const JsonValue kNull;
  return value == nullptr ? kNull : *value;
}

// The members of an object by name; by an index where there are many.
class Entries {
 public:
  explicit Entries(const JsonValue& object) : object_(object) {
    if (object.entries().size() < 32) return;
    for (const auto& [name, value] : object.entries()) index_.emplace(name, &value);
  }
  const JsonValue* Find(absl::string_view name) const {
    if (index_.empty()) return object_.Find(name);
    const auto found = index_.find(name);
    return found == index_.end() ? nullptr : found->second;
  }

 private:
  const JsonValue& object_;
  absl::flat_hash_map<absl::string_view, const JsonValue*> index_;
};

// The message that the members of the field's JSON objects belong to; null where JSON shows
// something else (a map, a Quantity, a scalar).
const google::protobuf::Descriptor* MessageIn(const google::protobuf::FieldDescriptor* field) {
  if (field == nullptr || field->message_type() == nullptr || field->is_map() ||
      api::HasJsonForm(field->message_type())) {
    return nullptr;
  }
  return field->message_type();
}

// Whether all that is wanted is there, whatever else is.
bool Has(const JsonValue& live, const JsonValue& wanted) {
  if (wanted.is_object()) {
    const auto& entries = wanted.entries();
    return live.is_object() && std::all_of(entries.begin(), entries.end(), [&](const auto& entry) {
             const JsonValue* own = live.Find(entry.first);
             return own != nullptr && Has(*own, entry.second);
           });
  }
  if (!wanted.is_array() || !live.is_array()) return live == wanted;
  return std::equal(live.items().begin(), live.items().end(), wanted.items().begin(),
                    wanted.items().end(), Has);
}

// Of what may be one thing only, as how pods are replaced or what a volume is: if it is to be
// another, members that `wanted` does not have go, whoever set them.
void RetainKeys(const JsonValue* live, const JsonValue& wanted, JsonValue* patch) {
  if (!wanted.is_object() || live == nullptr || Has(*live, wanted)) return;
  JsonValue keys = JsonValue::Array();
  for (const auto& [name, value] : wanted.entries())
    keys.items().push_back(JsonValue::String(name));
  patch->Member("$retainKeys") = std::move(keys);
}

// Items that `last` had and `applied` has not are deleted by their key; the others merge.
JsonValue MergeList(const JsonValue& last, const JsonValue& applied, const JsonValue& live,
                    const std::string& key, bool retains,
                    const google::protobuf::Descriptor* item_type) {
  JsonValue out = JsonValue::Array();
  for (const JsonValue& item : applied.items()) {
    const JsonValue* own = item.Find(key);
    const JsonValue* before = own == nullptr ? nullptr : FindByKey(last, key, *own);
    const JsonValue* now = own == nullptr ? nullptr : FindByKey(live, key, *own);
    const bool is_new = before == nullptr && now == nullptr;
    out.items().push_back(is_new ? item
                                 : ThreeWayPatch(OrNull(before), item, OrNull(now), item_type));
    if (retains) RetainKeys(now, item, &out.items().back());
  }
  for (const JsonValue& item : last.items()) {
    const JsonValue* own = item.Find(key);
    if (own == nullptr || FindByKey(applied, key, *own) != nullptr) continue;
    JsonValue& gone = out.items().emplace_back(JsonValue::Object());
    gone.Member(key) = *own;
    gone.Member("$patch") = JsonValue::String("delete");
  }
  return out;
}

// Lists without a key merge by their items' values: those that only `last` has must be named.
void DeleteItems(const JsonValue& last, const JsonValue& applied, absl::string_view name,
                 JsonValue* patch) {
  absl::flat_hash_set<std::string> wanted;
  for (const JsonValue& item : applied.items()) wanted.insert(item.ToString());
  JsonValue gone = JsonValue::Array();
  for (const JsonValue& item : last.items()) {
    if (!wanted.contains(item.ToString())) gone.items().push_back(item);
  }
  if (gone.items().empty()) return;
  patch->entries().emplace_back(absl::StrCat("$deleteFromPrimitiveList/", name), std::move(gone));
}

}  // namespace

JsonValue ThreeWayPatch(const JsonValue& last, const JsonValue& applied, const JsonValue& live,
                        const google::protobuf::Descriptor* type) {
  JsonValue out = JsonValue::Object();
  const Entries had(last);
  const Entries has(live);
  const Entries wants(applied);
  // Each name comes once, so all may be appended.
  for (const auto& [name, value] : applied.entries()) {
    const JsonValue* before = had.Find(name);
    const JsonValue* now = has.Find(name);
    const auto* field = type == nullptr ? nullptr : api::FindJsonField(type, name);
    const auto* inner = MessageIn(field);
    const std::string key = field == nullptr ? "" : api::FactsOf(field).patch_merge_key();
    const bool retains =
        field != nullptr && absl::StrContains(api::FactsOf(field).patch_strategy(), "retainKeys");
    const size_t at = out.entries().size();
    JsonValue& member = out.entries().emplace_back(name, JsonValue()).second;
    const JsonValue* there = before != nullptr ? before : now;  // Others may have set it.
    if (there != nullptr && there->is_object() && value.is_object()) {
      member = ThreeWayPatch(OrNull(before), value, OrNull(now), inner);
    } else if (there != nullptr && there->is_array() && value.is_array() && !key.empty()) {
      member = MergeList(OrNull(before), value, OrNull(now), key, retains, inner);
    } else {
      member = value;
      if (before != nullptr && field != nullptr &&
          absl::StrContains(api::FactsOf(field).patch_strategy(), "merge")) {
        DeleteItems(*before, value, name, &out);
      }
    }
    if (retains) RetainKeys(now, value, &out.entries()[at].second);
  }
  for (const auto& [name, value] : last.entries()) {
    if (wants.Find(name) == nullptr) out.entries().emplace_back(name, JsonValue());
  }
  if (type == batchv1::Job::descriptor()) client::KeepAdmissionInPatch(last, live, &out);
  return out;
}

JsonValue WithLastApplied(const JsonValue& applied) {
  JsonValue out = applied;
  JsonValue& meta = out.Member("metadata");
  if (!meta.is_object()) meta = JsonValue::Object();
  JsonValue& annotations = meta.Member("annotations");
  if (!annotations.is_object()) annotations = JsonValue::Object();
  annotations.Erase(kLastApplied);
  const std::string remembered = out.ToString() + "\n";
  out.Member("metadata").Member("annotations").Member(kLastApplied) = JsonValue::String(remembered);
  return out;
}

JsonValue LastAppliedOf(const JsonValue& live) {
  const JsonValue* meta = live.Find("metadata");
  const JsonValue* annotations = meta == nullptr ? nullptr : meta->Find("annotations");
  const JsonValue* text = annotations == nullptr ? nullptr : annotations->Find(kLastApplied);
  // Whatever is there that does not parse was not written by an apply.
  absl::StatusOr<JsonValue> parsed = JsonValue::Object();
  if (text != nullptr) parsed = JsonValue::Parse(text->text());
  return parsed.ok() && parsed->is_object() ? *std::move(parsed) : JsonValue::Object();
}

}  // namespace skiff::sdk
