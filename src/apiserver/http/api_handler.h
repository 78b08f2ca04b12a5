// The Kubernetes API on HTTP: paths to resources and verbs, bodies to messages, answers to bytes.
// What the verbs mean is rest/server.h's business.
//
// Threads: Handle runs on the loop that it was made for; so do its answers.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "apiserver/flow/fair_scheduler.h"
#include "apiserver/flow/flow_filter.h"
#include "apiserver/http/access.h"
#include "apiserver/http/answer.h"
#include "apiserver/http/discovery.h"
#include "apiserver/http/extra_routes.h"
#include "apiserver/http/fan_out.h"
#include "apiserver/http/negotiate.h"
#include "apiserver/http/request_info.h"
#include "apiserver/http/transport.h"
#include "apiserver/metrics/request_metrics.h"
#include "apiserver/openapi/openapi.h"
#include "apiserver/rest/server.h"
#include "base/metrics.h"
#include "base/uv_executor.h"
#include "client/node_api.h"
#include "http/message.h"

namespace skiff::apiserver {
class TestHooks;
}  // namespace skiff::apiserver

namespace skiff::apiserver::http {

class ApiHandler {
 public:
  // Everything outlives it. `nodes` may be null: there are no logs then. `openapi` and `seats`: the
  // same for all who serve the same. Without `seats` it has a pool of its own.
  ApiHandler(Server* server, UvExecutor* loop, client::NodeDirectory* nodes, Metrics* metrics,
             std::shared_ptr<const Access> access = std::make_shared<Access>(),
             std::shared_ptr<OpenApi> openapi = std::make_shared<OpenApi>(),
             std::shared_ptr<SeatPool> seats = nullptr);
  // On the loop, or once it has stopped.
  ~ApiHandler();

  void Handle(std::shared_ptr<Exchange> exchange);

  // The address that discovery names. Any thread.
  void SetAddress(std::string address);
  // Call it before the first request. `routes` may be null, and outlives the requests.
  void SetExtraRoutes(ExtraRoutes* routes) { extra_routes_ = routes; }
  // The same for the test control API.
  void SetTestHooks(TestHooks* hooks) { test_hooks_ = hooks; }

 private:
  // Where a path leads, what is to be done there, and for whom.
  struct Target {
    const api::ResourceInfo* resource = nullptr;
    CustomVersionPtr custom;  // Of a custom resource.
    std::string name_space;
    std::string name;
    std::string subresource;
    absl::string_view below;  // Of the request's path what follows that: "/index.html".
    absl::string_view verb;   // A literal.
    UserPtr user;
    HookedPtr hooked;                                 // For GetNow and ListNow.
    absl::Duration until = absl::InfiniteDuration();  // How long the client waits.
    FairScheduler::ClientId client = 0;
  };
  using ExchangePtr = std::shared_ptr<Exchange>;

  void Serve(const ExchangePtr& exchange, const RequestInfo& info,
             const absl::StatusOr<UserPtr>& user);
  void Execute(const ExchangePtr& exchange, const RequestInfo& info, const UserPtr& user);
  // Runs `work` when `client` has its turn; not at all if the connection has closed by then.
  void Schedule(FairScheduler::ClientId client, Exchange& exchange, Executor::Task work);
  bool HandleMeta(const ExchangePtr& exchange, const User& user);
  void HandleDiscovery(const ExchangePtr& exchange, const User& user);
  const Discovery& WhatIsServed();
  void SendOpenApi(const ExchangePtr& exchange, const User& user);
  OpenApi::Text OpenApiIndex();
  void SendIssuer(const ExchangePtr& exchange);
  void SendGroups(const ExchangePtr& exchange, bool core, std::string plain);
  const Document& Cached(const std::string& key, const std::string& content_type,
                         absl::FunctionRef<std::shared_ptr<const std::string>()> make);
  void Route(const ExchangePtr& exchange, const RequestInfo& info, UserPtr user);
  void SendNothingThere(Exchange& exchange, absl::string_view group);
  // What this server does not answer for: who does is asked, if there is somebody.
  void AnswerElsewhere(const ExchangePtr& exchange, absl::string_view group,
                       absl::string_view version, const User& user);
  static bool FitsPath(const Target& target);
  void HandleResource(const ExchangePtr& exchange, const Target& target);
  void SendScale(Exchange& exchange, const api::Object& object, const Format& format,
                 const std::vector<std::string>& warnings = {});
  void Read(const ExchangePtr& exchange, const Target& target);
  // An error that a read ended with; or, where a webhook is to be asked first, the same request
  // again with its answer.
  void SendErrorOrAsk(const ExchangePtr& exchange, const Target& target, const absl::Status& error);
  void GetOne(const ExchangePtr& exchange, const Target& target);
  void List(const ExchangePtr& exchange, const Target& target);
  void SendList(Exchange& exchange, const api::ResourceInfo& resource, const Format& format,
                const client::ListResult& result, const std::vector<std::string>& warnings = {});
  void SendList(const ExchangePtr& exchange, const Target& target,
                const client::ListOptions& options, bool exact);
  void Watch(const ExchangePtr& exchange, const Target& target);
  void Logs(const ExchangePtr& exchange, const Target& target);
  static bool IsConnect(absl::string_view subresource);
  void Connect(const ExchangePtr& exchange, const Target& target);
  absl::Status ServeStream(const ExchangePtr& exchange, const Target& target,
                           const corev1::Pod& pod);
  absl::Status ServeProcess(const ExchangePtr& exchange, const Target& target,
                            const corev1::Pod& pod);
  absl::Status ServePorts(const ExchangePtr& exchange, const Target& target,
                          const corev1::Pod& pod);
  void Proxy(const ExchangePtr& exchange, const Target& target);
  void AskNode(const ExchangePtr& exchange, const Target& target, const std::string& name,
               const std::string& path);
  void Create(const ExchangePtr& exchange, const Target& target);
  void Update(const ExchangePtr& exchange, const Target& target);
  void Patch(const ExchangePtr& exchange, const Target& target);
  void Delete(const ExchangePtr& exchange, const Target& target);
  void DeleteCollection(const ExchangePtr& exchange, const Target& target);

  absl::StatusOr<Target> TargetOf(const RequestInfo& info, UserPtr user);
  WriteOptions WriteOptionsOf(const Target& target, bool dry_run,
                              std::shared_ptr<std::vector<std::string>> warnings) const;
  // For writes that create what is not there: whether who asks may.
  std::function<absl::Status()> MayCreate(const ExchangePtr& exchange, const Target& target) const;

  Server* const server_;
  UvExecutor* const loop_;
  client::NodeDirectory* const nodes_;
  Metrics* const metrics_;
  const std::shared_ptr<const Access> access_;
  const std::shared_ptr<OpenApi> openapi_;
  const std::shared_ptr<FairScheduler> scheduler_;
  FlowFilter flow_filter_;
  const std::shared_ptr<FanOut> fan_out_ = std::make_shared<FanOut>(loop_);
  std::string address_;
  ExtraRoutes* extra_routes_ = nullptr;
  TestHooks* test_hooks_ = nullptr;
  std::unique_ptr<const Discovery> discovery_;
  std::map<std::string, Document> documents_;  // By path and version; there are few.
  RequestMetrics request_metrics_{metrics_};
  // Answers that come after this object is gone find it so.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::apiserver::http
