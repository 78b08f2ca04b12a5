// A slow and simple model of Kubernetes' filters and scores. It reads only API objects and shares
// no code with the scheduler's indexes, so it can check their decisions.
#pragma once

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/node_fit.h"
#include "api/pod_resources.h"

namespace skiff::scheduler::reference {

using Labels = google::protobuf::Map<std::string, std::string>;
using Constraint = corev1::TopologySpreadConstraint;
using Values = std::map<std::string, double>;  // By node name or by domain.

struct Placed {
  const corev1::Pod* pod;
  const corev1::Node* node;
  bool nominated = false;
};

struct State {
  std::vector<const corev1::Node*> nodes;
  std::vector<Placed> pods;
  std::map<std::string, Labels> namespaces;
};

inline std::optional<std::string> Get(const Labels& labels, const std::string& key) {
  return labels.contains(key) ? std::optional(labels.at(key)) : std::nullopt;
}

inline std::optional<std::string> Domain(const corev1::Node& node, const std::string& key) {
  return Get(node.metadata().labels(), key);
}

inline bool Selected(const metav1::LabelSelector& selector, const Labels& labels) {
  for (const auto& [key, value] : selector.match_labels()) {
    if (Get(labels, key) != value) return false;
  }
  for (const auto& each : selector.match_expressions()) {
    const auto value = Get(labels, each.key());
    const bool in = value && std::count(each.values().begin(), each.values().end(), *value) > 0;
    const std::string& op = each.operator_();
    if (!(op == "In" ? in : op == "NotIn" ? !in : (op == "Exists") == value.has_value())) {
      return false;
    }
  }
  return true;
}

template <typename Rule>
bool SelectedBy(const Rule& rule, const corev1::Pod& owner, const corev1::Pod& pod) {
  for (const std::string& key : rule.match_label_keys()) {
    const auto own = Get(owner.metadata().labels(), key);
    if (own && own != Get(pod.metadata().labels(), key)) return false;
  }
  return rule.has_label_selector() && Selected(rule.label_selector(), pod.metadata().labels());
}

inline bool TermMatches(const State& state, const corev1::PodAffinityTerm& term,
                        const corev1::Pod& owner, const corev1::Pod& pod) {
  if (!SelectedBy(term, owner, pod)) return false;
  for (const std::string& key : term.mismatch_label_keys()) {
    const auto own = Get(owner.metadata().labels(), key);
    if (own && own == Get(pod.metadata().labels(), key)) return false;
  }
  const std::string& name = pod.metadata().namespace_();
  if (std::count(term.namespaces().begin(), term.namespaces().end(), name) > 0) return true;
  if (term.has_namespace_selector()) {
    return Selected(term.namespace_selector(), state.namespaces.at(name));
  }
  return term.namespaces().empty() && name == owner.metadata().namespace_();
}

inline int64_t Amount(const api::ResourceList& list, const std::string& resource) {
  if (!list.contains(resource)) return 0;
  const api::Quantity amount = api::Quantity::FromProto(list.at(resource)).value();
  return resource == "cpu" ? amount.MilliValue() : amount.Value();
}

// The pods of the checker have one container.
inline int64_t Request(const corev1::Pod& pod, const std::string& resource) {
  return resource == "pods" ? 1 : Amount(pod.spec().containers(0).resources().requests(), resource);
}

inline int Untolerated(const corev1::Pod& pod, const corev1::Node& node, bool soft) {
  int count = 0;
  for (const corev1::Taint& taint : node.spec().taints()) {
    count += (taint.effect() == "PreferNoSchedule") == soft &&
             !api::Tolerates(pod.spec(), taint.key(), taint.value(), taint.effect());
  }
  return count;
}

inline bool NodeSelected(const corev1::Pod& pod, const corev1::Node& node) {
  return api::Selects(pod.spec(), node.metadata().name(), node.metadata().labels());
}

// The matching pods in each eligible domain.
inline Values SpreadCounts(const State& state, const corev1::Pod& pod, const Constraint& rule) {
  const auto eligible = [&](const corev1::Node& node) {
    for (const Constraint& other : pod.spec().topology_spread_constraints()) {
      if (other.when_unsatisfiable() == rule.when_unsatisfiable() &&
          !Domain(node, other.topology_key())) {
        return false;
      }
    }
    return (rule.node_affinity_policy() == "Ignore" || NodeSelected(pod, node)) &&
           (rule.node_taints_policy() != "Honor" || Untolerated(pod, node, false) == 0);
  };
  Values counts;
  for (const corev1::Node* node : state.nodes) {
    if (eligible(*node)) counts[*Domain(*node, rule.topology_key())] = 0;
  }
  for (const Placed& other : state.pods) {
    const metav1::ObjectMeta& meta = other.pod->metadata();
    if (!other.nominated && !meta.has_deletion_timestamp() &&
        meta.namespace_() == pod.metadata().namespace_() && SelectedBy(rule, pod, *other.pod) &&
        eligible(*other.node)) {
      ++counts[*Domain(*other.node, rule.topology_key())];
    }
  }
  return counts;
}

using Nodes = std::vector<const corev1::Node*>;

inline void KeepSpread(const State& state, const corev1::Pod& pod, Nodes* nodes) {
  for (const Constraint& rule : pod.spec().topology_spread_constraints()) {
    if (rule.when_unsatisfiable() == "ScheduleAnyway") continue;
    Values counts = SpreadCounts(state, pod, rule);
    double least = counts.empty() || std::ssize(counts) < rule.min_domains() ? 0 : 1e9;
    for (const auto& [domain, count] : counts) least = std::min(least, count);
    std::erase_if(*nodes, [&](const corev1::Node* node) {
      const auto domain = Domain(*node, rule.topology_key());
      return !domain || counts[*domain] + SelectedBy(rule, pod, pod) - least > rule.max_skew();
    });
  }
}

inline void KeepAffinity(const State& state, const corev1::Pod& pod, Nodes* nodes) {
  const auto& terms =
      pod.spec().affinity().pod_affinity().required_during_scheduling_ignored_during_execution();
  const auto matches_all = [&](const corev1::Pod& other) {
    return std::all_of(terms.begin(), terms.end(),
                       [&](const auto& term) { return TermMatches(state, term, pod, other); });
  };
  std::set<std::pair<std::string, std::string>> wanted;
  for (const Placed& other : state.pods) {
    for (const auto& term : terms) {
      const auto domain = Domain(*other.node, term.topology_key());
      if (!other.nominated && domain && matches_all(*other.pod)) {
        wanted.emplace(term.topology_key(), *domain);
      }
    }
  }
  const bool is_first = wanted.empty() && matches_all(pod);
  for (const auto& term : terms) {
    std::erase_if(*nodes, [&](const corev1::Node* node) {
      const auto domain = Domain(*node, term.topology_key());
      return !domain || !(is_first || wanted.contains({term.topology_key(), *domain}));
    });
  }
}

inline void KeepAntiAffinity(const State& state, const corev1::Pod& pod, Nodes* nodes) {
  std::map<std::string, std::set<std::string>> forbidden;
  for (const Placed& other : state.pods) {
    if (other.nominated) continue;
    for (const auto& [owner, target] : {std::pair(&pod, other.pod), std::pair(other.pod, &pod)}) {
      const auto& rules = owner->spec().affinity().pod_anti_affinity();
      for (const auto& term : rules.required_during_scheduling_ignored_during_execution()) {
        const auto domain = Domain(*other.node, term.topology_key());
        if (domain && TermMatches(state, term, *owner, *target)) {
          forbidden[term.topology_key()].insert(*domain);
        }
      }
    }
  }
  for (const auto& entry : forbidden) {
    std::erase_if(*nodes, [&](const corev1::Node* node) {
      const auto domain = Domain(*node, entry.first);
      return domain && entry.second.contains(*domain);
    });
  }
}

inline bool FitsAlone(const State& state, const corev1::Pod& pod, const corev1::Node& node) {
  if (node.spec().unschedulable() || Untolerated(pod, node, false) > 0) return false;
  if (!NodeSelected(pod, node)) return false;
  for (const std::string resource : {"cpu", "memory", "pods", "example.com/gpu"}) {
    int64_t used = Request(pod, resource);
    if (used == 0) continue;
    for (const Placed& other : state.pods) {
      if (other.node == &node) used += Request(*other.pod, resource);
    }
    if (used > Amount(node.status().allocatable(), resource)) return false;
  }
  for (const auto& wanted : pod.spec().containers(0).ports()) {
    for (const Placed& other : state.pods) {
      if (other.node != &node) continue;
      for (const auto& taken : other.pod->spec().containers(0).ports()) {
        const bool same_ip = wanted.host_ip().empty() || taken.host_ip().empty() ||
                             wanted.host_ip() == taken.host_ip();
        if (wanted.host_port() == taken.host_port() && same_ip) return false;
      }
    }
  }
  return true;
}

// Returns those of `nodes` that may take the pod.
inline Nodes FeasibleNodes(const State& state, const corev1::Pod& pod, Nodes nodes) {
  const auto keep_rules = [&pod](const State& assumed, Nodes* remaining) {
    KeepSpread(assumed, pod, remaining);
    KeepAffinity(assumed, pod, remaining);
    KeepAntiAffinity(assumed, pod, remaining);
  };
  std::erase_if(nodes, [&](const corev1::Node* node) { return !FitsAlone(state, pod, *node); });
  keep_rules(state, &nodes);
  // The rules must also hold if the pods that are nominated to the node arrive.
  std::erase_if(nodes, [&](const corev1::Node* node) {
    const auto waits = [node](const Placed& each) { return each.nominated && each.node == node; };
    if (std::none_of(state.pods.begin(), state.pods.end(), waits)) return false;
    State arrived = state;
    for (Placed& each : arrived.pods) each.nominated = each.nominated && each.node != node;
    Nodes one = {node};
    keep_rules(arrived, &one);
    return one.empty();
  });
  return nodes;
}

// Computes the scores of feasible nodes, in hundredths of a point.
class Scorer {
 public:
  Scorer(const State& state, const corev1::Pod& pod, const Nodes& nodes, bool packs)
      : state_(state), pod_(pod), nodes_(nodes) {
    for (const corev1::Node* node : nodes) scores[node] = packs ? -Room(*node) : Room(*node);
    Share(-3, [&](const corev1::Node& node) { return Untolerated(pod, node, true); });
    Share(2, [&](const corev1::Node& node) { return NodeAffinity(node); });
    if (!packs && pod.spec().topology_spread_constraints().empty()) Siblings();
    PodAffinity();
    SoftSpread();
  }

