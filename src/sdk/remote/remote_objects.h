// The object calls of a connection. The server resolves kinds, validates and applies, so manifests
// and results pass through unchanged, also where the server's version differs from Skiff's.
//
// Threads: as Objects.
#pragma once

#include <string>

#include "sdk/objects/objects.h"
#include "sdk/transport/discovery.h"

namespace skiff::sdk {

class RemoteObjects final : public Objects {
 public:
  // All three outlive it, and `client` uses `connection`.
  RemoteObjects(ApiConnection* connection, client::Client* client, Executor* loop)
      : Objects(client, loop), connection_(connection), discovery_(connection) {}

  absl::StatusOr<const api::ResourceInfo*> Resolve(const std::string& written) override;
  absl::StatusOr<std::string> GetJson(const ObjectRef& object) override;
  absl::StatusOr<std::string> ListJson(const ListQuery& query) override;
  // Also returns the errors of the first list, such as a lack of rights.
  absl::StatusOr<std::unique_ptr<Subscription>> Watch(
      const ListQuery& query, std::function<void(WatchEvent)> on_event,
      std::function<void(absl::Status)> on_end) override;

  // As the calls of Cluster.
  absl::StatusOr<std::string> Patch(const ObjectRef& object, const std::string& patch,
                                    PatchType type);
  absl::Status Scale(const ObjectRef& object, int32_t replicas);

 private:
  // Where the object of a manifest belongs.
  struct Place {
    const api::ResourceInfo* resource;
    std::string name_space;
    std::string name;
  };

  absl::StatusOr<Applied> ApplyOne(const std::string& json, const std::string& name_space) override;
  absl::StatusOr<std::string> CreateOne(const std::string& json,
                                        const std::string& name_space) override;
  absl::StatusOr<std::string> UpdateOne(const std::string& json, const std::string& name_space,
                                        const std::string& subresource) override;
  absl::StatusOr<Place> Locate(const std::string& json, const std::string& name_space);
  absl::StatusOr<std::string> PathOf(const ObjectRef& object);

  ApiConnection* const connection_;
  Discovery discovery_;
};

}  // namespace skiff::sdk
