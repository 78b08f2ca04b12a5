// CheckHost: what this host allows, without a cluster.
#include "runtime/host_check.h"

#include "base/host_call.h"
#include "base/user_namespace.h"
#include "network/host_inspection.h"
#include "skiff/cluster.h"
#include "worker/rootless.h"

namespace skiff {

// Ordinary pods run without these features.
static void AddIsolationChecks(std::vector<HostCheck>* out) {
  for (const runtime::CheckResult& check : GuardHostCall(runtime::CheckIsolation)) {
    out->push_back({check.name, check.ok, check.detail, check.remedy, /*optional=*/true});
  }
}

std::vector<HostCheck> CheckHost() {
  std::vector<HostCheck> out;
  if (Rootless()) {
    for (const runtime::CheckResult& check : GuardHostCall(worker::CheckRootless)) {
      out.push_back({check.name, check.ok, check.detail, check.remedy, !out.empty()});
    }
    AddIsolationChecks(&out);
    return out;
  }
  for (const runtime::CheckResult& check : GuardHostCall(runtime::CheckHost)) {
    out.push_back({check.name, check.ok, check.detail, check.remedy});
  }
  for (const network::NetworkFinding& check : GuardHostCall(network::CheckHostNetwork)) {
    out.push_back({check.name, check.ok, check.detail, check.remedy});
  }
  AddIsolationChecks(&out);
  return out;
}

}  // namespace skiff