  std::map<const corev1::Node*, double> scores;

 private:
  template <typename AmountOf>
  void Share(int weight, AmountOf amount_of) {
    double most = 0;
    for (const corev1::Node* node : nodes_) most = std::max<double>(most, amount_of(*node));
    if (most == 0) return;
    for (const corev1::Node* node : nodes_) scores[node] += amount_of(*node) / most * 1e4 * weight;
  }

  double Room(const corev1::Node& node) const {
    double score = 0;
    for (const std::string resource : {"cpu", "memory"}) {
      const auto load = [&](const corev1::Pod& pod) {
        const int64_t request = Request(pod, resource);
        return request > 0 ? request : resource == "cpu" ? 100 : 200 << 20;
      };
      const int64_t capacity = Amount(node.status().allocatable(), resource);
      int64_t free = capacity - load(pod_);
      for (const Placed& other : state_.pods) free -= other.node == &node ? load(*other.pod) : 0;
      if (free > 0) score += 5000.0 * static_cast<double>(free) / static_cast<double>(capacity);
    }
    return score;
  }

  int NodeAffinity(const corev1::Node& node) const {
    int sum = 0;
    const auto& affinity = pod_.spec().affinity().node_affinity();
    for (const auto& term : affinity.preferred_during_scheduling_ignored_during_execution()) {
      if (api::Matches(term.preference(), node.metadata().name(), node.metadata().labels())) {
        sum += term.weight();
      }
    }
    return sum;
  }

