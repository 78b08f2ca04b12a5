#include "network/proxy/service_proxy.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"

namespace skiff::network {
namespace {

constexpr absl::Duration kProxyRetry = absl::Seconds(1);

// The key of the Service that an EndpointSlice belongs to, or an empty string.
std::string ServiceKeyOfSlice(const api::Object& slice) {
  const auto& labels = slice.meta().labels();
  const auto name = labels.find("kubernetes.io/service-name");
  return name == labels.end() ? "" : absl::StrCat(slice.meta().namespace_(), "/", name->second);
}

}  // namespace

ServiceProxy::ServiceProxy(const NodeNamespace* node, NetlinkSocket* host, NetlinkSocket* inside,
                           client::Client* client, Executor* loop, client::EventRecorder* events,
                           Logger logger, std::function<void()> programmed)
    : node_(node),
      loop_(loop),
      events_(events),
      logger_(std::move(logger)),
      programmed_(std::move(programmed)),
      services_(client, loop, api::ResourceOf<corev1::Service>()),
      slices_(client, loop, api::ResourceOf<discoveryv1::EndpointSlice>()),
      pods_(client, loop, api::ResourceOf<corev1::Pod>(),
            {.field_selector = "spec.nodeName=" + node->layout().node_name}) {
  for (const NodeLayout& layout : node->layouts()) {
    families_.emplace_back(node, &layout, host, inside, events);
  }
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
  for (Family& family : families_) {
    if (family.layout.family() == backend.address.family()) family.builtin[service] = backend;
  }
  dirty_services_.insert(service);
  ScheduleSync();
}

const Balancing* ServiceProxy::Programmed(const Frontend& frontend) const {
  for (const Family& family : families_) {
    if (const Balancing* found = family.tables.Programmed(frontend)) return found;
  }
  return nullptr;
}

bool ServiceProxy::InForce() const {
  return std::ranges::all_of(families_, [](const Family& one) { return one.tables.InForce(); });
}

void ServiceProxy::RememberAffinity(const Ip& client, const Frontend& frontend,
                                    const Backend& backend) {
  for (Family& family : families_) family.tables.RememberAffinity(client, frontend, backend);
}

void ServiceProxy::Rebuild() {
  for (Family& family : families_) family.tables.Invalidate();
  ScheduleSync();
}

void ServiceProxy::Resync() {
  for (const auto& [key, service] : services_.objects()) dirty_services_.insert(key);
  ResyncPods();
  Rebuild();
}

void ServiceProxy::ResyncPods() {
  for (const auto& [key, pod] : pods_.objects()) dirty_pods_.insert(key);
  ScheduleSync();
}

bool ServiceProxy::AdmitDirectPeers(const std::set<IpPrefix>& pods) {
  ProxyTables& ipv4 =
      (families_.front().layout.is_v6() ? families_.back() : families_.front()).tables;
  if (ipv4.SetDirectPeers(pods)) ScheduleSync();
  return ipv4.DirectPeersProgrammed();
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
    const auto has_routes = [&](const NodeLayout& layout) {
      return !RoutesOfPod(pod->As<corev1::Pod>(), layout).empty();
    };
    if (pod == nullptr || std::ranges::none_of(node_->layouts(), has_routes)) continue;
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
  absl::Status flushed;
  for (Family& family : families_) {
    flushed.Update(family.tables.Flush());
    ReportUnpublished(&family.tables);
  }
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
  std::vector<api::ObjectPtr> slices;
  if (const auto found = slices_of_service_.find(key);
      service != nullptr && found != slices_of_service_.end()) {
    for (const std::string& slice : found->second) slices.push_back(slices_.Get(slice));
  }
  Steering steering = steer_ ? steer_(key, service, &slices) : Steering();
  if (steering.retry) dirty_services_.insert(key);
  const std::string owner = "services/" + key;
  for (Family& family : families_) {
    std::vector<PortRoute> routes;
    if (service != nullptr) {
      std::optional<Backend> builtin;
      if (const auto found = family.builtin.find(key); found != family.builtin.end()) {
        builtin = found->second;
      }
      routes = RoutesOfService(
          service->As<corev1::Service>(), slices, builtin, family.layout,
          {steering.sleeper, std::move(steering.held_ports[family.layout.family()])});
    }
    if (extend_) {
      for (PortRoute& route : extend_(key, service, slices, family.layout)) {
        routes.push_back(std::move(route));
      }
    }
    if (!family.claims.Update(owner, service, &routes)) dirty_services_.insert(key);
    family.tables.Set(owner, std::move(routes));
  }
}

void ServiceProxy::SyncPod(const std::string& key) {
  const api::ObjectPtr pod = pods_.Get(key);
  const std::string owner = "pods/" + key;
  for (Family& family : families_) {
    std::vector<PortRoute> routes;
    if (pod != nullptr) routes = RoutesOfPod(pod->As<corev1::Pod>(), family.layout);
    if (!family.claims.Update(owner, pod, &routes)) dirty_pods_.insert(key);
    family.tables.Set(owner, std::move(routes));
  }
}

void ServiceProxy::ReportUnpublished(ProxyTables* tables) {
  for (const std::string& owner : tables->TakeOwnersWithoutEntryPort()) {
    absl::string_view key = owner;
    const client::Informer& informer = absl::ConsumePrefix(&key, "pods/") ? pods_ : services_;
    if (&informer == &services_) absl::ConsumePrefix(&key, "services/");
    const api::ObjectPtr object = informer.Get(std::string(key));
    if (object == nullptr) continue;
    events_->Record(*object, "Warning", "PortUnavailable",
                    absl::StrCat("Node ", node_->layout().node_name,
                                 " cannot publish all ports: it publishes about 30,000 of one "
                                 "protocol at most. Remove some host ports or node ports"));
  }
}

}  // namespace skiff::network
