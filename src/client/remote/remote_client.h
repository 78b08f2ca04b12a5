// A node's client::Client over the network: protobuf through a ServerPool.
//
// Every read and every start of a watch is linearizable, so a fail-over never shows an older state.
// A watch outlives broken connections and waits while no server is reachable; it ends only when
// the server refuses it or no longer has its history. Commit takes one write.
//
// Threads: as Client. `pool` outlives the client and its watches.
#pragma once

#include "client/client.h"
#include "client/remote/server_pool.h"

namespace skiff::client {

class RemoteClient final : public Client {
 public:
  explicit RemoteClient(ServerPool* pool) : pool_(pool) {}

  void Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
           Executor* reply_on, Callback<api::ObjectPtr> done) override;
  void List(const api::ResourceInfo& resource, ListOptions options, Executor* reply_on,
            Callback<ListResult> done) override;
  std::unique_ptr<Watch> StartWatch(const api::ResourceInfo& resource, WatchOptions options,
                                    Executor* reply_on, WatchSink sink) override;
  // After kUnavailable or kDeadlineExceeded the write may have been done.
  void Commit(std::vector<Write> writes, Executor* reply_on, Callback<WriteResult> done) override;

 private:
  ServerPool* const pool_;
};

}  // namespace skiff::client
