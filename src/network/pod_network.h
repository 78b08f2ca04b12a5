// Where the pods of a node get their addresses.
//
// Threads: any, one at a time per network; calls may block for a moment.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace skiff::api {
class Object;
}  // namespace skiff::api

namespace skiff::network {

struct PodAddress {
  std::string ip;
  int prefix_length = 24;
  std::string gateway;
  std::string secondary_ip = {};  // In a dual-stack cluster, the address of the other family.
};

class PodNetwork {
 public:
  virtual ~PodNetwork() = default;
  // Gives the pod of that head an address: the same again if it has one. kResourceExhausted: all
  // are taken; kNotFound: there is no such process.
  virtual absl::StatusOr<PodAddress> Attach(const std::string& pod_uid, int64_t head_pid) = 0;
  // Takes it away. OK if it has none.
  virtual absl::Status Detach(const std::string& pod_uid) = 0;
  // Takes the addresses of all other pods away: what a manager that was killed could not.
  virtual absl::Status Retain(const std::set<std::string>& pod_uids) = 0;
  // Returns the address that Attach will give the pod, and keeps it until Detach.
  virtual absl::StatusOr<PodAddress> Reserve(const std::string& pod_uid) = 0;
  // Before Attach: reserves for the pod the address of an earlier pod with the same `key`, or else
  // any. Returns false, and reserves none, while one of the pods in `leaving` has such an address.
  virtual absl::StatusOr<bool> KeepAddress(const std::string& /*pod_uid*/,
                                           const std::string& /*key*/,
                                           const std::set<std::string>& /*leaving*/) {
    return true;
  }
  // Gets each version of each of the node's pods, before any Attach for it, and does not block.
  // `before` is null for a new pod, and `now` for one that is gone.
  virtual void OnPod(const std::shared_ptr<const api::Object>& /*before*/,
                     const std::shared_ptr<const api::Object>& /*now*/) {}
};

}  // namespace skiff::network
