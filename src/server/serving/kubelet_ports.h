// The kubelet ports of the nodes in a server's process, at which their reports are served
// (streaming/report_server.h). A port costs only its socket until its first client connects.
//
// Threads: one at a time, and none of the loops'; the calls block.
#pragma once

#include <list>
#include <memory>
#include <string>

#include "apiserver/http/access.h"
#include "apiserver/rest/server.h"
#include "node/pods/node_options.h"
#include "server/workers/member_kubelet.h"

namespace skiff::server {

class ClientCa;

class KubeletPorts {
 public:
  // `member` may be null. `api_host` is the host at which the API is served.
  KubeletPorts(MemberKubelet* member, std::string api_host, Logger logger)
      : member_(member), api_host_(std::move(api_host)), logger_(std::move(logger)) {}

  // Returns the node's port at its address, or 0 if it gets none.
  int Assign(const node::NodeOptions& node);

  // Connections are accepted on `accepting`. All arguments must be valid until Close.
  absl::Status Serve(UvExecutor* accepting, client::NodeDirectory* nodes,
                     std::shared_ptr<const ClientCa> client_ca,
                     const apiserver::http::Access& access, apiserver::Server* server);
  // Call it before the nodes stop, and destroy this object after them.
  void Close();

 private:
  struct Port {
    std::string node;
    std::string ip;
    UniqueFd socket;  // Invalid for the node that uses the member's.
    std::unique_ptr<http::Listener> listener;
    std::unique_ptr<streaming::ReportServer> server;
  };

  absl::StatusOr<streaming::ReportServerOptions> OptionsOf(const Port& port) const;
  absl::Status Take(Port* port, UniqueFd connection);

  MemberKubelet* const member_;
  const std::string api_host_;
  const Logger logger_;
  client::NodeDirectory* nodes_ = nullptr;
  TlsIdentity authority_;
  streaming::KubeletAuthorizer authorize_;
  std::unique_ptr<UvExecutor> loop_;
  std::list<Port> ports_;
};

}  // namespace skiff::server
