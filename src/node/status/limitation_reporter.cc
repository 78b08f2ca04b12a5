#include "node/status/limitation_reporter.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/pod_isolation.h"
#include "api/same.h"
#include "api/selector.h"
#include "api/system_objects.h"
#include "base/user_namespace.h"
#include "k8s.io/api/networking/v1/generated.pb.h"
#include "node/containers/pod_spec.h"
#include "node/status/limitation_log.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kPolicyListRetry = absl::Seconds(1);
// A ReplicaSet or a StatefulSet replaces a failed pod at once, and the next one is rejected too.
constexpr absl::Duration kReplicaRejectionDelay = absl::Minutes(1);

// Every cluster has these two, so they are no request of the user's.
bool IsBuiltInService(const metav1::ObjectMeta& service) {
  return (service.namespace_() == "default" && service.name() == "kubernetes") ||
         (service.namespace_() == api::kDnsServiceNamespace &&
          service.name() == api::kDnsServiceName);
}

bool PolicySelects(const api::Object& policy, const api::Object& pod) {
  const auto selector =
      api::LabelSelector::FromProto(policy.As<networkingv1::NetworkPolicy>().spec().pod_selector());
  return selector.ok() && selector->Matches(pod.meta().labels());
}

MissingFeature WhyPoliciesDoNotApply(const std::vector<MissingFeature>& missing) {
  if (const MissingFeature* cause = FindMissing(missing, kNetworkPolicyFeature)) return *cause;
  return {kNetworkPolicyFeature, "pods of the RuntimeClass process use the host's network",
          "run the pod from an image, with the RuntimeClass linux"};
}

}  // namespace

void LimitationReporter::Start() {
  const std::vector<MissingFeature>& missing = node_.options.missing_features;
  if (node_.options.limitation_log != nullptr) {
    for (const MissingFeature& one : missing) node_.options.limitation_log->Add(one);
  }
  const auto always = [](const char* effect, const MissingFeature* cause) {
    return [=](const api::Object&) { return std::vector<UnmetRequest>{{effect, *cause}}; };
  };
  if (const MissingFeature* cause = FindMissing(missing, kNetworkPolicyFeature)) {
    Watch(api::ResourceOf<networkingv1::NetworkPolicy>(),
          always("the policy is not enforced", cause));
  }
  if (const MissingFeature* cause = FindMissing(missing, kPublishedPortsFeature)) {
    Watch(api::ResourceOf<networkingv1::Ingress>(), always("the Ingress is not served", cause));
    Watch(api::ResourceOf<corev1::Service>(), [&missing](const api::Object& service) {
      if (IsBuiltInService(service.meta())) return std::vector<UnmetRequest>();
      return UnmetRequestsOf(service.As<corev1::Service>(), missing);
    });
  }
}

void LimitationReporter::Stop() {
  policies_.reset();
  informers_.clear();
}

void LimitationReporter::Watch(
    const api::ResourceInfo& resource,
    std::function<std::vector<UnmetRequest>(const api::Object&)> unmet_requests) {
  client::Informer& informer = *informers_.emplace_back(
      std::make_unique<client::Informer>(node_.client, node_.loop, resource));
  informer.AddHandler([this, unmet_requests = std::move(unmet_requests)](
                          const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (now == nullptr) return;
    const bool is_update = before != nullptr && before->meta().uid() == now->meta().uid();
    const size_t reported = is_update ? unmet_requests(*before).size() : 0;
    const std::vector<UnmetRequest> requests = unmet_requests(*now);
    for (size_t i = reported; i < requests.size(); ++i) {
      node_.events.Record(*now, "Warning", kHostLimitationReason, requests[i].Message());
      Log(*now, requests[i]);
    }
  });
  informer.Start();
}

void LimitationReporter::WatchPolicies() {
  if (policies_ != nullptr) return;
  policies_ = std::make_unique<client::Informer>(node_.client, node_.loop,
                                                 api::ResourceOf<networkingv1::NetworkPolicy>());
  policies_->AddHandler([this](const api::ObjectPtr&, const api::ObjectPtr&) {
    if (policies_->synced()) OnPoliciesChanged();
  });
  policies_->Start();
}

void LimitationReporter::OnPoliciesChanged() {
  std::vector<std::string> changed;
  for (const auto& [uid, pod] : node_.pods) {
    if (!EscapesPolicies(*pod) || pod->awaits_admission) continue;
    const std::optional<std::string> before = pod->memory.unmet_requests;
    Check(*pod, CachedPolicies(*pod), /*is_new=*/false);
    if (pod->memory.unmet_requests != before) changed.push_back(uid);
  }
  for (const std::string& uid : changed) node_.workers.Sync(uid);
}

bool LimitationReporter::IsStrict(const PodRecord& pod) const {
  return node_.options.strict || (pod.object != nullptr && api::IsStrict(pod.object->meta()));
}

// As in Kubernetes, policies are not expected to apply to a pod that asks for the host's network.
bool LimitationReporter::EscapesPolicies(const PodRecord& pod) const {
  return pod.object != nullptr && pod.runtime != nullptr && pod.runtime->HasShims() &&
         !pod.object->As<corev1::Pod>().spec().host_network() && node_.HasHostAddress(pod);
}

LimitationReporter::Policies LimitationReporter::CachedPolicies(const PodRecord& pod) const {
  if (policies_ == nullptr || !EscapesPolicies(pod)) return {};
  return policies_->In(pod.object->meta().namespace_());
}

