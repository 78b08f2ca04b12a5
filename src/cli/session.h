// What every client command starts from: a connection, the namespace, and the server's resource
// types. Built-in types come from the compiled table, and others from discovery when needed.
//
// Threads: one at a time.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/api_client.h"
#include "cli/commands.h"
#include "google/protobuf/descriptor.h"
#include "sdk/transport/discovery.h"

namespace skiff::cli {

struct ResourceType {
  std::string group;
  std::string version;
  std::string plural;
  std::string singular;
  std::string kind;
  bool namespaced = false;
  std::vector<std::string> categories;
  const google::protobuf::Descriptor* schema = nullptr;  // Null unless it is built in.

  std::string ApiVersion() const;
  // "deployment.apps/NAME"
  std::string Label(const std::string& name) const;
  // Of the object, or of the collection if `name` is empty. An empty namespace means all.
  std::string Path(const std::string& name_space, const std::string& name = "") const;
};

class Session {
 public:
  static absl::StatusOr<Session> Open(const Common& common);

  ApiClient& client() { return client_; }
  // From --namespace, or else from the context.
  const std::string& name_space() const { return name_space_; }
  bool namespace_is_explicit() const { return namespace_is_explicit_; }

  // The type that `written` names (po, Deployment, boats.v1.example.com), or all types of a
  // category (all). kNotFound if there is none.
  absl::StatusOr<std::vector<ResourceType>> Resolve(const std::string& written);
  // The type of a manifest. kNotFound if the server does not serve it at this moment.
  absl::StatusOr<ResourceType> ResolveKind(const std::string& api_version, const std::string& kind);

 private:
  Session(ApiClient client, absl::Duration timeout)
      : client_(std::move(client)),
        discovery_(std::make_unique<sdk::Discovery>(client_.connection(), timeout)) {}
  // The types of all groups that are not built in; a group's preferred version comes first.
  absl::StatusOr<std::vector<sdk::ServedResource>> DiscoverExtensions();

  ApiClient client_;
  std::unique_ptr<sdk::Discovery> discovery_;
  std::string name_space_;
  bool namespace_is_explicit_ = false;
};

// A Go duration (90s, 1m30s, 500ms) or a bare number of seconds. `flag` is named in the error.
absl::StatusOr<absl::Duration> ParseDurationFlag(absl::string_view flag, const std::string& text);

// The member of a JSON object, or a null value if there is none, so that lookups can be chained.
const api::JsonValue& MemberOf(const api::JsonValue& object, absl::string_view name);

}  // namespace skiff::cli
