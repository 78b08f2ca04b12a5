// Lets a node work from the last known state while no API server is reachable.
//
// Cluster-wide watches (the node's pods, Nodes, Services, EndpointSlices and so on) are mirrored on
// disk. One that starts during an outage gets the mirror as its initial list, and the differences
// when a server is back. A Get or List that finds no server is answered from a running watch, or
// with the result of the last Get. Those results are on disk too, except for Secrets.
//
// Threads: as Client. Everything given outlives it, and it outlives the tasks of `loop`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/log.h"
#include "client/client.h"
#include "client/remote/watch_cache.h"

namespace skiff::client {

class OfflineClient final : public Client {
 public:
  // `offline` tells whether no server is reachable; it is called on `loop`.
  OfflineClient(Client* inner, Executor* loop, std::string cache_dir, std::function<bool()> offline,
                Logger logger);
  ~OfflineClient() override;

  void Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
           Executor* reply_on, Callback<api::ObjectPtr> done) override;
  void List(const api::ResourceInfo& resource, ListOptions options, Executor* reply_on,
            Callback<ListResult> done) override;
  std::unique_ptr<Watch> StartWatch(const api::ResourceInfo& resource, WatchOptions options,
                                    Executor* reply_on, WatchSink sink) override;
  void Commit(std::vector<Write> writes, Executor* reply_on, Callback<WriteResult> done) override;

 private:
  class MirroredWatch;
  struct Remembered {
    absl::StatusOr<api::ObjectPtr> result;  // An object, or kNotFound.
    uint64_t last_use = 0;
  };

  // Returns a synced watch of all objects of the resource, or null.
  const MirroredWatch* WatchOfAll(const api::ResourceInfo& resource) const;
  absl::StatusOr<api::ObjectPtr> RememberOrRecall(const api::ResourceInfo& resource,
                                                  const std::string& key,
                                                  absl::StatusOr<api::ObjectPtr> result);

  Client* const inner_;
  Executor* const loop_;
  const std::string cache_dir_;
  const std::function<bool()> offline_;
  const Logger logger_;
  // On the loop.
  std::set<std::shared_ptr<MirroredWatch>> watches_;
  std::map<std::string, Remembered> remembered_;
  ObjectCache objects_;
  uint64_t uses_ = 0;
};

}  // namespace skiff::client
