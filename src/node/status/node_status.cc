#include "node/status/node_status.h"

#include <sys/utsname.h>

#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "api/conditions.h"
#include "api/host_limitations.h"
#include "api/kubernetes_version.h"
#include "api/quantity.h"
#include "api/time.h"
#include "base/architecture.h"
#include "client/node_features.h"
#include "node/devices/device_assignment.h"
#include "node/devices/device_plugins.h"
#include "node/pods/pod_addresses.h"
#include "node/status/unmet_requests.h"

namespace skiff::node {
namespace {

constexpr absl::Duration kRenewEvery = absl::Seconds(10);
constexpr int kLeaseSeconds = 40;

std::string FirstLine(const char* path) {
  std::ifstream file(path);
  std::string line;
  std::getline(file, line);
  return line;
}

std::string OsName() {
  std::ifstream file("/etc/os-release");
  std::string line;
  while (std::getline(file, line)) {
    if (absl::StartsWith(line, "PRETTY_NAME=")) {
      return absl::StrReplaceAll(line.substr(12), {{"\"", ""}});
    }
  }
  return "Linux";
}

// What stays as it is while this process lives.
const corev1::NodeSystemInfo& SystemInfo() {
  static const corev1::NodeSystemInfo info = [] {
    utsname machine;
    uname(&machine);
    corev1::NodeSystemInfo out;
    out.set_machine_id(FirstLine("/etc/machine-id"));
    out.set_system_uuid(out.machine_id());
    out.set_boot_id(FirstLine("/proc/sys/kernel/random/boot_id"));
    out.set_kernel_version(machine.release);
    out.set_os_image(OsName());
    out.set_container_runtime_version("skiff://" SKIFF_VERSION);
    out.set_kubelet_version(api::kKubernetesVersion);
    out.set_operating_system("linux");
    out.set_architecture(kArchitecture);
    return out;
  }();
  return info;
}

void SetCondition(const char* type, bool holds, const char* reason, const char* message,
                  absl::Time now, corev1::NodeStatus* status) {
  auto* condition = api::SetCondition(type, holds ? "True" : "False", reason, message, now,
                                      status->mutable_conditions());
  *condition->mutable_last_heartbeat_time() = api::MakeTime(now);
}

bool IsReady(const corev1::Node& node) {
  const auto* ready = api::FindCondition(node.status().conditions(), "Ready");
  return ready != nullptr && ready->status() == "True";
}

// With the node goes its lease.
void GiveTo(const api::Object& node, metav1::ObjectMeta* lease) {
  lease->clear_owner_references();
  metav1::OwnerReference* owner = lease->add_owner_references();
  owner->set_api_version("v1");
  owner->set_kind("Node");
  owner->set_name(node.meta().name());
  owner->set_uid(node.meta().uid());
}

// An operator has changed how much there is of an extended resource ("example.com/dongle"), and
// pods are still offered what there was. The two differ for a plugin with unhealthy devices.
bool HasNewCapacity(const corev1::Node& node) {
  const corev1::NodeStatus& status = node.status();
  const std::set<std::string> of_plugins = PluginResourcesOf(node);
  const auto extended = [&of_plugins](const auto& amounts) {
    std::map<std::string, std::string> out;
    for (const auto& [name, amount] : amounts) {
      if (absl::StrContains(name, "/") && !of_plugins.contains(name)) out[name] = amount.string();
    }
    return out;
  };
  return extended(status.capacity()) != extended(status.allocatable());
}

// The handler without a name is the default one.
void DescribeRuntimes(const NodeOptions& options, corev1::NodeStatus* status) {
  status->clear_runtime_handlers();
  const bool has_users =
      FindMissing(options.missing_features, kPodUserNamespacesFeature) == nullptr;
  const auto add = [&](const std::string& name, const runtime::Runtime& runtime) {
    corev1::NodeRuntimeHandler* handler = status->add_runtime_handlers();
    handler->set_name(name);
    handler->mutable_features()->set_recursive_read_only_mounts(true);
    handler->mutable_features()->set_user_namespaces(has_users && runtime.UsesImages());
  };
  for (const auto& [name, runtime] : options.runtimes) {
    if (!runtime->HasShims()) continue;
    if (name == options.default_runtime) add("", *runtime);
    add(name, *runtime);
  }
}

}  // namespace

void DescribeMachine(const NodeOptions& options, absl::Time now, corev1::Node* node) {
  auto& labels = *node->mutable_metadata()->mutable_labels();
  labels["kubernetes.io/hostname"] = options.name;
  labels["kubernetes.io/os"] = "linux";
  labels["kubernetes.io/arch"] = kArchitecture;
  labels["beta.kubernetes.io/os"] = "linux";  // Charts from before 1.14 ask for these two.
  labels["beta.kubernetes.io/arch"] = kArchitecture;
  for (const auto& [key, value] : options.labels) labels[key] = value;
  for (const auto& [key, value] : options.annotations) {
    (*node->mutable_metadata()->mutable_annotations())[key] = value;
  }
  api::SetMissingFeatures(options.missing_features, node->mutable_metadata());
  if (!options.pod_cidr.empty()) {
    const std::vector<std::string> subnets = absl::StrSplit(options.pod_cidr, ',');
    node->mutable_spec()->set_pod_cidr(subnets.front());
    node->mutable_spec()->mutable_pod_cidrs()->Assign(subnets.begin(), subnets.end());
  }
  corev1::NodeStatus* status = node->mutable_status();
  auto& capacity = *status->mutable_capacity();  // With what an operator has added to it.
  capacity["cpu"] = api::Quantity::FromMilli(options.cpu_millis).ToProto();
  capacity["memory"] =
      api::Quantity::FromInt(options.memory_bytes, api::Quantity::Format::kBinarySi).ToProto();
  capacity["ephemeral-storage"] =
      api::Quantity::FromInt(options.disk_bytes, api::Quantity::Format::kBinarySi).ToProto();
  capacity["pods"] = api::Quantity::FromInt(options.max_pods).ToProto();
  AdvertiseDevices(options.devices, node);
  *status->mutable_allocatable() = capacity;
  status->clear_addresses();
  const auto add_address = [status](const char* type, const std::string& address) {
    corev1::NodeAddress* added = status->add_addresses();
    added->set_type(type);
    added->set_address(address);
  };
  for (const std::string& ip : AddressList(options.host_ip, options.secondary_host_ip)) {
    add_address("InternalIP", ip);
  }
  add_address("Hostname", options.name);
  status->clear_daemon_endpoints();
  if (options.kubelet_port != 0) {
    status->mutable_daemon_endpoints()->mutable_kubelet_endpoint()->set_port(options.kubelet_port);
  }
  *status->mutable_node_info() = SystemInfo();
  DescribeRuntimes(options, status);
  status->clear_declared_features();
  status->add_declared_features("InPlacePodVerticalScalingInitContainers");
  client::DeclareNodeFeatures(status);
  SetCondition("MemoryPressure", false, "KubeletHasSufficientMemory",
               "kubelet has sufficient memory available", now, status);
  SetCondition("DiskPressure", false, "KubeletHasNoDiskPressure", "kubelet has no disk pressure",
               now, status);
  SetCondition("PIDPressure", false, "KubeletHasSufficientPID",
               "kubelet has sufficient PID available", now, status);
  SetCondition("Ready", true, "KubeletReady", "kubelet is posting ready status", now, status);
}

void NodeStatusWriter::OnNode(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  // Deleted by somebody: this node still exists.
  if (node_.running && node_.node_informer.synced() && now == nullptr &&
      (before != nullptr || !found_)) {
    Register();
  } else if (now != nullptr && before == nullptr) {
    found_ = true;
    // Who goes on from another has nothing new to say.
    if (!node_.options.memory.has_value()) ReportNode(now);
    if (lease_timer_ == 0) RenewLease();  // It names the node as its owner.
  } else if (now != nullptr && node_.running && !full_ &&
             (HasNewCapacity(now->As<corev1::Node>()) ||
              plugins_.IsOutdated(now->As<corev1::Node>()))) {
    ReportNode(now);
  }
}

void NodeStatusWriter::Resume(const NodeMemory& memory) {
  pressures_ = memory.pressures;
  full_ = memory.full;
  RenewLeaseAfter(memory.until_lease);
}

void NodeStatusWriter::Save(NodeMemory* memory) const {
  memory->until_lease =
      std::max(absl::ZeroDuration(), lease_due_ - node_.loop->clock().Monotonic());
  memory->pressures = pressures_;
  memory->full = full_;
}

void NodeStatusWriter::Stop() {
  if (lease_timer_ != 0) node_.loop->Cancel(std::exchange(lease_timer_, 0));
}

void NodeStatusWriter::Register() {
  auto node = std::make_unique<corev1::Node>();
  node->mutable_metadata()->set_name(node_.options.name);
  Describe(node.get());
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Create(std::move(node)));
  ++reports_;
  node_.client->Commit(client::By("kubelet", std::move(writes)), node_.loop,
                       [this, alive = node_.alive](absl::StatusOr<client::WriteResult> result) {
                         if (!*alive) return;
                         --reports_;
                         if (result.ok() || absl::IsAlreadyExists(result.status())) return;
                         node_.logger.Warning("cannot register: %s", result.status().message());
                         node_.loop->PostAfter(absl::Seconds(1), [this, alive] {
                           if (*alive && node_.running) Register();
                         });
                       });
}

