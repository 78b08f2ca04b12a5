#include "controllers/controllers.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "controllers/garbage_collector.h"
#include "controllers/namespace.h"

namespace skiff::controllers {
namespace {

// As far as their owners are concerned.
bool SameOwners(const api::Object& a, const api::Object& b) {
  const auto& before = a.meta().owner_references();
  const auto& now = b.meta().owner_references();
  return std::equal(before.begin(), before.end(), now.begin(), now.end(),
                    [](const auto& one, const auto& other) {
                      return one.uid() == other.uid() &&
                             one.block_owner_deletion() == other.block_owner_deletion();
                    });
}

// Dependents of what went longer ago wait until they are old enough, that is all.
constexpr size_t kRememberedGone = 10'000;

std::string GarbageKey(const api::Object& object) {
  return absl::StrCat(object.resource().qualified(), "|", client::Informer::KeyOf(object));
}

const std::set<std::string>* WithTableNames(std::set<std::string> names) {
  for (const ControllerRow& row : ControllerTable()) names.insert(row.name);
  return new std::set<std::string>(std::move(names));
}

}  // namespace

ControllerManager::ControllerManager(client::Client* client, Executor* executor, Logger logger,
                                     Metrics* metrics, const std::set<std::string>& off,
                                     std::string authority_pem, SignForClient sign, MayHave may,
                                     ControllerSettings settings)
    : client_(client),
      executor_(executor),
      logger_(std::move(logger)),
      metrics_(metrics),
      authority_pem_(std::move(authority_pem)),
      settings_(std::move(settings)),
      informers_(client, executor) {
  if (!off.contains("customresourcedefinition-controller")) AddDefinitions();
  if (!off.contains("apiservice-controller")) AddApiServices();
  if (sign != nullptr && !off.contains("certificate-controller")) {
    AddCertificates(std::move(sign), std::move(may));
  }
  AddRefusals();
  if (!off.contains("replicaset-controller")) AddReplicaSets();
  if (!off.contains("replication-controller")) AddReplicationControllers();
  if (!off.contains("deployment-controller")) AddDeployments();
  if (!off.contains("daemonset-controller")) AddDaemonSets();
  if (!off.contains("statefulset-controller")) AddStatefulSets();
  if (!off.contains("job-controller")) AddJobs();
  if (!off.contains("cronjob-controller")) AddCronJobs();
  if (!off.contains("garbage-collector")) AddGarbageCollector();
  if (!off.contains("namespace-controller")) AddNamespaces();
  if (!off.contains("node-controller")) AddNodes();
  if (!off.contains("pod-garbage-collector")) AddPodGc();
  if (!off.contains("event-ttl")) AddEvents();
  if (!off.contains("disruption-controller")) AddDisruptions();
  if (!off.contains("resourcequota-controller")) AddQuotas();
  if (!off.contains("serviceaccount-token-controller")) AddTokenSecrets();
  if (!off.contains("serviceaccount-controller")) AddDefaultAccounts();
  if (!off.contains("root-ca-certificate-publisher-controller")) AddAuthorityMaps();
  if (!off.contains("system-objects-controller")) AddSystemObjects(settings_.network);
  if (!off.contains("clusterrole-aggregation-controller")) AddRoleAggregation();
  if (!off.contains("service-cidr-controller")) AddServiceCidrs();
  if (!off.contains("service-ip-address-controller")) AddServiceAddresses();
  if (!off.contains("endpointslice-controller")) AddEndpointSlices();
  if (!off.contains("endpoints-controller")) AddEndpoints();
  if (!off.contains("endpointslice-mirroring-controller")) AddSliceMirroring();
  if (!off.contains("persistentvolumeclaim-protection-controller")) AddClaimProtection();
  if (!off.contains("persistentvolume-protection-controller")) AddVolumeProtection();
  if (!off.contains("volumeattributesclass-protection-controller")) AddClassProtection();
  for (const ControllerRow& row : ControllerTable()) {
    if (!off.contains(row.name)) AddFromTable(row);
  }
  // After every controller has taken note: keys that waited for the view may go
  // on.
  informers_.OnEach([this](client::Informer& informer) {
    informer.AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr& now) {
      for (const auto& runner : runners_) {
        runner->Pump();
        if (now == nullptr) runner->Kick();
      }
    });
  });
}

ControllerManager::~ControllerManager() = default;

