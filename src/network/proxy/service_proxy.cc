#include "network/proxy/service_proxy.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "network/proxy/port_holder.h"

namespace skiff::network {
namespace {

constexpr absl::Duration kProxyRetry = absl::Seconds(1);

// The key of the Service that an EndpointSlice belongs to, or an empty string.
std::string ServiceKeyOfSlice(const api::Object& slice) {
  const auto& labels = slice.meta().labels();
  const auto name = labels.find("kubernetes.io/service-name");
  return name == labels.end() ? "" : absl::StrCat(slice.meta().namespace_(), "/", name->second);
}

absl::StatusOr<UniqueFd> BindHostPort(const NetworkNamespace& host, const Frontend& frontend) {
  const bool tcp = frontend.protocol == IPPROTO_TCP;
  SKIFF_ASSIGN_OR_RETURN(
      UniqueFd socket, host.Bind(tcp ? SOCK_STREAM : SOCK_DGRAM, frontend.address, frontend.port));
  // Only a listening socket keeps others with SO_REUSEADDR off the port.
  if (tcp && listen(socket.get(), 0) != 0) return ErrnoStatus(errno, "listen");
  return socket;
}

// Lets pods, like other clients, reach the program that has a port at the machine's address.
void LeaveToHost(Frontend frontend, const NodeLayout& node, std::vector<PortRoute>* routes) {
  if (node.node_address() == node.host_address()) return;
  frontend.address = node.node_address();
  for (PortRoute& route : *routes) {
    if (route.frontend == frontend) route.internal.reset();
  }
}

}  // namespace

ServiceProxy::ServiceProxy(const NodeNamespace* node, ProxyTables* tables, client::Client* client,
                           Executor* loop, client::EventRecorder* events, Logger logger,
                           std::function<void()> programmed)
    : node_(node),
      tables_(tables),
      loop_(loop),
      events_(events),
      logger_(std::move(logger)),
      programmed_(std::move(programmed)),
      services_(client, loop, api::ResourceOf<corev1::Service>()),
      slices_(client, loop, api::ResourceOf<discoveryv1::EndpointSlice>()),
      pods_(client, loop, api::ResourceOf<corev1::Pod>(),
            {.field_selector = "spec.nodeName=" + node->layout().node_name}) {
  services_.AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
    if (before || now) dirty_services_.insert(client::Informer::KeyOf(now ? *now : *before));
    ScheduleSync();
  });
  slices_.AddHandler([this](const auto& before, const auto& now) { OnSlice(before, now); });
  pods_.AddHandler([this](const auto& before, const auto& now) { OnPod(before, now); });
  services_.Start();
  slices_.Start();
  pods_.Start();
}

ServiceProxy::~ServiceProxy() {
  loop_->Cancel(sync_timer_);
  loop_->Cancel(retry_timer_);
}

void ServiceProxy::SetBuiltinBackend(const std::string& service, Backend backend) {
  builtin_[service] = backend;
  dirty_services_.insert(service);
  ScheduleSync();
}

void ServiceProxy::Rebuild() {
  tables_->Invalidate();
  ScheduleSync();
}

void ServiceProxy::Resync() {
  for (const auto& [key, service] : services_.objects()) dirty_services_.insert(key);
  for (const auto& [key, pod] : pods_.objects()) dirty_pods_.insert(key);
  Rebuild();
}

bool ServiceProxy::AdmitDirectPeers(const std::set<Subnet>& pods) {
  if (tables_->SetDirectPeers(pods)) ScheduleSync();
  return tables_->DirectPeersProgrammed();
}

void ServiceProxy::OnSlice(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (before != nullptr) {
    const std::string service = ServiceKeyOfSlice(*before);
    slices_of_service_[service].erase(client::Informer::KeyOf(*before));
    if (slices_of_service_[service].empty()) slices_of_service_.erase(service);
    dirty_services_.insert(service);
  }
  if (now != nullptr) {
    const std::string service = ServiceKeyOfSlice(*now);
    slices_of_service_[service].insert(client::Informer::KeyOf(*now));
    dirty_services_.insert(service);
  }
  ScheduleSync();
}

