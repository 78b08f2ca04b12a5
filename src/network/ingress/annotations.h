// Reads the annotations of ingress-nginx. docs/ingress.md lists them.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "network/ingress/annotation_set.h"

namespace skiff::network::ingress {

struct IngressSettings {
  // It lacks what comes from other objects: the users of `basic_auth`, and whether the server of
  // `external_auth` is a Service.
  RoutePolicy policy;
  bool secret_is_user_map = false;  // Each key of the Secret is a user.
  bool regex_paths = false;
  std::optional<BackendProtocol> protocol;  // If unset, the Service port's appProtocol decides.
  std::optional<Redirect> root_redirect;
  std::vector<std::string> aliases;
  bool www_redirect = false;
  std::optional<CanaryRule> canary;
  std::vector<std::string> restrictions;  // As AnnotationSet::Restrictions.
};

// An Ingress of the class `nginx` starts from the defaults of ingress-nginx.
IngressSettings ReadAnnotations(const api::ObjectPtr& ingress, std::vector<Problem>* problems);

// The part of it that concerns source addresses, rates and authentication.
void ReadAccessAnnotations(const api::Object& ingress, AnnotationSet* annotations,
                           IngressSettings* out);

}  // namespace skiff::network::ingress
