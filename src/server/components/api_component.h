// Serves the API to HTTP clients, pods and workers, if the option `listen` is set, and to
// Cluster::Request in any case.
//
// Threads: as Component. After Start, any thread may use the accessors, also after Release.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "http/client.h"
#include "images/image_routes.h"
#include "server/components/node_components.h"
#include "server/control_plane/api_listen.h"
#include "server/credentials/api_certificates.h"
#include "server/credentials/client_ca_rotation.h"
#include "server/serving/api_threads.h"
#include "server/workers/worker_routes.h"

namespace skiff::server {

// What the API takes from higher modules. Each may be null, and otherwise stays until Release.
struct ApiAdditions {
  Executor* disk_loop = nullptr;  // May block on disk. Without it the client CA cannot be rotated.
  apiserver::TestHooks* test_hooks = nullptr;
};

class ApiComponent final : public Component {
 public:
  // Start calls `additions`.
  ApiComponent(Foundation base, const ControlPlaneComponent& plane, const BlobsComponent& blobs,
               const NodesComponent& nodes, const ImagesComponent& images,
               std::function<ApiAdditions()> additions)
      : base_(base),
        plane_(plane),
        blobs_(blobs),
        nodes_(nodes),
        images_(images),
        additions_(std::move(additions)) {}

  absl::Status Start() override;
  void Interrupt(const absl::Status& /*why*/) override { closing_.Cancel(); }
  absl::Status Stop(const StopRequest& request) override;
  void Release() override;

  // Empty without a listener.
  const std::string& url() const { return url_; }
  // Empty without a TLS listener.
  const std::optional<ApiCertificates>& certificates() const { return certificates_; }
  // Returns the administrator's kubeconfig. `rotated` takes a lock, to follow the client CA.
  std::string AdminKubeconfig(bool rotated) const;

  // Serves a request, as the administrator or else as `user`. Without a listener,
  // the first call starts the server's threads. Not during or after Stop.
  absl::StatusOr<ApiResponse> Request(const ApiRequest& request, const client::User* user);

 private:
  absl::StatusOr<std::optional<TlsContext>> MakeTls(const ListenAddress& where);
  absl::Status MakeAccess();
  absl::StatusOr<std::shared_ptr<const apiserver::FrontProxy>> ShareFrontProxy();
  void MakeThreads(const std::optional<TlsContext>& tls,
                   std::shared_ptr<const apiserver::FrontProxy> front_proxy);
  void AcceptWorkers(const ListenAddress& where, const std::string& bound);
  absl::Status ListenForPods();
  void ServeMembers(const std::string& address);

  const Foundation base_;
  const ControlPlaneComponent& plane_;
  const BlobsComponent& blobs_;
  const NodesComponent& nodes_;
  const ImagesComponent& images_;
  const std::function<ApiAdditions()> additions_;
  std::string url_;
  std::optional<ApiCertificates> certificates_;
  std::shared_ptr<const apiserver::http::Access> access_;
  std::unique_ptr<ClientCaRotation> rotation_;  // Null unless the client CA can be rotated.
  std::unique_ptr<WorkerRoutes> worker_routes_;
  std::unique_ptr<images::ImageRoutes> image_routes_;
  std::unique_ptr<apiserver::http::ExtraRoutes> extra_routes_;
  std::unique_ptr<ApiThreads> threads_;
  Mutex late_start_;
  http::Cancellation closing_;
};

}  // namespace skiff::server
