#include "docker/ports/port_publisher.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "api/host_limitations.h"
#include "base/status.h"
#include "docker/http/errors.h"
#include "docker/objects/records.h"
#include "docker/ports/port_services.h"

namespace skiff::docker {
namespace {

// The host ports of the container's latest run.
constexpr char kPortsAnnotation[] = "docker.skiff.dev/ports";
constexpr int kReleasePolls = 1000;
constexpr absl::Duration kReleasePollPause = absl::Milliseconds(2);

// The exposed ports of a running container that are not published.
std::set<ContainerPort> UnpublishedPorts(const Container& container,
                                         const std::vector<PortBinding>& published) {
  if (!container.running() || container.pod().spec().host_network()) return {};
  std::set<ContainerPort> ports = ParsePortRequest(container).value_or(PortRequest()).exposed;
  for (const PortBinding& binding : published) ports.erase(binding.port);
  return ports;
}

}  // namespace

PortPublisher::PortPublisher(const Context& context, Containers* containers,
                             NetworkRoutes* networks)
    : context_(context),
      containers_(containers),
      networks_(networks),
      relays_(context, containers) {
  containers_->AddHooks(this);
  networks_->memberships()->OnChange(
      [this](const Container& container) { return FollowNetworks(container); });
}

absl::StatusOr<PortPublisher::Method> PortPublisher::ChooseMethod() const {
  SKIFF_ASSIGN_OR_RETURN(const api::ObjectPtr node, GetLocalNode(context_));
  if (api::LacksFeature(*node, kPodNetworkFeature)) return Method::kRelaysOnHostNetwork;
  return api::LacksFeature(*node, kPublishedPortsFeature) ? Method::kRelays : Method::kServices;
}

absl::Status PortPublisher::Configure(const Container& container, corev1::Pod* /*pod*/) {
  SKIFF_ASSIGN_OR_RETURN(const PortRequest request, ParsePortRequest(container));
  for (const PortBinding& binding : request.bindings) {
    if (binding.port.protocol == "tcp") continue;
    SKIFF_ASSIGN_OR_RETURN(const Method method, ChooseMethod());
    if (method == Method::kServices) break;
    return Unsupported("HostConfig.PortBindings." + binding.port.ToString(),
                       "without root, only TCP ports can be published");
  }
  return absl::OkStatus();
}

absl::Status PortPublisher::Restore(const Container& container,
                                    const std::vector<PortBinding>& bindings) {
  if (!container.running()) return DeletePortServices(context_, container);
  host_ports_.Restore(container.id, bindings);
  SKIFF_ASSIGN_OR_RETURN(const Method method, ChooseMethod());
  if (method == Method::kServices) return absl::OkStatus();
  return relays_.Open(container.id, bindings, method == Method::kRelaysOnHostNetwork);
}

void PortPublisher::Adopt(const Container& container) {
  if (container.running() && container.object->meta().annotations().contains(kPortsAnnotation)) {
    const MutexLock lock(&mutex_);
    started_.insert(container.id);
  }
  const std::vector<PortBinding> bindings =
      BindingsFromJson(JsonAnnotation(container.object->meta(), kPortsAnnotation));
  if (bindings.empty()) return;
  if (const absl::Status restored = Restore(container, bindings); !restored.ok()) {
    context_.log.Warning("cannot restore the ports of container %s: %s", container.name,
                         restored.message());
  }
}

absl::Status PortPublisher::BeforeStart(const Container& container) {
  SKIFF_ASSIGN_OR_RETURN(PortRequest request, ParsePortRequest(container));
  if (request.bindings.empty()) return absl::OkStatus();
  const MutexLock lock(&mutex_);
  started_.insert(container.id);
  return Publish(container, std::move(request.bindings));
}

absl::Status PortPublisher::FollowNetworks(const Container& container) {
  const MutexLock lock(&mutex_);
  if (!started_.contains(container.id) ||
      networks_->memberships()->CanPublish(container) != host_ports_.Of(container.id).empty()) {
    return absl::OkStatus();
  }
  Withdraw(container);
  SKIFF_ASSIGN_OR_RETURN(PortRequest request, ParsePortRequest(container));
  const absl::Status published = Publish(container, std::move(request.bindings));
  if (!published.ok()) Withdraw(container);
  AfterStart(container);
  return published;
}

absl::Status PortPublisher::Publish(const Container& container, std::vector<PortBinding> wanted) {
  // As in Docker, the networks host and none and internal ones publish nothing.
  if (!networks_->memberships()->CanPublish(container)) wanted.clear();
  SKIFF_ASSIGN_OR_RETURN(const Method method, ChooseMethod());
  SKIFF_ASSIGN_OR_RETURN(const std::vector<PortBinding> bindings,
                         host_ports_.Allocate(container.id, std::move(wanted)));
  const auto record = [&bindings](metav1::ObjectMeta* pod) {
    (*pod->mutable_annotations())[kPortsAnnotation] = BindingsToJson(bindings).ToString();
    return absl::OkStatus();
  };
  SKIFF_RETURN_IF_ERROR(containers_->Update(container.id, record).status());
  if (bindings.empty()) return absl::OkStatus();
  if (method != Method::kServices) {
    return relays_.Open(container.id, bindings, method == Method::kRelaysOnHostNetwork);
  }
  // The ports' policy would isolate the pod from its networks if those had none.
  SKIFF_RETURN_IF_ERROR(networks_->store()->Isolate());
  SKIFF_RETURN_IF_ERROR(DeletePortServices(context_, container));
  return CreatePortServices(context_, container, bindings);
}

void PortPublisher::AfterStart(const Container& container) {
  if (container.running() && !host_ports_.Of(container.id).empty()) {
    AwaitPortServices(context_, container);
  }
}

void PortPublisher::AfterExit(const Container& container) {
  const MutexLock lock(&mutex_);
  started_.erase(container.id);
  Withdraw(container);
}

void PortPublisher::Withdraw(const Container& container) {
  const std::vector<PortBinding> bindings = host_ports_.Of(container.id);
  if (bindings.empty()) return;
  relays_.Close(container.id);
  if (const absl::Status deleted = DeletePortServices(context_, container); !deleted.ok()) {
    context_.log.Warning("cannot withdraw the ports of container %s: %s", container.name,
                         deleted.message());
  }
  // The node closes its sockets a moment later, and the client may ask for a port again at once.
  for (int poll = 0; poll < kReleasePolls && !context_.stopping->cancelled() &&
                     absl::c_any_of(bindings, IsHostPortInUse);
       ++poll) {
    context_.stopping->Sleep(kReleasePollPause);
  }
  host_ports_.Release(container.id);
}

void PortPublisher::Inspect(const Container& container, Json* reply) {
  const std::vector<PortBinding> published = host_ports_.Of(container.id);
  Json ports = BindingsToJson(published);
  for (const ContainerPort& port : UnpublishedPorts(container, published)) {
    ports.Member(port.ToString());
  }
  ObjectMember(reply, "NetworkSettings").Member("Ports") = std::move(ports);
}

void PortPublisher::Summarize(const Container& container, Json* entry) {
  const std::vector<PortBinding> published = host_ports_.Of(container.id);
  Json ports = Json::Array();
  for (const PortBinding& binding : published) {
    ports.items().push_back(JsonObject({{"IP", binding.host_ip.value_or(Ip()).ToString()},
                                        {"PrivatePort", binding.port.number},
                                        {"PublicPort", binding.host_port},
                                        {"Type", binding.port.protocol}}));
  }
  for (const ContainerPort& port : UnpublishedPorts(container, published)) {
    ports.items().push_back(JsonObject({{"PrivatePort", port.number}, {"Type", port.protocol}}));
  }
  entry->Member("Ports") = std::move(ports);
}

std::optional<bool> PortPublisher::Matches(const Container& container, absl::string_view filter,
                                           const std::string& value) {
  if (filter != "publish" && filter != "expose") return std::nullopt;
  const std::vector<PortBinding> published = host_ports_.Of(container.id);
  std::set<ContainerPort> ports;
  if (filter == "expose") ports = UnpublishedPorts(container, published);
  for (const PortBinding& binding : published) {
    ports.insert(
        {filter == "expose" ? binding.port.number : binding.host_port, binding.port.protocol});
  }
  return absl::c_any_of(ParseContainerPorts(value),
                        [&ports](const ContainerPort& port) { return ports.contains(port); });
}

}  // namespace skiff::docker
