// The cluster DNS server. It answers names in the cluster domain from Services and EndpointSlices,
// as the Kubernetes DNS specification describes, and forwards other names to the host's resolvers.
//
//   ClusterDns dns({.domain = "cluster.local"}, client, loop, logger);
//   RunOnLoop(loop, [&] { status = dns.Serve(std::move(udp), std::move(tcp)); });
//
// Threads: construct it anywhere; call Serve and Stop on the loop. Call Stop before the loop stops
// and before the destructor runs.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/log.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"

namespace skiff::client {
class Client;
}  // namespace skiff::client

namespace skiff::network::dns {

struct ClusterDnsOptions {
  std::string domain = "cluster.local";
  // The file that names the upstream resolvers. Changes take effect within two seconds.
  std::string resolv_conf = "/etc/resolv.conf";
  // Resolvers to use instead of those in that file, each "IP", "IPV4:PORT" or "[IPV6]:PORT".
  std::vector<std::string> upstreams;
};

class ClusterDns {
 public:
  // `client` and `loop` outlive the server. Nothing runs until the first call of Serve.
  ClusterDns(ClusterDnsOptions options, client::Client* client, UvExecutor* loop, Logger logger);
  ~ClusterDns();

  // Answers queries on a bound UDP socket and a bound TCP socket, which may belong to any
  // network namespace. Call it once for each node and IP family; the nodes share records and cache.
  // Forwarded queries leave from the loop thread's network namespace.
  //
  // Queries wait until the informers have synced. If that takes more than two seconds, cluster
  // names get SERVFAIL until then. kInvalidArgument: the domain or an upstream is malformed.
  absl::Status Serve(UniqueFd bound_udp, UniqueFd bound_tcp);

  // Closes all sockets and drops unanswered queries. Idempotent.
  void Stop();

 private:
  class Server;

  const ClusterDnsOptions options_;
  client::Client* const client_;
  UvExecutor* const loop_;
  const Logger logger_;
  std::unique_ptr<Server> server_;
};

}  // namespace skiff::network::dns
