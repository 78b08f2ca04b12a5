#include "apiserver/rest/service_network.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_split.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::apiserver {
namespace {

// The host of that number in a network.
api::IpAddress HostOf(const api::IpNetwork& network, uint64_t host) {
  api::IpAddress out = network.address;
  for (size_t i = 0; i < 8; ++i) out.bytes[15 - i] |= static_cast<uint8_t>(host >> (8 * i));
  return out;
}

// The end of the host numbers that are allocated. In IPv4 that is the broadcast address.
uint64_t HostsEnd(const api::IpNetwork& network) {
  if (network.address.is_v4) return (uint64_t{1} << (32 - network.prefix)) - 1;
  return uint64_t{1} << std::min(128 - network.prefix, 62);
}

}  // namespace

std::vector<api::IpNetwork> ServiceNetworks(const store::Snapshot& snapshot,
                                            const std::string& initial) {
  std::vector<api::IpNetwork> out;
  std::vector<std::string> untold = absl::StrSplit(initial, ',');
  std::set<bool> families;  // Values of is_v4.
  for (const std::string& text : untold) families.insert(text.find(':') == std::string::npos);
  const auto add = [&](const std::string& text) {
    const auto network = api::IpNetwork::ParseLoosely(text);
    if (network && families.contains(network->address.is_v4)) out.push_back(*network);
  };
  snapshot.Scan(
      store::Prefix(api::ResourceOf<networkingv1::ServiceCIDR>()), "",
      [&](absl::string_view, const api::ObjectPtr& cidr) {
        for (const std::string& text : cidr->As<networkingv1::ServiceCIDR>().spec().cidrs()) {
          std::erase(untold, text);
          if (!cidr->meta().has_deletion_timestamp()) add(text);
        }
        return true;
      });
  for (const std::string& text : untold) add(text);
  return out;
}

bool IsServiceAddress(const store::Snapshot& snapshot, const std::string& initial,
                      const api::IpAddress& address) {
  const std::vector<api::IpNetwork> networks = ServiceNetworks(snapshot, initial);
  return std::any_of(networks.begin(), networks.end(), [&](const api::IpNetwork& network) {
    return network.Contains(address) && address.bytes != network.address.bytes &&
           (!address.is_v4 || address.bytes != HostOf(network, HostsEnd(network)).bytes);
  });
}

std::vector<std::string> ClusterIpsOf(const corev1::ServiceSpec& spec) {
  std::vector<std::string> out;
  const auto add = [&out](const std::string& text) {
    if (const auto address = api::IpAddress::ParseLoosely(text)) out.push_back(address->ToString());
  };
  add(spec.cluster_ip());
  if (spec.cluster_ips_size() > 1) add(spec.cluster_ips(1));
  return out;
}

bool IsReserved(const store::Snapshot& snapshot, const std::string& ip) {
  const api::ObjectPtr found =
      snapshot.Get(store::Key(api::ResourceOf<networkingv1::IPAddress>(), "", ip));
  return found != nullptr &&
         found->As<networkingv1::IPAddress>().spec().parent_ref().resource() != "services";
}

std::string DrawAddress(const store::Snapshot& snapshot, const api::IpNetwork& network,
                        absl::FunctionRef<bool(const std::string& ip)> is_taken, Rng* rng) {
  // Without the network's own address and that of all its hosts.
  const uint64_t end = HostsEnd(network);
  // As many as Kubernetes leaves to people (KEP-3070).
  const uint64_t lowest = std::min(end, std::clamp<uint64_t>((end + 1) / 16, 16, 256));
  const auto draw = [&](uint64_t first, uint64_t last) -> std::string {
    const uint64_t start = first < last ? rng->Below(last - first) : 0;
    for (uint64_t i = 0; first + i < last; ++i) {
      std::string ip = HostOf(network, first + (start + i) % (last - first)).ToString();
      if (!is_taken(ip) && !IsReserved(snapshot, ip)) return ip;
    }
    return "";
  };
  const std::string ip = draw(lowest, end);
  return ip.empty() ? draw(1, lowest) : ip;
}

}  // namespace skiff::apiserver
