// What the API server needs from the test control API, which the composition root implements.
//
// Threads: any API thread.
#pragma once

#include <memory>

#include "apiserver/auth/user.h"
#include "apiserver/http/request_info.h"
#include "apiserver/testing/test_client.h"

namespace skiff::apiserver {

class TestHooks {
 public:
  virtual ~TestHooks() = default;
  // Returns false, and leaves the request alone, if its path is not one of the control API.
  virtual bool Serve(const std::shared_ptr<http::Exchange>& exchange, const User& user,
                     Executor* loop) = 0;
  // Returns null unless the user is a client under test.
  virtual std::shared_ptr<TestClient> ClientOf(const User& user) = 0;

  // Takes each authorized request. Returns the exchange to answer, or null if the request was one
  // of the control API or came from a crashed client.
  std::shared_ptr<http::Exchange> Intercept(const std::shared_ptr<http::Exchange>& exchange,
                                            const http::RequestInfo& info, const User& user,
                                            Executor* loop);
  // Returns the old state from which to answer a get or list, or null for the current one.
  std::shared_ptr<const store::Snapshot> StaleState(const http::Request& request,
                                                    const api::ResourceInfo& resource,
                                                    const User& user);
};

// The error that a client gets for a write whose reply is lost.
absl::Status LostReplyError();

}  // namespace skiff::apiserver
