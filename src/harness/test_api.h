// The test control API (docs/test-api.md): the harness, clients under test and explorations, for
// Cluster::TestRequest and over HTTP.
//
// Threads: any. Call blocks; Serve runs it on a pool. The object outlives the API server's loops
// and the host program's controllers.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "apiserver/testing/test_hooks.h"
#include "base/elastic_pool.h"
#include "harness/exploration.h"
#include "harness/test_clients.h"
#include "harness/test_routes.h"

namespace skiff::harness {

class TestApi final : public apiserver::TestHooks {
 public:
  explicit TestApi(TestApiParts parts);

  // As Cluster::TestRequest.
  absl::StatusOr<std::string> Call(const std::string& method, const std::string& path,
                                   const std::string& body);
  extensions::ControllerInterceptor* InterceptorOf(const std::string& name) {
    return clients_.InterceptorOf(name);
  }

  // Makes the calls that wait return kUnavailable.
  void EndWaits() { clients_.EndWaits(); }
  // Joins its threads. Call it after the last Call has returned, while the cluster's loops run.
  void Stop();

  bool Serve(const std::shared_ptr<http::Exchange>& exchange, const apiserver::User& user,
             Executor* loop) override;
  std::shared_ptr<apiserver::TestClient> ClientOf(const apiserver::User& user) override {
    return clients_.FindByUser(user.name);
  }

 private:
  using Result = absl::StatusOr<api::JsonValue>;

  Result Dispatch(const TestCall& call);
  Result WithTime(const absl::Status& status) const;
  Result OnSavedState(const TestCall& call);
  Result PutClient(const TestCall& call);
  Result OnClient(const TestCall& call);
  Result OnExploration(const TestCall& call);

  const TestApiParts parts_;
  TestClients clients_{&parts_};

  // Held by the calls that settle or replace the state of the cluster.
  Mutex mutex_;
  std::map<std::string, std::shared_ptr<const SavedCluster>> saved_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<Exploration> exploration_ ABSL_GUARDED_BY(mutex_);

  Mutex pool_mutex_;
  std::unique_ptr<ElasticPool> pool_ ABSL_GUARDED_BY(pool_mutex_);  // Null after Stop.
};

}  // namespace skiff::harness
