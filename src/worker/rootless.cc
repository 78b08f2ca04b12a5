#include "worker/rootless.h"

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "api/time.h"
#include "base/list_directory.h"
#include "runtime/linux/records.h"
#include "runtime/rootless/prerequisites.h"

namespace skiff::worker {
namespace {

constexpr char kPodNetworkCheck[] = "pod network";

std::unique_ptr<corev1::Event> RootlessEvent(const std::string& node_name, std::string message,
                                             absl::Time now) {
  auto event = std::make_unique<corev1::Event>();
  event->mutable_metadata()->set_generate_name(node_name + ".");
  event->mutable_metadata()->set_namespace_("default");
  corev1::ObjectReference* node = event->mutable_involved_object();
  node->set_api_version("v1");
  node->set_kind("Node");
  node->set_name(node_name);
  node->set_uid(node_name);  // As kubelets do; `kubectl describe node` looks for it.
  event->set_type("Warning");
  event->set_reason("RootlessFeatureOff");
  event->set_message(std::move(message));
  event->mutable_source()->set_component("kubelet");
  event->mutable_source()->set_host(node_name);
  *event->mutable_first_timestamp() = *event->mutable_last_timestamp() = api::MakeTime(now);
  event->set_count(1);
  return event;
}

runtime::CheckResult OnHostNetwork(absl::string_view cause, std::string remedy) {
  return {kPodNetworkCheck, false,
          absl::StrCat("pods use the host's network and ports, so Services and cluster DNS do not "
                       "work (",
                       cause, ")"),
          std::move(remedy)};
}

runtime::CheckResult CheckNetworkCarriers() {
  const auto carriers = FindNetworkCarriers();
  if (carriers.ok()) return {kPodNetworkCheck, true, "through " + carriers->front(), ""};
  return OnHostNetwork(carriers.status().message(), NetworkCarrierRemedy());
}

bool HasRunningContainers(const std::string& data_dir) {
  absl::Status error;
  for (const std::string& node : ListDirectory(data_dir + "/nodes", &error)) {
    const std::string pods = absl::StrCat(data_dir, "/nodes/", node, "/linux/");
    for (const std::string& uid : ListDirectory(pods, &error)) {
      if (runtime::LivingHead(pods + uid, &error) != 0) return true;
    }
  }
  return !error.ok();
}

}  // namespace

std::vector<runtime::CheckResult> CheckRootless() {
  std::vector<runtime::CheckResult> out = runtime::CheckRootlessHost();
  if (out.front().ok) out.push_back(CheckNetworkCarriers());
  return out;
}

RootlessHost::RootlessHost(const std::string& data_dir, bool want_network, bool ipv6)
    : user_(runtime::OpenUserNamespace().value_or(nullptr)),
      network_check_{kPodNetworkCheck, true, "", ""} {
  const std::string dir = data_dir + "/rootless-network";
  if (network_ = RootlessNetwork::Adopt(dir); network_ != nullptr) {
    user_ = network_->user_namespace();
    if (const absl::Status connected = network_->Connect(ipv6); !connected.ok()) {
      network_check_ = {
          kPodNetworkCheck, false,
          absl::StrCat("pods reach nothing outside the cluster (", connected.message(), ")"),
          NetworkCarrierRemedy()};
    }
    return;
  }
  if (!want_network || user_ == nullptr) {
    network_check_ = OnHostNetwork("the pod network is for containers on a single machine",
                                   "use the runtime linux, and listen on a loopback address");
    return;
  }
  if (network_check_ = CheckNetworkCarriers(); !network_check_.ok) return;
  if (HasRunningContainers(data_dir)) {
    network_check_ = OnHostNetwork("running pods were started that way",
                                   "stop the cluster with its pods, and start it again");
    return;
  }
  auto created = RootlessNetwork::Create(dir, *user_);
  const absl::Status connected = created.ok() ? (*created)->Connect(ipv6) : created.status();
  if (connected.ok()) {
    network_ = *std::move(created);
    return;
  }
  if (created.ok()) (*created)->Remove();
  network_check_ = OnHostNetwork(connected.message(), NetworkCarrierRemedy());
}

std::vector<MissingFeature> RootlessHost::MissingFeatures() const {
  constexpr char kNeedsRoot[] = "run Skiff as root";
  std::vector<MissingFeature> out = {
      {kMemoryVolumesFeature, "an ordinary user cannot mount a tmpfs for a pod", kNeedsRoot},
      {kPrivilegedFeature,
       "without root a container has no devices of the host, and capabilities only in its own "
       "user namespace",
       kNeedsRoot},
      {kPublishedPortsFeature,
       "without root, host ports, node ports, load balancers and Ingresses are not published",
       "use `kubectl port-forward`, or run Skiff as root"}};
  if (user_ == nullptr) {
    out.push_back({kUserNamespacesFeature,
                   "containers cannot run, and process pods have no volumes",
                   runtime::UserNamespaceRemedy()});
  } else if (user_->ids <= 1) {
    out.push_back({kSubordinateIdsFeature, "all files of a container have one owner",
                   runtime::SubordinateIdsRemedy()});
  }
  if (network_ == nullptr) {
    out.push_back({kPodNetworkFeature, network_check_.detail, network_check_.remedy});
    out.push_back({kNetworkPolicyFeature, network_check_.detail, network_check_.remedy});
  } else if (!network_check_.ok) {
    out.push_back({kEgressFeature, network_check_.detail, network_check_.remedy});
  }
  return out;
}

void RootlessHost::ReportLimits(const std::string& node_name, client::Client* client,
                                Executor* loop, const Logger& logger) const {
  std::vector<client::Write> writes;
  std::vector<runtime::CheckResult> checks = runtime::CheckRootlessHost();
  checks.push_back(network_check_);
  for (const runtime::CheckResult& check : checks) {
    if (check.ok) continue;
    const std::string message = absl::StrCat(check.detail, "; to fix it: ", check.remedy);
    logger.Warning("%s", message);
    writes.push_back(client::Write::Create(RootlessEvent(node_name, message, loop->clock().Now())));
  }
  if (writes.empty()) return;
  client->Commit(client::By("kubelet", std::move(writes)), loop,
                 [](const absl::StatusOr<client::WriteResult>&) {});
}

}  // namespace skiff::worker
