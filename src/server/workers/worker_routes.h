// The server's side of client/remote/worker_protocol.h. The routes authenticate by themselves: a
// join token is accepted here and nowhere in the Kubernetes API.
//
// Threads: Handle on any API thread. Destroy the routes once those have stopped, and before the
// image store.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "apiserver/auth/node_identity.h"
#include "base/certificate.h"
#include "client/remote/worker_protocol.h"
#include "http/message.h"
#include "server/control_plane/control_plane.h"
#include "server/workers/image_server.h"

namespace skiff::server {

class BlobRoutes;

struct WorkerRoutesOptions {
  TlsIdentity api_authority;
  std::map<std::string, std::string> settings;  // Enrollment::settings.
  ControlPlane* plane = nullptr;
  const runtime::ImageStore* images = nullptr;
  std::string origin;  // ServerList::origin.
  BlobRoutes* blobs = nullptr;
};

class WorkerRoutes {
 public:
  explicit WorkerRoutes(WorkerRoutesOptions options);

  // Answers a request whose path starts with client::kWorkerRoutes. `loop` is the calling thread's.
  void Handle(const std::shared_ptr<http::Exchange>& exchange, Executor* loop);

 private:
  using ExchangePtr = std::shared_ptr<http::Exchange>;

  // These run after a read barrier. They answer the exchange only if they return OK.
  absl::Status Route(const ExchangePtr& exchange, Executor* loop);
  absl::Status Enroll(const ExchangePtr& exchange, Executor* loop);
  absl::Status Withdraw(const ExchangePtr& exchange, Executor* loop, const std::string& name);
  absl::Status Release(const ExchangePtr& exchange, Executor* loop, const std::string& name);
  // Handles a renewal that PlanNode has refused with `refusal`.
  absl::Status ResolveAddressConflict(const ExchangePtr& exchange, Executor* loop,
                                      const client::EnrollRequest& request,
                                      const client::Enrollment& enrollment, absl::Status refusal);
  void ListServers(const ExchangePtr& exchange, Executor* loop);

  absl::StatusOr<apiserver::NodeIdentity> AuthenticateNode(const http::Exchange& exchange) const;
  absl::Status AuthorizeEnrollment(const http::Exchange& exchange,
                                   const client::EnrollRequest& request, const std::string& key_id,
                                   absl::Time now) const;
  api::ObjectPtr FindNode(const std::string& name) const;
  // Answers with `json`, or with its error, once the write is done.
  void CommitThenSend(client::Write write, const ExchangePtr& exchange, Executor* loop,
                      absl::StatusOr<std::string> json);
  void CommitThenSend(std::vector<client::Write> writes, const ExchangePtr& exchange,
                      Executor* loop, absl::StatusOr<std::string> json);

  const WorkerRoutesOptions options_;
  const std::string instance_;
  ImageServer images_{options_.images};
};

}  // namespace skiff::server
