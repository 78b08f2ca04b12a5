// Answers to calls of a client::Client that are not made.
#pragma once

#include <utility>

#include "client/client.h"

namespace skiff::client {

// `done` is called on `reply_on`, never from within this.
template <typename T>
void Refuse(absl::Status why, Executor* reply_on, client::Callback<T> done) {
  reply_on->Post([why = std::move(why), done = std::move(done)]() mutable {
    std::move(done)(std::move(why));
  });
}

}  // namespace skiff::client
