// Checks every decision on random, changing clusters against the model in reference.h: the feasible
// nodes are the same, the chosen node has the highest score, and victims make room.
#include <catch2/catch.hpp>
#include <list>

#include "absl/strings/str_cat.h"
#include "scheduler/budgets.h"
#include "scheduler/node_table.h"
#include "scheduler/topology.h"
#include "tests/scheduler/reference.h"

namespace skiff::scheduler {
namespace {

constexpr char kZone[] = "topology.kubernetes.io/zone";
constexpr char kHost[] = "kubernetes.io/hostname";
// The scheduler rounds the share of each plugin to a hundredth of a point before it is weighted.
constexpr double kRounding = 10;

class Generator {
 public:
  // With `rules` 0 pods have only requests; otherwise each kind of rule has one chance in `rules`.
  Generator(uint64_t seed, int rules) : rng_(seed), rules_(rules) {}

  int Below(size_t bound) { return static_cast<int>(rng_.Below(bound)); }
  std::string Pick(std::vector<std::string> values) { return values[Below(values.size())]; }
  std::string Namespace() { return Pick({"a", "a", "a", "b"}); }

  corev1::Node Node(const std::string& name) {
    corev1::Node node;
    node.mutable_metadata()->set_name(name);
    auto& labels = *node.mutable_metadata()->mutable_labels();
    if (Below(20) > 0) labels[kHost] = name;
    if (Below(10) > 0) labels[kZone] = Pick({"x", "y", "z"});
    if (Below(3) > 0) labels["rack"] = absl::StrCat(Below(12));
    auto& allocatable = *node.mutable_status()->mutable_allocatable();
    allocatable["cpu"].set_string(Pick({"1", "2", "2", "3900m"}));
    allocatable["memory"].set_string(Pick({"1Gi", "4Gi", "4Gi"}));
    allocatable["pods"].set_string(Pick({"3", "110", "110"}));
    if (Below(5) == 0) allocatable["example.com/gpu"].set_string("2");
    node.mutable_spec()->set_unschedulable(Below(20) == 0);
    while (Rule()) {
      corev1::Taint* taint = node.mutable_spec()->add_taints();
      taint->set_key(absl::StrCat("t", node.spec().taints_size()));
      taint->set_effect(Pick({"NoSchedule", "PreferNoSchedule"}));
    }
    return node;
  }

  corev1::Pod Pod(const std::string& name) {
    corev1::Pod pod;
    metav1::ObjectMeta* meta = pod.mutable_metadata();
    meta->set_name(name);
    meta->set_namespace_(Namespace());
    (*meta->mutable_labels())["app"] = App();
    (*meta->mutable_labels())["name"] = name;
    if (Below(2) == 0) (*meta->mutable_labels())["rev"] = Pick({"1", "2"});
    if (Below(2) == 0) {
      metav1::OwnerReference* owner = meta->add_owner_references();
      owner->set_controller(true);
      owner->set_kind("ReplicaSet");
      owner->set_uid(App());
    }
    pod.mutable_spec()->set_priority(Below(3));
    corev1::Container* container = pod.mutable_spec()->add_containers();
    auto& requests = *container->mutable_resources()->mutable_requests();
    if (Below(4) > 0) requests["cpu"].set_string(Pick({"100m", "500m", "500m", "1", "2"}));
    if (Below(2) > 0) requests["memory"].set_string(Pick({"64Mi", "900Mi"}));
    if (Below(12) == 0) requests["example.com/gpu"].set_string("1");
    if (Rule()) {
      corev1::ContainerPort* port = container->add_ports();
      port->set_host_port(80 + Below(2));
      port->set_host_ip(Pick({"", "10.0.0.1", "10.0.0.2"}));
    }
    AddNodeRules(pod.mutable_spec());
    AddPodRules(pod.mutable_spec());
    return pod;
  }

 private:
  bool Rule() { return rules_ > 0 && Below(rules_) == 0; }
  std::string App() { return Pick({"web", "web", "db", "cache", "job"}); }
  std::string Key() { return Pick({kHost, kHost, kZone, "rack"}); }

