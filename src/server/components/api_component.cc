#include "server/components/api_component.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/thread.h"
#include "client/remote/worker_protocol.h"
#include "http/bind.h"
#include "server/control_plane/server_leases.h"
#include "server/credentials/join_token_records.h"
#include "server/serving/sign_in.h"
#include "server/workers/blob_routes.h"
#include "server/workers/node_enrollment.h"

namespace skiff::server {
namespace {

class RouteList final : public apiserver::http::ExtraRoutes {
 public:
  explicit RouteList(std::vector<ExtraRoutes*> routes) : routes_(std::move(routes)) {}

  bool Serve(const apiserver::http::RoutedRequest& request) override {
    return absl::c_any_of(routes_, [&request](ExtraRoutes* each) { return each->Serve(request); });
  }

 private:
  const std::vector<ExtraRoutes*> routes_;
};

}  // namespace

absl::Status ApiComponent::Start() {
  const ClusterOptions& options = base_.context.options;
  if (options.listen.empty()) {
    if (options.authentication_config.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError("authentication_config needs the option listen");
  }
  SKIFF_ASSIGN_OR_RETURN(const ListenAddress where, ParseListen(options.listen));
  SKIFF_ASSIGN_OR_RETURN(const std::optional<TlsContext> tls, MakeTls(where));
  SKIFF_RETURN_IF_ERROR(MakeAccess());
  auto bound = apiserver::http::Bind(where.address);
  // To callers, kAlreadyExists would mean an object and not a busy port.
  if (absl::IsAlreadyExists(bound.status())) {
    return absl::FailedPreconditionError(bound.status().message());
  }
  SKIFF_RETURN_IF_ERROR(bound.status());
  url_ = absl::StrCat(tls ? "https://" : "http://", bound->address);
  SKIFF_ASSIGN_OR_RETURN(auto front_proxy, ShareFrontProxy());
  MakeThreads(tls, std::move(front_proxy));
  if (tls && plane_.single() != nullptr) AcceptWorkers(where, bound->address);
  SKIFF_RETURN_IF_ERROR(threads_->ListenOn(std::move(bound->socket)));
  SKIFF_RETURN_IF_ERROR(ListenForPods());
  ServeMembers(bound->address);
  if (rotation_ != nullptr) rotation_->Start();
  return absl::OkStatus();
}

absl::Status ApiComponent::Stop(const StopRequest& /*request*/) {
  if (rotation_ != nullptr) rotation_->Stop();
  if (threads_ != nullptr) {
    threads_->Close();
  } else {
    access_.reset();  // Its authenticator may be reading the store.
  }
  return absl::OkStatus();
}

// The threads run until the store has closed, because its last writes are answered on them.
void ApiComponent::Release() {
  if (threads_ != nullptr) threads_->Stop();
  worker_routes_.reset();
}

absl::StatusOr<ApiResponse> ApiComponent::Request(const ApiRequest& request,
                                                  const client::User* user) {
  if (const MutexLock lock(&late_start_); threads_ == nullptr) {
    SKIFF_RETURN_IF_ERROR(CheckEventLoopCanStart());
    SKIFF_RETURN_IF_ERROR(MakeAccess());
    MakeThreads(std::nullopt, nullptr);
    ServeMembers("localhost");
  }
  return threads_->Request(request, user, &closing_);
}

std::string ApiComponent::AdminKubeconfig(bool rotated) const {
  if (!certificates_) return Kubeconfig(url_, nullptr);
  ApiCertificates certificates = *certificates_;
  const auto ca = rotated ? base_.credentials.client_ca()->current() : nullptr;
  if (ca != nullptr && ca->number != 0) certificates.admin = ca->admin;
  return Kubeconfig(url_, &certificates);
}

// Returns nothing for a listener without TLS.
absl::StatusOr<std::optional<TlsContext>> ApiComponent::MakeTls(const ListenAddress& where) {
  if (where.in_the_clear) return std::nullopt;
  SKIFF_ASSIGN_OR_RETURN(certificates_,
                         MakeApiCertificates(base_.credentials.authority(), where.host,
                                             SystemClock().Now(), base_.settings.network()));
  const ApiOverrides& overrides = base_.context.overrides;
  TlsOptions options;
  options.identity = overrides.serving.value_or(certificates_->server);
  options.authorities_pem = certificates_->authority_pem + overrides.client_ca_pem;
  options.peer = TlsOptions::Peer::kOptional;
  options.allow_1_2 = true;
  options.protocols = {apiserver::http::kHttp2, apiserver::http::kHttp1};
  return TlsContext::Make(options);
}

absl::Status ApiComponent::MakeAccess() {
  const ClusterOptions& options = base_.context.options;
  auto access = std::make_shared<apiserver::http::Access>();
  access->authorizer = plane_.first_authorizer();
  access->audit_log = base_.files.audit_log();
  if (!options.token_auth_file.empty()) {
    SKIFF_ASSIGN_OR_RETURN(access->authenticator, ReadTokens(options.token_auth_file));
  }
  access->authenticator.SetCertificates(
      [ca = base_.credentials.client_ca()](const TlsSession& tls) { return ca->Identify(tls); });
  if (!options.authentication_config.empty()) {
    const auto state = [single = plane_.single(), group = plane_.group()] {
      return single != nullptr ? single->server().snapshot() : group->Latest();
    };
    const api::ClusterNetwork& network = base_.settings.network();
    SKIFF_RETURN_IF_ERROR(ConfigureSignIn(
        {options.authentication_config, network.TokenIssuer(), network.domain, state},
        base_.context.Log("authentication"), &access->authenticator));
  }
  access_ = std::move(access);
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<const apiserver::FrontProxy>> ApiComponent::ShareFrontProxy() {
  SKIFF_ASSIGN_OR_RETURN(apiserver::FrontProxy made,
                         MakeFrontProxy(base_.credentials.authority(), SystemClock().Now()));
  made.client_authority_pem = base_.credentials.client_ca()->current()->authority.certificate_pem;
  auto front_proxy = std::make_shared<const apiserver::FrontProxy>(std::move(made));
  plane_.collector()->SetFrontProxy(front_proxy);
  return front_proxy;
}

void ApiComponent::MakeThreads(const std::optional<TlsContext>& tls,
                               std::shared_ptr<const apiserver::FrontProxy> front_proxy) {
  threads_ = std::make_unique<ApiThreads>(tls, access_, std::move(front_proxy), nodes_.all(),
                                          &base_.context.metrics);
  image_routes_ = std::make_unique<images::ImageRoutes>(images_.service(), plane_.host_client());
  extra_routes_ = std::make_unique<RouteList>(
      std::vector<apiserver::http::ExtraRoutes*>{image_routes_.get(), blobs_.routes()});
  threads_->SetExtraRoutes(extra_routes_.get());
  threads_->SetTestHooks(additions_().test_hooks);
}

// `bound` is the "HOST:PORT" that http::Bind has returned for `where`.
void ApiComponent::AcceptWorkers(const ListenAddress& where, const std::string& bound) {
  const ClusterOptions& options = base_.context.options;
  const CredentialsComponent& credentials = base_.credentials;
  WorkerRoutesOptions routes{
      credentials.authority(), {{client::kNetworkSetting, base_.settings.network().Encode()}},
      plane_.single(),         nodes_.local()->images(),
      nodes_.origin(),         blobs_.routes()};
  if (options.ipv6_routed) routes.settings[client::kIpv6RoutedSetting] = "true";
  worker_routes_ = std::make_unique<WorkerRoutes>(std::move(routes));
  threads_->SetWorkerRoutes(worker_routes_.get());
  // The test API signs its clients' certificates with the CA of the start.
  Executor* const disk_loop = additions_().disk_loop;
  if (disk_loop != nullptr && base_.loops.virtual_time() == nullptr && !options.test_api) {
    rotation_ = std::make_unique<ClientCaRotation>(ClientCaRotationOptions{
        credentials.client_ca(), plane_.single(), disk_loop, url_,
        [this] { threads_->OnClientCaChange(); }, base_.context.Log("authentication")});
  }
  threads_->SetClientCa(credentials.client_ca().get(), rotation_.get());
  const bool everywhere = where.host == "0.0.0.0" || where.host == "::";
  const std::string port = bound.substr(bound.rfind(':'));
  const absl::Status saved =
      SaveApiAddress(base_.files.home().path(), everywhere ? "localhost" + port : bound);
  if (!saved.ok()) {
    base_.context.Log("workers").Warning("join tokens cannot be listed or revoked: %s",
                                         saved.message());
  }
  const auto& identity = credentials.identity();
  if (!identity) return;
  const std::string& host = everywhere ? identity->address : bound;
  PublishServerAddress(plane_.client(), base_.loops.front(), identity->name,
                       host.substr(0, host.rfind(':')) + port);
}

absl::Status ApiComponent::ListenForPods() {
  SKIFF_ASSIGN_OR_RETURN(std::vector<UniqueFd> sockets, nodes_.local()->BindApi());
  for (UniqueFd& socket : sockets) SKIFF_RETURN_IF_ERROR(threads_->ListenOn(std::move(socket)));
  if (nodes_.kubelet_ports() == nullptr) return absl::OkStatus();
  return nodes_.kubelet_ports()->Serve(base_.loops.front()->uv(), nodes_.local(),
                                       base_.credentials.client_ca(), *access_,
                                       &plane_.single()->server());
}

void ApiComponent::ServeMembers(const std::string& address) {
  const auto serve = [this, address](int member, ControlPlane* plane) {
    threads_->Serve(member, address, plane == nullptr ? nullptr : &plane->server(),
                    [plane] { return plane->leads(); });
  };
  MemberGroup* const group = plane_.group();
  if (group == nullptr) return serve(0, plane_.single());
  group->Run([&] {
    group->OnReach([group, serve](int member, apiserver::Server* server) {
      serve(member, server == nullptr ? nullptr : group->plane(member));
    });
  });
}

}  // namespace skiff::server
