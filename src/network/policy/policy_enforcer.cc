#include "network/policy/policy_enforcer.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "api/node_network.h"
#include "base/status.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "network/kernel/conntrack.h"

namespace skiff::network {
namespace {

constexpr absl::Duration kPolicyRetry = absl::Seconds(1);
constexpr absl::Duration kAdmissionPatience = absl::Seconds(3);

bool SameLabels(const api::Object& a, const api::Object& b) {
  const auto& others = b.meta().labels();
  return a.meta().labels().size() == others.size() &&
         std::all_of(others.begin(), others.end(), [&](const auto& label) {
           const auto found = a.meta().labels().find(label.first);
           return found != a.meta().labels().end() && found->second == label.second;
         });
}

absl::string_view SecondaryPodIp(const corev1::PodStatus& status) {
  return status.pod_ips_size() > 1 ? absl::string_view(status.pod_ips(1).ip()) : "";
}

std::vector<std::string> PodCidrsOfPeer(const api::Object& node) {
  const corev1::NodeSpec& spec = node.As<corev1::Node>().spec();
  if (spec.pod_cidrs().empty()) return {spec.pod_cidr()};
  return {spec.pod_cidrs().begin(), spec.pod_cidrs().end()};
}

std::vector<PolicyTable> PolicyTablesOf(const NodeNamespace& node, NetlinkSocket* netfilter) {
  std::vector<PolicyTable> tables;
  for (const NodeLayout& layout : node.layouts()) tables.emplace_back(&layout, netfilter);
  return tables;
}

bool SamePeer(const api::Object& a, const api::Object& b) {
  const corev1::PodStatus& before = a.As<corev1::Pod>().status();
  const corev1::PodStatus& now = b.As<corev1::Pod>().status();
  return a.meta().uid() == b.meta().uid() && before.pod_ip() == now.pod_ip() &&
         SecondaryPodIp(before) == SecondaryPodIp(now) && before.phase() == now.phase() &&
         SameLabels(a, b);
}

bool SamePodSubnet(const api::Object& a, const api::Object& b) {
  return PodCidrsOfPeer(a) == PodCidrsOfPeer(b);
}

}  // namespace

struct PolicyEnforcer::PeerInformers {
  PeerInformers(client::Client* client, Executor* loop, const std::function<void()>& changed)
      : pods(client, loop, api::ResourceOf<corev1::Pod>()),
        namespaces(client, loop, api::ResourceOf<corev1::Namespace>()),
        nodes(client, loop, api::ResourceOf<corev1::Node>(),
              {.label_selector = api::kPodNetworkLabel}) {
    const auto follow = [&](client::Informer& informer, auto* same) {
      informer.AddHandler([changed, same](const api::ObjectPtr& before, const api::ObjectPtr& now) {
        if (before == nullptr || now == nullptr || !same(*before, *now)) changed();
      });
      informer.Start();
    };
    follow(pods, SamePeer);
    follow(namespaces, SameLabels);
    follow(nodes, SamePodSubnet);
  }

  bool synced() const { return pods.synced() && namespaces.synced() && nodes.synced(); }

