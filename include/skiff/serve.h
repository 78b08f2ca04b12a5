// Serves a program behind a Service that sleeps while it is idle. See docs/idle-services.md.
//
//   auto address = skiff::Serve(*cluster, {.image = "web:v1", .port = 8080});
//
// Threads: any but a callback of the cluster. The call blocks.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/cluster.h"

namespace skiff {

struct ServeOptions {
  std::string image = {};
  std::vector<std::string> command = {};    // Empty: the image's. $(NAME) is not expanded.
  uint16_t port = 0;                        // The program's TCP port, which the Service has too.
  absl::Duration idle = absl::Minutes(10);  // Rounded up to seconds. Infinite: it never sleeps.
  std::string name = {};                    // Of the Service and the Deployment. Empty: generated.
  std::string name_space = "default";
  int replicas = 1;
  // These seven are as in RunOptions.
  std::map<std::string, std::string> env = {};
  std::map<std::string, std::string> labels = {};
  std::string cpu = {};
  std::string memory = {};
  std::map<std::string, std::string> volumes = {};
  std::vector<std::string> secrets = {};
  std::vector<std::string> pull_secrets = {};
  absl::Duration start_timeout = absl::Minutes(5);
};

struct ServiceAddress {
  std::string name;  // Pods can also connect to NAME.NAMESPACE.
  std::string name_space;
  std::string host;  // The ClusterIP.
  uint16_t port = 0;

  std::string ToString() const {
    const bool is_ipv6 = host.find(':') != std::string::npos;
    return (is_ipv6 ? "[" + host + "]:" : host + ":") + std::to_string(port);
  }
};

// Creates a Service and a Deployment that it owns, or updates those of an earlier call with that
// name, and waits until the program listens or sleeps. Deleting the Service removes both; so does a
// failure of the call that created them. kAlreadyExists: another object has the name. kNotFound:
// the image. kFailedPrecondition: the program exits. kUnimplemented: the Service cannot sleep on
// this cluster, and why. kDeadlineExceeded says what the pods wait for.
SKIFF_EXPORT absl::StatusOr<ServiceAddress> Serve(Cluster& cluster, const ServeOptions& options);

}  // namespace skiff