  void FillNodeTerm(corev1::NodeSelectorTerm* term) {
    const bool by_name = Below(6) == 0;
    auto* requirement = by_name ? term->add_match_fields() : term->add_match_expressions();
    requirement->set_key(by_name ? "metadata.name" : "rack");
    requirement->set_operator_(by_name
                                   ? Pick({"In", "NotIn"})
                                   : Pick({"In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"}));
    requirement->add_values(absl::StrCat(by_name ? "n" : "", Below(12)));
    if (Below(4) == 0) FillNodeTerm(term);
  }

  void AddNodeRules(corev1::PodSpec* spec) {
    if (Rule()) (*spec->mutable_node_selector())[kZone] = Pick({"x", "y"});
    if (Rule()) {
      corev1::Toleration* toleration = spec->add_tolerations();
      toleration->set_key("t1");
      toleration->set_operator_("Exists");
    }
    corev1::NodeAffinity* affinity = spec->mutable_affinity()->mutable_node_affinity();
    while (Rule()) {
      FillNodeTerm(affinity->mutable_required_during_scheduling_ignored_during_execution()
                       ->add_node_selector_terms());
    }
    while (Rule()) {
      auto* term = affinity->add_preferred_during_scheduling_ignored_during_execution();
      term->set_weight(1 + Below(100));
      FillNodeTerm(term->mutable_preference());
    }
  }

  template <typename Rule>
  void FillSelector(Rule* rule) {
    rule->set_topology_key(Key());
    if (Below(30) == 0) return;
    if (Below(4) == 0) rule->add_match_label_keys(Pick({"rev", "rev", "name"}));
    if (Below(3) > 0) {
      (*rule->mutable_label_selector()->mutable_match_labels())["app"] = App();
      return;
    }
    auto* requirement = rule->mutable_label_selector()->add_match_expressions();
    requirement->set_operator_(Pick({"In", "NotIn", "Exists", "DoesNotExist"}));
    const bool lists = requirement->operator_().ends_with("In");
    requirement->set_key(lists ? "app" : "rev");
    for (int i = 0; lists && i < 2; ++i) requirement->add_values(App());
  }

  void FillTerm(corev1::PodAffinityTerm* term) {
    FillSelector(term);
    if (Below(8) == 0) term->add_mismatch_label_keys("name");
    if (Below(6) == 0) term->add_namespaces(Namespace());
    if (Below(6) == 0) (*term->mutable_namespace_selector()->mutable_match_labels())["team"] = "1";
  }

  template <typename Rules>
  void AddTerms(Rules* rules) {
    while (Rule()) FillTerm(rules->add_required_during_scheduling_ignored_during_execution());
    while (Rule()) {
      auto* term = rules->add_preferred_during_scheduling_ignored_during_execution();
      term->set_weight(1 + Below(100));
      FillTerm(term->mutable_pod_affinity_term());
    }
  }

  void AddPodRules(corev1::PodSpec* spec) {
    AddTerms(spec->mutable_affinity()->mutable_pod_affinity());
    AddTerms(spec->mutable_affinity()->mutable_pod_anti_affinity());
    while (spec->topology_spread_constraints_size() < 3 && (Rule() || Rule())) {
      auto* rule = spec->add_topology_spread_constraints();
      FillSelector(rule);
      rule->set_max_skew(1 + Below(2));
      rule->set_when_unsatisfiable(Pick({"DoNotSchedule", "ScheduleAnyway"}));
      rule->set_node_affinity_policy(Pick({"Honor", "Ignore"}));
      rule->set_node_taints_policy(Pick({"Honor", "Ignore"}));
      if (Below(5) == 0) rule->set_min_domains(4);
    }
  }

  Rng rng_;
  const int rules_;
};

struct Outcomes {
  int placed = 0;
  int preempting = 0;
  int unschedulable = 0;
};

class Checker {
 public:
  Checker(uint64_t seed, int nodes, int rules, Outcomes* outcomes)
      : random_(seed, rules), rng_(seed), node_names_(nodes), outcomes_(*outcomes) {
    for (int i = 0; i < nodes; ++i) SetNode(absl::StrCat("n", i));
    for (const char* name : {"a", "b"}) SetNamespace(name);
  }

