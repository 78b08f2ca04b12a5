// A Client that merges the commits of one turn of the loop into few transactions. A merged
// transaction that is rejected is split and retried, so each commit gets its own result and stays
// atomic, unless it alone is too large for the store. Commits may complete in any order. Reads and
// watches pass through.
//
// Threads: Commit, Flush and Cancel on the loop, which must also be each commit's `reply_on`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/client.h"

namespace skiff::scheduler {

class CommitBatcher : public client::Client {
 public:
  // Both outlive it.
  CommitBatcher(client::Client* client, Executor* loop) : client_(client), loop_(loop) {}
  ~CommitBatcher() override { *alive_ = false; }

  void Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
           Executor* reply_on, client::Callback<api::ObjectPtr> done) override {
    client_->Get(resource, std::move(name_space), std::move(name), reply_on, std::move(done));
  }
  void List(const api::ResourceInfo& resource, client::ListOptions options, Executor* reply_on,
            client::Callback<client::ListResult> done) override {
    client_->List(resource, std::move(options), reply_on, std::move(done));
  }
  std::unique_ptr<client::Watch> StartWatch(const api::ResourceInfo& resource,
                                            client::WatchOptions options, Executor* reply_on,
                                            client::WatchSink sink) override {
    return client_->StartWatch(resource, std::move(options), reply_on, std::move(sink));
  }
  void Commit(std::vector<client::Write> writes, Executor* reply_on,
              client::Callback<client::WriteResult> done) override;

  // Sends the collected commits now.
  void Flush();
  // Drops the collected commits, and the callbacks of those that were sent.
  void Cancel();

 private:
  struct Request {
    std::vector<client::Write> writes;
    client::Callback<client::WriteResult> done;
  };

  void Send(std::vector<Request> requests);
  void OnCommitted(std::vector<Request> requests, absl::StatusOr<client::WriteResult> result);

  client::Client* const client_;
  Executor* const loop_;
  std::vector<Request> collected_;
  size_t collected_writes_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::scheduler
