// Watches the Secrets that Ingresses name for basic authentication, one by one, because a node may
// read no others.
//
// Threads: its executor's.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/informer.h"
#include "network/ingress/route_builder.h"

namespace skiff::network::ingress {

class PasswordSecrets {
 public:
  // `changed` must not call Follow before it returns.
  PasswordSecrets(client::Client* client, Executor* executor, std::function<void()> changed)
      : client_(client), executor_(executor), changed_(std::move(changed)) {}

  // Watches the Secrets of these Ingresses and no others.
  void Follow(const std::vector<api::ObjectPtr>& ingresses);
  // Whether each of them has been read, or is known not to exist.
  bool synced() const;
  // Those that exist.
  ObjectsByKey Secrets() const;

 private:
  client::Client* const client_;
  Executor* const executor_;
  const std::function<void()> changed_;
  std::map<std::string, std::unique_ptr<client::Informer>> informers_;
};

}  // namespace skiff::network::ingress