const std::set<std::string>& ControllerManager::Names() {
  static const auto* const names = WithTableNames({"apiservice-controller",
                                                   "certificate-controller",
                                                   "clusterrole-aggregation-controller",
                                                   "cronjob-controller",
                                                   "customresourcedefinition-controller",
                                                   "daemonset-controller",
                                                   "deployment-controller",
                                                   "disruption-controller",
                                                   "endpoints-controller",
                                                   "endpointslice-controller",
                                                   "endpointslice-mirroring-controller",
                                                   "event-ttl",
                                                   "garbage-collector",
                                                   "job-controller",
                                                   "namespace-controller",
                                                   "node-controller",
                                                   "persistentvolume-protection-controller",
                                                   "persistentvolumeclaim-protection-controller",
                                                   "pod-garbage-collector",
                                                   "replicaset-controller",
                                                   "replication-controller",
                                                   "resourcequota-controller",
                                                   "root-ca-certificate-publisher-controller",
                                                   "service-cidr-controller",
                                                   "service-ip-address-controller",
                                                   "serviceaccount-controller",
                                                   "serviceaccount-token-controller",
                                                   "statefulset-controller",
                                                   "system-objects-controller",
                                                   "volumeattributesclass-protection-controller"});
  return *names;
}

void ControllerManager::Start() { informers_.Start(); }

void ControllerManager::Stop() {
  informers_.Stop();
  for (const auto& runner : runners_) runner->Stop();
}

bool ControllerManager::Settled(absl::Duration within) const {
  return informers_.current() &&
         std::all_of(runners_.begin(), runners_.end(),
                     [&](const auto& runner) { return runner->Settled(within); });
}

absl::Time ControllerManager::NextWake() const {
  absl::Time next = absl::InfiniteFuture();
  for (const auto& runner : runners_) next = std::min(next, runner->NextWake());
  return next;
}

std::vector<Runner::View> ControllerManager::Inspect() const {
  std::vector<Runner::View> out;
  for (const auto& runner : runners_) out.push_back(runner->Inspect());
  return out;
}

std::map<std::string, uint64_t> ControllerManager::ViewRevisions() {
  std::map<std::string, uint64_t> out;
  informers_.ForEach([&](client::Informer& informer) {
    out[std::string(informer.resource().qualified())] = informer.revision();
  });
  return out;
}

Runner* ControllerManager::Add(const std::string& name, Runner::Reconcile reconcile) {
  runners_.push_back(std::make_unique<Runner>(name, client_, executor_, &informers_, logger_,
                                              metrics_, std::move(reconcile)));
  return runners_.back().get();
}

void ControllerManager::AddFromTable(const ControllerRow& row) {
  Runner* runner = Add(row.name, [this, index = from_table_.size()](const std::string& key) {
    return from_table_[index]->Reconcile(key);
  });
  from_table_.push_back(row.make({&informers_, runner, client_, executor_, logger_, &settings_}));
}

void ControllerManager::OnOwn(const api::ResourceInfo& resource, Runner* runner) {
  EnqueueOnChange(informers_.Of(resource), runner);
}

void ControllerManager::OnDependents(const api::ResourceInfo& of, const api::ResourceInfo& owner,
                                     Runner* runner) {
  informers_.Of(of).AddHandler(
      [runner, kind = owner.kind](const api::ObjectPtr& before, const api::ObjectPtr& now) {
        for (const api::ObjectPtr& object : {before, now}) {
          if (object == nullptr) continue;
          const metav1::OwnerReference* controller = ControllerOf(*object);
          if (controller == nullptr || controller->kind() != kind) continue;
          runner->Enqueue(absl::StrCat(object->meta().namespace_(), "/", controller->name()));
        }
      });
}

bool ControllerManager::IsOwner(const metav1::OwnerReference& owner,
                                const std::string& name_space) {
  const std::string found = by_uid_.Find(owner.uid());
  if (found.empty()) return false;
  const std::pair<std::string, std::string> parts = absl::StrSplit(found, absl::MaxSplits('|', 1));
  const client::Informer* informer = informers_.Find(parts.first);
  return informer != nullptr && informer->resource().kind == owner.kind() &&
         parts.second ==
             absl::StrCat(informer->resource().namespaced ? name_space : "", "/", owner.name());
}

std::vector<api::ObjectPtr> ControllerManager::OwnedBy(const std::string& uid) {
  std::vector<api::ObjectPtr> out;
  informers_.ForEach([&](client::Informer& informer) {
    for (api::ObjectPtr& owned : informer.OwnedBy(uid)) out.push_back(std::move(owned));
  });
  return out;
}