  // Returns the chosen nodes.
  std::string Run(int steps) {
    for (int step = 0; step < steps; ++step) {
      INFO("step " << step);
      const int action = random_.Below(100);
      const std::string node = absl::StrCat("n", random_.Below(node_names_));
      if (action < 4) {
        SetNode(node);
      } else if (action < 5) {
        RemoveNode(node);
      } else if (action < 7) {
        SetNamespace(random_.Namespace());
      } else if (action < 20 && !pods_.empty()) {
        const auto pod = std::next(pods_.begin(), random_.Below(pods_.size()));
        table_.RemovePod(*table_.Find(pod->node), pod->info);
        pods_.erase(pod);
      } else {
        Schedule(random_.Pod(absl::StrCat("p", step)));
      }
    }
    return history_;
  }

 private:
  struct Pod {
    corev1::Pod object;
    PodInfo info;
    std::string node;
    bool nominated = false;
  };

  void SetNode(const std::string& name) { table_.SetNode(nodes_[name] = random_.Node(name)); }
  void RemoveNode(const std::string& name) {
    table_.RemoveNode(name);
    nodes_.erase(name);
    pods_.remove_if([&](const Pod& pod) { return pod.node == name; });
  }
  void SetNamespace(const std::string& name) {
    namespaces_[name]["team"] = random_.Pick({"1", "2"});
    table_.pod_index().SetNamespace(name, namespaces_[name]);
  }

  reference::State State() const {
    reference::State state{{}, {}, namespaces_};
    for (const auto& [name, node] : nodes_) state.nodes.push_back(&node);
    for (const Pod& pod : pods_) {
      state.pods.push_back({&pod.object, &nodes_.at(pod.node), pod.nominated});
    }
    return state;
  }

  void Schedule(const corev1::Pod& pod) {
    PodInfo info = MakePodInfo(pod);
    if (random_.Below(5) == 0) info.strategy = Strategy::kBinPack;
    const reference::State state = State();
    const reference::Nodes expected = reference::FeasibleNodes(state, pod, state.nodes);
    Topology topology(pod, &table_);
    Feasible feasible{table_.live()};
    table_.Filter(info, &topology, nullptr, &feasible);
    std::set<std::string> want;
    std::set<std::string> have;
    for (const corev1::Node* node : expected) want.insert(node->metadata().name());
    feasible.rows.ForEach([&](NodeRow row) { have.insert(table_.Name(row)); });
    REQUIRE(have == want);
    Placement placement = table_.Place(info, rng_, &topology);
    REQUIRE(placement.row.has_value() == !want.empty());
    if (!placement.row) {
      table_.FindVictims(info, Budgets(), rng_, &topology, &placement);
      return CheckVictims(pod, placement);
    }
    const std::string node = table_.Name(*placement.row);
    const reference::Scorer scorer(state, pod, expected, info.strategy == Strategy::kBinPack);
    double best = -1e18;
    for (const auto& [other, score] : scorer.scores) best = std::max(best, score);
    REQUIRE(scorer.scores.at(&nodes_.at(node)) >= best - kRounding);
    ++outcomes_.placed;
    absl::StrAppend(&history_, node, " ");
    Pod& placed = pods_.emplace_back(Pod{pod, {}, node, random_.Below(15) == 0});
    if (random_.Below(15) == 0) placed.object.mutable_metadata()->mutable_deletion_timestamp();
    // The scheduler takes the nominations of less important pods out of the table.
    if (placed.nominated) placed.object.mutable_spec()->set_priority(3);
    placed.info = MakePodInfo(placed.object);
    table_.AddPod(*placement.row, placed.info, placed.nominated);
  }

