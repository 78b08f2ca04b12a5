// The endpoints below /networks.
//
// Threads: as Part.
#pragma once

#include "absl/status/status.h"
#include "docker/containers/containers.h"
#include "docker/core/context.h"
#include "docker/networks/memberships.h"
#include "docker/networks/network_store.h"

namespace skiff::docker {

class NetworkRoutes final : public Part {
 public:
  NetworkRoutes(const Context& context, Containers* containers);

  void AddRoutes(Router* router) override;

  NetworkStore* store() { return &store_; }
  Memberships* memberships() { return &memberships_; }

 private:
  absl::Status List(Exchange& exchange);
  absl::Status Inspect(Exchange& exchange);
  absl::Status Create(Exchange& exchange);
  absl::Status Remove(Exchange& exchange);
  absl::Status Prune(Exchange& exchange);
  absl::Status Connect(Exchange& exchange);
  absl::Status Disconnect(Exchange& exchange);

  // kPermissionDenied: the network is predefined, or a container runs on it.
  absl::Status RemoveUnused(const Network& network);
  void Publish(const char* action, const Network& network);

  const Context& context_;
  Containers* const containers_;
  NetworkStore store_;
  Memberships memberships_;
};

}  // namespace skiff::docker
