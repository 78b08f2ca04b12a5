// A Docker network, and the NetworkPolicies that isolate it. A network's policy is also its record.
//
// Threads: any; pure.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "api/object.h"
#include "docker/http/json.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::docker {

inline constexpr char kBridgeNetwork[] = "bridge";
inline constexpr char kHostNetwork[] = "host";
inline constexpr char kNoneNetwork[] = "none";
// As a label, it marks the policies of networks and the base policy. As an annotation of a
// user-defined network's policy, it holds the record.
inline constexpr char kNetworkRecord[] = "docker.skiff.dev/network";
// With the start of a network's ID, the key of the label that its containers' pods have.
inline constexpr char kMemberLabelPrefix[] = "network.docker.skiff.dev/";

struct Network {
  std::string id;
  std::string name;
  absl::Time created = absl::UnixEpoch();
  bool internal = false;
  bool attachable = false;
  bool ipv6 = false;
  StringMap labels;
  StringMap options;
  api::ObjectPtr policy;  // Null for a predefined network.

  bool predefined() const { return name == kBridgeNetwork || !has_addresses(); }
  bool has_addresses() const { return name != kHostNetwork && name != kNoneNetwork; }
  std::string driver() const;
};

// Their IDs are the same in every cluster.
std::vector<Network> PredefinedNetworks();

// Reads the body of POST /networks/create. The result has no ID yet.
absl::StatusOr<Network> ParseNetworkRequest(const Json& body);

// Denies every container what no other policy allows, except for cluster DNS and connections from
// the nodes' hosts.
std::unique_ptr<networkingv1::NetworkPolicy> BasePolicy(const std::string& name_space);
// Lets the network's containers reach each other, and unless it is internal, anything else. That of
// "bridge" also admits the pods that are not containers.
std::unique_ptr<networkingv1::NetworkPolicy> PolicyOf(const Network& network,
                                                      const std::string& name_space);
// The ID of the result is empty if the policy has no record.
Network NetworkOfPolicy(const api::ObjectPtr& policy);

}  // namespace skiff::docker
