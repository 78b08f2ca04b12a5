// Pods per second of thread CPU time, from the pod's object to its entry in the node table.
#include "bench/scheduler_decisions.h"

#include <ctime>
#include <deque>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "scheduler/budgets.h"
#include "scheduler/node_table.h"
#include "scheduler/topology.h"

namespace skiff::bench {
namespace {

constexpr char kHostKey[] = "kubernetes.io/hostname";
constexpr char kZoneKey[] = "topology.kubernetes.io/zone";
constexpr int kMeasuredPods = 20'000;
constexpr int kNodeCpus = 32;

double ThreadSeconds() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

corev1::Node MakeNode(int number) {
  corev1::Node node;
  node.mutable_metadata()->set_name(absl::StrCat("node-", number));
  auto& labels = *node.mutable_metadata()->mutable_labels();
  labels[kHostKey] = node.metadata().name();
  labels[kZoneKey] = absl::StrCat("zone-", number % 3);
  labels["pool"] = absl::StrCat("pool-", number % 10);
  auto& allocatable = *node.mutable_status()->mutable_allocatable();
  allocatable["cpu"].set_string(absl::StrCat(kNodeCpus));
  allocatable["memory"].set_string("128Gi");
  allocatable["pods"].set_string("110");
  return node;
}

void Request(const std::string& cpu, const std::string& memory, corev1::Pod* pod) {
  auto* resources = pod->mutable_spec()->mutable_containers(0)->mutable_resources();
  (*resources->mutable_requests())["cpu"].set_string(cpu);
  (*resources->mutable_requests())["memory"].set_string(memory);
}

corev1::Pod MakePod(const std::string& name) {
  corev1::Pod pod;
  pod.mutable_metadata()->set_namespace_("default");
  pod.mutable_metadata()->set_name(name);
  (*pod.mutable_metadata()->mutable_labels())["app"] = "web";
  pod.mutable_spec()->add_containers();
  Request("100m", "128Mi", &pod);
  return pod;
}

// Gives the pod this app label, and makes the rule select it.
template <typename Rule>
void SelectApp(const std::string& app, const char* key, corev1::Pod* pod, Rule* rule) {
  (*pod->mutable_metadata()->mutable_labels())["app"] = app;
  (*rule->mutable_label_selector()->mutable_match_labels())["app"] = app;
  rule->set_topology_key(key);
}

void Spread(const std::string& app, const char* key, corev1::Pod* pod) {
  auto* rule = pod->mutable_spec()->add_topology_spread_constraints();
  rule->set_max_skew(1);
  rule->set_when_unsatisfiable("DoNotSchedule");
  SelectApp(app, key, pod, rule);
}

void KeepApart(const std::string& app, corev1::Pod* pod) {
  auto* rules = pod->mutable_spec()->mutable_affinity()->mutable_pod_anti_affinity();
  SelectApp(app, kHostKey, pod, rules->add_required_during_scheduling_ignored_during_execution());
}

void Differ(int number, corev1::Pod* pod) {
  Request(absl::StrCat(10 + number * 37 % 490, "m"), absl::StrCat(16 + number * 101 % 2039, "Mi"),
          pod);
  (*pod->mutable_metadata()->mutable_labels())["app"] = absl::StrCat("app-", number);
}

struct Case {
  const char* name;
  void (*shape)(int number, corev1::Pod* pod);
  scheduler::Strategy strategy = scheduler::Strategy::kSpread;
  bool preempts = false;
};

constexpr Case kCases[] = {
    {"plain", [](int, corev1::Pod*) {}},
    {"replicas",
     [](int, corev1::Pod* pod) {
       metav1::OwnerReference* owner = pod->mutable_metadata()->add_owner_references();
       owner->set_kind("ReplicaSet");
       owner->set_uid("web");
       owner->set_controller(true);
     }},
    {"spread_hostname", [](int, corev1::Pod* pod) { Spread("web", kHostKey, pod); }},
    {"spread_zone", [](int, corev1::Pod* pod) { Spread("web", kZoneKey, pod); }},
    {"anti_affinity",
     [](int number, corev1::Pod* pod) { KeepApart(absl::StrCat("app-", number / 1000), pod); }},
    {"affinity",
     [](int number, corev1::Pod* pod) {
       auto* rules = pod->mutable_spec()->mutable_affinity()->mutable_pod_affinity();
       SelectApp(absl::StrCat("app-", number / 1000), kZoneKey, pod,
                 rules->add_required_during_scheduling_ignored_during_execution());
     }},
    {"node_affinity",
     [](int number, corev1::Pod* pod) {
       auto* rules = pod->mutable_spec()->mutable_affinity()->mutable_node_affinity();
       auto* requirement = rules->mutable_required_during_scheduling_ignored_during_execution()
                               ->add_node_selector_terms()
                               ->add_match_expressions();
       requirement->set_key("pool");
       requirement->set_operator_("In");
       for (const int pool : {number % 4, 9}) requirement->add_values(absl::StrCat("pool-", pool));
     }},
    {"all_different", &Differ},
    {"all_different_selectors",
     [](int number, corev1::Pod* pod) {
       Differ(number, pod);
       KeepApart(absl::StrCat("app-", number), pod);
     }},
    {"bin_packing", &Differ, scheduler::Strategy::kBinPack},
    {"preemption",
     [](int, corev1::Pod* pod) {
       Request(absl::StrCat(kNodeCpus / 4), "1Gi", pod);
       pod->mutable_spec()->set_priority(10);
     },
     scheduler::Strategy::kSpread, true},
};

absl::StatusOr<double> PodsPerSecond(const Case& one, int nodes) {
  std::deque<corev1::Pod> pods;
  std::deque<scheduler::PodInfo> infos;
  scheduler::NodeTable table;
  for (int i = 0; i < nodes; ++i) table.SetNode(MakeNode(i));
  for (int i = 0; one.preempts && i < 4 * nodes; ++i) {
    pods.push_back(MakePod(absl::StrCat("low-", i)));
    Request(absl::StrCat(kNodeCpus / 4), "1Gi", &pods.back());
    table.AddPod(i / 4, infos.emplace_back(scheduler::MakePodInfo(pods.back())));
  }
  const size_t first = pods.size();
  const int count = one.preempts ? kMeasuredPods / 10 : kMeasuredPods;
  for (int i = 0; i < count; ++i) one.shape(i, &pods.emplace_back(MakePod(absl::StrCat("p-", i))));
  const scheduler::Budgets budgets;
  Rng rng(1);
  const double start = ThreadSeconds();
  for (size_t i = first; i < pods.size(); ++i) {
    scheduler::PodInfo& info = infos.emplace_back(scheduler::MakePodInfo(pods[i]));
    info.strategy = one.strategy;
    scheduler::Topology topology(pods[i], &table);
    scheduler::Placement placement = table.Place(info, rng, &topology);
    if (!placement.row) table.FindVictims(info, budgets, rng, &topology, &placement);
    if (placement.victims) {
      placement.row = placement.victims->row;
      for (const auto* victim : placement.victims->pods) table.RemovePod(*placement.row, *victim);
    }
    if (!placement.row) {
      return absl::InternalError(absl::StrCat(one.name, ": ", placement.Message(table.size())));
    }
    table.AddPod(*placement.row, info);
  }
  return count / (ThreadSeconds() - start);
}

}  // namespace

absl::StatusOr<Result> SchedulerDecisions() {
  Result result;
  for (const Case& one : kCases) {
    SKIFF_ASSIGN_OR_RETURN(result.figures[absl::StrCat(one.name, "_per_s")],
                           PodsPerSecond(one, 5'000));
    SKIFF_ASSIGN_OR_RETURN(result.figures[absl::StrCat(one.name, "_per_s_at_50000_nodes")],
                           PodsPerSecond(one, 50'000));
  }
  return result;
}

}  // namespace skiff::bench
