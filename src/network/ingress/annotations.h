// Reads the annotations of ingress-nginx. docs/ingress.md lists them.
//
// Threads: any; pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/object.h"
#include "network/ingress/route_table.h"

namespace skiff::network::ingress {

// What an Ingress asks for and does not get. It becomes a Warning event.
struct Problem {
  api::ObjectPtr ingress;
  std::string reason;
  std::string message;
};

struct IngressSettings {
  RoutePolicy policy;
  bool regex_paths = false;
  bool canary = false;
  std::optional<BackendProtocol> protocol;  // If unset, the Service port's appProtocol decides.
};

// An Ingress of the class `nginx` starts from the defaults of ingress-nginx.
IngressSettings ReadAnnotations(const api::ObjectPtr& ingress, std::vector<Problem>* problems);

}  // namespace skiff::network::ingress
