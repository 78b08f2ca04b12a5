// Accepts connections, and hands them on.
//
//   Listener listener(&loop, [&](UniqueFd connection) { server.Take(std::move(connection)); });
//   SKIFF_RETURN_IF_ERROR(listener.ListenOn(std::move(bound.socket)));
//
// Threads: calls from any but the loop's, and they block until the loop has done it. Close before
// the loop is stopped.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "base/unique_fd.h"
#include "base/uv_executor.h"

namespace skiff::http {

class Listener {
 public:
  // `take` is called on the loop.
  Listener(UvExecutor* loop, std::function<void(UniqueFd connection)> take);
  ~Listener();

  // Of this socket as well, which is bound (bind.h).
  absl::Status ListenOn(UniqueFd bound);

  // Accepts no more. Idempotent.
  void Close();

 private:
  struct Source;

  void Accept(Source* source);
  void Watch(Source* source);

  UvExecutor* const loop_;
  const std::function<void(UniqueFd connection)> take_;
  std::vector<Source*> sources_;  // Go when they are closed.
  const std::shared_ptr<bool> open_ = std::make_shared<bool>(true);
};

}  // namespace skiff::http
