// A worker: one node that runs pods for a cluster whose servers are on other machines.
//
//   // On a server:
//   auto token = skiff::CreateJoinToken("/var/lib/skiff", absl::Hours(24));
//   // On the worker:
//   auto worker = skiff::Worker::Open(
//       {.server = "https://10.0.0.1:6443", .token = *token, .data_dir = "/var/lib/skiff"});
//
// Threads: any. The calls block.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "skiff/cluster.h"
#include "skiff/types.h"

namespace skiff {

// Returns a token with which workers can join the cluster in `data_dir` until `ttl` has passed. The
// server may be running. kNotFound: no server has been started there. kInvalidArgument: `ttl` is
// not positive.
SKIFF_EXPORT absl::StatusOr<std::string> CreateJoinToken(const std::string& data_dir,
                                                         absl::Duration ttl);

struct JoinTokenInfo {
  std::string id;  // Identifies the token without revealing it.
  absl::Time expires;
  bool revoked = false;
};

// Returns the cluster's unexpired tokens, in the order of their expiry. kUnavailable: the server of
// `data_dir` is not running. kNotFound: as CreateJoinToken.
SKIFF_EXPORT absl::StatusOr<std::vector<JoinTokenInfo>> ListJoinTokens(const std::string& data_dir);

// Makes every server refuse a token. Workers that have joined with it are not affected. Errors as
// ListJoinTokens; kNotFound: the cluster has no such token. kInvalidArgument: it is malformed.
SKIFF_EXPORT absl::Status RevokeJoinToken(const std::string& data_dir,
                                          const std::string& token_or_id);

struct WorkerOptions {
  // "https://HOST:PORT" of one server; the worker learns the others. Optional after the first join.
  std::string server;
  // From CreateJoinToken. Needed for the first join, and after the certificates have expired.
  std::string token;
  // Holds the node's key, certificates, images and pods. Required; created if it is missing.
  std::string data_dir;
  // The Node's name. Empty: the name it has joined under, or else the host's.
  std::string name;
  // The IP address at which servers and other nodes reach this machine. Empty: the one that it
  // had before if it still has it, or else the one that reaches the server.
  std::string node_ip;
  std::map<std::string, std::string> labels;
  // What runs pods that name no runtimeClassName: kLinux, kProcess or kFake.
  RuntimeKind runtime = RuntimeKind::kLinux;
  // A file in the format of k3s' registries.yaml, as ClusterOptions::registries. Empty: none.
  std::string registries;
  // Of the node's certificates, which renew themselves. Zero means the maximum, one year.
  absl::Duration certificate_lifetime = absl::ZeroDuration();
  LogVerbosity verbosity = LogVerbosity::kSilent;
  // As ClusterOptions::devices and ClusterOptions::direct_routing.
  std::string devices;
  bool direct_routing = false;
  std::string eviction_hard;              // As ClusterOptions::eviction_hard.
  bool strict = false;                    // As ClusterOptions::strict.
  int64_t pod_max_pids = 0;               // As ClusterOptions::pod_max_pids.
  std::shared_ptr<LogReceiver> log = {};  // As ClusterOptions::log.
};

class SKIFF_EXPORT Worker {
 public:
  // Joins the cluster, or resumes from the data directory, and returns once the node is Ready. A
  // worker that has joined before also starts while no server is reachable. A refused join leaves
  // nothing behind:
  //   kUnauthenticated     the token is wrong or expired, or the server has another CA
  //   kAlreadyExists       another node has the name or the address
  //   kFailedPrecondition  the data directory is in use or another's, or the pod range is taken
  //   kAborted             the clocks of the two machines differ by more than five minutes
  //   kUnavailable         the server does not answer
  static absl::StatusOr<std::unique_ptr<Worker>> Open(WorkerOptions options);
  // As Close(false).
  virtual ~Worker() = default;

  // Joins every thread. Without `stop_pods`, pods keep running and the next Open adopts them; with
  // it, they and the node's network are removed. The Node object stays. Idempotent.
  virtual absl::Status Close(bool stop_pods) = 0;

  virtual std::string name() const = 0;
  virtual std::string node_ip() const = 0;

  // As Cluster::StopPods. Close waits for a call on another thread to return.
  virtual absl::Status StopPods(absl::Duration /*timeout*/) { return absl::OkStatus(); }
};

}  // namespace skiff