  template <typename Gone>
  bool FitsWithout(const corev1::Pod& pod, const corev1::Node* node, Gone gone) const {
    reference::State state = State();
    std::erase_if(state.pods,
                  [&](const auto& each) { return each.node == node && gone(each.pod); });
    return !reference::FeasibleNodes(state, pod, {node}).empty();
  }

  void CheckVictims(const corev1::Pod& pod, const Placement& placement) {
    const auto is_lesser = [&](const corev1::Pod* other) {
      return other->spec().priority() < pod.spec().priority();
    };
    if (!placement.victims) {
      ++outcomes_.unschedulable;
      const auto& affinity = pod.spec().affinity().pod_affinity();
      // As in Kubernetes, preemption never removes pods so that a pod is the first of its group.
      if (affinity.required_during_scheduling_ignored_during_execution_size() > 0) return;
      for (int i = 0; i < 4 && !nodes_.empty(); ++i) {
        const auto node = std::next(nodes_.begin(), random_.Below(nodes_.size()));
        REQUIRE_FALSE(FitsWithout(pod, &node->second, is_lesser));
      }
      return;
    }
    ++outcomes_.preempting;
    const corev1::Node* node = &nodes_.at(table_.Name(placement.victims->row));
    std::set<const corev1::Pod*> victims;
    for (const PodInfo* victim : placement.victims->pods) victims.insert(victim->pod);
    REQUIRE(FitsWithout(pod, node, [&](const auto* other) { return victims.contains(other); }));
    for (const corev1::Pod* spared : victims) {
      REQUIRE(is_lesser(spared));
      REQUIRE_FALSE(FitsWithout(pod, node, [&](const auto* other) {
        return other != spared && victims.contains(other);
      }));
    }
  }

  Generator random_;
  Rng rng_;
  const int node_names_;
  Outcomes& outcomes_;
  std::map<std::string, corev1::Node> nodes_;
  std::map<std::string, Labels> namespaces_;
  std::list<Pod> pods_;
  NodeTable table_;
  std::string history_;
};

TEST_CASE("DecisionsAgreeWithTheReferenceModel") {
  Outcomes outcomes;
  for (uint64_t seed = 1; seed <= 24; ++seed) {
    INFO("seed " << seed);
    const int nodes = std::array{3, 12, 40, 140}[seed % 4];
    const int rules = std::array{0, 4, 12}[seed % 3];
    Checker(seed, nodes, rules, &outcomes).Run(300);
  }
  CHECK(outcomes.placed > 1000);
  CHECK(outcomes.preempting > 100);
  CHECK(outcomes.unschedulable > 100);
}

// So many distinct selectors and counters that both caches evict entries.
TEST_CASE("DecisionsAgreeWithTheReferenceModelAfterEvictions") {
  Outcomes outcomes;
  Checker(99, 10, 2, &outcomes).Run(4000);
  CHECK(outcomes.placed > 100);
}

TEST_CASE("TheSameSeedGivesTheSameDecisions") {
  Outcomes outcomes;
  CHECK(Checker(5, 80, 6, &outcomes).Run(150) == Checker(5, 80, 6, &outcomes).Run(150));
}

TEST_CASE("EqualPodsOnEqualNodesDifferByAtMostOne") {
  corev1::Pod pod;
  pod.mutable_spec()->add_containers();
  const PodInfo info = MakePodInfo(pod);
  NodeTable table;
  for (int i = 0; i < 300; ++i) {
    corev1::Node node;
    node.mutable_metadata()->set_name(absl::StrCat("n", i));
    // The default load of the pods soon exceeds this, and then all resource scores are 0.
    (*node.mutable_status()->mutable_allocatable())["cpu"].set_string("300m");
    (*node.mutable_status()->mutable_allocatable())["pods"].set_string("110");
    table.SetNode(node);
  }
  Rng rng(1);
  std::list<PodInfo> infos;
  for (size_t i = 0; i < 3000; ++i) {
    const NodeRow row = table.Place(info, rng).row.value();
    REQUIRE(table.pods(row).size() == i / 300);
    table.AddPod(row, infos.emplace_back(info));
  }
}

}  // namespace
}  // namespace skiff::scheduler
