#include "worker/remote/server_link.h"

#include <utility>

#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/status.h"
#include "client/remote/worker_protocol.h"
#include "worker/remote/kubelet_reviews.h"

namespace skiff::worker {

ServerLink::ServerLink(WorkerDirectory* directory, WorkerIdentity identity,
                       client::EnrollRequest request, Logger logger)
    : directory_(directory),
      logger_(std::move(logger)),
      identity_(std::move(identity)),
      pool_(&loop_, identity_.servers,
            {.ca_pem = identity_.ca_pem,
             .identity = {identity_.enrollment.client_certificate_pem, directory->key_pem()}},
            logger_, [this] { OnPoolChange(); }),
      offline_(
          &remote_, &loop_, directory->cache_dir(), [this] { return pool_.offline(); }, logger_),
      renewer_(&pool_, std::move(request), logger_,
               [this](const auto& enrollment) { OnRenewal(enrollment); }) {}

ServerLink::~ServerLink() { Stop(); }

absl::Status ServerLink::Start(bool renew) {
  Notification done;
  absl::Status status;
  loop_.Post([&] {
    pool_.Start();
    if (!renew) {
      renewer_.ScheduleAfter(identity_.enrollment);
      return done.Notify();
    }
    on_first_renewal_ = [&](absl::Status renewed) {
      status = std::move(renewed);
      done.Notify();
    };
    renewer_.RenewNow();
  });
  done.WaitForNotification();
  const bool refused = absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status) ||
                       absl::IsAlreadyExists(status) || absl::IsInvalidArgument(status);
  return refused ? status : absl::OkStatus();
}

WorkerIdentity ServerLink::identity() {
  WorkerIdentity out;
  RunOnLoop(&loop_, [&] { out = identity_; });
  return out;
}

bool ServerLink::offline() {
  bool out = true;
  RunOnLoop(&loop_, [&] { out = pool_.offline(); });
  return out;
}

ImageServers ServerLink::image_servers() {
  ImageServers out;
  RunOnLoop(&loop_, [&] { out = {pool_.addresses(), pool_.tls()}; });
  return out;
}

void ServerLink::Save() {
  if (const absl::Status saved = directory_->Save(identity_); !saved.ok()) {
    logger_.Error("cannot save the node's certificates and servers: %s", saved.message());
  }
}

void ServerLink::OnPoolChange() {
  if (std::exchange(identity_.servers, pool_.addresses()) != pool_.addresses()) Save();
  if (on_server_) on_server_(pool_.current());
  // A worker that has started without a server claims its address with this renewal.
  renewer_.RetryNow();
}

void ServerLink::OnRenewal(const absl::StatusOr<client::Enrollment>& enrollment) {
  if (enrollment.ok()) {
    identity_.enrollment = *enrollment;
    Save();
    pool_.SetIdentity({enrollment->client_certificate_pem, directory_->key_pem()});
    absl::Status served =
        kubelet_ == nullptr
            ? absl::OkStatus()
            : kubelet_->SetIdentity({enrollment->serving_certificate_pem, directory_->key_pem()},
                                    enrollment->kubelet_ca_pem);
    if (kubelet_ != nullptr) served.Update(ServeReports());
    if (!served.ok()) logger_.Error("cannot use the new serving certificate: %s", served.message());
  }
  if (on_first_renewal_) std::exchange(on_first_renewal_, nullptr)(enrollment.status());
}

absl::Status ServerLink::ServeKubelet(UniqueFd socket, client::NodeDirectory* nodes) {
  absl::Status status;
  // On the loop, so that no renewal comes between reading the certificate and using it.
  RunOnLoop(&loop_, [&] {
    const client::Enrollment& enrollment = identity_.enrollment;
    auto server = streaming::KubeletServer::Start(
        &loop_, std::move(socket), {enrollment.serving_certificate_pem, directory_->key_pem()},
        enrollment.kubelet_ca_pem, nodes, std::bind_front(&ServerLink::CheckCaller, this));
    status = server.status();
    if (!server.ok()) return;
    kubelet_ = *std::move(server);
    status = ServeReports();
  });
  return status;
}

void ServerLink::CheckCaller(const streaming::KubeletCaller& caller,
                             std::function<void(bool)> done) {
  const auto is_own = [this, caller] {
    const client::ServerList& servers = pool_.last_probe();
    return !pool_.current().empty() &&
           streaming::IsOwnCluster(caller, servers.origin, servers.sole_server);
  };
  if (is_own()) return done(true);
  // The caller may have replaced this worker's server since the last probe.
  pool_.Refresh([is_own, done = std::move(done)] { done(is_own()); });
}

// Without a certificate for its address, the port serves clients that do not verify it.
absl::Status ServerLink::ServeReports() {
  const client::Enrollment& enrollment = identity_.enrollment;
  const auto issued = enrollment.settings.find(client::kReportCertificateSetting);
  const std::string& certificate =
      issued == enrollment.settings.end() ? enrollment.serving_certificate_pem : issued->second;
  return kubelet_->ServeReports({identity_.name,
                                 {certificate, directory_->key_pem()},
                                 identity_.ca_pem,
                                 AuthorizerByReviews(&pool_)});
}

void ServerLink::OnServer(std::function<void(const std::string& address)> listener) {
  RunOnLoop(&loop_, [&] {
    on_server_ = std::move(listener);
    on_server_(pool_.current().empty() ? pool_.addresses().front() : pool_.current());
  });
}

absl::StatusOr<std::string> ServerLink::Call(const char* method, const char* target,
                                             std::string json) {
  Notification done;
  absl::StatusOr<std::string> response;
  loop_.Post([&] {
    client::ServerPool::Call call;
    call.method = method;
    call.target = target;
    if (!json.empty()) call.headers = {{"Content-Type", "application/json"}};
    call.body = std::move(json);
    call.on_done = [&](absl::StatusOr<std::string> body) {
      response = std::move(body);
      done.Notify();
    };
    pool_.Send(std::move(call));
  });
  done.WaitForNotification();
  return response;
}

absl::Status ServerLink::Withdraw() { return Call("DELETE", client::kNodeRoute).status(); }

void ServerLink::Reconnect() {
  RunOnLoop(&loop_, [this] { pool_.Reconnect(); });
}

absl::Status ServerLink::ClaimAddress(const std::string& address) {
  client::EnrollRequest request;
  RunOnLoop(&loop_, [&] { request = renewer_.request(); });
  request.address = address;
  request.now = loop_.clock().Now();
  SKIFF_ASSIGN_OR_RETURN(const std::string body,
                         Call("POST", client::kNodeRoute, client::ToJson(request)));
  SKIFF_ASSIGN_OR_RETURN(const client::Enrollment enrollment, client::ParseEnrollment(body));
  RunOnLoop(&loop_, [&] {
    renewer_.SetAddress(address);
    identity_.node_ip = address;
    OnRenewal(enrollment);
  });
  return absl::OkStatus();
}

absl::Status ServerLink::ReleaseAddress() { return Call("DELETE", client::kAddressRoute).status(); }

void ServerLink::CloseKubelet() {
  std::unique_ptr<streaming::KubeletServer> kubelet;
  RunOnLoop(&loop_, [&] { kubelet = std::move(kubelet_); });
}

void ServerLink::Close() {
  RunOnLoop(&loop_, [this] { on_server_ = nullptr; });
  CloseKubelet();
}

void ServerLink::Stop() {
  Close();
  RunOnLoop(&loop_, [this] { pool_.Stop(); });
  loop_.Stop();
}

}  // namespace skiff::worker