  double CostPerPod(const std::string& key) const {
    std::set<std::string> domains;
    for (const corev1::Node* node : nodes_) {
      if (const auto domain = Domain(*node, key)) domains.insert(*domain);
    }
    return std::log(domains.size() + 2);
  }

  void Siblings() {
    const std::string zone_key = "topology.kubernetes.io/zone";
    const auto owner = [](const corev1::Pod& pod) {
      const auto& owners = pod.metadata().owner_references();
      return owners.empty() ? "" : owners.Get(0).uid();
    };
    Values on_node;
    Values in_zone;
    for (const Placed& other : state_.pods) {
      if (owner(pod_).empty() || owner(*other.pod) != owner(pod_)) continue;
      ++on_node[other.node->metadata().name()];
      if (const auto zone = Domain(*other.node, zone_key)) ++in_zone[*zone];
    }
    if (on_node.empty()) return;
    const double per_zone = CostPerPod(zone_key);
    Share(-2, [&](const corev1::Node& node) {
      const auto zone = Domain(node, zone_key);
      return on_node[node.metadata().name()] * std::log(nodes_.size() + 2) + 2 +
             (zone ? in_zone[*zone] * per_zone + 4 : 0);
    });
  }

  void PodAffinity() {
    std::map<std::string, Values> pull;
    for (const Placed& other : state_.pods) {
      if (other.nominated) continue;
      const auto add = [&](const auto& term, bool own, int weight) {
        const auto domain = Domain(*other.node, term.topology_key());
        if (domain && TermMatches(state_, term, own ? pod_ : *other.pod, own ? *other.pod : pod_)) {
          pull[term.topology_key()][*domain] += weight;
        }
      };
      for (const bool own : {true, false}) {
        const corev1::Affinity& rules = (own ? pod_ : *other.pod).spec().affinity();
        const auto& with = rules.pod_affinity();
        const auto& without = rules.pod_anti_affinity();
        for (const auto& term : with.preferred_during_scheduling_ignored_during_execution()) {
          add(term.pod_affinity_term(), own, term.weight());
        }
        for (const auto& term : without.preferred_during_scheduling_ignored_during_execution()) {
          add(term.pod_affinity_term(), own, -term.weight());
        }
        for (const auto& term : with.required_during_scheduling_ignored_during_execution()) {
          if (!own) add(term, own, 1);
        }
      }
    }
    std::map<const corev1::Node*, double> sums;
    double least = 1e18;
    for (const corev1::Node* node : nodes_) {
      for (auto& [key, values] : pull) {
        if (const auto domain = Domain(*node, key)) sums[node] += values[*domain];
      }
      least = std::min(least, sums[node]);
    }
    Share(2, [&](const corev1::Node& node) { return sums[&node] - least; });
  }

  void SoftSpread() {
    std::map<const corev1::Node*, double> costs;
    std::set<const corev1::Node*> unlabelled;
    for (const Constraint& rule : pod_.spec().topology_spread_constraints()) {
      if (rule.when_unsatisfiable() != "ScheduleAnyway") continue;
      Values counts = SpreadCounts(state_, pod_, rule);
      const double per_pod = CostPerPod(rule.topology_key());
      for (const corev1::Node* node : nodes_) {
        const auto domain = Domain(*node, rule.topology_key());
        if (!domain) unlabelled.insert(node);
        costs[node] += (domain ? counts[*domain] * per_pod : 0) + rule.max_skew() - 1;
      }
    }
    double least = 1e18;
    double most = 0;
    for (const auto& [node, cost] : costs) {
      least = std::min(least, cost);
      most = std::max(most, cost);
    }
    Share(-2, [&](const corev1::Node& node) {
      return unlabelled.contains(&node) ? least + most : costs[&node];
    });
  }

  const State& state_;
  const corev1::Pod& pod_;
  const Nodes& nodes_;
};

}  // namespace skiff::scheduler::reference
