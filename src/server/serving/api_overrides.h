// Settings for a cluster that stands in for a kube-apiserver that another program configures, as
// controller-runtime's envtest does. They are not part of the public API, and they apply only to
// a control plane of one member.
//
// Threads: any.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "base/certificate.h"
#include "base/jwt.h"
#include "skiff/cluster.h"

namespace skiff::apiserver {
class Authorizer;
}  // namespace skiff::apiserver

namespace skiff::sdk {
class Objects;
}  // namespace skiff::sdk

namespace skiff::server {

// The defaults change nothing.
struct ApiOverrides {
  std::optional<TlsIdentity> serving;  // Replaces the server's certificate.
  std::string client_ca_pem;           // Trusted in addition to the cluster's own CA.
  std::optional<JwtKey> token_key;     // Signs ServiceAccount tokens.
  std::optional<std::string> token_issuer;
  std::set<std::string> admission_off;  // Names of AdmissionPluginNames().
  bool always_allow = false;            // Authorizes every authenticated user for everything.
  bool scheduler = true;
  // Starts without the objects that Skiff has and a new kube-apiserver lacks, such as the default
  // StorageClass and ServiceAccounts. Needs system-objects-controller off, which would create some
  // of them again.
  bool bare = false;
};

// Cluster::Open with overrides. Blocks.
absl::StatusOr<std::unique_ptr<Cluster>> OpenWithOverrides(ClusterOptions options,
                                                           ApiOverrides overrides);

// Returns the authorizer that is asked before RBAC.
std::shared_ptr<const apiserver::Authorizer> FirstAuthorizer(const ApiOverrides& overrides);

// Deletes the objects that ApiOverrides::bare leaves out. Blocks.
absl::Status RemoveSkiffObjects(sdk::Objects& objects);

// Returns the admission plugins that can be disabled, by their Kubernetes names.
std::set<std::string> AdmissionPluginNames();

// Returns every name that ClusterOptions::controllers_off accepts.
std::set<std::string> ControllerNames();

}  // namespace skiff::server
