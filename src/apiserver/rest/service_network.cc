#include "apiserver/rest/service_network.h"

#include <algorithm>

#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

// The host of that number in a network of IPv4.
api::IpAddress HostOf(const api::IpNetwork& network, uint64_t host) {
  api::IpAddress out = network.address;
  for (size_t i = 0; i < 4; ++i) out.bytes[15 - i] |= static_cast<uint8_t>(host >> (8 * i));
  return out;
}

// The last one, which means all of them.
uint64_t HostsEnd(const api::IpNetwork& network) {
  return (uint64_t{1} << (32 - network.prefix)) - 1;
}

}  // namespace

std::vector<api::IpNetwork> ServiceNetworks(const store::Snapshot& snapshot,
                                            const std::string& initial) {
  std::vector<api::IpNetwork> out;
  bool is_told = false;
  const auto add = [&out](const std::string& text) {
    const auto network = api::IpNetwork::ParseLoosely(text);
    if (network && network->address.is_v4) out.push_back(*network);
  };
  snapshot.Scan(
      store::Prefix(api::ResourceOf<networkingv1::ServiceCIDR>()), "",
      [&](absl::string_view, const api::ObjectPtr& cidr) {
        for (const std::string& text : cidr->As<networkingv1::ServiceCIDR>().spec().cidrs()) {
          is_told = is_told || text == initial;
          if (!cidr->meta().has_deletion_timestamp()) add(text);
        }
        return true;
      });
  if (!is_told) add(initial);
  return out;
}

bool IsServiceAddress(const store::Snapshot& snapshot, const std::string& initial,
                      const api::IpAddress& address) {
  const std::vector<api::IpNetwork> networks = ServiceNetworks(snapshot, initial);
  return std::any_of(networks.begin(), networks.end(), [&](const api::IpNetwork& network) {
    return network.Contains(address) && address.bytes != network.address.bytes &&
           address.bytes != HostOf(network, HostsEnd(network)).bytes;
  });
}

bool IsReserved(const store::Snapshot& snapshot, const std::string& ip) {
  const api::ObjectPtr found =
      snapshot.Get(store::Key(api::ResourceOf<networkingv1::IPAddress>(), "", ip));
  return found != nullptr &&
         found->As<networkingv1::IPAddress>().spec().parent_ref().resource() != "services";
}

std::string DrawAddress(const store::Snapshot& snapshot, const api::IpNetwork& network,
                        const std::set<std::string>& taken, Rng* rng) {
  // Without the network's own address and that of all its hosts.
  const uint64_t end = HostsEnd(network);
  // As many as Kubernetes leaves to people (KEP-3070).
  const uint64_t lowest = std::min(end, std::clamp<uint64_t>((end + 1) / 16, 16, 256));
  const auto draw = [&](uint64_t first, uint64_t last) -> std::string {
    const uint64_t start = first < last ? rng->Below(last - first) : 0;
    for (uint64_t i = 0; first + i < last; ++i) {
      std::string ip = HostOf(network, first + (start + i) % (last - first)).ToString();
      if (!taken.contains(ip) && !IsReserved(snapshot, ip)) return ip;
    }
    return "";
  };
  const std::string ip = draw(lowest, end);
  return ip.empty() ? draw(1, lowest) : ip;
}

}  // namespace skiff::apiserver
