#include "harness/end_state.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "api/json_value.h"
#include "apiserver/testing/client_record.h"

namespace skiff::harness {
namespace {

using api::JsonValue;

constexpr size_t kMaxReportedFields = 5;
constexpr size_t kMaxReportedValue = 70;

// Wherever they appear.
constexpr absl::string_view kVolatileFields[] = {"resourceVersion",
                                                 "generation",
                                                 "observedGeneration",
                                                 "managedFields",
                                                 "kubectl.kubernetes.io/last-applied-configuration",
                                                 "deployment.kubernetes.io/revision",
                                                 "deployment.kubernetes.io/revision-history",
                                                 "deprecated.daemonset.template.generation"};
// Their values depend on the order of allocation, so only their presence is compared.
constexpr absl::string_view kAllocatedFields[] = {
    "hostIP", "hostIPs", "nodeName", "nominatedNodeName", "containerID", "podCIDR", "podCIDRs"};
// The same, but only in Pods and Services. A copy in another object must be of the right owner.
constexpr absl::string_view kOwnAllocatedFields[] = {
    "clusterIP", "clusterIPs", "podIP", "podIPs", "nodePort", "healthCheckNodePort"};
// A Node's summary of the pods that were placed on it.
constexpr absl::string_view kNodePlacementPaths[] = {"status.images", "status.volumesInUse",
                                                     "status.volumesAttached"};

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

// Flattens objects of one resource, and replaces what is generated in them.
class EndStateNormalizer {
 public:
  EndStateNormalizer(const GeneratedValues& generated, const std::vector<absl::Time>& now,
                     std::string resource)
      : generated_(generated), now_(now), resource_(std::move(resource)) {}

  void Flatten(const JsonValue& value, const std::string& path, FlatObject* out) const {
    if (value.is_object()) return FlattenObject(value, path, out);
    if (value.is_array()) return FlattenArray(value, path, out);
    std::string text = Scalar(value, path);
    // Map keys that are generated names may have become equal.
    std::string unique = path;
    while (out->contains(unique)) unique += "+";
    out->emplace(std::move(unique), std::move(text));
  }

 private:
  std::string Text(const std::string& text) const {
    if (IsTimestamp(text)) return "<time>";
    std::string out = generated_.Replace(text);
    // A node in a pod's affinity or selector is a request, not the scheduler's choice.
    return resource_ == "pods" || resource_ == "nodes" ? out : generated_.ReplaceNodes(out);
  }

  std::string Scalar(const JsonValue& value, const std::string& path) const {
    std::string plain = value.text();
    if ((resource_ == "secrets" && absl::StartsWith(path, "data.")) ||
        (resource_ == "configmaps" && absl::StartsWith(path, "binaryData."))) {
      absl::Base64Unescape(value.text(), &plain);
    }
    const std::string replaced = Text(plain);
    if (replaced == plain) return value.ToString();
    // JSON would make different bytes equal if they are not UTF-8.
    return plain == value.text() ? api::JsonString(replaced)
                                 : absl::StrCat("\"", absl::CEscape(replaced), "\"");
  }

  bool IsAllocated(const std::string& field) const {
    return std::ranges::count(kAllocatedFields, field) > 0 ||
           ((resource_ == "pods" || resource_ == "services") &&
            std::ranges::count(kOwnAllocatedFields, field) > 0);
  }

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
      const std::string below =
          absl::StrCat(path, path.empty() ? "" : ".", generated_.Replace(name));
      if (resource_ == "nodes" && std::ranges::count(kNodePlacementPaths, below) > 0) continue;
      if (IsAllocated(name) && member.text() != "None") {
        (*out)[below] = "\"<allocated>\"";
      } else {
        Flatten(member, below, out);
      }
    }
  }

