// The address ranges, node port range and DNS domain of a cluster. They are fixed when the cluster
// is created.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "api/add_ons.h"

namespace skiff::api {

// The settings as a user writes them. An empty string leaves a setting as it is.
struct NetworkSettings {
  std::string cluster_cidr;
  std::string service_cidr;
  std::string service_node_port_range;
  std::string cluster_domain;
};

// Each of the two ranges is one CIDR, or an IPv4 and an IPv6 CIDR with a comma between. Both have
// the same families in the same order, and the first family is the primary one.
struct ClusterNetwork {
  std::string cluster_cidr;  // Empty: the cluster is IPv4 only and the nodes choose the pod range.
  std::string service_cidr = "10.96.0.0/16";
  int32_t first_node_port = 30000;
  int32_t last_node_port = 32767;
  std::string domain = "cluster.local";
  // The options that this server was started with. Encode leaves them out, so a worker lacks them.
  AddOns add_ons;

  // Returns a copy with the given settings, in canonical form. kInvalidArgument names the option
  // that is malformed, or the two ranges that overlap or differ in their families. A range that
  // is not given takes the families of the one that is, with a default CIDR for a new family.
  absl::StatusOr<ClusterNetwork> With(const NetworkSettings& settings) const;

  // The stored form is JSON, and the empty string for the defaults.
  std::string Encode() const;
  static absl::StatusOr<ClusterNetwork> Decode(absl::string_view text);

  bool HasIpv4() const;
  bool HasIpv6() const;
  bool IsDualStack() const { return HasIpv4() && HasIpv6(); }
  bool IsIpv6Primary() const;
  std::vector<std::string> Families() const;      // "IPv4" and "IPv6", the primary family first.
  std::vector<std::string> ServiceCidrs() const;  // The primary family first.
  // The IPv4 range, or the empty string.
  std::string PodCidrV4() const;
  std::string ServiceCidrV4() const;

  std::string NodePortRange() const;  // "30000-32767"
  std::string ApiServiceIp() const;   // The first address of the primary Service range.
  std::string DnsServiceIp() const;   // The tenth address of the primary Service range.
  std::string ApiServiceName() const { return "kubernetes.default.svc." + domain; }
  std::string TokenIssuer() const { return "https://" + ApiServiceName(); }

  bool operator==(const ClusterNetwork& other) const = default;
};

// The annotation of the ServiceCIDR `kubernetes` that holds ClusterNetwork::Encode(), so that
// snapshots and API clients have the settings. It is absent for the defaults.
inline constexpr char kNetworkAnnotation[] = "skiff.dev/network";

}  // namespace skiff::api
