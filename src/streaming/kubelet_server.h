// The kubelet's HTTPS server. It serves logs, exec, attach and port connections of the nodes in
// this process to API servers, and to no other client. Other clients get to a ReportServer.
//
// Threads: any but its loop's; the calls block until the loop has done them.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/certificate.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"
#include "client/node_api.h"
#include "http/http_server.h"
#include "http/listener.h"
#include "streaming/kubelet_caller.h"
#include "streaming/report_server.h"

namespace skiff::streaming {

// The common name of the only client certificate that a kubelet accepts.
inline constexpr char kKubeletClientName[] = "kube-apiserver-kubelet-client";

inline constexpr int kStandardKubeletPort = 10250;

struct KubeletSocket {
  UniqueFd socket;
  int port = 0;
};

// Binds port 10250 of `ip`, or a free port if that one is in use or `standard` is false. The errors
// are http::Bind's.
absl::StatusOr<KubeletSocket> BindKubeletSocket(const std::string& ip, bool standard = true);

// Calls `done`, now or later on the server's loop, with whether the nodes report to the caller's
// cluster.
using CheckCaller =
    std::function<void(const KubeletCaller& caller, std::function<void(bool)> done)>;

class KubeletServer {
 public:
  // `loop` and `nodes` outlive the server. kInvalidArgument: a certificate is malformed.
  static absl::StatusOr<std::unique_ptr<KubeletServer>> Start(UvExecutor* loop, UniqueFd socket,
                                                              const TlsIdentity& identity,
                                                              const std::string& kubelet_ca_pem,
                                                              client::NodeDirectory* nodes,
                                                              CheckCaller check);
  // Ends every stream. Destroy the server before its nodes stop, and stop the loop after them.
  ~KubeletServer();

  // Uses a renewed certificate for later connections. Also on the loop.
  absl::Status SetIdentity(const TlsIdentity& identity, const std::string& kubelet_ca_pem);

  // From now on, serves the clients that are no API server. A later call only renews the
  // certificate. Also on the loop.
  absl::Status ServeReports(ReportServerOptions options);

 private:
  KubeletServer(UvExecutor* loop, TlsContext tls, client::NodeDirectory* nodes, CheckCaller check);
  void Dispatch(UniqueFd connection);

  UvExecutor* const loop_;
  client::NodeDirectory* const nodes_;
  http::HttpServer http_;
  std::unique_ptr<ReportServer> reports_;  // On the loop.
  http::Listener listener_;
};

}  // namespace skiff::streaming
