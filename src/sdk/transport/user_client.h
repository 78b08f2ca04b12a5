// The cluster as one user reaches it from within the process: what they may not do is refused, and
// admission is told who writes.
//
// Threads: any.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "apiserver/auth/authorizer.h"
#include "client/client.h"

namespace skiff::sdk {

class UserClient final : public client::Client {
 public:
  // `inner` outlives it.
  UserClient(client::Client* inner, std::shared_ptr<const apiserver::Authorizer> authorizer,
             apiserver::UserPtr user)
      : inner_(inner), authorizer_(std::move(authorizer)), user_(std::move(user)) {}

  void Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
           Executor* reply_on, client::Callback<api::ObjectPtr> done) override;
  void List(const api::ResourceInfo& resource, client::ListOptions options, Executor* reply_on,
            client::Callback<client::ListResult> done) override;
  std::unique_ptr<client::Watch> StartWatch(const api::ResourceInfo& resource,
                                            client::WatchOptions options, Executor* reply_on,
                                            client::WatchSink sink) override;
  void Commit(std::vector<client::Write> writes, Executor* reply_on,
              client::Callback<client::WriteResult> done) override;

  // Returns whether RBAC allows the request. An empty `name` stands for the whole collection.
  absl::Status Authorize(const char* verb, const api::ResourceInfo& resource,
                         const std::string& name_space, const std::string& name,
                         const std::string& subresource) const;

 private:
  absl::Status Permit(const char* verb, const api::ResourceInfo& resource,
                      const std::string& name_space, const std::string& name,
                      const std::string& subresource = "") const;

  client::Client* const inner_;
  const std::shared_ptr<const apiserver::Authorizer> authorizer_;
  const apiserver::UserPtr user_;
};

}  // namespace skiff::sdk
