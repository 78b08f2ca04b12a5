#include "skiff/serve.h"

#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/conditions.h"
#include "api/service_sleep.h"
#include "base/rng.h"
#include "base/status.h"
#include "sdk/pods/workload_pods.h"
#include "sdk/serve/serve_manifests.h"
#include "sdk/waits/cluster_access.h"
#include "sdk/waits/operation.h"

namespace skiff {
namespace {

// Between two slices of a wait, the pods are checked and the cluster may close.
constexpr absl::Duration kServeWaitSlice = absl::Milliseconds(250);
constexpr absl::Duration kLongestSleepSetup = absl::Seconds(30);

class ServeCall {
 public:
  ServeCall(Cluster& cluster, sdk::ClusterAccess& access, const ServeOptions& options)
      : cluster_(cluster),
        access_(access),
        options_(options),
        service_{"services", options.name_space, options.name},
        deployment_{"deployments", options.name_space, options.name},
        deadline_(options.start_timeout) {}

  absl::StatusOr<ServiceAddress> Run() {
    SKIFF_ASSIGN_OR_RETURN(const bool existed, ExistsAsServed(service_));
    SKIFF_RETURN_IF_ERROR(ExistsAsServed(deployment_).status());
    SKIFF_RETURN_IF_ERROR(CheckDeployment());
    const std::string service = sdk::ServiceOfServe(options_);
    // Of concurrent calls with one name, only the one that has created the Service may delete it.
    const bool created = !existed && cluster_.Create(service, options_.name_space).ok();
    const absl::Status applied = cluster_.Apply(service, options_.name_space).status();
    absl::StatusOr<ServiceAddress> address = applied.ok() ? Deploy() : applied;
    if (!address.ok() && created) cluster_.Delete(service_).IgnoreError();
    return address;
  }

 private:
  absl::StatusOr<api::ObjectPtr> Get(const ObjectRef& ref) {
    return access_.UseObjects([&](sdk::Objects& objects) { return objects.Get(ref); });
  }

  absl::StatusOr<bool> ExistsAsServed(const ObjectRef& ref) {
    const absl::StatusOr<api::ObjectPtr> found = Get(ref);
    if (absl::IsNotFound(found.status())) return false;
    SKIFF_RETURN_IF_ERROR(found.status());
    if ((*found)->meta().labels().contains(sdk::kServedLabel)) return true;
    return absl::AlreadyExistsError(
        absl::StrCat(ref.kind, "/", ref.name, " exists, and `serve` has not created it"));
  }

  // A dry run, so that bad options change nothing of an application that is running.
  absl::Status CheckDeployment() {
    SKIFF_ASSIGN_OR_RETURN(const std::string manifest, sdk::DeploymentOfServe(options_, "dry-run"));
    const std::string path = absl::StrCat(
        "/apis/apps/v1/namespaces/", options_.name_space.empty() ? "default" : options_.name_space,
        "/deployments?dryRun=All");
    SKIFF_ASSIGN_OR_RETURN(const ApiResponse response, cluster_.Request({"POST", path, manifest}));
    if (response.status != 400 && response.status != 422) return absl::OkStatus();
    SKIFF_ASSIGN_OR_RETURN(const api::JsonValue why, api::JsonValue::Parse(response.body));
    return absl::InvalidArgumentError(why.TextOf("message"));
  }

  absl::StatusOr<ServiceAddress> Deploy() {
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr service, Get(service_));
    SKIFF_ASSIGN_OR_RETURN(const std::string manifest,
                           sdk::DeploymentOfServe(options_, service->meta().uid()));
    const auto list = [this](sdk::Objects& objects) { return ListPods(objects); };
    SKIFF_ASSIGN_OR_RETURN(const std::vector<api::ObjectPtr> earlier, access_.UseObjects(list));
    for (const api::ObjectPtr& pod : earlier) earlier_pods_.insert(pod->meta().uid());
    SKIFF_RETURN_IF_ERROR(cluster_.Apply(manifest, options_.name_space).status());
    SKIFF_RETURN_IF_ERROR(AwaitPods());
    if (api::HasIdleTime(service->meta())) SKIFF_RETURN_IF_ERROR(AwaitHeldConnections());
    return ServiceAddress{options_.name, service->meta().namespace_(),
                          service->As<corev1::Service>().spec().cluster_ip(), options_.port};
  }

