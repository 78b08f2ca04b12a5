#include "server/serving/api_threads.h"

#include <algorithm>

#include "api/errors.h"
#include "apiserver/audit/audited_exchange.h"
#include "apiserver/auth/oidc_authenticator.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/options.h"
#include "base/notification.h"
#include "base/run_on_loop.h"
#include "images/image_routes.h"
#include "server/credentials/client_ca_rotation.h"
#include "server/membership/member_group.h"
#include "server/workers/worker_routes.h"

namespace skiff::server {
namespace {

// Beyond them the store, which has one thread, is what a write waits for.
constexpr unsigned int kMostThreads = 4;

// Other requests are served without a quorum too, so they must not wait for the client CA's lease.
bool UsesCertificateAndQuorum(const http::Exchange& exchange) {
  const http::Request& request = exchange.request();
  const apiserver::http::RequestInfo info = apiserver::http::InfoOf(request);
  const bool stale_read = apiserver::http::IsRead(request) && info.subresource.empty() &&
                          request.Query("resourceVersion") == "0";
  const bool review = info.group == "authentication.k8s.io" || info.group == "authorization.k8s.io";
  return info.is_resource && !stale_read && !review && !exchange.tls()->peer_certificate().empty();
}

// Calls `serve` unless the renewal fails, or takes longer than the request's timeout.
void ServeWithNewLease(std::shared_ptr<http::Exchange> exchange, ClientCaRotation* rotation,
                       const apiserver::http::Access& access, Executor* loop, http::Handler serve) {
  const absl::Duration timeout =
      apiserver::http::ReadTimeout(exchange->request()).value_or(absl::ZeroDuration());
  const auto finish =
      [waiting = std::make_shared<std::shared_ptr<http::Exchange>>(std::move(exchange)),
       log = access.audit_log, serve = std::move(serve)](const absl::Status& status) {
        const std::shared_ptr<http::Exchange> held = std::exchange(*waiting, nullptr);
        if (held == nullptr) return;
        if (status.ok()) return serve(held);
        const auto info = apiserver::http::InfoOf(held->request());
        apiserver::http::SendError(*apiserver::http::Audited(held, info, {}, log), status);
      };
  Executor::TimerId timer = 0;
  if (timeout > absl::ZeroDuration()) {
    timer = loop->PostAfter(timeout, [finish] {
      finish(api::ServerTimeout("request did not complete within requested timeout"));
    });
  }
  rotation->RenewLease(loop, [loop, timer, finish](const absl::Status& status) {
    loop->Cancel(timer);
    finish(status);
  });
}

}  // namespace

ApiThreads::ApiThreads(const std::optional<TlsContext>& tls,
                       std::shared_ptr<const apiserver::http::Access> access,
                       std::shared_ptr<const apiserver::FrontProxy> front_proxy,
                       client::NodeDirectory* nodes, Metrics* metrics)
    : access_(std::move(access)),
      front_proxy_(std::move(front_proxy)),
      nodes_(nodes),
      metrics_(metrics),
      threads_(std::min(uv_available_parallelism(), kMostThreads)) {
  apiserver::http::ConnectionLimits limits;
  limits.reject = apiserver::http::Refusal;
  limits.servers = threads_.size();
  limits.parser.in_parts = [](const http::Request& request) {
    return apiserver::http::IsProxied(request) || images::ImageRoutes::IsBuild(request);
  };
  for (Thread& thread : threads_) {
    thread.loop = std::make_unique<UvExecutor>("skiff-api");
    thread.http = std::make_unique<apiserver::http::HttpServer>(
        thread.loop.get(), limits,
        [this, &thread](std::shared_ptr<apiserver::http::Exchange> exchange) {
          if (worker_routes_ != nullptr &&
              exchange->request().path.starts_with(client::kWorkerRoutes)) {
            return ServeWorkerRoute(exchange, thread.loop.get());
          }
          const auto serve = std::bind_front(Handle, std::ref(thread));
          if (rotation_ == nullptr || rotation_->HasLease() ||
              !UsesCertificateAndQuorum(*exchange)) {
            return serve(std::move(exchange));
          }
          ServeWithNewLease(std::move(exchange), rotation_, *access_, thread.loop.get(), serve);
        },
        tls);
  }
  listener_ = std::make_unique<apiserver::http::Listener>(
      threads_.front().loop.get(), [this](UniqueFd connection) { Take(std::move(connection)); });
}

ApiThreads::~ApiThreads() {
  Close();
  Stop();
}

void ApiThreads::Handle(Thread& thread, std::shared_ptr<http::Exchange> exchange) {
  if (thread.handlers.empty()) return apiserver::http::SendError(*exchange, UnreachableMembers());
  thread.handlers.begin()->second->Handle(std::move(exchange));
}

absl::StatusOr<ApiResponse> ApiThreads::Request(const ApiRequest& request, const client::User* user,
                                                http::Cancellation* closing) {
  Thread& thread = threads_.back();
  return ServeLocalRequest(request, user, thread.loop.get(),
                           std::bind_front(Handle, std::ref(thread)), closing);
}

void ApiThreads::ServeWorkerRoute(const std::shared_ptr<http::Exchange>& exchange, Executor* loop) {
  if (client_ca_ != nullptr && client_ca_->IsRetired(*exchange->tls())) {
    return apiserver::http::SendError(*exchange, api::Unauthorized("Unauthorized"));
  }
  if (rotation_ != nullptr && rotation_->Handle(exchange, loop)) return;
  worker_routes_->Handle(exchange, loop);
}

void ApiThreads::OnClientCaChange() {
  for (const Thread& thread : threads_) {
    RunOnLoop(thread.loop.get(), [&] {
      thread.http->Disconnect([this](const TlsSession& tls) {
        const std::optional<client::UserPtr> user = client_ca_->Identify(tls);
        return user && *user == nullptr;
      });
    });
  }
  RunOnLoop(threads_.front().loop.get(), [this] {
    for (const auto& [member, aggregator] : aggregators_) {
      aggregator->authentication_map().SetClientAuthority(
          client_ca_->current()->authority.certificate_pem);
    }
  });
}

// Whoever has the fewest.
void ApiThreads::Take(UniqueFd connection) {
  const auto least =
      std::min_element(threads_.begin(), threads_.end(), [](const Thread& a, const Thread& b) {
        return a.http->connections() < b.http->connections();
      });
  least->http->Take(std::move(connection));
}

void ApiThreads::Serve(int member, const std::string& address, apiserver::Server* server,
                       std::function<bool()> leads) {
  std::vector<Notification> done(threads_.size());
  const auto seats = std::make_shared<apiserver::SeatPool>(metrics_);
  for (size_t i = 0; i < threads_.size(); ++i) {
    threads_[i].loop->Post([&, i] {
      Thread& thread = threads_[i];
      thread.handlers.erase(member);
      if (server != nullptr) {
        auto handler = std::make_unique<apiserver::http::ApiHandler>(
            server, thread.loop.get(), nodes_, metrics_, access_, openapi_, seats);
        handler->SetAddress(address);
        handler->SetExtraRoutes(extra_routes_);
        handler->SetTestHooks(test_hooks_);
        thread.handlers[member] = std::move(handler);
      }
      done[i].Notify();
    });
  }
  for (Notification& one : done) one.WaitForNotification();
  RunOnLoop(threads_.front().loop.get(), [&] {
    aggregators_.erase(member);
    if (server == nullptr || front_proxy_ == nullptr) return;
    aggregators_[member] = std::make_unique<apiserver::Aggregator>(
        server, threads_.front().loop.get(), std::make_unique<HttpsClient>(), front_proxy_,
        std::move(leads));
  });
}

void ApiThreads::Close() {
  if (auto* oidc = access_->authenticator.oidc()) oidc->Stop();
  listener_->Close();
  for (const Thread& thread : threads_) thread.http->Close();
  RunOnLoop(threads_.front().loop.get(), [this] { aggregators_.clear(); });
}

void ApiThreads::Stop() {
  for (const Thread& thread : threads_) thread.loop->Stop();
  for (Thread& thread : threads_) thread.handlers.clear();
}

}  // namespace skiff::server
