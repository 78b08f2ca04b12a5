// One request's use of a Service that may sleep. The request counts as activity while this exists,
// and it waits here until the Service has an endpoint.
//
// Threads: the proxy loop's.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "base/executor.h"
#include "network/ingress/route_policy.h"

namespace skiff::network::ingress {

class EndpointWait : public std::enable_shared_from_this<EndpointWait> {
 public:
  using Group = std::shared_ptr<const EndpointGroup>;
  // Gets the group with its current endpoints. kUnavailable has the text of a 503 response.
  using Callback = std::function<void(const absl::StatusOr<Group>&)>;

  // `group` has a gate.
  EndpointWait(Group group, Executor* loop);
  ~EndpointWait();

  // Calls `done` once, possibly before it returns, unless this is destroyed first. `done` may
  // release the last reference.
  void Start(Callback done);

 private:
  void Try();
  void Finish(const absl::StatusOr<Group>& result);

  const Group group_;
  Executor* const loop_;
  Callback done_;
  Executor::TimerId timer_ = 0;
  bool timed_out_ = false;
};

}  // namespace skiff::network::ingress