void LimitationReporter::Admit(const std::string& uid, PodRecord& pod) {
  if (!EscapesPolicies(pod)) return Check(pod, {}, /*is_new=*/true);
  WatchPolicies();
  if (policies_->synced() && !IsStrict(pod)) {
    return Check(pod, CachedPolicies(pod), /*is_new=*/true);
  }
  // Watches of different resources are not ordered, so the cache may lack a policy that was created
  // before the pod.
  pod.awaits_admission = true;
  client::ListOptions options;
  options.name_space = pod.object->meta().namespace_();
  node_.client->List(
      api::ResourceOf<networkingv1::NetworkPolicy>(), options, node_.loop,
      [this, alive = node_.alive, uid](const absl::StatusOr<client::ListResult>& list) {
        const PodRecordPtr now = *alive ? node_.Find(uid) : nullptr;
        if (now == nullptr) return;
        now->awaits_admission = false;
        if (!node_.running) return;
        if (!list.ok() && IsStrict(*now) && !now->state) {
          return Hold(uid, kPolicyListRetry, [this, uid](PodRecord& later) { Admit(uid, later); });
        }
        Check(*now, list.ok() ? list->items : CachedPolicies(*now), /*is_new=*/true);
        node_.workers.Sync(uid);
      });
}

void LimitationReporter::Hold(const std::string& uid, absl::Duration time,
                              std::function<void(PodRecord&)> then) {
  node_.Find(uid)->awaits_admission = true;
  node_.loop->PostAfter(time, [this, alive = node_.alive, uid, then = std::move(then)] {
    const PodRecordPtr pod = *alive && node_.running ? node_.Find(uid) : nullptr;
    if (pod == nullptr) return;
    pod->awaits_admission = false;
    then(*pod);
    node_.workers.Sync(uid);
  });
}

void LimitationReporter::OnPodChanged(const api::Object& before, PodRecord& pod) {
  const metav1::ObjectMeta& now = pod.object->meta();
  if (pod.awaits_admission || (now.generation() == before.meta().generation() &&
                               api::SameEntries(now.labels(), before.meta().labels()))) {
    return;
  }
  Check(pod, CachedPolicies(pod), /*is_new=*/false);
}

void LimitationReporter::Check(PodRecord& pod, const Policies& policies, bool is_new) {
  if (pod.object == nullptr || pod.runtime == nullptr) return;
  const auto& typed = pod.object->As<corev1::Pod>();
  if (!pod.runtime->HasShims()) {
    const bool isolated = api::WantsUserNamespace(typed.spec()) ||
                          api::HasNoNetwork(typed.metadata()) || api::IsStrict(typed.metadata());
    if (is_new && isolated && pod.runtime->RunsProcesses() && !IsTerminal(typed)) {
      node_.RecordEvent(
          pod, "Warning", "UnsupportedField",
          absl::StrCat("Skiff does not enforce hostUsers: false, skiff.dev/network or "
                       "skiff.dev/strict for the runtime \"",
                       pod.runtime->name(), "\" of the host program"));
    }
    return;
  }
  if (IsTerminal(typed) || pod.memory.refusal) return;
  const std::vector<MissingFeature>& missing = node_.options.missing_features;
  std::vector<UnmetRequest> requests = UnmetRequestsOf(typed, missing);
  absl::c_move(UnmetIsolationOf(typed, missing, pod.runtime->UsesImages(), Rootless()),
               std::back_inserter(requests));
  for (const api::ObjectPtr& policy : policies) {
    if (!PolicySelects(*policy, *pod.object)) continue;
    requests.push_back(
        {absl::StrCat("NetworkPolicy \"", policy->meta().name(), "\" does not isolate the pod"),
         WhyPoliciesDoNotApply(missing)});
  }
  const bool is_essential = absl::c_any_of(requests, [](const auto& one) { return one.rejects; });
  const bool may_reject =
      (IsStrict(pod) || is_essential) && is_new && !pod.state && !typed.status().has_start_time();
  std::vector<std::string> messages;
  if (may_reject) messages = UnsupportedFields(typed);
  for (const UnmetRequest& request : requests) {
    messages.push_back(request.Message());
    Log(*pod.object, request);
  }
  const std::string reported = pod.memory.unmet_requests.value_or("");
  for (const std::string& message : messages) {
    if (absl::StrContains(reported, message)) continue;
    node_.RecordEvent(pod, "Warning", kHostLimitationReason, message);
  }
  pod.memory.unmet_requests = absl::StrJoin(messages, "\n");
  if (!may_reject || messages.empty()) return;
  pod.memory.refusal = {kHostLimitationReason, *pod.memory.unmet_requests};
  if (typed.spec().restart_policy() == "Always" && typed.metadata().owner_references_size() > 0) {
    Hold(typed.metadata().uid(), kReplicaRejectionDelay, [](PodRecord&) {});
  }
}

void LimitationReporter::Log(const api::Object& object, const UnmetRequest& request) {
  LimitationLog* const log = node_.options.limitation_log;
  const std::string what = absl::StrCat(object.resource().kind, " ",
                                        client::Informer::KeyOf(object), ": ", request.effect);
  if (log == nullptr || !log->Add(request.cause, what)) return;
  node_.logger.Warning("%s: %s; to fix it: %s", what, request.cause.detail, request.cause.remedy);
}

}  // namespace skiff::node
