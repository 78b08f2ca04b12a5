// The state of a pod that has egress rules, and what the name server and the relay need to know.
//
// Threads: the loop's.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/egress.h"
#include "api/object.h"
#include "base/executor.h"
#include "network/dns/sockets.h"
#include "network/egress/ports.h"
#include "network/egress/public_addresses.h"
#include "network/egress/refusal_log.h"

namespace skiff::network::egress {

// The pods of a node share one forwarder, of which none may take more than a part.
inline size_t MostLookupsOfPod() { return std::max<size_t>(dns::MostSockets() / 4, 2); }

struct FilteredPod {
  std::string uid;
  api::ObjectPtr object;  // Null if it is only known from its record, or is gone from the API.
  uint32_t number = 0;    // In the node's pod subnets; 0 while it has no address.
  api::EgressRules wanted;
  api::EgressRules rules;  // Those that the servers apply.
  // Whether the table has `rules`, they are recorded, and no other connections are left.
  bool enforced = false;
  bool connected = true;  // It may have sent packets.
  bool released = false;  // The kubelet has given its address back.
  std::string error;      // Why `wanted` is not enforced.
  // Its named addresses, and the names that had each. "" stands for any name.
  std::map<Ip, std::set<std::string>> named;
  RefusalLog refusals;
  size_t lookups = 0;  // In progress.
  size_t waiting_lookups = 0;
  size_t name_connections = 0;
  size_t relayed_connections = 0;

  // Belongs to ReportWriter.
  struct Reporting {
    int64_t answered = 0;
    bool due = false;
    bool writing = false;
    Executor::TimerId timer = 0;
  } reporting;
};
using FilteredPodPtr = std::shared_ptr<FilteredPod>;

class FilteredPods {
 public:
  // Null if no pod with rules has that address.
  virtual FilteredPodPtr PodAt(const Ip& address) const = 0;
  virtual const PublicAddresses& public_addresses() const = 0;
  virtual void Refuse(const FilteredPodPtr& pod, absl::string_view kind,
                      absl::string_view destination) = 0;
  // Sends the pod's TCP connections to these addresses of `name` to the relay.
  virtual absl::Status AddNamed(FilteredPod* pod, const std::string& name,
                                const std::vector<Ip>& addresses) = 0;

 protected:
  ~FilteredPods() = default;
};

}  // namespace skiff::network::egress
