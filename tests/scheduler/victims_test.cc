// Whom FindVictims removes, as tables: who is where, and who wants to be there.
#include "scheduler/victims.h"

#include <catch2/catch.hpp>
#include <list>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/budgets.h"
#include "scheduler/node_table.h"
#include "scheduler/topology.h"

namespace skiff::scheduler {
namespace {

constexpr char kHost[] = "kubernetes.io/hostname";

corev1::Pod MakePod(const std::string& name, int priority, int cpu) {
  corev1::Pod pod;
  pod.mutable_metadata()->set_name(name);
  pod.mutable_metadata()->set_namespace_("default");
  (*pod.mutable_metadata()->mutable_labels())["app"] = name.substr(0, name.find('-'));
  pod.mutable_spec()->set_priority(priority);
  auto& requests = *pod.mutable_spec()->add_containers()->mutable_resources()->mutable_requests();
  requests["cpu"].set_string(absl::StrCat(cpu));
  return pod;
}

struct PlacedPod {
  const corev1::Pod* pod;
  NodeRow row;
};

struct Cluster {
  NodeTable table;
  Budgets budgets;
  std::list<corev1::Pod> pods;
  std::list<PodInfo> infos;
  std::vector<PlacedPod> placed;
  Rng rng{1};

  explicit Cluster(int nodes, int cpu = 10) {
    for (int i = 1; i <= nodes; ++i) AddNode(absl::StrCat("n", i), cpu);
  }
  void AddNode(const std::string& name, int cpu, bool closed = false) {
    corev1::Node node;
    node.mutable_metadata()->set_name(name);
    (*node.mutable_metadata()->mutable_labels())[kHost] = name;
    node.mutable_spec()->set_unschedulable(closed);
    auto& allocatable = *node.mutable_status()->mutable_allocatable();
    allocatable["cpu"].set_string(absl::StrCat(cpu));
    allocatable["pods"].set_string("110");
    table.SetNode(node);
  }
  // Running since that second; 0: not yet.
  void Put(const std::string& node, corev1::Pod pod, int start = 0) {
    if (start > 0) pod.mutable_status()->mutable_start_time()->set_seconds(start);
    infos.push_back(MakePodInfo(pods.emplace_back(std::move(pod))));
    placed.push_back({&pods.back(), *table.Find(node)});
    table.AddPod(placed.back().row, infos.back());
  }
  // A budget for the pods of that app.
  void Protect(const std::string& app, int allowed) {
    policyv1::PodDisruptionBudget budget;
    budget.mutable_metadata()->set_name(app);
    budget.mutable_metadata()->set_namespace_("default");
    (*budget.mutable_spec()->mutable_selector()->mutable_match_labels())["app"] = app;
    budget.mutable_status()->set_disruptions_allowed(allowed);
    budgets.Set(budget);
  }
  Placement Seek(const corev1::Pod& pod) {
    Topology topology(pod, &table);
    const PodInfo info = MakePodInfo(pod);
    Placement placement = table.Place(info, rng, &topology);
    if (!placement.row) table.FindVictims(info, budgets, rng, &topology, &placement);
    return placement;
  }
  // "n1: a, b"; or why nobody goes; or that nobody needs to.
  std::string VictimsFor(const corev1::Pod& pod) {
    const Placement placement = Seek(pod);
    if (placement.row) return "fits";
    if (!placement.victims) {
      const std::string message = placement.Message(table.size());
      return message.substr(message.find("preemption: "));
    }
    std::vector<std::string> names;
    for (const PodInfo* each : placement.victims->pods)
      names.push_back(each->pod->metadata().name());
    return absl::StrCat(table.Name(placement.victims->row), ": ", absl::StrJoin(names, ", "));
  }
};

TEST_CASE("TheLeastImportantGoAndNoMoreThanHaveTo") {
  Cluster cluster(1);
  cluster.Put("n1", MakePod("a", 1, 2));
  cluster.Put("n1", MakePod("b", 2, 3));
  cluster.Put("n1", MakePod("c", 3, 4));
  CHECK(cluster.VictimsFor(MakePod("x", 4, 1)) == "fits");
  CHECK(cluster.VictimsFor(MakePod("x", 4, 2)) == "n1: a");
  CHECK(cluster.VictimsFor(MakePod("x", 4, 3)) == "n1: a");
  CHECK(cluster.VictimsFor(MakePod("x", 4, 5)) == "n1: b, a");
  CHECK(cluster.VictimsFor(MakePod("x", 4, 10)) == "n1: c, b, a");
  // Trying changes nothing.
  CHECK(cluster.VictimsFor(MakePod("x", 4, 2)) == "n1: a");
}

TEST_CASE("OfEqualsTheYoungerGoes") {
  Cluster cluster(1);
  cluster.Put("n1", MakePod("old", 1, 5), 100);
  cluster.Put("n1", MakePod("young", 1, 5), 200);
  CHECK(cluster.VictimsFor(MakePod("x", 2, 5)) == "n1: young");
}

TEST_CASE("AMessageSaysWhyNobodyGoes") {
  Cluster cluster(2);
  cluster.AddNode("closed", 10, /*closed=*/true);
  cluster.AddNode("small", 1);
  cluster.Put("n1", MakePod("a", 5, 8));
  cluster.Put("n2", MakePod("b", 5, 8));
  cluster.Put("n2", MakePod("c", 1, 1));
  CHECK(cluster.Seek(MakePod("x", 5, 9)).Message(4) ==
        "0/4 nodes are available: 1 node(s) were unschedulable, 3 Insufficient cpu. no new claims "
        "to deallocate, preemption: "
        "0/4 nodes are available: 1 Insufficient cpu, 1 No preemption victims found for incoming "
        "pod, 2 Preemption is not helpful for scheduling.");
  CHECK(cluster.Seek(MakePod("x", 6, 9)).Message(4) ==
        "0/4 nodes are available: 1 node(s) were unschedulable, 3 Insufficient cpu.");
  CHECK(cluster.VictimsFor(MakePod("x", 6, 11)) ==
        "preemption: 0/4 nodes are available: 4 Preemption is not helpful for scheduling.");
}

// Each criterion decides where the ones before it do not.
TEST_CASE("TheNodeWhereItDoesLeastHarmIsChosen") {
  struct Pods {
    std::string name;
    int priority;
    int cpu;
    int start;
  };
  struct Case {
    std::string why;
    std::vector<Pods> worse, better;
  };
  const std::vector<Case> cases = {
      {"no budget is violated", {{"kept", 1, 10, 1}}, {{"b", 5, 10, 1}}},
      {"the highest priority is lower", {{"a", 3, 10, 1}}, {{"b", 2, 5, 1}, {"c", 2, 5, 1}}},
      {"the sum is lower", {{"a", 3, 5, 1}, {"b", 2, 5, 1}}, {{"c", 3, 5, 1}, {"d", 1, 5, 1}}},
      {"fewer of a negative priority", {{"a", -5, 5, 1}, {"b", -5, 5, 1}}, {{"c", -5, 10, 1}}},
      {"the most important began later",
       {{"a", 3, 5, 7}, {"b", 2, 5, 900}},
       {{"c", 3, 5, 8}, {"d", 2, 5, 1}}},
  };
  for (const Case& one : cases) {
    for (const bool better_first : {true, false}) {
      INFO(one.why);
      Cluster cluster(2);
      cluster.Protect("kept", 0);
      for (const Pods& pod : one.worse) {
        cluster.Put(better_first ? "n2" : "n1", MakePod(pod.name, pod.priority, pod.cpu),
                    pod.start);
      }
      for (const Pods& pod : one.better) {
        cluster.Put(better_first ? "n1" : "n2", MakePod(pod.name, pod.priority, pod.cpu),
                    pod.start);
      }
      const Placement placement = cluster.Seek(MakePod("x", 10, 10));
      REQUIRE(placement.victims.has_value());
      CHECK(cluster.table.Name(placement.victims->row) == (better_first ? "n1" : "n2"));
    }
  }
}

TEST_CASE("BudgetsAreViolatedOnlyWhereNothingElseHelps") {
  Cluster cluster(1);
  cluster.Put("n1", MakePod("db-1", 1, 3));
  cluster.Put("n1", MakePod("db-2", 1, 3));
  cluster.Put("n1", MakePod("web", 2, 4));
  cluster.Protect("db", 1);
  // One may go; the other stays, though what is more important has to go for it.
  CHECK(cluster.VictimsFor(MakePod("x", 3, 3)) == "n1: db-1");
  CHECK(cluster.VictimsFor(MakePod("x", 3, 7)) == "n1: web, db-1");
  const Placement all = cluster.Seek(MakePod("x", 3, 10));
  CHECK(all.victims->pods.size() == 3);
  CHECK(all.victims->violations == 1);
}

TEST_CASE("ABudgetCountsNobodyTwice") {
  policyv1::PodDisruptionBudget budget;
  budget.mutable_metadata()->set_namespace_("default");
  budget.mutable_spec()->mutable_selector();
  (*budget.mutable_status()->mutable_disrupted_pods())["a"];
  budget.mutable_status()->set_disruptions_allowed(1);
  Budgets budgets;
  budgets.Set(budget);
  std::list<corev1::Pod> pods;
  std::list<PodInfo> infos;
  std::vector<const PodInfo*> all;
  for (const char* name : {"a", "b", "c", "d"}) {
    corev1::Pod& pod = pods.emplace_back(MakePod(name, 0, 1));
    if (name[0] == 'd') pod.mutable_metadata()->set_namespace_("other");
    all.push_back(&infos.emplace_back(MakePodInfo(pod)));
  }
  CHECK(budgets.Violations(all) == std::vector<bool>{false, false, true, false});
  budgets.Remove(budget);
  CHECK(budgets.Violations(all) == std::vector<bool>(4));
}

TEST_CASE("WhoeverHasThePortGoes") {
  Cluster cluster(1);
  const auto with_port = [](corev1::Pod pod) {
    auto* port = pod.mutable_spec()->mutable_containers(0)->add_ports();
    port->set_host_port(80);
    return pod;
  };
  cluster.Put("n1", with_port(MakePod("a", 2, 1)));
  cluster.Put("n1", MakePod("b", 1, 1));
  CHECK(cluster.VictimsFor(with_port(MakePod("x", 3, 1))) == "n1: a");
  CHECK(cluster.VictimsFor(with_port(MakePod("x", 2, 1))) ==
        "preemption: 0/1 nodes are available: 1 node(s) didn't have free ports for the requested "
        "pod ports.");
}

TEST_CASE("WhoeverIsKeptApartFromItGoes") {
  Cluster cluster(1);
  cluster.Put("n1", MakePod("loud", 1, 1));
  cluster.Put("n1", MakePod("quiet", 1, 1));
  corev1::Pod pod = MakePod("x", 2, 1);
  auto* term = pod.mutable_spec()
                   ->mutable_affinity()
                   ->mutable_pod_anti_affinity()
                   ->add_required_during_scheduling_ignored_during_execution();
  term->set_topology_key(kHost);
  (*term->mutable_label_selector()->mutable_match_labels())["app"] = "loud";
  CHECK(cluster.VictimsFor(pod) == "n1: loud");
}

TEST_CASE("NobodyGoesWhomItNeedsBesideIt") {
  Cluster cluster(1, 4);
  cluster.Put("n1", MakePod("db", 1, 2));
  cluster.Put("n1", MakePod("web", 1, 2));
  corev1::Pod pod = MakePod("x", 2, 2);
  auto* term = pod.mutable_spec()
                   ->mutable_affinity()
                   ->mutable_pod_affinity()
                   ->add_required_during_scheduling_ignored_during_execution();
  term->set_topology_key(kHost);
  (*term->mutable_label_selector()->mutable_match_labels())["app"] = "db";
  // As in Kubernetes: it is not tried which of them it can do without.
  CHECK(cluster.VictimsFor(pod) ==
        "preemption: 0/1 nodes are available: 1 node(s) didn't match pod affinity rules.");
}

TEST_CASE("AsManyGoAsTheSpreadAsksFor") {
  Cluster cluster(2, 10);
  cluster.Put("n1", MakePod("web-1", 9, 9));
  for (const char* name : {"web-2", "web-3", "web-4"}) cluster.Put("n2", MakePod(name, 1, 3));
  corev1::Pod pod = MakePod("web-5", 5, 3);
  auto* rule = pod.mutable_spec()->add_topology_spread_constraints();
  rule->set_max_skew(1);
  rule->set_topology_key(kHost);
  rule->set_when_unsatisfiable("DoNotSchedule");
  (*rule->mutable_label_selector()->mutable_match_labels())["app"] = "web";
  CHECK(cluster.VictimsFor(pod) == "n2: web-3, web-4");
}

// Whatever the cluster: those that go are less important, make room, and none of them could stay;
// where nobody goes, nobody's going would help.
TEST_CASE("VictimsMakeRoomAndNoneIsTooMany") {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    Cluster cluster(3);
    cluster.rng = Rng(seed);
    cluster.Protect("a", 1);
    for (int i = 0; i < 12; ++i) {
      corev1::Pod pod =
          MakePod(absl::StrCat(i % 3 == 0 ? "a-" : "b-", i), static_cast<int>(cluster.rng.Below(4)),
                  static_cast<int>(1 + cluster.rng.Below(4)));
      const PodInfo info = MakePodInfo(pod);
      const Placement placement = cluster.table.Place(info, cluster.rng);
      if (placement.row) cluster.Put(cluster.table.Name(*placement.row), pod);
    }
    const corev1::Pod pod = MakePod("x", 2, static_cast<int>(3 + cluster.rng.Below(8)));
    const PodInfo info = MakePodInfo(pod);
    const Placement placement = cluster.Seek(pod);
    if (placement.row) continue;
    const auto fits = [&](NodeRow row) {
      return cluster.table.Place(info, cluster.rng, nullptr, row).row == row;
    };
    if (!placement.victims) {
      for (const PodInfo& other : cluster.infos) {
        if (other.priority >= 2) continue;
        for (const PlacedPod& at : cluster.placed) {
          if (at.pod == other.pod) cluster.table.RemovePod(at.row, other);
        }
      }
      CHECK_FALSE(cluster.table.Place(info, cluster.rng).row.has_value());
      continue;
    }
    const Victims& victims = *placement.victims;
    for (const PodInfo* each : victims.pods) cluster.table.RemovePod(victims.row, *each);
    CHECK(fits(victims.row));
    for (const PodInfo* each : victims.pods) {
      CHECK(each->priority < 2);
      cluster.table.AddPod(victims.row, *each);
      CHECK_FALSE(fits(victims.row));
      cluster.table.RemovePod(victims.row, *each);
    }
  }
}

}  // namespace
}  // namespace skiff::scheduler
