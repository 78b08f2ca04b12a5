// Keeps a Zone equal to the records of the Services and EndpointSlices, as the Kubernetes DNS-based
// service discovery specification (schema 1.1.0) defines them. An update costs time in proportion
// to the records of the object that changed.
//
// Threads: one at a time.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "api/object.h"
#include "network/dns/zone.h"

namespace skiff::network::dns {

class ServiceRecords {
 public:
  // `zone` outlives this object.
  ServiceRecords(std::string domain, Zone* zone) : domain_(std::move(domain)), zone_(zone) {}

  // `before` is null for a new object, and `now` for a deleted one. Services and their slices may
  // arrive in any order.
  void UpdateService(const api::ObjectPtr& before, const api::ObjectPtr& now);
  void UpdateSlice(const api::ObjectPtr& before, const api::ObjectPtr& now);

 private:
  struct Entry {
    api::ObjectPtr service;                        // Null if only slices name it.
    std::map<std::string, api::ObjectPtr> slices;  // By name.
  };

  void Replace(const std::vector<Record>& before, const std::vector<Record>& now);
  void Prune(const std::string& key);

  const std::string domain_;
  Zone* const zone_;
  absl::flat_hash_map<std::string, Entry> entries_;  // By "namespace/service".
};

}  // namespace skiff::network::dns
