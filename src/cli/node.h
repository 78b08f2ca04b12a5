// `skiff node` and `skiff token`.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace skiff::cli {

struct NodeCommandOptions {
  std::string server;
  std::string token;  // Or @FILE.
  std::string data_dir;
  std::string name;
  std::string node_ip;
  std::vector<std::string> labels;  // KEY=VALUE
  std::string runtime = "linux";
  std::string registries;
  std::string devices;
  bool direct_routing = false;
  std::string eviction_hard =
      "memory.available<100Mi,nodefs.available<100Mi,nodefs.inodesFree<100,pid.available<100";
  std::string certificate_lifetime = "8760h";
  bool strict = false;
  int64_t pod_max_pids = 0;
  bool stop_pods = false;
  bool verbose = false;
};
// Runs a worker until SIGTERM or SIGINT.
absl::Status RunNode(const NodeCommandOptions& options);

// Prints a join token. `ttl` is a duration such as "24h".
absl::Status TokenCreate(const std::string& data_dir, const std::string& ttl);
absl::Status TokenList(const std::string& data_dir);
// `token` is a token, its ID, or @FILE.
absl::Status TokenRevoke(const std::string& data_dir, const std::string& token);

}  // namespace skiff::cli
