#include "api/flow_control_objects.h"

#include <initializer_list>

namespace skiff::api {
namespace {

using FlowWords = std::initializer_list<const char*>;

flowcontrolv1::PriorityLevelConfiguration QueuingLevel(const char* name, int32_t shares,
                                                       int32_t lendable_percent, int32_t queues,
                                                       int32_t hand_size) {
  flowcontrolv1::PriorityLevelConfiguration out;
  out.mutable_metadata()->set_name(name);
  out.mutable_spec()->set_type("Limited");
  auto* limited = out.mutable_spec()->mutable_limited();
  limited->set_nominal_concurrency_shares(shares);
  limited->set_lendable_percent(lendable_percent);
  limited->mutable_limit_response()->set_type("Queue");
  auto* queuing = limited->mutable_limit_response()->mutable_queuing();
  queuing->set_queues(queues);
  queuing->set_hand_size(hand_size);
  queuing->set_queue_length_limit(50);
  return out;
}

// Builds a FlowSchema with one rule.
class FlowSchemaBuilder {
 public:
  FlowSchemaBuilder(const char* name, const char* level, int32_t precedence,
                    const char* distinguisher) {
    schema_.mutable_metadata()->set_name(name);
    auto* spec = schema_.mutable_spec();
    spec->mutable_priority_level_configuration()->set_name(level);
    spec->set_matching_precedence(precedence);
    if (distinguisher != nullptr) spec->mutable_distinguisher_method()->set_type(distinguisher);
    spec->add_rules();
  }

  FlowSchemaBuilder& User(const char* name) {
    AddSubject("User")->mutable_user()->set_name(name);
    return *this;
  }
  FlowSchemaBuilder& Group(const char* name) {
    AddSubject("Group")->mutable_group()->set_name(name);
    return *this;
  }
  FlowSchemaBuilder& Everyone() {
    return Group("system:unauthenticated").Group("system:authenticated");
  }
  FlowSchemaBuilder& SystemAccounts() {
    auto* account = AddSubject("ServiceAccount")->mutable_service_account();
    account->set_namespace_("kube-system");
    account->set_name("*");
    return *this;
  }

  FlowSchemaBuilder& Resources(FlowWords verbs, const char* group, FlowWords resources,
                               bool cluster_scope) {
    auto* rule = rules()->add_resource_rules();
    for (const char* verb : verbs) rule->add_verbs(verb);
    rule->add_api_groups(group);
    for (const char* resource : resources) rule->add_resources(resource);
    if (cluster_scope) rule->set_cluster_scope(true);
    rule->add_namespaces("*");
    return *this;
  }
  FlowSchemaBuilder& Paths(const char* verb, FlowWords paths) {
    auto* rule = rules()->add_non_resource_rules();
    rule->add_verbs(verb);
    for (const char* path : paths) rule->add_non_resource_urls(path);
    return *this;
  }
  FlowSchemaBuilder& AllRequests() { return Resources({"*"}, "*", {"*"}, true).Paths("*", {"*"}); }

  flowcontrolv1::FlowSchema Build() const { return schema_; }

 private:
  flowcontrolv1::PolicyRulesWithSubjects* rules() {
    return schema_.mutable_spec()->mutable_rules(0);
  }
  flowcontrolv1::Subject* AddSubject(const char* kind) {
    flowcontrolv1::Subject* subject = rules()->add_subjects();
    subject->set_kind(kind);
    return subject;
  }

  flowcontrolv1::FlowSchema schema_;
};

}  // namespace

std::vector<flowcontrolv1::PriorityLevelConfiguration> SuggestedPriorityLevels() {
  return {QueuingLevel("system", 30, 33, 64, 6),
          QueuingLevel("node-high", 40, 25, 64, 6),
          QueuingLevel("leader-election", 10, 0, 16, 4),
          QueuingLevel("workload-high", 40, 50, 128, 6),
          QueuingLevel("workload-low", 100, 90, 128, 6),
          QueuingLevel("global-default", 20, 50, 128, 6)};
}

std::vector<flowcontrolv1::FlowSchema> SuggestedFlowSchemas() {
  using Schema = FlowSchemaBuilder;
  constexpr char kLeaseGroup[] = "coordination.k8s.io";
  return {
      Schema("probes", "exempt", 2, nullptr)
          .Everyone()
          .Paths("get", {"/healthz", "/readyz", "/livez"})
          .Build(),
      Schema("system-leader-election", "leader-election", 100, "ByUser")
          .User("system:kube-controller-manager")
          .User("system:kube-scheduler")
          .SystemAccounts()
          .Resources({"get", "create", "update"}, kLeaseGroup, {"leases"}, false)
          .Build(),
      Schema("system-node-high", "node-high", 400, "ByUser")
          .Group("system:nodes")
          .Resources({"*"}, "", {"nodes", "nodes/status"}, true)
          .Resources({"*"}, kLeaseGroup, {"leases"}, false)
          .Build(),
      Schema("system-nodes", "system", 500, "ByUser").Group("system:nodes").AllRequests().Build(),
      Schema("kube-controller-manager", "workload-high", 800, "ByNamespace")
          .User("system:kube-controller-manager")
          .AllRequests()
          .Build(),
      Schema("kube-scheduler", "workload-high", 800, "ByNamespace")
          .User("system:kube-scheduler")
          .AllRequests()
          .Build(),
      Schema("kube-system-service-accounts", "workload-high", 900, "ByNamespace")
          .SystemAccounts()
          .AllRequests()
          .Build(),
      Schema("service-accounts", "workload-low", 9000, "ByUser")
          .Group("system:serviceaccounts")
          .AllRequests()
          .Build(),
      Schema("global-default", "global-default", 9900, "ByUser").Everyone().AllRequests().Build(),
  };
}

}  // namespace skiff::api
