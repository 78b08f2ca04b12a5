// The kubelet server of a member, through which the other members reach the member's own nodes.
//
// Threads: one at a time; the calls block.
#pragma once

#include <memory>
#include <string>

#include "base/uv_executor.h"
#include "client/node_api.h"
#include "streaming/kubelet_server.h"

namespace skiff::server {

class MemberKubelet {
 public:
  // Binds on the host of `peer_listen`. The others reach it at the host of `peer_address`.
  static absl::StatusOr<std::unique_ptr<MemberKubelet>> Bind(const std::string& peer_listen,
                                                             const std::string& peer_address);

  // "HOST:PORT", for kKubeletAddressAnnotation.
  const std::string& address() const { return address_; }
  int port() const { return port_; }
  bool ListensAt(const std::string& ip) const {
    return host_ == ip || host_.empty() || host_ == "0.0.0.0" || host_ == "::";
  }

  absl::Status Serve(const TlsIdentity& api_authority, const std::string& origin,
                     client::NodeDirectory* nodes);
  // Call after Serve.
  absl::Status ServeReports(streaming::ReportServerOptions options) {
    return server_->ServeReports(std::move(options));
  }
  // Call it before the nodes stop, and destroy this object after them.
  void Close() { server_.reset(); }

 private:
  MemberKubelet() = default;

  std::string address_;
  std::string host_;  // To which the socket is bound.
  int port_ = 0;
  UniqueFd socket_;
  UvExecutor loop_{"skiff-kubelet"};
  std::unique_ptr<streaming::KubeletServer> server_;
};

}  // namespace skiff::server