void ServiceProxy::OnPod(const api::ObjectPtr& before, const api::ObjectPtr& now) {
  if (before == nullptr && now == nullptr) return ScheduleSync();  // The informer has synced.
  for (const api::ObjectPtr& pod : {before, now}) {
    if (pod == nullptr || RoutesOfPod(pod->As<corev1::Pod>(), node_->layout()).empty()) continue;
    dirty_pods_.insert(client::Informer::KeyOf(*pod));
    ScheduleSync();
  }
}

void ServiceProxy::ScheduleSync() {
  if (sync_timer_ != 0) return;
  sync_timer_ = loop_->PostAfter(absl::ZeroDuration(), [this] {
    sync_timer_ = 0;
    Sync();
  });
}

void ServiceProxy::Sync() {
  if (!services_.synced() || !slices_.synced() || !pods_.synced()) return;
  for (const std::string& key : std::exchange(dirty_services_, {})) SyncService(key);
  for (const std::string& key : std::exchange(dirty_pods_, {})) SyncPod(key);
  const absl::Status flushed = tables_->Flush();
  if (!flushed.ok()) logger_.Error("cannot program Services: %s", flushed.message());
  // An object stays dirty while one of its ports is taken.
  if (retry_timer_ == 0 && (!flushed.ok() || !dirty_services_.empty() || !dirty_pods_.empty())) {
    retry_timer_ = loop_->PostAfter(kProxyRetry, [this] {
      retry_timer_ = 0;
      Sync();
    });
  }
  programmed_();
}

void ServiceProxy::SyncService(const std::string& key) {
  const api::ObjectPtr service = services_.Get(key);
  std::vector<PortRoute> routes;
  std::vector<api::ObjectPtr> slices;
  if (service != nullptr) {
    if (const auto found = slices_of_service_.find(key); found != slices_of_service_.end()) {
      for (const std::string& slice : found->second) slices.push_back(slices_.Get(slice));
    }
    std::optional<Backend> builtin;
    if (const auto found = builtin_.find(key); found != builtin_.end()) builtin = found->second;
    routes = RoutesOfService(service->As<corev1::Service>(), slices, builtin, node_->layout());
  }
  if (extend_) {
    for (PortRoute& route : extend_(key, service, slices)) routes.push_back(std::move(route));
  }
  const std::string owner = "services/" + key;
  if (!ReservePorts(owner, service, &routes)) dirty_services_.insert(key);
  tables_->Set(owner, std::move(routes));
}

void ServiceProxy::SyncPod(const std::string& key) {
  const api::ObjectPtr pod = pods_.Get(key);
  std::vector<PortRoute> routes;
  if (pod != nullptr) routes = RoutesOfPod(pod->As<corev1::Pod>(), node_->layout());
  const std::string owner = "pods/" + key;
  if (!ReservePorts(owner, pod, &routes)) dirty_pods_.insert(key);
  tables_->Set(owner, std::move(routes));
}

bool ServiceProxy::ReservePorts(const std::string& owner, const api::ObjectPtr& object,
                                std::vector<PortRoute>* routes) {
  std::map<Frontend, UniqueFd> before;
  if (auto held = reserved_.extract(owner)) before = std::move(held.mapped());
  bool complete = true;
  for (PortRoute& route : *routes) {
    if (!route.reserves_port || route.frontend.protocol == IPPROTO_SCTP) continue;
    UniqueFd& socket = reserved_[owner][route.frontend];
    const auto earlier = before.find(route.frontend);
    if (earlier != before.end() && !socket.valid()) socket = std::move(earlier->second);
    if (socket.valid()) continue;
    absl::StatusOr<UniqueFd> bound = BindHostPort(node_->host(), route.frontend);
    if (bound.ok()) {
      socket = *std::move(bound);
      continue;
    }
    route.external.reset();
    complete = false;
    if (route.frontend.address == 0) LeaveToHost(route.frontend, node_->layout(), routes);
    if (earlier != before.end()) continue;  // It has been reported.
    const NodeLayout& node = node_->layout();
    const std::string holder = ProcessWithPort(node_->host(), route.frontend);
    events_->Record(
        *object, "Warning", "PortUnavailable",
        absl::StrCat("Node ", node.node_name, " cannot publish ", route.frontend.ToString(), ": ",
                     bound.status().message(), holder.empty() ? "" : ", by " + holder,
                     ". Free the port or choose another",
                     route.frontend.address != 0
                         ? ""
                         : "; meanwhile it is served at " + FormatIpv4(node.host_address())));
  }
  return complete;
}

}  // namespace skiff::network
