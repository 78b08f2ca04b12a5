// Resource paths that the composition root serves, because they need more than the API server has.
//
// Threads: Serve on any API thread.
#pragma once

#include <memory>

#include "apiserver/auth/authorizer.h"
#include "apiserver/http/request_info.h"
#include "apiserver/http/transport.h"
#include "base/executor.h"
#include "http/message.h"

namespace skiff::apiserver::http {

// A request that has been authenticated, authorized and audited. Valid during the call.
struct RoutedRequest {
  const std::shared_ptr<Exchange>& exchange;
  const RequestInfo& info;
  const UserPtr& user;
  const std::shared_ptr<const Authorizer>& authorizer;
  Executor* loop;  // The exchange's.
};

class ExtraRoutes {
 public:
  virtual ~ExtraRoutes() = default;
  // Returns false, and leaves the request alone, if its path is not one of these routes.
  virtual bool Serve(const RoutedRequest& request) = 0;
};

}  // namespace skiff::apiserver::http
