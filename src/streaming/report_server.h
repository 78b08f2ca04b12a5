// Serves a node's metrics and other reports (client/node_reports.h) over HTTPS, to Prometheus,
// metrics-server and other clients that have a bearer token or a client certificate of the cluster.
//
// Threads: any; Make and Take do not block.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/certificate.h"
#include "base/uv_executor.h"
#include "client/node_api.h"
#include "client/user.h"
#include "http/http_server.h"

namespace skiff::streaming {

struct KubeletAccessRequest {
  std::string token;        // If it is empty, `user` is that of the client certificate.
  client::User user;        // Has no name if the handshake has not verified the certificate.
  std::string certificate;  // In DER. After a rotation of the client CA, it decides the user.
  std::string node;
  std::vector<std::string> subresources;  // Of the Node. `get` on one of them is enough.
};

// Called on the server's loop, and calls `done` there. kUnauthenticated: the token is not valid.
// kPermissionDenied: see KubeletAccessDenied. Any other error: the decision could not be made.
using KubeletAuthorizer =
    std::function<void(const KubeletAccessRequest&, std::function<void(absl::Status)> done)>;

absl::Status KubeletAccessDenied(const std::string& user, const KubeletAccessRequest& request);

struct ReportServerOptions {
  std::string node;
  TlsIdentity identity;
  std::string client_ca_pem;
  KubeletAuthorizer authorize;
};

class ReportServer {
 public:
  // `loop` and `nodes` outlive the server. kInvalidArgument: a certificate is malformed.
  static absl::StatusOr<std::unique_ptr<ReportServer>> Make(UvExecutor* loop,
                                                            client::NodeDirectory* nodes,
                                                            ReportServerOptions options);
  // Destroy the server before its node stops, and stop the loop after the node.
  ~ReportServer();

  void Take(UniqueFd connection) { http_.Take(std::move(connection)); }
  // Uses a renewed certificate for later connections.
  absl::Status SetIdentity(const TlsIdentity& identity);

 private:
  ReportServer(UvExecutor* loop, client::NodeDirectory* nodes, ReportServerOptions options,
               TlsContext tls);
  void Handle(const std::shared_ptr<http::Exchange>& exchange);

  UvExecutor* const loop_;
  client::NodeDirectory* const nodes_;
  const ReportServerOptions options_;
  int authorizing_ = 0;  // Requests that wait for a decision.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  http::HttpServer http_;
};

}  // namespace skiff::streaming
