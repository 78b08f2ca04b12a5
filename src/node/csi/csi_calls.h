// Blocking calls of the API and of CSI drivers, so that a volume's operation can be a plain
// sequence of steps on a thread of its own. The calls themselves run on the node's loop.
//
// Threads: Cancel on the loop; the other methods on any other thread. Must be held by a shared_ptr.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/mutex.h"
#include "client/client.h"
#include "grpc/unix_client.h"

namespace skiff::node {

class CsiCalls : public std::enable_shared_from_this<CsiCalls> {
 public:
  CsiCalls(client::Client* client, UvExecutor* loop) : client_(client), loop_(loop) {}

  absl::StatusOr<api::ObjectPtr> Get(const api::ResourceInfo& resource,
                                     const std::string& name_space, const std::string& name);
  // Returns the written object.
  absl::StatusOr<api::ObjectPtr> Commit(client::Write write);
  // Calls a method of the Node service. An error keeps the driver's code and names the method.
  absl::Status CallDriver(const std::string& socket, const std::string& method,
                          const google::protobuf::MessageLite& request);

  // Ends all present and future calls with kCancelled.
  void Cancel();

 private:
  using Done = std::function<void(absl::StatusOr<api::ObjectPtr>)>;
  // Runs `begin` on the loop and waits for its result. `begin` never runs after Await has returned,
  // so it may refer to the caller's variables.
  absl::StatusOr<api::ObjectPtr> Await(std::function<void(Done)> begin);

  client::Client* const client_;
  UvExecutor* const loop_;
  std::map<std::string, grpc::UnixClient> drivers_;  // By socket. Belongs to the loop.
  Mutex mutex_;
  CondVar changed_;
  bool cancelled_ = false;  // Written on the loop with `mutex_` held.
};

}  // namespace skiff::node
