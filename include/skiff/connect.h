// Connects to a running cluster, Skiff or any other Kubernetes, and sends requests to its API.
//
//   auto cluster = skiff::Cluster::Connect({.kubeconfig = "admin.yaml"});
//   auto version = (*cluster)->Request({.path = "/version"});
//
// Threads: plain values.
#pragma once

#include <functional>
#include <string>

#include "absl/time/time.h"

namespace skiff {

// Without a kubeconfig, these are tried in order: $KUBECONFIG, ~/.kube/config, ~/.kube/skiff, and
// the service account of the pod in which the program runs.
struct ConnectOptions {
  std::string kubeconfig = {};       // A path.
  std::string kubeconfig_text = {};  // A kubeconfig in YAML or JSON, instead of a path.
  std::string context = {};          // Empty: the current one.
  // Follows the Python client where it differs from kubectl. docs/kubeconfig.md has the list.
  bool lenient = false;
  // Gets each warning of the API server, on any thread. It must not call the cluster.
  std::function<void(const std::string& warning)> on_warning = {};
};

// For Cluster::Request.
struct ApiRequest {
  std::string method = "GET";
  std::string path = {};  // With its query, encoded: "/api/v1/pods?limit=1".
  std::string body = {};
  std::string content_type = {};  // Of the body. Empty: JSON, and for PATCH a merge patch.
  absl::Duration timeout = absl::Seconds(70);
};

struct ApiResponse {
  int status = 0;  // The HTTP status code.
  std::string content_type;
  std::string body;
};

}  // namespace skiff
