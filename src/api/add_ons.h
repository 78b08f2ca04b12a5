// The options of the built-in add-ons: which are disabled, and those of load balancers and Ingress.
// Unlike the other network settings they are not stored with the data directory, and may change at
// every start. The leader publishes its own in an annotation of the ServiceCIDR `kubernetes`.
//
// Code on a server reads ClusterNetwork::add_ons. Code on a node, which may be a worker, follows
// the annotation with client::AddOnsWatch.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/ip_address.h"

namespace skiff::api {

enum class AddOn : uint8_t { kIngress, kLoadBalancer, kMetrics, kNetworkPolicy };

// IPv4 addresses in host byte order, both ends included.
struct AddressPool {
  uint32_t first = 0;
  uint32_t last = 0;

  bool Contains(uint32_t address) const { return first <= address && address <= last; }
  std::string ToString() const;  // "FIRST-LAST"
  bool operator==(const AddressPool&) const = default;
};

struct AddOns {
  std::set<AddOn> disabled;
  std::optional<AddressPool> load_balancer_pool;
  bool ingress_exclusive_hosts = false;
  std::vector<IpPrefix> ingress_trusted_proxies;

  bool IsDisabled(AddOn add_on) const { return disabled.contains(add_on); }

  // `disable` is a comma-separated list of names; `pool` is a CIDR, "FIRST-LAST" or empty.
  // kInvalidArgument names the malformed option.
  static absl::StatusOr<AddOns> Parse(absl::string_view disable, absl::string_view pool);
  // `ranges` is a comma-separated list of addresses and CIDRs of either family.
  absl::Status SetIngressTrustedProxies(absl::string_view ranges);

  // The published form is JSON, and the empty string for the defaults. Decode skips what it does
  // not understand, such as a name that a newer server has published.
  std::string Encode() const;
  static AddOns Decode(absl::string_view text);

  bool operator==(const AddOns&) const = default;
};

// The annotation that holds AddOns::Encode(). It is absent for the defaults.
inline constexpr char kAddOnsAnnotation[] = "skiff.dev/add-ons";

}  // namespace skiff::api