void NodeStatusWriter::ReportNode(const api::ObjectPtr& current) {
  auto node = current->CopyAs<corev1::Node>();
  Describe(node.get());
  std::vector<client::Write> writes;
  writes.push_back(client::Write::Update(std::move(node), "status"));
  ++reports_;
  node_.client->Commit(client::By("kubelet", std::move(writes)), node_.loop,
                       [this, alive = node_.alive](absl::StatusOr<client::WriteResult> result) {
                         if (!*alive) return;
                         --reports_;
                         if (result.ok()) return;
                         node_.loop->PostAfter(absl::Milliseconds(200), [this, alive] {
                           if (!*alive || !node_.running) return;
                           const auto again = node_.NodeObject();
                           if (again != nullptr) ReportNode(again);
                         });
                       });
}

void NodeStatusWriter::Describe(corev1::Node* node) const {
  const absl::Time now = node_.loop->clock().Now();
  const corev1::NodeStatus before =
      evictor_.UnderPressure() ? node->status() : corev1::NodeStatus();
  DescribeMachine(node_.options, now, node);
  plugins_.Describe(node);
  corev1::NodeStatus* status = node->mutable_status();
  evictor_.DescribePressure(before, status);
  for (const std::string& pressure : pressures_) {
    SetCondition(pressure.c_str(), true, "Injected", "a fault was injected", now, status);
  }
  if (!full_) return;
  for (auto& [name, amount] : *status->mutable_allocatable()) {
    amount = api::Quantity::FromInt(0).ToProto();
  }
}

