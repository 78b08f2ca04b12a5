#include "scheduler/pod_matcher.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"

namespace skiff::scheduler {
namespace {

using Keys = google::protobuf::RepeatedPtrField<std::string>;

// With the values that `labels` has for some keys (matchLabelKeys), or has not (mismatchLabelKeys).
template <typename Rule>
api::LabelSelector Narrowed(const Rule& rule, const Labels& labels, const Keys& mismatched) {
  if (!rule.has_label_selector()) return api::LabelSelector::Nothing();
  metav1::LabelSelector selector = rule.label_selector();
  const auto require = [&](const std::string& key, const char* op) {
    const auto at = labels.find(key);
    if (at == labels.end()) return;
    auto* requirement = selector.add_match_expressions();
    requirement->set_key(key);
    requirement->set_operator_(op);
    requirement->add_values(at->second);
  };
  for (const std::string& key : rule.match_label_keys()) require(key, "In");
  for (const std::string& key : mismatched) require(key, "NotIn");
  return api::LabelSelector::FromProto(selector).value_or(api::LabelSelector::Nothing());
}

// Valid names and labels contain no control characters, so these separators are unambiguous.
void AppendField(absl::string_view text, std::string* out) {
  out->append(text.data(), text.size());
  out->push_back('\1');
}

void AppendSelector(const metav1::LabelSelector& selector, std::string* out) {
  absl::InlinedVector<std::pair<absl::string_view, absl::string_view>, 4> sorted;
  for (const auto& [key, value] : selector.match_labels()) sorted.emplace_back(key, value);
  std::sort(sorted.begin(), sorted.end());
  for (const auto& [key, value] : sorted) {
    AppendField(key, out);
    AppendField(value, out);
  }
  for (const auto& requirement : selector.match_expressions()) {
    out->push_back('\2');
    AppendField(requirement.key(), out);
    AppendField(requirement.operator_(), out);
    for (const std::string& value : requirement.values()) AppendField(value, out);
  }
  out->push_back('\3');
}

void AppendLabelValues(const Keys& keys, const Labels& labels, std::string* out) {
  for (const std::string& key : keys) {
    const auto at = labels.find(key);
    if (at == labels.end()) continue;
    AppendField(key, out);
    AppendField(at->second, out);
  }
  out->push_back('\4');
}

}  // namespace

PodMatcher::PodMatcher(Terms terms, const corev1::Pod& owner) {
  for (const corev1::PodAffinityTerm* term : terms) {
    Clause& clause = clauses_.emplace_back();
    clause.labels = Narrowed(*term, owner.metadata().labels(), term->mismatch_label_keys());
    clause.namespaces.insert(term->namespaces().begin(), term->namespaces().end());
    if (term->has_namespace_selector()) {
      clause.namespace_selector = api::LabelSelector::FromProto(term->namespace_selector())
                                      .value_or(api::LabelSelector::Nothing());
    } else if (clause.namespaces.empty()) {
      clause.namespaces.insert(owner.metadata().namespace_());
    }
  }
}

PodMatcher::PodMatcher(const corev1::TopologySpreadConstraint& constraint, const corev1::Pod& owner)
    : skips_terminating_(true) {
  Clause& clause = clauses_.emplace_back();
  clause.labels = Narrowed(constraint, owner.metadata().labels(), {});
  clause.namespaces.insert(owner.metadata().namespace_());
}

void PodMatcher::AppendSignature(Terms terms, const corev1::Pod& owner, std::string* out) {
  for (const corev1::PodAffinityTerm* term : terms) {
    out->push_back('\5');
    if (term->has_label_selector()) AppendSelector(term->label_selector(), out);
    AppendLabelValues(term->match_label_keys(), owner.metadata().labels(), out);
    AppendLabelValues(term->mismatch_label_keys(), owner.metadata().labels(), out);
    for (const std::string& name : term->namespaces()) AppendField(name, out);
    if (term->has_namespace_selector()) {
      out->push_back('\6');
      AppendSelector(term->namespace_selector(), out);
    } else if (term->namespaces().empty()) {
      AppendField(owner.metadata().namespace_(), out);
    }
  }
}

void PodMatcher::AppendSignature(const corev1::TopologySpreadConstraint& constraint,
                                 const corev1::Pod& owner, std::string* out) {
  if (constraint.has_label_selector()) AppendSelector(constraint.label_selector(), out);
  AppendLabelValues(constraint.match_label_keys(), owner.metadata().labels(), out);
  AppendField(owner.metadata().namespace_(), out);
}

bool PodMatcher::Matches(const corev1::Pod& pod, const Namespaces& namespaces) const {
  const metav1::ObjectMeta& meta = pod.metadata();
  if (skips_terminating_ && meta.has_deletion_timestamp()) return false;
  return std::all_of(clauses_.begin(), clauses_.end(), [&](const Clause& clause) {
    if (!clause.labels.Matches(meta.labels())) return false;
    if (clause.namespaces.contains(meta.namespace_())) return true;
    if (!clause.namespace_selector) return false;
    static const Labels kNone;
    const auto known = namespaces.find(meta.namespace_());
    return clause.namespace_selector->Matches(known == namespaces.end() ? kNone : known->second);
  });
}

bool PodMatcher::MatchesNothing() const {
  return std::any_of(clauses_.begin(), clauses_.end(), [](const Clause& clause) {
    return !clause.labels.empty() && clause.labels.requirements().empty();
  });
}

bool PodMatcher::ReadsNamespaceLabels() const {
  return std::any_of(clauses_.begin(), clauses_.end(), [](const Clause& clause) {
    return clause.namespace_selector && !clause.namespace_selector->empty();
  });
}

}  // namespace skiff::scheduler
