// The networks of a Compose project. All pods are on the cluster's one network, so each has a label
// for each of its Compose networks, and NetworkPolicies select by those labels.
//
// Threads: one at a time.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "cli/compose/parts.h"
#include "k8s.io/api/networking/v1/generated.pb.h"

namespace skiff::cli::compose {

class Networks {
 public:
  // `context` outlives this, and has its services.
  explicit Networks(const Context& context);

  // Whether all networks of the service are internal.
  bool IsInternal(const Field& service) const;

  // Labels the pod. Returns a policy if the service is internal, or if another service shares no
  // network with it. The policy admits only the members of its networks.
  std::optional<networkingv1::NetworkPolicy> Join(const Field& service,
                                                  corev1::PodTemplateSpec* pod);

 private:
  struct Network {
    std::string label;
    bool internal = false;
    bool shared = false;  // It has a name by which other projects may join it.
    size_t members = 0;
  };
  using Keys = std::set<std::string>;

  Network Define(const Field& definition) const;
  bool HasStranger(const Keys& own);
  networkingv1::NetworkPolicyPeer MembersOf(const Network& network) const;

  const Context& context_;
  std::map<std::string, Network> networks_;
  std::map<std::string, Keys> by_service_;
  // Each set of networks that a service has, and once it is known, whether another is disjoint.
  std::map<Keys, std::optional<bool>> strangers_;
};

}  // namespace skiff::cli::compose
