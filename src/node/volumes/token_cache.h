// The projected ServiceAccount tokens of a node's pods. When a token is due for renewal, or the
// wall clock has been stepped, the pod's volumes are refreshed and fetch a new one.
//
// Threads: the node's event loop.
#pragma once

#include <map>
#include <string>

#include "node/pods/node_context.h"

namespace skiff::node {

class TokenCache {
 public:
  explicit TokenCache(const NodeContext& node) : node_(node) {}
  ~TokenCache() { Stop(); }

  // Calls `done` with the TokenRequest for a reference of pod_token.h. If no new token can be had,
  // that is the previous one or null.
  void Fetch(const api::ObjectPtr& pod, const std::string& reference,
             client::Callback<api::ObjectPtr> done);
  void Forget(const std::string& uid);
  void Stop();

 private:
  struct Token {
    api::ObjectPtr response;
    Executor::TimerId renewal = 0;  // 0 once the token is due.
  };

  void Keep(const std::string& uid, const std::string& reference, api::ObjectPtr response,
            absl::Time renewal);

  const NodeContext& node_;
  std::map<std::string, std::map<std::string, Token>> tokens_;  // By pod uid and reference.
};

}  // namespace skiff::node