void ControllerManager::AddGarbageCollector() {
  Runner* runner = Add("garbage-collector", [this](const std::string& key) -> Plan {
    const std::pair<std::string, std::string> parts = absl::StrSplit(key, absl::MaxSplits('|', 1));
    client::Informer* informer = informers_.Find(parts.first);
    const api::ObjectPtr object = informer == nullptr ? nullptr : informer->Get(parts.second);
    if (object == nullptr) return {};
    GarbageObserved observed;
    observed.object = object;
    observed.exists = [this](const auto& owner, const std::string& name_space) {
      return IsOwner(owner, name_space);
    };
    observed.seen_to_go = [this](const std::string& uid) { return gone_.contains(uid); };
    observed.find_kind = [this](const std::string& api_version, const std::string& kind) {
      return informers_.FindKind(api_version, kind);
    };
    observed.home_of = [this](const std::string& uid) -> std::string {
      const std::string found = by_uid_.Find(uid);  // "secrets|default/a"
      if (found.empty()) return "";
      const std::string name = found.substr(found.find('|') + 1);
      const size_t slash = name.find('/');
      return slash == std::string::npos ? "" : name.substr(0, slash);
    };
    observed.now = executor_->clock().Now();
    if (object->meta().has_deletion_timestamp()) {
      observed.dependents = OwnedBy(object->meta().uid());
      observed.dependents_of = [this](const api::Object& owner) {
        return OwnedBy(owner.meta().uid());
      };
    }
    return ReconcileGarbage(observed);
  });
  informers_.OnEach([this, runner](client::Informer& informer) {
    if (&informer.resource() == &api::ResourceOf<corev1::Event>()) return;  // They own nothing.
    informer.AddHandler([this, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (now != nullptr) {
        const bool fresh = before == nullptr || before->meta().uid() != now->meta().uid();
        if (fresh) by_uid_.Set(now->meta().uid(), GarbageKey(*now));
        const bool leaving =
            now->meta().has_deletion_timestamp() && !now->meta().finalizers().empty();
        const bool is_owned = !now->meta().owner_references().empty();
        if (leaving || (is_owned && (fresh || !SameOwners(*before, *now)))) {
          runner->Enqueue(GarbageKey(*now));
        }
      }
      if (before == nullptr) return;
      const bool gone = now == nullptr || now->meta().uid() != before->meta().uid();
      // Owners may wait for it to go, or to let them go.
      if (gone || !SameOwners(*before, *now)) {
        for (const auto& owner : before->meta().owner_references()) {
          const std::string found = by_uid_.Find(owner.uid());
          if (!found.empty()) runner->Enqueue(found);
        }
      }
      if (!gone) return;
      by_uid_.Erase(before->meta().uid());
      NoteGone(before->meta().uid());
      for (const api::ObjectPtr& dependent : OwnedBy(before->meta().uid())) {
        runner->Enqueue(GarbageKey(*dependent));
      }
    });
  });
}

void ControllerManager::NoteGone(const std::string& uid) {
  if (gone_.insert(uid).second) gone_order_.push_back(uid);
  if (gone_order_.size() <= kRememberedGone) return;
  gone_.erase(gone_order_.front());
  gone_order_.pop_front();
}

void ControllerManager::AddNamespaces() {
  Runner* runner = namespaces_ = Add("namespace-controller", [this](const std::string& key) {
    const api::ObjectPtr name_space = informers_.Of<corev1::Namespace>().Get(key);
    if (name_space == nullptr || !name_space->meta().has_deletion_timestamp()) return Plan();
    NamespaceObserved observed;
    observed.refusal = namespaces_->RefusalOf(key);
    observed.name_space = name_space;
    observed.now = executor_->clock().Now();
    const std::string prefix = absl::StrCat(name_space->meta().name(), "/");
    informers_.ForEach([&](client::Informer& informer) {
      if (!informer.resource().namespaced) return;
      const auto& all = informer.objects();
      for (auto it = all.lower_bound(prefix);
           it != all.end() && it->second->meta().namespace_() == name_space->meta().name(); ++it) {
        observed.contents.push_back(it->second);
      }
    });
    return ReconcileNamespace(observed);
  });
  OnOwn(api::ResourceOf<corev1::Namespace>(), runner);
  informers_.OnEach([this, runner](client::Informer& informer) {
    if (!informer.resource().namespaced) return;
    informer.AddHandler([this, runner](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      const api::ObjectPtr& any = now != nullptr ? now : before;
      if (any == nullptr) return;
      const std::string key = absl::StrCat("/", any->meta().namespace_());
      const api::ObjectPtr home = informers_.Of<corev1::Namespace>().Get(key);
      if (home != nullptr && home->meta().has_deletion_timestamp()) runner->Enqueue(key);
    });
  });
}

}  // namespace skiff::controllers
