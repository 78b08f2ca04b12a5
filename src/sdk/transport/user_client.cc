#include "sdk/transport/user_client.h"

#include <utility>

#include "client/refusal.h"

namespace skiff::sdk {
namespace {

struct RefusedWatch final : client::Watch {
  ~RefusedWatch() override { *open = false; }
  const std::shared_ptr<bool> open = std::make_shared<bool>(true);
};

const char* VerbOf(const client::Write& write) {
  switch (write.verb) {
    case client::Write::Verb::kCreate:
      return "create";
    case client::Write::Verb::kUpdate:
      return "update";
    case client::Write::Verb::kDelete:
      break;
  }
  return "delete";
}

// Whose roles count for one object: whatever namespace one of the whole cluster names, it is in
// none; but a namespace is in itself.
std::string ScopeOf(const api::ResourceInfo& resource, const std::string& name_space,
                    const std::string& name) {
  if (&resource == &api::ResourceOf<corev1::Namespace>()) return name;
  return resource.namespaced ? name_space : "";
}

}  // namespace

absl::Status UserClient::Permit(const char* verb, const api::ResourceInfo& resource,
                                const std::string& name_space, const std::string& name,
                                const std::string& subresource) const {
  apiserver::Attributes asked;
  asked.user = user_.get();
  asked.verb = verb;
  asked.group = resource.group;
  asked.version = resource.version;
  asked.resource = resource.resource;
  asked.subresource = subresource;
  asked.name_space = name_space;
  asked.name = name;
  return apiserver::Permit(*authorizer_, asked);
}

absl::Status UserClient::Authorize(const char* verb, const api::ResourceInfo& resource,
                                   const std::string& name_space, const std::string& name,
                                   const std::string& subresource) const {
  return Permit(verb, resource, ScopeOf(resource, name_space, name), name, subresource);
}

void UserClient::Get(const api::ResourceInfo& resource, std::string name_space, std::string name,
                     Executor* reply_on, client::Callback<api::ObjectPtr> done) {
  const absl::Status permitted = Permit("get", resource, ScopeOf(resource, name_space, name), name);
  if (permitted.ok()) {
    return inner_->Get(resource, std::move(name_space), std::move(name), reply_on, std::move(done));
  }
  client::Refuse(permitted, reply_on, std::move(done));
}

void UserClient::List(const api::ResourceInfo& resource, client::ListOptions options,
                      Executor* reply_on, client::Callback<client::ListResult> done) {
  const absl::Status permitted = Permit("list", resource, ScopeOf(resource, options.name_space, ""),
                                        apiserver::SelectedName(options.field_selector));
  if (permitted.ok()) {
    return inner_->List(resource, std::move(options), reply_on, std::move(done));
  }
  client::Refuse(permitted, reply_on, std::move(done));
}

std::unique_ptr<client::Watch> UserClient::StartWatch(const api::ResourceInfo& resource,
                                                      client::WatchOptions options,
                                                      Executor* reply_on, client::WatchSink sink) {
  const absl::Status permitted =
      Permit("watch", resource, ScopeOf(resource, options.name_space, ""),
             apiserver::SelectedName(options.field_selector));
  if (permitted.ok()) {
    return inner_->StartWatch(resource, std::move(options), reply_on, std::move(sink));
  }
  auto refused = std::make_unique<RefusedWatch>();
  reply_on->Post([open = refused->open, sink = std::move(sink), permitted] {
    if (*open) sink.on_end(permitted);
  });
  return refused;
}

void UserClient::Commit(std::vector<client::Write> writes, Executor* reply_on,
                        client::Callback<client::WriteResult> done) {
  absl::Status permitted;
  for (client::Write& write : writes) {
    if (write.resource == nullptr) continue;  // It is refused for that.
    // What is new has no name yet that a right could be for.
    const bool made = write.verb == client::Write::Verb::kCreate && write.subresource.empty();
    const std::string name = made ? "" : write.name;
    permitted.Update(Permit(VerbOf(write), *write.resource,
                            ScopeOf(*write.resource, write.name_space, name), name,
                            write.subresource));
    write.user = user_;
  }
  if (permitted.ok()) return inner_->Commit(std::move(writes), reply_on, std::move(done));
  client::Refuse(permitted, reply_on, std::move(done));
}

}  // namespace skiff::sdk
