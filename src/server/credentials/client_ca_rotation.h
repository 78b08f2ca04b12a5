// Rotates the client CA of a running server, and keeps all members at the latest generation through
// the ConfigMap kube-system/skiff-client-ca.
//
//   GET  kClientCaRoute            {"generation": N, "url": …}
//   POST kClientCaRoute RECORD     rotates; the record is its own credential
//   POST kClientCertificateRoute   a worker asks for the user of a certificate in DER:
//                                  {"name", "groups"}, {} if it has none, or 404 before a rotation
//
// A member that lags would accept an old certificate, catch up, and then carry out the request. So
// it needs a lease, which a read barrier gives it. A rotation succeeds when all leases have ended.
//
// Threads: Handle and the lease on any API thread; the others from any thread but `loop`.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "client/informer.h"
#include "http/message.h"
#include "server/control_plane/control_plane.h"
#include "server/credentials/client_ca.h"

namespace skiff::server {

inline constexpr char kClientCaRoute[] = "/skiff/v1/client-ca";

struct ClientCaRotationOptions {
  std::shared_ptr<ClientCa> ca;
  ControlPlane* plane = nullptr;  // Outlives Stop and the API threads.
  Executor* loop = nullptr;       // It may block on disk. Outlives Stop and the API threads.
  std::string url;
  // Called on `loop` after the CA has changed, and not after Stop.
  std::function<void()> on_change;
  Logger logger;
};

// Adopts the generation that the store has, if that is later.
absl::Status AdoptStoredClientCa(const store::Snapshot& state, ClientCa* ca);

class ClientCaRotation {
 public:
  using Done = absl::AnyInvocable<void(absl::Status) &&>;

  explicit ClientCaRotation(ClientCaRotationOptions options) : options_(std::move(options)) {}

  void Start();
  // Destroy this object after `loop` has stopped.
  void Stop();

  // Returns false if the path is none of the routes. `loop` is the calling thread's.
  bool Handle(const std::shared_ptr<http::Exchange>& exchange, Executor* loop);

  // Whether the CA is at least as new as every rotation that has reported success.
  bool HasLease() const;
  // Catches up with the store, and calls `done` on `loop`.
  void RenewLease(Executor* loop, Done done);

 private:
  void Answer(const std::shared_ptr<http::Exchange>& exchange, Executor* loop);
  // These run on the options' loop.
  void Rotate(const std::string& record, Done done);
  void Sync();
  void Publish(Done done);
  void RetryLater(const absl::Status& why);

  const ClientCaRotationOptions options_;
  std::unique_ptr<client::Informer> informer_;
  uint64_t announced_ = 0;
  Executor::TimerId retry_ = 0;
  bool stopped_ = false;
  std::atomic<int64_t> lease_end_ = 0;  // Clock::SinceBoot, in nanoseconds.
};

// The client's side, which calls the server that runs in `data_dir`. Both block.
absl::Status RotateClientCa(const std::string& data_dir);
// An administrator's kubeconfig for the server's current CA; empty before the first rotation.
absl::StatusOr<std::string> RotatedKubeconfig(const std::string& data_dir);

}  // namespace skiff::server
