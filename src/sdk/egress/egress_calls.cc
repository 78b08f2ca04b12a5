#include "sdk/egress/egress_calls.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "api/egress.h"
#include "api/errors.h"
#include "api/pod_isolation.h"
#include "base/status.h"
#include "client/node_features.h"
#include "sdk/egress/egress_options.h"
#include "sdk/pods/workload_pods.h"

namespace skiff::sdk {
namespace {

constexpr int kMostEgressUpdateAttempts = 100;
constexpr absl::Duration kEgressWaitSlice = absl::Milliseconds(200);

absl::Status EgressPodIsGone(const api::Object& pod) {
  return api::NotFound(pod.resource(), pod.meta().name());
}

absl::StatusOr<api::ObjectPtr> GetSamePod(Objects& objects, const api::Object& pod) {
  SKIFF_ASSIGN_OR_RETURN(api::ObjectPtr now, objects.Get(RefOfPod(pod.meta())));
  if (now->meta().uid() != pod.meta().uid()) return EgressPodIsGone(pod);
  return now;
}

// Raises the request number, together with new rules if given, and returns it. The update edits
// the JSON, so that it keeps the fields that only a newer server knows.
absl::StatusOr<int64_t> RequestEgressReport(Objects& objects, const api::Object& pod,
                                            const std::optional<std::string>& rules) {
  for (int attempt = 1;; ++attempt) {
    SKIFF_ASSIGN_OR_RETURN(const std::string text, objects.GetJson(RefOfPod(pod.meta())));
    SKIFF_ASSIGN_OR_RETURN(api::JsonValue json, api::JsonValue::Parse(text));
    api::JsonValue& meta = json.Member("metadata");
    if (meta.TextOf("uid") != pod.meta().uid()) return EgressPodIsGone(pod);
    api::JsonValue& annotations = meta.Member("annotations");
    if (!annotations.is_object()) annotations = api::JsonValue::Object();
    metav1::ObjectMeta known;
    for (const char* key : {api::kEgressRequestAnnotation, api::kEgressReportAnnotation}) {
      (*known.mutable_annotations())[key] = annotations.TextOf(key);
    }
    const int64_t request =
        std::max(api::EgressRequestOf(known), api::EgressReport::Of(known).request % INT32_MAX) + 1;
    annotations.Member(api::kEgressRequestAnnotation) =
        api::JsonValue::String(absl::StrCat(request));
    if (rules) annotations.Member(api::kEgressAnnotation) = api::JsonValue::String(*rules);
    const absl::Status updated =
        objects.Update(json.ToString(), pod.meta().namespace_(), "").status();
    if (updated.ok()) return request;
    if (!absl::IsAborted(updated) || attempt == kMostEgressUpdateAttempts) return updated;
  }
}

absl::StatusOr<api::EgressReport> AwaitEgressReport(Objects& objects, const api::Object& pod,
                                                    int64_t request, absl::Duration timeout) {
  const auto answers = [request, uid = pod.meta().uid()](const api::Object& now) {
    return now.meta().uid() != uid || api::EgressReport::Of(now.meta()).request >= request;
  };
  const absl::Status waited = objects.WaitUntil(RefOfPod(pod.meta()), answers, "its node", timeout);
  if (absl::IsDeadlineExceeded(waited)) {
    return absl::DeadlineExceededError(
        absl::StrCat("timed out: node \"", pod.As<corev1::Pod>().spec().node_name(),
                     "\" has not answered; it is down, or its Skiff is too old for egress rules"));
  }
  SKIFF_RETURN_IF_ERROR(waited);
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr now, GetSamePod(objects, pod));
  return api::EgressReport::Of(now->meta());
}

absl::Status CheckTakesEgressRules(Objects& objects, const corev1::Pod& pod) {
  if (pod.status().phase() != "Running") {
    return absl::FailedPreconditionError("the pod is not running");
  }
  corev1::Pod with_rules;
  (*with_rules.mutable_metadata()->mutable_annotations())[api::kEgressAnnotation] = "none";
  // A user who may not read Nodes learns of an old one by the timeout.
  if (const auto node = objects.Get({"nodes", "", pod.spec().node_name()}); node.ok()) {
    const client::NodeFeatureSet lacked = client::FeaturesNeededBy(with_rules) &
                                          client::FeaturesLackedBy((*node)->As<corev1::Node>());
    if (lacked.any()) {
      return absl::UnimplementedError(
          client::DescribeLackedFeatures(pod.spec().node_name(), lacked));
    }
  }
  if (pod.spec().host_network() || pod.status().pod_ip() == pod.status().host_ip()) {
    return absl::FailedPreconditionError(
        "the pod shares its node's network; without root, install pasta or slirp4netns");
  }
  return absl::OkStatus();
}

absl::Status ChangeEgress(Objects& objects, const api::Object& pod, const Egress& egress,
                          absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const api::EgressRules rules, RulesOfEgress(egress));
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr now, GetSamePod(objects, pod));
  if (api::HasNoNetwork(now->meta())) {
    if (egress.mode == Egress::Mode::kNone) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "it was created without a network interface; to start closed and open the network later, "
        "create it with an empty Allow()");
  }
  if (egress.mode == Egress::Mode::kAll && !api::HasEgressRules(now->meta())) {
    return absl::OkStatus();
  }
  SKIFF_RETURN_IF_ERROR(CheckTakesEgressRules(objects, now->As<corev1::Pod>()));
  SKIFF_ASSIGN_OR_RETURN(const int64_t request,
                         RequestEgressReport(objects, *now, rules.ToString()));
  SKIFF_ASSIGN_OR_RETURN(const api::EgressReport report,
                         AwaitEgressReport(objects, *now, request, timeout));
  return report.error.empty() ? absl::OkStatus() : absl::UnavailableError(report.error);
}

