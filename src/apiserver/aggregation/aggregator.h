// Finds out which aggregated API servers answer, and what they serve. Tells the server, for
// requests and discovery, and the APIServices, in their condition Available.
//
//   Aggregator aggregator(&server, &loop, std::make_unique<HttpsClient>(), proxy, leads);
//   …  server.aggregated()->front()->available  …
//
// Each member of a control plane has its own: what one can reach another may not. The conditions
// say what the one that leads has found.
//
// Threads: made and used on the loop; it goes there as well.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "apiserver/aggregation/aggregated_api.h"
#include "apiserver/aggregation/front_proxy.h"
#include "apiserver/rest/server.h"
#include "client/informer.h"

namespace skiff::apiserver {

class Aggregator {
 public:
  // `server` and `loop` outlive it. `leads`: whether this member does now; called on the loop.
  Aggregator(Server* server, Executor* loop, std::unique_ptr<HttpsPort> https,
             std::shared_ptr<const FrontProxy> proxy, std::function<bool()> leads);
  ~Aggregator();

  AuthenticationMap& authentication_map() { return authentication_map_; }

 private:
  struct Known {
    std::shared_ptr<const AggregatedApi> api;
    Executor::TimerId next_check = 0;
    uint64_t check = 0;  // Answers to earlier ones are of no interest.
  };
  // What a check has found, as the condition has it.
  struct Finding {
    std::string reason;
    std::string message;
  };

  void OnApiService(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void Check(const std::string& name);
  // `answered` is told of the answer on the loop, unless another check has begun since.
  void Ask(const std::string& name, const std::string& address, const std::string& path,
           std::function<void(const absl::StatusOr<HttpsReply>& reply)> answered);
  void Answered(const std::string& name, const std::string& url, const std::string& address,
                const absl::StatusOr<HttpsReply>& reply);
  void Conclude(const std::string& name, const Finding& finding, std::string resources = "",
                std::string openapi_hash = "");
  void CheckAfter(absl::Duration delay, const std::string& name);
  void Tell(const std::string& name, const Finding& finding);
  void Publish();
  static Finding WhyNowhere(const ServicePort& service, const store::Snapshot& snapshot);

  Server* const server_;
  Executor* const loop_;
  const std::unique_ptr<HttpsPort> https_;
  const std::shared_ptr<const FrontProxy> proxy_;
  const std::function<bool()> leads_;
  AuthenticationMap authentication_map_;
  client::Informer api_services_;
  std::map<std::string, Known> known_;  // By the APIService's name.
  uint64_t checks_ = 0;
  // Answers that come after this object is gone find it so.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::apiserver
