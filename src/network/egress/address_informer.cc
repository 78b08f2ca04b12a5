#include "network/egress/address_informer.h"

#include <linux/rtnetlink.h>

#include <utility>

#include "absl/strings/str_split.h"
#include "base/status.h"
#include "k8s.io/api/discovery/v1/generated.pb.h"
#include "network/kernel/rtnetlink.h"

namespace skiff::network::egress {
namespace {

constexpr absl::Duration kAddressListRetry = absl::Seconds(1);

bool IsSliceOfApiServers(const metav1::ObjectMeta& slice) {
  const auto service = slice.labels().find("kubernetes.io/service-name");
  return slice.namespace_() == "default" && service != slice.labels().end() &&
         service->second == "kubernetes";
}

std::set<Ip> PublicAddressesOf(const api::ObjectPtr& object) {
  std::set<Ip> out;
  if (object == nullptr) return out;
  const auto add = [&out](absl::string_view text) {
    const std::optional<Ip> address = Ip::Parse(text);
    if (address && PublicAddresses().Contains(*address)) out.insert(*address);
  };
  if (&object->resource() == &api::ResourceOf<corev1::Service>()) {
    const auto& service = object->As<corev1::Service>();
    for (const std::string& address : service.spec().external_ips()) add(address);
    for (const auto& ingress : service.status().load_balancer().ingress()) add(ingress.ip());
    return out;
  }
  if (&object->resource() == &api::ResourceOf<discoveryv1::EndpointSlice>()) {
    if (!IsSliceOfApiServers(object->meta())) return out;
    for (const auto& endpoint : object->As<discoveryv1::EndpointSlice>().endpoints()) {
      for (const std::string& address : endpoint.addresses()) add(address);
    }
    return out;
  }
  for (const auto& each : object->As<corev1::Node>().status().addresses()) add(each.address());
  const auto& annotations = object->meta().annotations();
  if (const auto more = annotations.find(api::kPublicAddressesAnnotation);
      more != annotations.end()) {
    for (const absl::string_view address : absl::StrSplit(more->second, ',')) add(address);
  }
  return out;
}

}  // namespace

absl::StatusOr<std::set<Ip>> PublicAddressesOfMachine() {
  SKIFF_ASSIGN_OR_RETURN(Rtnetlink routing, Rtnetlink::Open());
  std::set<Ip> out;
  for (const IpFamily family : {IpFamily::kIpv4, IpFamily::kIpv6}) {
    SKIFF_ASSIGN_OR_RETURN(const std::vector<LinkAddress> found, routing.Addresses(family));
    for (const LinkAddress& each : found) {
      if (PublicAddresses().Contains(each.address)) out.insert(each.address);
    }
  }
  return out;
}

AddressInformer::AddressInformer(const NodeNamespace& node, client::Client* client,
                                 UvExecutor* loop, std::function<void()> changed)
    : loop_(loop),
      changed_(std::move(changed)),
      nodes_(client, loop, api::ResourceOf<corev1::Node>()),
      services_(client, loop, api::ResourceOf<corev1::Service>()),
      slices_(client, loop, api::ResourceOf<discoveryv1::EndpointSlice>()) {
  for (const NodeLayout& layout : node.layouts()) {
    addresses_.cluster_ranges.push_back(layout.services);
    addresses_.cluster_ranges.push_back(layout.cluster_pods.length == 0 ? layout.pods
                                                                        : layout.cluster_pods);
  }
}

absl::Status AddressInformer::Start() {
  // Without root, the node's host is a stand-in, and the loop's namespace is the machine's.
  SKIFF_ASSIGN_OR_RETURN(NetlinkSocket socket, NetlinkSocket::Open(NETLINK_ROUTE));
  SKIFF_RETURN_IF_ERROR(
      socket.Subscribe({RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR}, socket.port()));
  machine_ = std::make_unique<NetlinkMonitor>(
      loop_, std::move(socket), [](const NetlinkReply&) { return true; },
      [this] { ScheduleUpdate(absl::ZeroDuration()); });
  for (client::Informer* informer : {&nodes_, &services_, &slices_}) {
    informer->AddHandler([this](const api::ObjectPtr& before, const api::ObjectPtr& now) {
      if (!synced_ || PublicAddressesOf(before) != PublicAddressesOf(now)) {
        ScheduleUpdate(absl::ZeroDuration());
      }
    });
    informer->Start();
  }
  return absl::OkStatus();
}

void AddressInformer::ScheduleUpdate(absl::Duration delay) {
  if (timer_ != 0) return;
  timer_ = loop_->PostAfter(delay, [this] {
    timer_ = 0;
    Update();
  });
}

void AddressInformer::Update() {
  if (!nodes_.synced() || !services_.synced() || !slices_.synced()) return;
  absl::StatusOr<std::set<Ip>> found = PublicAddressesOfMachine();
  if (!found.ok()) return ScheduleUpdate(kAddressListRetry);
  for (const client::Informer* informer : {&nodes_, &services_, &slices_}) {
    for (const auto& [key, object] : informer->objects()) found->merge(PublicAddressesOf(object));
  }
  if (std::exchange(synced_, true) && *found == addresses_.cluster_addresses) return;
  addresses_.cluster_addresses = *std::move(found);
  changed_();
}

}  // namespace skiff::network::egress
