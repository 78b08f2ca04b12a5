// Follows the add-on options that the cluster's leader has published (api/add_ons.h).
//
// Threads: its executor's.
#pragma once

#include <functional>
#include <optional>

#include "api/add_ons.h"
#include "client/informer.h"

namespace skiff::client {

class AddOnsWatch {
 public:
  // Calls `changed` when the options are first known, and after each change.
  AddOnsWatch(Client* client, Executor* executor, std::function<void(const api::AddOns&)> changed);

  // Empty until the options are known.
  const std::optional<api::AddOns>& add_ons() const { return add_ons_; }

 private:
  Informer ranges_;
  std::optional<api::AddOns> add_ons_;
};

}  // namespace skiff::client
