#include "controllers/sleep/sleep_controller.h"

#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/node_network.h"
#include "controllers/informer_index.h"
#include "controllers/sleep/sleep_groups.h"
#include "controllers/sleep/sleep_plan.h"
#include "k8s.io/api/coordination/v1/generated.pb.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::controllers {
namespace {

// The key of a node's report in the work queue is this and the node's name.
constexpr char kReportKeyMark = '!';

std::string SleepingServiceOfSlice(const api::Object& slice) {
  const auto& labels = slice.meta().labels();
  const auto name = labels.find("kubernetes.io/service-name");
  return name == labels.end() ? "" : absl::StrCat(slice.meta().namespace_(), "/", name->second);
}

enum class ProxyState : uint8_t { kAbsent, kNotReady, kReady };

ProxyState ProxyStateOf(const api::ObjectPtr& node) {
  if (node == nullptr || !node->meta().labels().contains(api::kPodNetworkLabel)) {
    return ProxyState::kAbsent;
  }
  const auto* ready = api::FindCondition(node->As<corev1::Node>().status().conditions(), "Ready");
  return ready != nullptr && ready->status() == "True" ? ProxyState::kReady : ProxyState::kNotReady;
}

class ServiceSleepController final : public Reconciler {
 public:
  explicit ServiceSleepController(const ControllerContext& context)
      : runner_(context.runner),
        executor_(context.executor),
        services_(context.informers->Of<corev1::Service>()),
        leases_(context.informers->Of<coordinationv1::Lease>()),
        nodes_(context.informers->Of<corev1::Node>()),
        slices_(context.informers->Of<discoveryv1::EndpointSlice>()),
        slices_by_service_(InformerIndex::Follow(slices_, SleepingServiceOfSlice)),
        groups_(&services_, &context.informers->Of<appsv1::Deployment>(),
                &context.informers->Of<appsv1::StatefulSet>()) {
    Follow(services_, &ServiceSleepController::OnService);
    Follow(context.informers->Of<appsv1::Deployment>(), &ServiceSleepController::OnWorkload);
    Follow(context.informers->Of<appsv1::StatefulSet>(), &ServiceSleepController::OnWorkload);
    Follow(slices_, &ServiceSleepController::OnSlice);
    Follow(leases_, &ServiceSleepController::OnLease);
    Follow(nodes_, &ServiceSleepController::OnNode);
  }

  Plan Reconcile(const std::string& key) override {
    if (key.front() == kReportKeyMark) return PlanReportRemoval(key.substr(1));
    const SleepGroups::Group group = groups_.GroupOf(key);
    // One key stands for the group, so that each plan sees the writes of the one before.
    if (!group.services.empty() && key == *group.services.begin()) {
      return PlanSleep(Observe(group), &memories_[key]);
    }
    memories_.erase(key);
    if (!group.services.empty()) {
      runner_->Enqueue(*group.services.begin());
    } else if (SleepGroups::IsWorkloadKey(key)) {
      const api::ObjectPtr workload = groups_.Workload(key);
      if (workload != nullptr && !workload->meta().has_deletion_timestamp()) {
        return PlanUngroupedWorkload(*workload);
      }
    } else if (const api::ObjectPtr service = services_.Get(key)) {
      return PlanUngroupedService(service, executor_->clock().Now());
    }
    return {};
  }

 private:
  using Handler = void (ServiceSleepController::*)(const api::Object& object,
                                                   const api::ObjectPtr& before,
                                                   const api::ObjectPtr& now);

  void Follow(client::Informer& informer, Handler handler) {
    informer.AddHandler([this, handler](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (before || now) (this->*handler)(now ? *now : *before, before, now);
    });
  }

  void OnService(const api::Object& service, const api::ObjectPtr& before,
                 const api::ObjectPtr& now) {
    const auto matters = [](const api::ObjectPtr& one) {
      return one != nullptr &&
             (api::HasIdleTime(one->meta()) ||
              api::SleepPhaseOf(one->As<corev1::Service>()) != api::SleepPhase::kNone);
    };
    if (!matters(before) && !matters(now)) return;
    const std::string key = client::Informer::KeyOf(service);
    if (before != nullptr) keys_by_id_.erase(api::ActivityIdOf(before->meta()));
    if (matters(now)) keys_by_id_[api::ActivityIdOf(now->meta())] = key;
    for (const std::string& workload : groups_.OnService(before, now)) runner_->Enqueue(workload);
    runner_->Enqueue(key);
  }

  void OnWorkload(const api::Object& workload, const api::ObjectPtr& before,
                  const api::ObjectPtr& now) {
    for (const std::string& service : groups_.OnWorkload(before, now)) runner_->Enqueue(service);
    const auto& annotations = workload.meta().annotations();
    if (annotations.contains(api::kWakePortsAnnotation) ||
        annotations.contains(api::kAsleepReplicasAnnotation)) {
      runner_->Enqueue(SleepGroups::KeyOfWorkload(workload));
    }
  }

