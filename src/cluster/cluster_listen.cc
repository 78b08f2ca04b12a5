// Opens the API of a LocalCluster to HTTP clients, pods and workers.
#include "absl/strings/str_cat.h"
#include "apiserver/rest/server.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "cluster/local_cluster.h"
#include "harness/test_api.h"
#include "http/bind.h"
#include "server/control_plane/server_leases.h"
#include "server/credentials/client_ca_rotation.h"
#include "server/credentials/join_token_records.h"
#include "server/serving/sign_in.h"
#include "server/workers/node_enrollment.h"

namespace skiff::cluster {

std::string LocalCluster::kubeconfig() const {
  if (!certificates_) return server::Kubeconfig(url_, nullptr);
  server::ApiCertificates certificates = *certificates_;
  // A forked child must not take the lock that another thread may have held.
  if (const auto ca = inherited() ? nullptr : client_ca_->current(); ca && ca->number != 0) {
    certificates.admin = ca->admin;
  }
  return server::Kubeconfig(url_, &certificates);
}

// The host at which other members, or else clients, reach this process.
std::string LocalCluster::ReachedAt() const {
  if (!identity_ && options_.listen.empty()) return "";
  const auto address = server::ParseListen(identity_ ? identity_->address : options_.listen);
  return address.ok() ? address->host : "";
}

// `bound` is the "HOST:PORT" that http::Bind has returned for `where`.
void LocalCluster::AcceptWorkers(const server::ListenAddress& where, const std::string& bound) {
  if (where.in_the_clear || control_plane_ == nullptr) return;
  server::WorkerRoutesOptions routes{authority_,
                                     {{client::kNetworkSetting, network_.Encode()}},
                                     control_plane_.get(),
                                     nodes_->images(),
                                     all_nodes_->origin()};
  if (options_.ipv6_routed) routes.settings[client::kIpv6RoutedSetting] = "true";
  worker_routes_ = std::make_unique<server::WorkerRoutes>(std::move(routes));
  api_threads_->SetWorkerRoutes(worker_routes_.get());
  // The test API signs its clients' certificates with the CA of the start.
  if (admin_loop_ != nullptr && virtual_time_ == nullptr && !options_.test_api) {
    client_ca_rotation_ =
        std::make_shared<server::ClientCaRotation>(server::ClientCaRotationOptions{
            client_ca_, control_plane_.get(), admin_loop_.get(), url_,
            [this] { api_threads_->OnClientCaChange(); }, Logger(sink_, "authentication")});
  }
  api_threads_->SetClientCa(client_ca_.get(), client_ca_rotation_.get());
  const bool everywhere = where.host == "0.0.0.0" || where.host == "::";
  const absl::Status saved = server::SaveApiAddress(
      home_->path(), everywhere ? "localhost" + bound.substr(bound.rfind(':')) : bound);
  if (!saved.ok()) {
    Logger(sink_, "workers")
        .Warning("join tokens cannot be listed or revoked: %s", saved.message());
  }
  if (!identity_) return;
  const std::string& host = everywhere ? identity_->address : bound;
  server::PublishServerAddress(Served(), front_.get(), identity_->name,
                               host.substr(0, host.rfind(':')) + bound.substr(bound.rfind(':')));
}

absl::Status LocalCluster::Listen() {
  if (options_.listen.empty()) {
    if (options_.authentication_config.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError("authentication_config needs the option listen");
  }
  SKIFF_ASSIGN_OR_RETURN(const server::ListenAddress where, server::ParseListen(options_.listen));
  SKIFF_ASSIGN_OR_RETURN(const std::optional<TlsContext> tls, ApiTls(where));
  SKIFF_ASSIGN_OR_RETURN(access_, ApiAccess());
  auto bound = apiserver::http::Bind(where.address);
  if (absl::IsAlreadyExists(bound.status())) {  // As bind(2) has it: no object is meant.
    return absl::FailedPreconditionError(bound.status().message());
  }
  SKIFF_RETURN_IF_ERROR(bound.status());
  url_ = absl::StrCat(tls ? "https://" : "http://", bound->address);
  SKIFF_ASSIGN_OR_RETURN(apiserver::FrontProxy front_proxy,
                         server::MakeFrontProxy(authority_, SystemClock().Now()));
  front_proxy.client_authority_pem = client_ca_->current()->authority.certificate_pem;
  collector_->SetFrontProxy(std::make_shared<const apiserver::FrontProxy>(front_proxy));
  api_threads_ = std::make_unique<server::ApiThreads>(
      tls, access_, std::make_shared<const apiserver::FrontProxy>(std::move(front_proxy)),
      AllNodes(), &metrics_);
  image_routes_ = std::make_unique<images::ImageRoutes>(images_.get(), client());
  api_threads_->SetExtraRoutes(image_routes_.get());
  api_threads_->SetTestHooks(test_api_.get());
  AcceptWorkers(where, bound->address);
  SKIFF_RETURN_IF_ERROR(api_threads_->ListenOn(std::move(bound->socket)));
  SKIFF_ASSIGN_OR_RETURN(std::vector<UniqueFd> in_pods, nodes_->BindApi());
  for (UniqueFd& inside : in_pods) {
    SKIFF_RETURN_IF_ERROR(api_threads_->ListenOn(std::move(inside)));
  }
  if (kubelet_ports_ != nullptr) {
    SKIFF_RETURN_IF_ERROR(kubelet_ports_->Serve(front_->uv(), nodes_.get(), client_ca_, *access_,
                                                &control_plane_->server()));
  }
  if (group_ == nullptr) {
    ServeBy(0, bound->address, control_plane_.get());
  } else {
    group_->Run([&] {
      group_->OnReach([this, address = bound->address](int member, apiserver::Server* server) {
        ServeBy(member, address, server == nullptr ? nullptr : group_->plane(member));
      });
    });
  }
  if (client_ca_rotation_ != nullptr) client_ca_rotation_->Start();
  return absl::OkStatus();
}

void LocalCluster::ServeBy(int member, const std::string& address, server::ControlPlane* plane) {
  api_threads_->Serve(member, address, plane == nullptr ? nullptr : &plane->server(),
                      [plane] { return plane->leads(); });
}

// None: it speaks in the clear.
absl::StatusOr<std::optional<TlsContext>> LocalCluster::ApiTls(const server::ListenAddress& where) {
  if (where.in_the_clear) return std::nullopt;
  SKIFF_ASSIGN_OR_RETURN(certificates_, server::MakeApiCertificates(authority_, where.host,
                                                                    SystemClock().Now(), network_));
  TlsOptions options;
  options.identity = overrides_.serving.value_or(certificates_->server);
  options.authorities_pem = certificates_->authority_pem + overrides_.client_ca_pem;
  options.peer = TlsOptions::Peer::kOptional;
  options.allow_1_2 = true;
  options.protocols = {apiserver::http::kHttp2, apiserver::http::kHttp1};
  return TlsContext::Make(options);
}

absl::StatusOr<std::shared_ptr<const apiserver::http::Access>> LocalCluster::ApiAccess() {
  auto access = std::make_shared<apiserver::http::Access>();
  access->authorizer = authorizer_;
  access->audit_log = audit_log_;
  if (!options_.token_auth_file.empty()) {
    SKIFF_ASSIGN_OR_RETURN(access->authenticator, server::ReadTokens(options_.token_auth_file));
  }
  access->authenticator.SetCertificates(
      [ca = client_ca_](const TlsSession& tls) { return ca->Identify(tls); });
  if (options_.authentication_config.empty()) return access;
  const auto state = [plane = control_plane_.get(), group = group_.get()] {
    return plane != nullptr ? plane->server().snapshot() : group->Latest();
  };
  SKIFF_RETURN_IF_ERROR(server::ConfigureSignIn(
      {options_.authentication_config, network_.TokenIssuer(), network_.domain, state},
      Logger(sink_, "authentication"), &access->authenticator));
  return access;
}

}  // namespace skiff::cluster
