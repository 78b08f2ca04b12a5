// Deletes the directories of local-path volumes when the control plane asks for it by an annotation
// on the Node, and reports the result the same way (api/local_path.h).
//
// Threads: the node's loop. Directories are deleted on `pool`, one at a time.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "client/client.h"

namespace skiff::node {

class LocalPathDeleter {
 public:
  // `dir` holds the node's volumes; it is empty for a simulated node, which deletes nothing.
  // Everything pointed to outlives the deleter.
  LocalPathDeleter(client::Client* client, Executor* loop, WorkPool* pool, std::string dir)
      : client_(client), loop_(loop), pool_(pool), dir_(std::move(dir)) {}
  ~LocalPathDeleter() { *alive_ = false; }

  // Call with each new state of the node's own Node, and with null when it is deleted or the node
  // stops.
  void OnNode(api::ObjectPtr node);

  bool Settled() const { return !deleting_ && !writing_; }

 private:
  void Sync();
  void Delete(const std::string& handle, const std::string& shared_directory);
  void OnDeleted(const std::string& handle, const absl::Status& status);
  void Report(api::MessagePtr node);

  client::Client* const client_;
  Executor* const loop_;
  WorkPool* const pool_;
  const std::string dir_;
  api::ObjectPtr node_;
  std::map<std::string, std::string> results_;  // By handle, for as long as the request exists.
  bool deleting_ = false;
  bool writing_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace skiff::node