  // A list of addresses is often sorted by address, so its order depends on the allocation.
  std::vector<const JsonValue*> OrderedItems(const JsonValue& list) const {
    std::vector<const JsonValue*> out;
    for (const JsonValue& item : list.items()) out.push_back(&item);
    if (out.size() < 2) return out;
    std::multimap<std::string, const JsonValue*> by_owner;
    for (const JsonValue* item : out) {
      const std::string text = generated_.Replace(item->ToString());
      const size_t at = text.find("<address");
      if (at == std::string::npos) return out;
      by_owner.emplace(text.substr(at, text.find('"', at) - at), item);
    }
    out.clear();
    for (const auto& [owner, item] : by_owner) out.push_back(item);
    return out;
  }

  // The order of conditions and finalizers means nothing.
  void FlattenArray(const JsonValue& value, const std::string& path, FlatObject* out) const {
    size_t index = 0;
    for (const JsonValue* item : OrderedItems(value)) {
      std::string key;
      if (absl::EndsWith(path, "conditions")) key = item->TextOf("type");
      if (absl::EndsWith(path, "finalizers")) key = generated_.Replace(item->text());
      Flatten(*item, absl::StrCat(path, "[", key.empty() ? absl::StrCat(index) : key, "]"), out);
      ++index;
    }
  }

  const GeneratedValues& generated_;
  const std::vector<absl::Time>& now_;
  const std::string resource_;
};

// Whether a pattern covers a field of the objects with that key; an empty path is the whole object.
bool IsIgnoredField(const IgnoreRules& ignore, const std::string& key, const std::string& path) {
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
    if (const auto varies = ignore.fields.find({key, path}); varies != ignore.fields.end()) {
      const bool both_present = !field.expected.empty() && !field.actual.empty();
      if (both_present || varies->second == IgnoreRules::Varies::kPresence) continue;
    }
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
  // The order of the rest is random too, so each is paired with the most similar one.
  for (const auto& object : unmatched) {
    const auto nearest = std::ranges::min_element(actual, {}, [&](const auto& other) {
      return DifferingFields(key, *object, *other, ignore).size();
    });
    const auto fields = DifferingFields(key, *object, **nearest, ignore);
    out.insert(out.end(), fields.begin(), fields.end());
    actual.erase(nearest);
  }
  return out;
}

std::string ReportedValue(const std::string& value) {
  if (value.empty()) return "absent";
  return value.size() <= kMaxReportedValue ? value : value.substr(0, kMaxReportedValue) + "...";
}

}  // namespace

RandomNames EndStateReader::FindRandomNames(const RunEnd& first, const RunEnd& second) {
  RandomNames random;
  const auto keys = [&](const RunEnd& run) {
    std::set<std::string> out;
    for (const auto& [key, objects] : Read(run, random)) out.insert(key);
    return out;
  };
  // One random name may explain others that contain it, so the keys are read again each time.
  while (random.Learn(keys(first), keys(second))) {
  }
  return random;
}

EndState EndStateReader::Read(const RunEnd& run, const RandomNames& random) {
  std::vector<api::ObjectPtr> objects;
  run.snapshot->Scan("", "", [&](absl::string_view key, const api::ObjectPtr& object) {
    objects.push_back(object);
    if (start_->Get(key) == object) unchanged_.try_emplace(object.get());
    return true;
  });
  const GeneratedValues generated(objects, run.logged, random);
  EndState out;
  for (const api::ObjectPtr& object : objects) {
    const bool unchanged = unchanged_.contains(object.get());
    const std::string resource = object->resource().qualified();
    if (IsLeftOutOfEndState(*object, resource)) continue;
    std::shared_ptr<const FlatObject> flat = unchanged ? unchanged_[object.get()] : nullptr;
    if (flat == nullptr) {
      auto fields = std::make_shared<FlatObject>();
      const EndStateNormalizer normalizer(generated, run.now, resource);
      normalizer.Flatten(JsonValue::Parse(*object->Json()).value_or(JsonValue()), "", fields.get());
      flat = std::move(fields);
      if (unchanged) unchanged_[object.get()] = flat;
    }
    const std::string& name_space = object->meta().namespace_();
    const std::string name =
        absl::StrCat(name_space, name_space.empty() ? "" : "/", object->meta().name());
    out[absl::StrCat(resource, " ", generated.Replace(name))].push_back(std::move(flat));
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

}  // namespace skiff::harness