bool MayHaveRefusals(const api::Object& pod) {
  return api::HasEgressRules(pod.meta()) && !pod.As<corev1::Pod>().status().pod_ip().empty() &&
         pod.As<corev1::Pod>().spec().runtime_class_name() != "fake";
}

void AddRefusals(const api::EgressReport& report, Refusals* out) {
  out->unlisted += report.unlisted;
  for (const api::EgressReport::Refusal& refusal : report.refusals) {
    auto same = absl::c_find_if(out->entries, [&](const Refusal& each) {
      return each.kind == refusal.kind && each.destination == refusal.destination;
    });
    if (same == out->entries.end()) {
      same = out->entries.insert(same, {refusal.kind, refusal.destination, 0, refusal.last_time});
    }
    same->count += refusal.count;
    same->last_time = std::max(same->last_time, refusal.last_time);
  }
}

// Waits in slices, between which the cluster may close.
absl::StatusOr<api::EgressReport> FetchEgressReport(ClusterAccess* cluster,
                                                    const api::Object& pod) {
  SKIFF_ASSIGN_OR_RETURN(const int64_t request, cluster->UseObjects([&](Objects& objects) {
    return RequestEgressReport(objects, pod, std::nullopt);
  }));
  for (absl::Duration waited = kEgressWaitSlice;; waited += kEgressWaitSlice) {
    auto report = cluster->UseObjects([&](Objects& objects) {
      return AwaitEgressReport(objects, pod, request, kEgressWaitSlice);
    });
    if (!absl::IsDeadlineExceeded(report.status()) || waited >= kEgressTimeout) return report;
  }
}

}  // namespace

absl::Status SetEgress(Objects& objects, const api::Object& pod, const Egress& egress,
                       absl::Duration timeout) {
  const absl::Status status = ChangeEgress(objects, pod, egress, timeout);
  if (status.ok()) return status;
  return Annotate(status, absl::StrCat("cannot set the network of ", pod.meta().name()));
}

absl::StatusOr<Refusals> ListRefusals(Objects& objects, const api::Object& pod,
                                      absl::Duration timeout) {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr now, GetSamePod(objects, pod));
  Refusals refusals;
  if (!MayHaveRefusals(*now)) return refusals;
  SKIFF_ASSIGN_OR_RETURN(const int64_t request, RequestEgressReport(objects, *now, std::nullopt));
  SKIFF_ASSIGN_OR_RETURN(const api::EgressReport report,
                         AwaitEgressReport(objects, *now, request, timeout));
  AddRefusals(report, &refusals);
  return refusals;
}

absl::StatusOr<Refusals> ListJobRefusals(ClusterAccess* cluster, const ObjectRef& job) {
  SKIFF_ASSIGN_OR_RETURN(const ClusterTraits traits, cluster->Traits());
  const auto list_pods = [&](Objects& objects) -> absl::StatusOr<std::vector<api::ObjectPtr>> {
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr owner, objects.Get(job));
    return PodsOfWorkload(objects, owner);
  };
  SKIFF_ASSIGN_OR_RETURN(const std::vector<api::ObjectPtr> pods, cluster->UseObjects(list_pods));
  Refusals refusals;
  for (const api::ObjectPtr& pod : pods) {
    if (traits.simulated || !MayHaveRefusals(*pod)) continue;
    const absl::StatusOr<api::EgressReport> report = FetchEgressReport(cluster, *pod);
    if (absl::IsNotFound(report.status())) continue;
    SKIFF_RETURN_IF_ERROR(report.status());
    AddRefusals(*report, &refusals);
  }
  return refusals;
}

}  // namespace skiff::sdk