  absl::Status WaitOneSlice(const ObjectRef& ref, bool (*holds)(const api::Object&)) {
    return access_.UseObjects([&](sdk::Objects& objects) {
      return objects.WaitUntil(ref, holds, "the start", kServeWaitSlice);
    });
  }

  absl::Status AwaitPods() {
    // After this long, a workload also sleeps if it has never been ready.
    for (const sdk::WaitDeadline gives_up(api::SleepSettings().wake_timeout);;) {
      absl::Status waited = WaitOneSlice(deployment_, sdk::IsServedDeploymentUp);
      if (waited.ok() && gives_up.passed()) {
        SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr now, Get(deployment_));
        if (api::HasAsleepReplicas(now->As<appsv1::Deployment>())) return NotListening("it sleeps");
      }
      if (!absl::IsDeadlineExceeded(waited)) return waited;
      SKIFF_RETURN_IF_ERROR(
          access_.UseObjects([this](sdk::Objects& objects) { return CheckPods(objects); }));
    }
  }

  absl::StatusOr<std::vector<api::ObjectPtr>> ListPods(sdk::Objects& objects) const {
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr service, objects.Get(service_));
    return sdk::PodsOfWorkload(objects, service);
  }

  absl::Status CheckPods(sdk::Objects& objects) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<api::ObjectPtr> pods, ListPods(objects));
    for (const api::ObjectPtr& pod : pods) {
      if (earlier_pods_.contains(pod->meta().uid())) continue;
      SKIFF_RETURN_IF_ERROR(sdk::CheckServedPod(pod->As<corev1::Pod>()));
    }
    if (!deadline_.passed()) return absl::OkStatus();
    const auto no_queue = [](const std::string&, const std::string&, const std::string&) {
      return absl::StatusOr<api::JsonValue>(absl::NotFoundError(""));
    };
    return NotListening(sdk::ExplainPods(objects, deployment_, /*simulated=*/false, no_queue));
  }

  absl::Status NotListening(const std::string& why) const {
    return absl::DeadlineExceededError(absl::StrCat("timed out: no pod has listened on port ",
                                                    options_.port, why.empty() ? "" : "; ", why));
  }

  absl::Status AwaitHeldConnections() {
    const auto settles = [](const api::Object& service) {
      const api::SleepPhase phase = api::SleepPhaseOf(service.As<corev1::Service>());
      return api::HoldsConnections(phase) || phase == api::SleepPhase::kUnsupported;
    };
    absl::Status waited = absl::DeadlineExceededError("");
    for (const sdk::WaitDeadline limit(kLongestSleepSetup); absl::IsDeadlineExceeded(waited);) {
      if (limit.passed()) {
        return absl::UnimplementedError(
            "no controller has taken up the idle time: the cluster is not Skiff, or too old");
      }
      waited = WaitOneSlice(service_, settles);
    }
    SKIFF_RETURN_IF_ERROR(waited);
    SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr service, Get(service_));
    const auto& typed = service->As<corev1::Service>();
    if (api::SleepPhaseOf(typed) != api::SleepPhase::kUnsupported) return absl::OkStatus();
    return absl::UnimplementedError(
        api::FindCondition(typed.status().conditions(), api::kAsleepCondition)->message());
  }

  Cluster& cluster_;
  sdk::ClusterAccess& access_;
  const ServeOptions& options_;
  const ObjectRef service_;
  const ObjectRef deployment_;
  const sdk::WaitDeadline deadline_;
  std::set<std::string> earlier_pods_;  // UIDs. Their failures may be what this call mends.
};

absl::StatusOr<ServiceAddress> CheckAndServe(Cluster& cluster, const ServeOptions& options) {
  SKIFF_RETURN_IF_ERROR(sdk::CheckServeOptions(options));
  SKIFF_ASSIGN_OR_RETURN(sdk::ClusterAccess* const access, sdk::ClusterAccess::Of(&cluster));
  return ServeCall(cluster, *access, options).Run();
}

}  // namespace

absl::StatusOr<ServiceAddress> Serve(Cluster& cluster, const ServeOptions& options) {
  ServeOptions named = options;
  if (named.name.empty()) {
    named.name =
        absl::StrCat("serve-", absl::Hex(Rng::FromSystem().Next() >> 24, absl::kZeroPad10));
  }
  absl::StatusOr<ServiceAddress> address = CheckAndServe(cluster, named);
  return address.ok() ? address : Annotate(address.status(), "cannot serve " + named.name);
}

}  // namespace skiff
