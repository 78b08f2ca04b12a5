// Which pods a rule about neighbours means: by their labels and their namespace.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/types/span.h"
#include "api/object.h"
#include "api/selector.h"

namespace skiff::scheduler {

using Labels = google::protobuf::Map<std::string, std::string>;
// The labels of every namespace, by its name.
using Namespaces = absl::flat_hash_map<std::string, Labels>;

// The compiled selectors of a rule, including the values that the rule's owner has for its
// matchLabelKeys. An absent label selector matches nothing. It refers to neither rule nor owner.
class PodMatcher {
 public:
  using Terms = absl::Span<const corev1::PodAffinityTerm* const>;
  struct Clause {
    api::LabelSelector labels;
    std::set<std::string> namespaces;
    std::optional<api::LabelSelector> namespace_selector;  // Selects further namespaces.
  };

  // Matches the pods that match all the terms.
  PodMatcher(Terms terms, const corev1::Pod& owner);
  // Matches the selected pods of the owner's namespace that are not terminating.
  PodMatcher(const corev1::TopologySpreadConstraint& constraint, const corev1::Pod& owner);

  // Appends a key for caching. Rules with equal signatures match the same pods.
  static void AppendSignature(Terms terms, const corev1::Pod& owner, std::string* out);
  static void AppendSignature(const corev1::TopologySpreadConstraint& constraint,
                              const corev1::Pod& owner, std::string* out);

  bool Matches(const corev1::Pod& pod, const Namespaces& namespaces) const;
  bool MatchesNothing() const;
  bool ReadsNamespaceLabels() const;
  const std::vector<Clause>& clauses() const { return clauses_; }

 private:
  std::vector<Clause> clauses_;
  bool skips_terminating_ = false;
};

}  // namespace skiff::scheduler
