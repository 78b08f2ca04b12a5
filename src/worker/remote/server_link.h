// A worker's link to its cluster: the client for its node, the renewal of its certificates, and its
// kubelet server. All of them run on one event loop.
//
// Threads: one at a time; the calls block. Close, stop the node, Stop, and then destroy the node.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/log.h"
#include "base/uv_executor.h"
#include "client/remote/enrollment.h"
#include "client/remote/offline_client.h"
#include "client/remote/remote_client.h"
#include "client/remote/server_pool.h"
#include "streaming/kubelet_server.h"
#include "worker/nodes/image_fetch.h"
#include "worker/remote/worker_directory.h"

namespace skiff::worker {

class ServerLink {
 public:
  // `directory` outlives the link, which saves every change of `identity` there.
  ServerLink(WorkerDirectory* directory, WorkerIdentity identity, client::EnrollRequest request,
             Logger logger);
  ~ServerLink();

  // With `renew`, waits until the certificates are renewed or every server has been tried. Fails
  // only if a server refuses the node.
  absl::Status Start(bool renew);

  client::Client* client() { return &offline_; }
  WorkerIdentity identity();
  // Whether no server is reachable now.
  bool offline();
  ImageServers image_servers();

  absl::Status ServeKubelet(UniqueFd socket, client::NodeDirectory* nodes);
  // Calls `listener` on the link's loop with the server in use, now and after each fail-over.
  void OnServer(std::function<void(const std::string& address)> listener);
  // Asks the server to delete a Node that has never reported its status.
  absl::Status Withdraw();

  // Opens new connections, after the machine's address has changed.
  void Reconnect();
  // Renews the certificates for `address`, and stores it as the node's. kAlreadyExists: another
  // Node has it; the server has then released this Node's old address.
  absl::Status ClaimAddress(const std::string& address);
  // Asks the server to remove the address from the Node and to mark it as not Ready.
  absl::Status ReleaseAddress();

  // Closes the kubelet server. ServeKubelet may be called again.
  void CloseKubelet();
  // Closes the kubelet server and drops the listener.
  void Close();
  // Nothing is posted to the loops of the client's callers afterwards. Idempotent.
  void Stop();

 private:
  void OnPoolChange();
  void OnRenewal(const absl::StatusOr<client::Enrollment>& enrollment);
  void Save();
  void CheckCaller(const streaming::KubeletCaller& caller, std::function<void(bool)> done);
  absl::Status ServeReports();
  absl::StatusOr<std::string> Call(const char* method, const char* target, std::string json = "");

  WorkerDirectory* const directory_;
  const Logger logger_;
  UvExecutor loop_{"skiff-remote"};
  // On the loop.
  WorkerIdentity identity_;
  client::ServerPool pool_;
  client::RemoteClient remote_{&pool_};
  client::OfflineClient offline_;
  client::CertificateRenewer renewer_;
  std::unique_ptr<streaming::KubeletServer> kubelet_;
  std::function<void(const std::string& address)> on_server_;
  std::function<void(absl::Status)> on_first_renewal_;
};

}  // namespace skiff::worker