void NodeStatusWriter::SetPressure(const std::string& condition, bool holds) {
  if (holds) {
    pressures_.insert(condition);
  } else {
    pressures_.erase(condition);
  }
  ReportAgain();
}

void NodeStatusWriter::SetFull(bool full) {
  full_ = full;
  ReportAgain();
}

void NodeStatusWriter::ReportAgain() {
  const api::ObjectPtr known = node_.NodeObject();
  if (node_.running && known != nullptr) ReportNode(known);
}

void NodeStatusWriter::RenewLeaseAfter(absl::Duration time) {
  lease_due_ = node_.loop->clock().Monotonic() + time;
  lease_timer_ = node_.loop->PostAfter(time, [this] { RenewLease(); });
}

void NodeStatusWriter::RenewLease() {
  if (!node_.running) return;
  // Who did not hear from it may have called it dead; it lives.
  const api::ObjectPtr known = node_.NodeObject();
  if (known != nullptr && !IsReady(known->As<corev1::Node>())) ReportNode(known);
  RenewLeaseAfter(node_.options.lightweight ? 2 * kRenewEvery : kRenewEvery);
  on_heartbeat_();
  node_.client->Get(api::ResourceOf<coordinationv1::Lease>(), "kube-node-lease", node_.options.name,
                    node_.loop,
                    [this, alive = node_.alive, known](absl::StatusOr<api::ObjectPtr> found) {
                      if (!*alive || !node_.running) return;
                      const absl::Time now = node_.loop->clock().Now();
                      std::unique_ptr<coordinationv1::Lease> lease;
                      if (found.ok()) {
                        lease = (*found)->CopyAs<coordinationv1::Lease>();
                      } else {
                        lease = std::make_unique<coordinationv1::Lease>();
                        lease->mutable_metadata()->set_name(node_.options.name);
                        lease->mutable_metadata()->set_namespace_("kube-node-lease");
                      }
                      if (known != nullptr) GiveTo(*known, lease->mutable_metadata());
                      lease->mutable_spec()->set_holder_identity(node_.options.name);
                      lease->mutable_spec()->set_lease_duration_seconds(kLeaseSeconds);
                      *lease->mutable_spec()->mutable_renew_time() = api::MakeMicroTime(now);
                      std::vector<client::Write> writes;
                      writes.push_back(found.ok() ? client::Write::Update(std::move(lease))
                                                  : client::Write::Create(std::move(lease)));
                      node_.client->Commit(client::By("kubelet", std::move(writes)), node_.loop,
                                           [](absl::StatusOr<client::WriteResult>) {});
                    });
}

}  // namespace skiff::node
