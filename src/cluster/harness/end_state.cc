#include "cluster/harness/end_state.h"

#include <re2/re2.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "apiserver/testing/client_record.h"

namespace skiff::cluster {
namespace {

using api::JsonValue;

constexpr size_t kGeneratedSuffixLength = 5;
constexpr size_t kMaxReportedFields = 5;
constexpr size_t kMaxReportedValue = 70;

// Wherever they appear.
constexpr absl::string_view kVolatileFields[] = {"resourceVersion",
                                                 "generation",
                                                 "observedGeneration",
                                                 "managedFields",
                                                 "kubectl.kubernetes.io/last-applied-configuration",
                                                 "deployment.kubernetes.io/revision",
                                                 "deprecated.daemonset.template.generation"};
// Their values depend on the order of allocation, so only their presence is compared.
constexpr absl::string_view kAllocatedFields[] = {
    "clusterIP", "clusterIPs",          "podIP",    "podIPs",     "hostIP", "hostIPs",
    "nodePort",  "healthCheckNodePort", "nodeName", "containerID"};

// Whether the object is history, or is derived from other objects by a built-in controller.
bool IsLeftOutOfEndState(const api::Object& object, const std::string& resource) {
  if (apiserver::IsBackgroundResource(resource) || resource == "controllerrevisions.apps" ||
      resource == "ipaddresses.networking.k8s.io") {
    return true;
  }
  if (resource == "replicasets.apps") {
    const auto& owners = object.meta().owner_references();
    return !owners.empty() && owners.begin()->kind() == "Deployment" &&
           object.As<appsv1::ReplicaSet>().spec().replicas() == 0;
  }
  for (const auto& [key, value] : object.meta().labels()) {
    if (key == "endpoints.kubernetes.io/managed-by" ||
        (key == "endpointslice.kubernetes.io/managed-by" && absl::EndsWith(value, ".k8s.io"))) {
      return true;
    }
  }
  return false;
}

// Replaces what is generated in the strings of one end state.
class EndStateNormalizer {
 public:
  EndStateNormalizer(const std::map<std::string, NameLog::Names>& known,
                     const std::set<std::string>& live, std::vector<absl::Time> now)
      : now_(std::move(now)) {
    std::multimap<size_t, std::pair<const NameLog::Names*, bool>> by_length;
    for (const auto& [uid, names] : known) {
      const bool exists = live.contains(uid);
      if (!exists) deleted_uids_.insert(uid);
      if (!names.prefix.empty()) by_length.emplace(names.name.size(), std::pair(&names, exists));
    }
    // The prefix of a name may contain another generated name, which is shorter.
    for (const auto& [length, entry] : by_length) {
      std::string alias = absl::StrReplaceAll(entry.first->prefix, aliases_);
      aliases_.emplace_back(entry.first->name, alias + (entry.second ? "*" : "<deleted>"));
    }
  }

  std::string Text(const std::string& text) const {
    static const RE2& time =
        *new RE2(R"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-][\d:]+)?)");
    static const RE2& uid = *new RE2("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");
    if (deleted_uids_.contains(text)) return "<uid of a deleted object>";
    std::string out = absl::StrReplaceAll(text, aliases_);
    if (std::ranges::count(out, '-') < 2) return out;
    RE2::GlobalReplace(&out, time, "<time>");
    RE2::GlobalReplace(&out, uid, "<uid>");
    return out;
  }

  void Flatten(const JsonValue& value, const std::string& path, FlatObject* out) const {
    if (value.is_object()) return FlattenObject(value, path, out);
    if (value.is_array()) return FlattenArray(value, path, out);
    std::string text = IsTimestamp(value.text()) ? "\"<time>\""
                       : value.is_string()       ? api::JsonString(Text(value.text()))
                                                 : value.ToString();
    // Map keys that are generated names may have become equal.
    std::string unique = path;
    while (out->contains(unique)) unique += "+";
    out->emplace(std::move(unique), std::move(text));
  }

 private:
  // Whether it is a Unix time, in seconds to nanoseconds, within a day of now.
  bool IsTimestamp(const std::string& text) const {
    double number = 0;
    if (text.size() < 10 || !absl::SimpleAtod(text, &number)) return false;
    for (const absl::Time now : now_) {
      for (const double unit : {1.0, 1e3, 1e6, 1e9}) {
        const double seconds = static_cast<double>(absl::ToUnixSeconds(now));
        if (std::abs(number / unit - seconds) < 24 * 3600) return true;
      }
    }
    return false;
  }

