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

// The networks of a workload's pods. Empty if they have no network, or the host's.
NetworkLabels NetworksOfTemplate(const api::JsonValue& pod_template);

// Admits only the members of `networks` to the service. Both names are DNS labels.
networkingv1::NetworkPolicy IngressPolicy(const std::string& project, const std::string& service,
                                          const NetworkLabels& networks);
// Opens a published port to all.
void OpenPort(const std::string& protocol, int port, networkingv1::NetworkPolicy* policy);

class Networks {
 public:
  // `context` outlives this, and has its services.
  explicit Networks(const Context& context);

  // Whether all networks of the service are internal.
  bool IsInternal(const Field& service) const;

  // Labels the pod. Returns a policy if the service is internal, or if another service, loaded or
  // deployed, shares no network with it. The policy admits only the members of its networks.
  std::optional<networkingv1::NetworkPolicy> Join(const Field& service,
                                                  corev1::PodTemplateSpec* pod);

 private:
  // One network, or all those of a service.
  struct Attachment {
    NetworkLabels labels;
    bool internal = false;
  };

  Attachment Define(const Field& definition) const;
  void AddMember(const NetworkLabels& labels);
  bool HasStranger(const NetworkLabels& own);

  const Context& context_;
  std::map<std::string, Attachment> by_service_;
  // Each set of networks that a service has, and once it is known, whether another is disjoint.
  std::map<NetworkLabels, std::optional<bool>> strangers_;
  std::map<std::string, size_t> set_counts_;  // For each label, how many of those sets have it.
};

}  // namespace skiff::cli::compose
