// Looks up the Services and Secrets that an Ingress refers to, and reports those that are unusable.
//
// Threads: one at a time.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "k8s.io/api/networking/v1/generated.pb.h"
#include "network/ingress/route_builder.h"

namespace skiff::network::ingress {

class PolicyResolver {
 public:
  // The arguments outlive this. It adds to the problems and Services of `out`.
  PolicyResolver(const RouteInputs* inputs, BuiltRoutes* out);

  // The group is empty if the back end cannot be used.
  std::shared_ptr<const EndpointGroup> Backend(const api::ObjectPtr& ingress,
                                               const networkingv1::IngressBackend& backend,
                                               std::optional<BackendProtocol> protocol);
  // Completes the authentication of the policy, or closes it.
  void ResolveAuthentication(const api::ObjectPtr& ingress, IngressSettings* settings);

 private:
  absl::StatusOr<std::shared_ptr<const EndpointGroup>> Group(
      const std::string& service, const networkingv1::ServiceBackendPort& wanted,
      std::optional<BackendProtocol> protocol);
  absl::Status ResolveUsers(const api::ObjectPtr& ingress, bool user_map, BasicAuth* auth);
  absl::Status ResolveAuthServer(ExternalAuth* auth);

  const RouteInputs* const inputs_;
  BuiltRoutes* const out_;
  std::map<std::string, std::vector<const api::Object*>> slices_;  // By Service.
  std::map<std::tuple<std::string, std::string, BackendProtocol>, std::shared_ptr<EndpointGroup>>
      groups_;
};

}  // namespace skiff::network::ingress
