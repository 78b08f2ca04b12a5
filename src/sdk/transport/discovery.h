// Maps kinds, written as kubectl takes them, to the resources of an API server. It reads API groups
// as they are needed, and again when a kind is unknown.
//
// Threads: any. The calls block.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "api/resource.h"
#include "base/mutex.h"
#include "sdk/transport/api_connection.h"

namespace skiff::sdk {

struct ServedResource {
  std::string group;
  std::string version;
  std::string plural;
  std::string kind;
  bool namespaced = false;
  bool scalable = false;
  std::set<std::string> names;  // In lower case: plural, singular, kind and short names.
  std::string singular;
  std::vector<std::string> categories;

  // The row whose messages keep every field, also those that this version of Skiff does not know.
  const api::ResourceInfo& Untyped() const;
  // Skiff's own row for the resource, if it has one, and otherwise Untyped().
  const api::ResourceInfo& Typed() const;
};

class Discovery {
 public:
  using Resources = std::shared_ptr<const std::vector<ServedResource>>;

  // `timeout` bounds each request.
  explicit Discovery(ApiConnection* connection, absl::Duration timeout = kApiRequestTimeout)
      : connection_(connection), timeout_(timeout) {}

  // Takes "deploy", "Deployment", "deployments.apps" or "deployments.v1.apps". kNotFound.
  absl::StatusOr<ServedResource> Named(const std::string& written);
  // Takes the two fields of a manifest. kNotFound.
  absl::StatusOr<ServedResource> OfKind(const std::string& api_version, const std::string& kind);
  // Returns the resources of "v1" or "GROUP/VERSION"; none if the server lacks it.
  absl::StatusOr<Resources> Read(const std::string& api_version);
  // Returns each "GROUP/VERSION" once. A group's preferred version comes first.
  absl::StatusOr<std::vector<std::string>> GroupVersions();

 private:
  using Found = absl::StatusOr<std::optional<ServedResource>>;

  Found FindIn(const std::string& api_version,
               absl::FunctionRef<bool(const ServedResource&)> matches);
  Found FindName(const std::string& name, const std::string& group);
  absl::StatusOr<ServedResource> FindOrReread(const std::string& written,
                                              absl::FunctionRef<Found()> find);

  ApiConnection* const connection_;
  const absl::Duration timeout_;
  Mutex mutex_;
  std::map<std::string, Resources> by_version_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, ServedResource> by_name_ ABSL_GUARDED_BY(mutex_);
};

// Returns the path of a resource's objects in `name_space`, or in all namespaces if that is empty.
absl::StatusOr<std::string> CollectionPath(const api::ResourceInfo& resource,
                                           const std::string& name_space);
absl::StatusOr<std::string> ObjectPath(const api::ResourceInfo& resource,
                                       const std::string& name_space, const std::string& name);

}  // namespace skiff::sdk