  client::Informer pods;
  client::Informer namespaces;
  client::Informer nodes;
};

PolicyEnforcer::PolicyEnforcer(const NodeNamespace* node, const PodLinks* links,
                               NetlinkSocket* netfilter, client::Client* client, Executor* loop,
                               Logger logger)
    : node_(node),
      links_(links),
      netfilter_(netfilter),
      client_(client),
      loop_(loop),
      logger_(std::move(logger)),
      marker_path_(node->layout().state_dir + "/network-policy"),
      tables_(PolicyTablesOf(*node, netfilter)),
      policies_(client, loop, api::ResourceOf<networkingv1::NetworkPolicy>()),
      add_ons_(client, loop, [this](const api::AddOns&) { ScheduleSync(); }),
      enforcing_(access(marker_path_.c_str(), F_OK) == 0),
      table_lost_(enforcing_ && !TablesExist()) {
  if (table_lost_) ScheduleSync();
  for (const auto& [uid, number] : links->Numbers()) admitted_.insert(uid);
  policies_.AddHandler([this](const auto& before, const auto& now) { OnPolicy(before, now); });
  policies_.Start();
}

PolicyEnforcer::~PolicyEnforcer() {
  *alive_ = false;
  loop_->Cancel(sync_timer_);
  loop_->Cancel(retry_timer_);
}

bool PolicyEnforcer::disabled() const {
  return add_ons_.add_ons() && add_ons_.add_ons()->IsDisabled(api::AddOn::kNetworkPolicy);
}

bool PolicyEnforcer::TablesExist() const {
  return std::all_of(tables_.begin(), tables_.end(),
                     [](const PolicyTable& table) { return table.Exists(); });
}

bool PolicyEnforcer::HasPoliciesFor(const Admission& admission) const {
  return admission.revision &&
         std::max(policies_.revision(), newest_listed_) >= *admission.revision;
}

void PolicyEnforcer::OnPolicy(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (now != nullptr) {
    parsed_[client::Informer::KeyOf(*now)] = ParsePolicy(*now);
  } else if (before != nullptr) {
    parsed_.erase(client::Informer::KeyOf(*before));
  } else {
    for (const auto& [key, policy] : policies_.objects()) {
      newest_listed_ = std::max(newest_listed_, policy->revision());
    }
  }
  ScheduleSync();
}

void PolicyEnforcer::Rebuild() {
  for (PolicyTable& table : tables_) table.Invalidate();
  table_lost_ = enforcing_ && !TablesExist();
  programmed_pods_.clear();
  ScheduleSync();
}

PolicyVerdict PolicyEnforcer::Check(const PolicyQuery& query) {
  if (disabled() || (policies_.synced() && parsed_.empty())) return PolicyVerdict::kAllowed;
  if (!policies_.synced() || peers_ == nullptr || !peers_->synced()) return PolicyVerdict::kUnknown;
  const IpFamily family = query.client.family();
  if (!checks_.contains(family)) {
    const PolicyScope scope = PolicyScopeOf(*node_->LayoutOf(family));
    checks_.try_emplace(family, InputsFor(scope, links_->Numbers()), scope);
  }
  return checks_.at(family).Check(query);
}

void PolicyEnforcer::Admit(const std::string& pod_uid, uint32_t number,
                           std::function<void(absl::Status)> done) {
  admitted_.insert(pod_uid);
  checks_.clear();
  const auto known = programmed_pods_.find(pod_uid);
  if ((disabled() && !enforcing_) || (known != programmed_pods_.end() && known->second == number)) {
    used_numbers_.insert(number);
    ScheduleSync();
    return done(absl::OkStatus());
  }
  admissions_[pod_uid] = {number, std::move(done), loop_->clock().Monotonic() + kAdmissionPatience,
                          std::nullopt};
  ListPolicies();
  ScheduleRetry();
}

// One list serves all pods that were waiting when it was requested.
void PolicyEnforcer::ListPolicies() {
  std::set<std::string> waiting;
  for (const auto& [uid, admission] : admissions_) {
    if (!admission.revision) waiting.insert(uid);
  }
  if (waiting.empty() || std::exchange(listing_, true)) return;
  client_->List(policies_.resource(), {}, loop_,
                [this, alive = alive_, waiting](const absl::StatusOr<client::ListResult>& list) {
                  if (*alive) OnListed(waiting, list);
                });
}

void PolicyEnforcer::OnListed(const std::set<std::string>& pod_uids,
                              const absl::StatusOr<client::ListResult>& list) {
  listing_ = false;
  if (!list.ok()) return;  // Retry lists again.
  uint64_t newest = 0;
  for (const api::ObjectPtr& policy : list->items) newest = std::max(newest, policy->revision());
  for (const std::string& uid : pod_uids) {
    if (const auto found = admissions_.find(uid); found != admissions_.end()) {
      found->second.revision = newest;
    }
  }
  ListPolicies();
  ScheduleSync();
}

void PolicyEnforcer::ScheduleSync() {
  checks_.clear();
  if (sync_timer_ != 0) return;
  sync_timer_ = loop_->PostAfter(absl::ZeroDuration(), [this] {
    sync_timer_ = 0;
    const absl::Status status = Sync();
    if (status.ok()) return;
    logger_.Error("cannot program NetworkPolicies: %s", status.message());
    ScheduleRetry();
  });
}

void PolicyEnforcer::ScheduleRetry() {
  if (retry_timer_ != 0) return;
  retry_timer_ = loop_->PostAfter(kPolicyRetry, [this] {
    retry_timer_ = 0;
    Retry();
  });
}

void PolicyEnforcer::Retry() {
  const std::map<std::string, uint32_t> leased = links_->Numbers();
  for (auto it = admissions_.begin(); it != admissions_.end();) {
    Admission& admission = it->second;
    if (admission.done && admission.deadline <= loop_->clock().Monotonic()) {
      if (!GiveUpWaiting(&admission).ok()) admitted_.erase(it->first);
    }
    const bool over = !admission.done && (!enforcing_ || !leased.contains(it->first));
    it = over ? admissions_.erase(it) : std::next(it);
  }
  ListPolicies();
  ScheduleSync();
  if (!admissions_.empty()) ScheduleRetry();
}

// A worker must be able to start its pods without a server.
absl::Status PolicyEnforcer::GiveUpWaiting(Admission* admission) {
  absl::Status status;
  if (enforcing_) {
    if (table_lost_) {
      status = BlockAllPods();
    } else {
      for (PolicyTable& table : tables_) status.Update(table.Block(admission->number));
    }
    logger_.Warning("the pod at %s is blocked until its NetworkPolicies can be read",
                    (node_->layout().pods.base + admission->number).ToString());
  } else if (admission->revision.value_or(0) != 0 || !parsed_.empty()) {
    status = absl::UnavailableError("the node has not programmed its NetworkPolicies yet");
  }
  return Complete(admission, status);
}

// Connections of the address's previous pod would pass as established.
absl::Status PolicyEnforcer::Complete(Admission* admission, const absl::Status& status) {
  if (!admission->done) return status;
  absl::Status result = status;
  const bool reused = !used_numbers_.insert(admission->number).second || !node_->created();
  if (result.ok() && enforcing_ && reused) {
    for (const NodeLayout& layout : node_->layouts()) {
      result.Update(DeleteFlowsOfAddress(netfilter_, layout.pods.base + admission->number));
    }
  }
  std::exchange(admission->done, nullptr)(result);
  return result;
}

absl::Status PolicyEnforcer::Sync() {
  std::map<std::string, uint32_t> local = links_->Numbers();
  std::erase_if(admitted_, [&](const std::string& uid) { return !local.contains(uid); });
  std::erase_if(local, [&](const auto& lease) {
    const auto waiting = admissions_.find(lease.first);
    return !admitted_.contains(lease.first) ||
           (waiting != admissions_.end() && !HasPoliciesFor(waiting->second));
  });
  const bool needed = !disabled() && !parsed_.empty();
  if (needed) {
    SKIFF_RETURN_IF_ERROR(Enforce(std::move(local)));
  } else if (disabled() || policies_.current()) {
    SKIFF_RETURN_IF_ERROR(StopEnforcing());
  }
  if (table_lost_) SKIFF_RETURN_IF_ERROR(BlockAllPods());
  for (auto it = admissions_.begin(); it != admissions_.end();) {
    const bool ready = enforcing_ ? programmed_pods_.contains(it->first)
                                  : disabled() || (!needed && HasPoliciesFor(it->second));
    if (ready) Complete(&it->second, absl::OkStatus()).IgnoreError();
    it = ready ? admissions_.erase(it) : std::next(it);
  }
  return absl::OkStatus();
}

PolicyInputs PolicyEnforcer::InputsFor(const PolicyScope& scope,
                                       const std::map<std::string, uint32_t>& local_numbers) const {
  PolicyInputs inputs;
  for (const auto& [key, policy] : parsed_) inputs.policies.push_back(&policy);
  for (const auto& [key, pod] : peers_->pods.objects()) inputs.pods.push_back(pod);
  inputs.namespaces = peers_->namespaces.In("");
  for (const auto& [key, node] : peers_->nodes.objects()) {
    for (const std::string& cidr : PodCidrsOfPeer(*node)) {
      if (const auto subnet = ParsePolicyCidr(cidr, scope.ipv6))
        inputs.pod_subnets.push_back(*subnet);
    }
  }
  inputs.ingress_proxy =
      !add_ons_.add_ons() || !add_ons_.add_ons()->IsDisabled(api::AddOn::kIngress);
  for (const auto& [uid, number] : local_numbers)
    inputs.local_addresses[uid] = scope.pods.first + number;
  return inputs;
}

absl::Status PolicyEnforcer::Enforce(std::map<std::string, uint32_t> local_numbers) {
  if (peers_ == nullptr) {
    peers_ = std::make_unique<PeerInformers>(client_, loop_, [this] { ScheduleSync(); });
  }
  if (!policies_.synced() || !peers_->synced()) return absl::OkStatus();
  const auto plan = [&](const PolicyScope& scope) {
    return PlanPolicySets(InputsFor(scope, local_numbers), scope);
  };
  SKIFF_RETURN_IF_ERROR(Program(plan));
  for (const auto& [key, pod] : peers_->pods.objects()) {
    const auto local = local_numbers.find(pod->meta().uid());
    if (local != local_numbers.end()) programmed_pods_.insert(*local);
  }
  return absl::OkStatus();
}

absl::Status PolicyEnforcer::BlockAllPods() {
  return Program([](const PolicyScope&) { return std::vector<PolicyElement>(); });
}

absl::Status PolicyEnforcer::Program(
    absl::FunctionRef<std::vector<PolicyElement>(const PolicyScope&)> plan) {
  programmed_pods_.clear();
  if (!enforcing_) {
    if (!std::ofstream(marker_path_)) {
      return ErrnoStatus(errno, absl::StrCat("write ", marker_path_));
    }
    enforcing_ = table_lost_ = true;
  }
  // A failure in one family must not leave the other open.
  absl::Status status;
  for (PolicyTable& table : tables_)
    status.Update(table.Apply(plan(PolicyScopeOf(table.layout()))));
  SKIFF_RETURN_IF_ERROR(status);
  table_lost_ = false;
  return absl::OkStatus();
}

absl::Status PolicyEnforcer::StopEnforcing() {
  peers_.reset();
  programmed_pods_.clear();
  if (!enforcing_) return absl::OkStatus();
  for (PolicyTable& table : tables_) SKIFF_RETURN_IF_ERROR(table.Remove());
  unlink(marker_path_.c_str());
  enforcing_ = table_lost_ = false;
  return absl::OkStatus();
}

}  // namespace skiff::network
