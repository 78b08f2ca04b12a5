#include "cluster/workers/server_link.h"

#include <utility>

#include "base/notification.h"
#include "base/run_on_loop.h"
#include "base/status.h"

namespace skiff::cluster {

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
}

void ServerLink::OnRenewal(const absl::StatusOr<client::Enrollment>& enrollment) {
  if (enrollment.ok()) {
    identity_.enrollment = *enrollment;
    Save();
    pool_.SetIdentity({enrollment->client_certificate_pem, directory_->key_pem()});
    const absl::Status served =
        kubelet_ == nullptr
            ? absl::OkStatus()
            : kubelet_->SetIdentity({enrollment->serving_certificate_pem, directory_->key_pem()},
                                    enrollment->kubelet_ca_pem);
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
        enrollment.kubelet_ca_pem, nodes);
    status = server.status();
    if (server.ok()) kubelet_ = *std::move(server);
  });
  return status;
}

void ServerLink::OnServer(std::function<void(const std::string& address)> listener) {
  RunOnLoop(&loop_, [&] {
    on_server_ = std::move(listener);
    on_server_(pool_.current().empty() ? pool_.addresses().front() : pool_.current());
  });
}

absl::Status ServerLink::Withdraw() {
  Notification done;
  absl::Status status;
  loop_.Post([&] {
    client::ServerPool::Call call;
    call.method = "DELETE";
    call.target = client::kNodeRoute;
    call.on_done = [&](const absl::StatusOr<std::string>& body) {
      status = body.status();
      done.Notify();
    };
    pool_.Send(std::move(call));
  });
  done.WaitForNotification();
  return status;
}

void ServerLink::Close() {
  std::unique_ptr<streaming::KubeletServer> kubelet;
  RunOnLoop(&loop_, [&] {
    on_server_ = nullptr;
    kubelet = std::move(kubelet_);
  });
}

void ServerLink::Stop() {
  Close();
  RunOnLoop(&loop_, [this] { pool_.Stop(); });
  loop_.Stop();
}

}  // namespace skiff::cluster
