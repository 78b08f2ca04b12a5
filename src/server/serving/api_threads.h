// The API over HTTP, on as many threads as it is worth: whichever has the fewest connections takes
// the next, and serves it to its end.
//
//   ApiThreads threads(tls, access, front_proxy, nodes, &metrics);
//   SKIFF_RETURN_IF_ERROR(threads.ListenOn(std::move(bound.socket)));
//   threads.Serve(0, bound.address, &control_plane->server(), leads);
//
// Threads: any but its own; calls block until its own have done what was asked.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "apiserver/aggregation/aggregator.h"
#include "apiserver/http/api_handler.h"
#include "apiserver/http/transport.h"
#include "base/tls.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"
#include "http/http_server.h"
#include "server/serving/local_request.h"

namespace skiff::server {

class ClientCa;
class ClientCaRotation;
class WorkerRoutes;

class ApiThreads {
 public:
  // Everything outlives it. Without `tls` it speaks in the clear. Without `front_proxy` it serves
  // no aggregated APIs.
  ApiThreads(const std::optional<TlsContext>& tls,
             std::shared_ptr<const apiserver::http::Access> access,
             std::shared_ptr<const apiserver::FrontProxy> front_proxy, client::NodeDirectory* nodes,
             Metrics* metrics);
  ~ApiThreads();

  // Call it before ListenOn. `routes` outlives Stop().
  void SetWorkerRoutes(WorkerRoutes* routes) { worker_routes_ = routes; }
  // Call it before ListenOn. Both outlive Stop(); `rotation` may be null.
  void SetClientCa(const ClientCa* ca, ClientCaRotation* rotation) {
    client_ca_ = ca;
    rotation_ = rotation;
  }
  // Closes the connections of earlier certificates, and publishes the CA for aggregated servers.
  void OnClientCaChange();
  // Call it before Serve. `routes` outlives Close().
  void SetExtraRoutes(apiserver::http::ExtraRoutes* routes) { extra_routes_ = routes; }
  // Call it before Serve. `hooks` may be null, and outlives Stop().
  void SetTestHooks(apiserver::TestHooks* hooks) { test_hooks_ = hooks; }

  // Takes connections of this socket as well, which is bound.
  absl::Status ListenOn(UniqueFd bound) { return listener_->ListenOn(std::move(bound)); }

  // As ServeLocalRequest.
  absl::StatusOr<ApiResponse> Request(const ApiRequest& request, const client::User* user,
                                      http::Cancellation* closing);

  // From now on requests may be answered by this member, whose address discovery gives. Null: it
  // can be reached no more. `leads`: whether it leads the others; any thread. Its store is closed
  // before this is destroyed, for what is being written then is answered here.
  void Serve(int member, const std::string& address, apiserver::Server* server,
             std::function<bool()> leads);

  // Takes no more connections, and ends all there are.
  void Close();
  // Ends the threads. What is still posted to them is forgotten.
  void Stop();

 private:
  // One thread, and what it serves with.
  struct Thread {
    std::unique_ptr<UvExecutor> loop;
    std::map<int, std::unique_ptr<apiserver::http::ApiHandler>> handlers;  // By member; the loop's.
    std::unique_ptr<apiserver::http::HttpServer> http;
  };

  static void Handle(Thread& thread, std::shared_ptr<http::Exchange> exchange);
  void Take(UniqueFd connection);
  void ServeWorkerRoute(const std::shared_ptr<http::Exchange>& exchange, Executor* loop);

  const std::shared_ptr<const apiserver::http::Access> access_;
  const std::shared_ptr<const apiserver::FrontProxy> front_proxy_;
  client::NodeDirectory* const nodes_;
  Metrics* const metrics_;
  WorkerRoutes* worker_routes_ = nullptr;
  const ClientCa* client_ca_ = nullptr;
  ClientCaRotation* rotation_ = nullptr;
  apiserver::http::ExtraRoutes* extra_routes_ = nullptr;
  apiserver::TestHooks* test_hooks_ = nullptr;
  const std::shared_ptr<apiserver::OpenApi> openapi_ = std::make_shared<apiserver::OpenApi>();
  std::vector<Thread> threads_;
  // By member; of the first thread's loop.
  std::map<int, std::unique_ptr<apiserver::Aggregator>> aggregators_;
  std::unique_ptr<apiserver::http::Listener> listener_;  // On the first.
};

}  // namespace skiff::server
