// What the blob service needs from the server in whose process it runs.
//
// Threads: any but the server's event loops; the calls block.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/client.h"
#include "http/client.h"

namespace skiff::blobs {

class ServerAccess {
 public:
  virtual ~ServerAccess() = default;

  // Waits until Get and Scan show every acknowledged write. kUnavailable: there is no quorum.
  virtual absl::Status AwaitFresh() = 0;
  // Null if there is no such object.
  virtual api::ObjectPtr Get(const api::ResourceInfo& resource, absl::string_view name_space,
                             absl::string_view name) = 0;
  // Visits the objects of these resources at one revision. An empty namespace stands for all.
  virtual void Scan(const std::vector<const api::ResourceInfo*>& resources,
                    absl::string_view name_space,
                    absl::FunctionRef<void(const api::Object&)> visit) = 0;
  // Returns the object as stored.
  virtual absl::StatusOr<api::ObjectPtr> Commit(client::Write write) = 0;
  virtual absl::Time Now() = 0;  // By the cluster's clock.

  // Whether this is the only server, or the one that runs the controllers.
  virtual bool Leads() = 0;
  // Returns the API addresses of the other servers; none if this is the only one. kUnimplemented:
  // there are others, but they and this one cannot reach each other.
  virtual absl::StatusOr<std::vector<std::string>> Peers() = 0;
  // Whether the cluster goes on working while all of them are down, as it does with a datastore.
  virtual bool WorksWithoutPeers() = 0;
  virtual absl::StatusOr<http::ClientTls> PeerTls() = 0;
};

}  // namespace skiff::blobs