  void OnSlice(const api::Object& slice, const api::ObjectPtr&, const api::ObjectPtr&) {
    if (groups_.services().empty()) return;
    const std::string key = SleepingServiceOfSlice(slice);
    if (groups_.services().contains(key)) runner_->Enqueue(key);
  }

  void OnLease(const api::Object& lease, const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const std::string& name = lease.meta().name();
    if (lease.meta().namespace_() != api::kActivityNamespace ||
        !name.starts_with(api::kActivityLeasePrefix)) {
      return;
    }
    const std::string node = name.substr(sizeof api::kActivityLeasePrefix - 1);
    const api::ActivityReport old = std::move(reports_[node]);
    if (now == nullptr) {
      reports_.erase(node);
      return EnqueueAll();
    }
    const api::ActivityReport& report = reports_[node] = api::ActivityReport::Of(now->meta());
    if (before == nullptr) {
      runner_->Enqueue(kReportKeyMark + node);
      return EnqueueAll();
    }
    for (const std::string& id : old.busy) {
      if (!report.busy.contains(id)) EnqueueById(id);
    }
    for (const std::string& id : report.busy) {
      if (!old.busy.contains(id)) EnqueueById(id);
    }
    for (const auto& [id, revision] : report.confirmed) EnqueueById(id);
  }

  void OnNode(const api::Object& node, const api::ObjectPtr& before, const api::ObjectPtr& now) {
    const std::string& name = node.meta().name();
    if (now == nullptr && reports_.contains(name)) runner_->Enqueue(kReportKeyMark + name);
    const ProxyState state = ProxyStateOf(now);
    if (state == ProxyStateOf(before)) return;
    if (state == ProxyState::kAbsent) {
      proxies_.erase(name);
    } else {
      proxies_[name] = state;
    }
    EnqueueAll();
  }

  void EnqueueById(const std::string& id) {
    if (const auto key = keys_by_id_.find(id); key != keys_by_id_.end()) {
      runner_->Enqueue(key->second);
    }
  }

  void EnqueueAll() {
    for (const auto& [key, workloads] : groups_.services()) runner_->Enqueue(key);
  }

  Plan PlanReportRemoval(const std::string& node) const {
    Plan plan;
    const api::ObjectPtr lease =
        leases_.Get(absl::StrCat(api::kActivityNamespace, "/", api::ActivityLeaseName(node)));
    if (lease != nullptr && nodes_.Get("/" + node) == nullptr) {
      plan.writes.push_back(client::Write::Delete(*lease));
    }
    return plan;
  }

  SleepObserved Observe(const SleepGroups::Group& group) {
    SleepObserved out{.slices_revision = slices_.revision(),
                      .has_pod_network = !proxies_.empty(),
                      .now = executor_->clock().Now()};
    std::vector<const api::ActivityReport*> reports;
    for (const auto& [node, state] : proxies_) {
      if (state != ProxyState::kReady) continue;
      if (const auto report = reports_.find(node); report != reports_.end()) {
        reports.push_back(&report->second);
      } else {
        out.node_problem = absl::StrCat("node ", node, " does not report connections; upgrade it");
      }
    }
    if (reports.empty() && out.node_problem.empty()) out.node_problem = "no node is ready";
    for (const std::string& key : group.services) {
      SleepObserved::Service service{services_.Get(key), slices_by_service_->With(key)};
      const std::string id = api::ActivityIdOf(service.object->meta());
      service.confirmed = true;
      for (const api::ActivityReport* report : reports) {
        const auto confirmed = report->confirmed.find(id);
        service.busy |= report->busy.contains(id);
        service.confirmed &=
            confirmed != report->confirmed.end() && confirmed->second == service.object->revision();
      }
      out.services.push_back(std::move(service));
    }
    for (const std::string& key : group.workloads) out.workloads.push_back(groups_.Workload(key));
    return out;
  }

  Runner* const runner_;
  Executor* const executor_;
  client::Informer& services_;
  client::Informer& leases_;
  client::Informer& nodes_;
  client::Informer& slices_;
  const std::shared_ptr<InformerIndex> slices_by_service_;
  SleepGroups groups_;
  std::map<std::string, std::string> keys_by_id_;
  std::map<std::string, SleepMemory> memories_;         // By the first Service of a group.
  std::map<std::string, ProxyState> proxies_;           // By node.
  std::map<std::string, api::ActivityReport> reports_;  // By node.
};

}  // namespace

std::unique_ptr<Reconciler> MakeServiceSleepController(const ControllerContext& context) {
  return std::make_unique<ServiceSleepController>(context);
}

}  // namespace skiff::controllers
