#include "harness/generated_values.h"

#include <re2/re2.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/types.h"

namespace skiff::harness {
namespace {

constexpr size_t kGeneratedSuffixLength = 5;
constexpr size_t kMinRandomWord = 4;
constexpr char kRevisionsResource[] = "controllerrevisions.apps";

bool IsWordCharacterAt(const std::string& text, size_t index) {
  return index < text.size() && absl::ascii_isalnum(static_cast<unsigned char>(text[index]));
}

std::string ReplaceWholeWords(std::string text, const std::map<std::string, std::string>& aliases) {
  // In reverse order, "node-1-b" comes before "node-1".
  for (auto each = aliases.rbegin(); each != aliases.rend(); ++each) {
    const auto& [word, alias] = *each;
    if (word.empty()) continue;
    for (size_t at = 0; (at = text.find(word, at)) != std::string::npos; ++at) {
      if (at > 0 && IsWordCharacterAt(text, at - 1)) continue;
      if (IsWordCharacterAt(text, at + word.size())) continue;
      text.replace(at, word.size(), alias);
      at += alias.size() - 1;
    }
  }
  return text;
}

// Splits a key into its resource, runs of letters and digits, and single other characters.
std::vector<std::string> WordsOfKey(const std::string& key) {
  std::vector<std::string> out = {key.substr(0, key.find(' '))};
  for (size_t i = out[0].size(); i < key.size(); ++i) {
    if (!IsWordCharacterAt(key, i) || !IsWordCharacterAt(key, i - 1)) out.emplace_back();
    out.back() += key[i];
  }
  return out;
}

// A long hash that is printed without leading zeros varies in length.
bool CanBeRandomWords(const std::string& a, const std::string& b) {
  const size_t shorter = std::min(a.size(), b.size());
  const size_t longer = std::max(a.size(), b.size());
  return shorter >= kMinRandomWord && longer - shorter <= (longer >= 8 ? 2U : 0U);
}

// Returns the indexes of the differing words, or nothing unless all of them can be random.
std::optional<std::set<size_t>> RandomDifferences(const std::vector<std::string>& a,
                                                  const std::vector<std::string>& b) {
  if (a.size() != b.size() || a[0] != b[0]) return std::nullopt;
  std::set<size_t> out;
  for (size_t i = 1; i < a.size(); ++i) {
    if (a[i] == b[i]) continue;
    if (!CanBeRandomWords(a[i], b[i])) return std::nullopt;
    out.insert(i);
  }
  return out;
}

std::string WorkloadSuffixOf(const metav1::ObjectMeta& meta, const std::string& resource) {
  if (meta.owner_references().empty()) return "";
  const std::string& owner = meta.owner_references().begin()->kind();
  if (resource != kRevisionsResource && (resource != "replicasets.apps" || owner != "Deployment") &&
      (resource != "jobs.batch" || owner != "CronJob")) {
    return "";
  }
  // Hashes and times have no vowels, unlike most names of adopted or manually created objects.
  static const RE2& generated = *new RE2("-([0-9b-df-hj-np-tv-z]{6,})$");
  std::string suffix;
  RE2::PartialMatch(meta.name(), generated, &suffix);
  return suffix;
}

std::map<std::string, std::string> AllocatedValuesOf(const api::Object& object,
                                                     const std::string& resource) {
  std::map<std::string, std::string> out;
  const auto add_address = [&out](const std::string& ip, absl::string_view what) {
    out[ip] = absl::StrCat(what, absl::StrContains(ip, ':') ? " (IPv6)" : "");
  };
  if (resource == "services") {
    const auto& service = object.As<corev1::Service>();
    for (const std::string& ip : service.spec().cluster_ips()) add_address(ip, "address");
    for (const auto& port : service.spec().ports()) {
      out[absl::StrCat(port.node_port())] = absl::StrCat("node port for ", port.port());
    }
    out[absl::StrCat(service.spec().health_check_node_port())] = "health check port";
    for (const auto& ingress : service.status().load_balancer().ingress()) {
      add_address(ingress.ip(), "address outside");
    }
  } else if (resource == "pods") {
    const corev1::PodStatus& status = object.As<corev1::Pod>().status();
    for (const auto& each : status.pod_ips()) {
      add_address(each.ip(), "address");
      add_address(absl::StrReplaceAll(each.ip(), {{".", "-"}, {":", "-"}}), "address label");
    }
    for (const auto& each : status.container_statuses()) {
      out[each.container_id()] = "container " + each.name();
    }
  }
  for (const char* unset : {"", "0", "None"}) out.erase(unset);
  return out;
}

}  // namespace

NameLog::Names NameLog::NamesOf(const api::Object& object) {
  const metav1::ObjectMeta& meta = object.meta();
  const std::string resource = object.resource().qualified();
  Names names{absl::StrCat(resource, " ", meta.namespace_(), meta.namespace_().empty() ? "" : "/"),
              meta.name()};
  // A long prefix is cut. StatefulSets set generateName on pods whose names are not generated.
  if (meta.name().size() > kGeneratedSuffixLength) {
    const std::string prefix = meta.name().substr(0, meta.name().size() - kGeneratedSuffixLength);
    const bool cut = meta.name().size() == 63 && absl::StartsWith(meta.generate_name(), prefix);
    if (cut || prefix == meta.generate_name()) names.prefix = meta.generate_name();
  }
  if (names.prefix.empty()) names.suffix = WorkloadSuffixOf(meta, resource);
  names.allocated = AllocatedValuesOf(object, resource);
  return names;
}

void NameLog::Add(const api::Object& object) {
  Names names = NamesOf(object);
  MutexLock lock(&mutex_);
  by_uid_.try_emplace(object.meta().uid(), names).first->second.allocated.merge(names.allocated);
}

std::map<std::string, NameLog::Names> NameLog::ByUid() const {
  MutexLock lock(&mutex_);
  return by_uid_;
}

bool RandomNames::Learn(const std::set<std::string>& first, const std::set<std::string>& second) {
  std::multimap<size_t, std::string> unmatched;
  for (const std::string& key : first) {
    if (second.contains(key)) {
      fixed_.insert(key);
    } else if (RandomWordsOf(key).empty()) {
      unmatched.emplace(key.size() - key.find(' '), key);
    }
  }
  for (const auto& [length, key] : unmatched) {
    if (fixed_.contains(key)) continue;
    Example best{WordsOfKey(key), {}};
    for (const std::string& other : second) {
      if (first.contains(other)) continue;
      const auto random = RandomDifferences(best.words, WordsOfKey(other));
      if (random && (best.random.empty() || random->size() < best.random.size())) {
        best.random = *random;
      }
    }
    if (best.random.empty()) continue;
    examples_.push_back(std::move(best));
    return true;
  }
  return false;
}

std::vector<std::string> RandomNames::RandomWordsOf(const std::string& key) const {
  std::vector<std::string> out;
  if (fixed_.contains(key)) return out;
  const std::vector<std::string> words = WordsOfKey(key);
  for (const Example& example : examples_) {
    const auto differing = RandomDifferences(example.words, words);
    if (!differing || !std::ranges::includes(example.random, *differing)) continue;
    for (const size_t index : example.random) out.push_back(words[index]);
  }
  return out;
}

std::set<std::string> RandomNames::Patterns() const {
  std::set<std::string> out;
  for (Example example : examples_) {
    for (const size_t index : example.random) example.words[index] = "*";
    out.insert(absl::StrJoin(example.words, ""));
  }
  return out;
}

GeneratedValues::GeneratedValues(const std::vector<api::ObjectPtr>& objects,
                                 std::map<std::string, NameLog::Names> logged,
                                 const RandomNames& random) {
  for (const auto& [uid, names] : logged) {
    deleted_uids_.insert(uid);
    for (const auto& [value, what] : names.allocated) allocated_[value] = "<released>";
  }
  for (const api::ObjectPtr& object : objects) {
    deleted_uids_.erase(object->meta().uid());
    logged[object->meta().uid()] = NameLog::NamesOf(*object);
  }
  AddLatestRevisions(objects);
  // A name may contain another generated name, which is shorter. Existing objects take precedence.
  std::multimap<std::pair<size_t, bool>, const NameLog::Names*> ordered;
  for (const auto& [uid, names] : logged) {
    const size_t length = names.scope.size() - names.scope.find(' ') +
                          std::max(names.name.size(), names.prefix.size() + 1);
    ordered.emplace(std::pair(length, deleted_uids_.contains(uid)), &names);
  }
  for (const auto& [order, names] : ordered) AddName(*names, !order.second, random);
  for (const api::ObjectPtr& object : objects) {
    const NameLog::Names& names = logged[object->meta().uid()];
    for (const auto& [value, what] : names.allocated) {
      allocated_[value] =
          absl::StrCat("<", what, " of ", ReplaceNames(names.scope + names.name), ">");
    }
  }
  AddNodes(objects);
}

void GeneratedValues::AddName(const NameLog::Names& names, bool exists, const RandomNames& random) {
  const char* const mark = exists ? "*" : "<deleted>";
  if (!random.empty()) {
    const std::string& chosen = names.prefix.empty() ? names.name : names.prefix + "*";
    for (const std::string& word : random.RandomWordsOf(ReplaceNames(names.scope + chosen))) {
      names_.emplace(word, mark);
    }
  }
  if (!names.prefix.empty()) names_.emplace(names.name, ReplaceNames(names.prefix) + mark);
  if (names.suffix.empty()) return;
  names_.emplace(names.suffix, absl::StartsWith(names.scope, "jobs.")              ? "<time>"
                               : absl::StartsWith(names.scope, kRevisionsResource) ? "<old hash>"
                                                                                   : "<hash>");
}

// ControllerRevisions are not compared, so the placeholder tells whether a revision is the latest.
void GeneratedValues::AddLatestRevisions(const std::vector<api::ObjectPtr>& objects) {
  std::map<std::string, std::pair<int64_t, std::string>> by_owner;
  for (const api::ObjectPtr& object : objects) {
    if (object->resource().qualified() != kRevisionsResource) continue;
    const std::string hash = WorkloadSuffixOf(object->meta(), kRevisionsResource);
    if (hash.empty()) continue;
    auto& latest = by_owner[object->meta().owner_references().begin()->uid()];
    const int64_t revision = object->As<appsv1::ControllerRevision>().revision();
    if (latest.second.empty() || revision > latest.first) latest = {revision, hash};
  }
  for (const auto& [owner, latest] : by_owner) names_[latest.second] = "<hash>";
}

void GeneratedValues::AddNodes(const std::vector<api::ObjectPtr>& objects) {
  size_t nodes = 0;
  bool has_pods = false;
  for (const api::ObjectPtr& object : objects) {
    const std::string resource = object->resource().qualified();
    has_pods = has_pods || resource == "pods";
    if (resource != "nodes") continue;
    ++nodes;
    for (const auto& each : object->As<corev1::Node>().status().addresses()) {
      nodes_[each.address()] = "<node address>";
      allocated_.erase(each.address());  // Load balancers and hostNetwork pods share it.
    }
    nodes_[object->meta().name()] = "<node>";
  }
  if (nodes < 2 || !has_pods) nodes_.clear();
}

std::string GeneratedValues::ReplaceNames(const std::string& text) const {
  static const RE2& time = *new RE2(R"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-][\d:]+)?)");
  static const RE2& uid = *new RE2("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");
  static const RE2& token_volume = *new RE2(R"(kube-api-access-[a-z0-9]{5}\b)");
  // A random word may be a part of a UID, and a generated name may contain a whole one.
  const bool has_dashes = std::ranges::count(text, '-') >= 2;
  if (has_dashes && RE2::FullMatch(text, uid)) return "<uid>";
  std::string out = absl::StrReplaceAll(text, names_);
  if (!has_dashes) return out;
  RE2::GlobalReplace(&out, time, "<time>");
  RE2::GlobalReplace(&out, uid, "<uid>");
  RE2::GlobalReplace(&out, token_volume, "kube-api-access-*");
  return out;
}

std::string GeneratedValues::Replace(const std::string& text) const {
  if (deleted_uids_.contains(text)) return "<uid of a deleted object>";
  return ReplaceNames(ReplaceWholeWords(text, allocated_));
}

std::string GeneratedValues::ReplaceNodes(std::string text) const {
  return ReplaceWholeWords(std::move(text), nodes_);
}

}  // namespace skiff::harness
