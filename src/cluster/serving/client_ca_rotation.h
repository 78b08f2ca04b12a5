// Rotates the client CA of a running server, and keeps all members at the latest generation through
// the ConfigMap kube-system/skiff-client-ca.
//
//   GET  kClientCaRoute            {"generation": N}
//   POST kClientCaRoute RECORD     {"url": …}; the record is its own credential
//   POST kClientCertificateRoute   a worker asks for the user of a certificate in DER:
//                                  {"name", "groups"}, {} if it has none, or 404 before a rotation
//
// Threads: Handle on any API thread; the others from any thread but `loop`.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/informer.h"
#include "cluster/control_plane/control_plane.h"
#include "cluster/serving/client_ca.h"
#include "http/message.h"

namespace skiff::cluster {

inline constexpr char kClientCaRoute[] = "/skiff/v1/client-ca";
inline constexpr char kClientCertificateRoute[] = "/skiff/v1/client-certificate";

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
  explicit ClientCaRotation(ClientCaRotationOptions options) : options_(std::move(options)) {}

  void Start();
  // Destroy this object after `loop` has stopped.
  void Stop();

  // Returns false if the path is none of the routes. `loop` is the calling thread's.
  bool Handle(const std::shared_ptr<http::Exchange>& exchange, Executor* loop);

 private:
  using Done = absl::AnyInvocable<void(absl::Status) &&>;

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
};

// The client's side: rotates through the server that runs in `data_dir`, and returns the new
// administrator's kubeconfig. Blocks.
absl::StatusOr<std::string> RotateClientCa(const std::string& data_dir);

}  // namespace skiff::cluster
