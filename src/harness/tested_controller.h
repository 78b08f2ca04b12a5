// The API as a controller of the host program sees it while the test control API is on: its calls
// and watches pass through a TestClient.
//
// Threads: any, as client::Client.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "apiserver/rest/server.h"
#include "apiserver/testing/test_client.h"
#include "extensions/extensions.h"

namespace skiff::harness {

class TestedController final : public extensions::ControllerInterceptor, public client::Client {
 public:
  // `inner` carries the calls to `server`, and blocking calls are answered on `front`. All three
  // outlive every call.
  TestedController(std::shared_ptr<apiserver::TestClient> tested, apiserver::Server* server,
                   client::Client* inner, Executor* front)
      : tested_(std::move(tested)), server_(server), inner_(inner), objects_(this, front, inner) {}

  client::Client* client() override { return this; }
  sdk::Objects* objects() override { return &objects_; }
  bool TakeCrash() override;

  void Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
           Executor* reply_on, client::Callback<api::ObjectPtr> done) override;
  void List(const api::ResourceInfo& resource, client::ListOptions options, Executor* reply_on,
            client::Callback<client::ListResult> done) override;
  std::unique_ptr<client::Watch> StartWatch(const api::ResourceInfo& resource,
                                            client::WatchOptions options, Executor* reply_on,
                                            client::WatchSink sink) override;
  void Commit(std::vector<client::Write> writes, Executor* reply_on,
              client::Callback<client::WriteResult> done) override;

 private:
  // Returns the callback that records the result. If the controller has crashed, it fails `done`
  // and returns null.
  template <typename T>
  client::Callback<T> Begin(apiserver::RecordEntry entry, Executor* reply_on,
                            client::Callback<T> done);

  const std::shared_ptr<apiserver::TestClient> tested_;
  apiserver::Server* const server_;
  client::Client* const inner_;
  sdk::Objects objects_;
};

}  // namespace skiff::harness