  void FlattenObject(const JsonValue& value, const std::string& path, FlatObject* out) const {
    if (value.entries().empty() && path != "status") (*out)[path] = "{}";
    for (const auto& [name, member] : value.entries()) {
      if (std::ranges::count(kVolatileFields, name) > 0) continue;
      const std::string below = absl::StrCat(path, path.empty() ? "" : ".", Text(name));
      if (std::ranges::count(kAllocatedFields, name) > 0 && member.text() != "None") {
        (*out)[below] = "\"<allocated>\"";
      } else {
        Flatten(member, below, out);
      }
    }
  }

  // The order of conditions and finalizers means nothing.
  void FlattenArray(const JsonValue& value, const std::string& path, FlatObject* out) const {
    size_t index = 0;
    for (const JsonValue& item : value.items()) {
      std::string key;
      if (absl::EndsWith(path, "conditions")) key = item.TextOf("type");
      if (absl::EndsWith(path, "finalizers")) key = item.text();
      Flatten(item, absl::StrCat(path, "[", key.empty() ? absl::StrCat(index) : key, "]"), out);
      ++index;
    }
  }

  const std::vector<absl::Time> now_;
  std::vector<std::pair<std::string, std::string>> aliases_;
  std::set<std::string> deleted_uids_;
};

// Whether a pattern covers a field of the objects with that key; an empty path is the whole object.
bool IsIgnoredField(const IgnoreRules& ignore, const std::string& key, const std::string& path) {
  if (ignore.fields.contains({key, path})) return true;
  const std::string field = absl::StrCat(key.substr(0, key.find(' ')), ":", path);
  return std::ranges::any_of(ignore.patterns, [&](const std::string& pattern) {
    absl::string_view rest = field;
    if (!absl::ConsumePrefix(&rest, pattern)) return false;
    if (!absl::StrContains(pattern, ':')) return absl::StartsWith(rest, ":");
    return rest.empty() || rest[0] == '.' || rest[0] == '[';
  });
}

std::vector<ObjectDifference::Field> DifferingFields(const std::string& key,
                                                     const FlatObject& expected,
                                                     const FlatObject& actual,
                                                     const IgnoreRules& ignore) {
  std::vector<ObjectDifference::Field> out;
  if (&expected == &actual || expected == actual) return out;
  std::map<std::string, ObjectDifference::Field> fields;
  for (const auto& [path, value] : expected) fields[path].expected = value;
  for (const auto& [path, value] : actual) fields[path].actual = value;
  for (auto& [path, field] : fields) {
    if (field.expected == field.actual || IsIgnoredField(ignore, key, path)) continue;
    field.path = path;
    out.push_back(std::move(field));
  }
  return out;
}

// Objects with the same key are interchangeable, so equal ones are paired first.
std::vector<ObjectDifference::Field> DifferingFieldsOfAll(const std::string& key,
                                                          const EndState::mapped_type& expected,
                                                          EndState::mapped_type actual,
                                                          const IgnoreRules& ignore) {
  EndState::mapped_type unmatched;
  for (const auto& object : expected) {
    const auto equal = std::ranges::find_if(actual, [&](const auto& other) {
      return DifferingFields(key, *object, *other, ignore).empty();
    });
    if (equal == actual.end()) {
      unmatched.push_back(object);
    } else {
      actual.erase(equal);
    }
  }
  std::vector<ObjectDifference::Field> out;
  for (size_t i = 0; i < unmatched.size(); ++i) {
    const auto fields = DifferingFields(key, *unmatched[i], *actual[i], ignore);
    out.insert(out.end(), fields.begin(), fields.end());
  }
  return out;
}

std::string ReportedValue(const std::string& value) {
  if (value.empty()) return "absent";
  return value.size() <= kMaxReportedValue ? value : value.substr(0, kMaxReportedValue) + "...";
}

}  // namespace

void NameLog::Add(const api::Object& object) {
  const metav1::ObjectMeta& meta = object.meta();
  Names names{meta.name(), ""};
  // A long prefix is cut. StatefulSets set generateName on pods whose names are not generated.
  if (meta.name().size() > kGeneratedSuffixLength) {
    const std::string prefix = meta.name().substr(0, meta.name().size() - kGeneratedSuffixLength);
    const bool cut = meta.name().size() == 63 && absl::StartsWith(meta.generate_name(), prefix);
    if (cut || prefix == meta.generate_name()) names.prefix = prefix;
  }
  MutexLock lock(&mutex_);
  by_uid_.try_emplace(meta.uid(), std::move(names));
}

std::map<std::string, NameLog::Names> NameLog::ByUid() const {
  MutexLock lock(&mutex_);
  return by_uid_;
}

EndState EndStateReader::Read(const store::Snapshot& snapshot, const NameLog& log,
                              std::vector<absl::Time> now) {
  NameLog existing;
  std::set<std::string> live;
  std::vector<std::pair<api::ObjectPtr, bool>> objects;  // With whether it is unchanged.
  snapshot.Scan("", "", [&](absl::string_view key, const api::ObjectPtr& object) {
    existing.Add(*object);
    live.insert(object->meta().uid());
    objects.emplace_back(object, start_->Get(key) == object);
    return true;
  });
  std::map<std::string, NameLog::Names> known = log.ByUid();
  known.merge(existing.ByUid());
  const EndStateNormalizer normalizer(known, live, std::move(now));
  EndState out;
  for (const auto& [object, unchanged] : objects) {
    const std::string resource = object->resource().qualified();
    if (IsLeftOutOfEndState(*object, resource)) continue;
    std::shared_ptr<const FlatObject> flat = unchanged ? unchanged_[object.get()] : nullptr;
    if (flat == nullptr) {
      auto fields = std::make_shared<FlatObject>();
      normalizer.Flatten(JsonValue::Parse(*object->Json()).value_or(JsonValue()), "", fields.get());
      flat = std::move(fields);
      if (unchanged) unchanged_[object.get()] = flat;
    }
    const std::string& name_space = object->meta().namespace_();
    const std::string name =
        absl::StrCat(name_space, name_space.empty() ? "" : "/", object->meta().name());
    out[absl::StrCat(resource, " ", normalizer.Text(name))].push_back(std::move(flat));
  }
  return out;
}

std::vector<std::string> ObjectDifference::Lines() const {
  if (expected_count == 0 && actual_count == 1) return {key + ": exists; undisturbed, it does not"};
  if (expected_count == 1 && actual_count == 0) return {key + ": is missing"};
  if (expected_count != actual_count) {
    return {absl::StrCat(key, ": ", actual_count, " objects; undisturbed, ", expected_count)};
  }
  std::vector<std::string> out;
  for (const Field& field : fields) {
    if (out.size() == kMaxReportedFields) {
      out.push_back(absl::StrCat(key, ": ", fields.size() - out.size(), " more fields differ"));
      break;
    }
    out.push_back(absl::StrCat(key, ": ", field.path, " is ", ReportedValue(field.actual),
                               "; undisturbed, ", ReportedValue(field.expected)));
  }
  return out;
}

std::vector<ObjectDifference> CompareEndStates(const EndState& expected, const EndState& actual,
                                               const IgnoreRules& ignore) {
  std::vector<ObjectDifference> out;
  for (const auto& [key, objects] : expected) {
    const auto found = actual.find(key);
    if (found != actual.end() && found->second == objects) continue;  // The same pointers.
    if (IsIgnoredField(ignore, key, "")) continue;
    ObjectDifference difference{key, objects.size(),
                                found == actual.end() ? 0 : found->second.size()};
    if (difference.expected_count == difference.actual_count) {
      difference.fields = DifferingFieldsOfAll(key, objects, found->second, ignore);
      if (difference.fields.empty()) continue;
    }
    out.push_back(std::move(difference));
  }
  for (const auto& [key, objects] : actual) {
    if (expected.contains(key) || IsIgnoredField(ignore, key, "")) continue;
    out.push_back({key, 0, objects.size()});
  }
  // Missing and surplus objects usually explain the differing fields.
  std::sort(out.begin(), out.end(), [](const ObjectDifference& a, const ObjectDifference& b) {
    return a.fields.empty() != b.fields.empty() ? a.fields.empty() : a.key < b.key;
  });
  return out;
}

}  // namespace skiff::cluster
