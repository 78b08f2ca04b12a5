// Reads from the kernel which frontends of Services with an idle time are in use. A set has the
// time of each one's last new connection, and connection tracking has the open ones.
//
// Threads: one at a time. Calls block on the kernel.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "network/kernel/netlink_socket.h"
#include "network/proxy/port_routes.h"

namespace skiff::network {

class ActivityMeter {
 public:
  struct Recent {
    Frontend frontend;
    absl::Duration age;  // Of the last new connection.
  };
  struct Open {
    Frontend frontend;
    Ip backend;
  };

  // `socket` is a NETLINK_NETFILTER socket in the node's namespace, and outlives this.
  ActivityMeter(NetlinkSocket* socket, IpFamily family) : socket_(socket), family_(family) {}

  absl::StatusOr<std::vector<Recent>> RecentFrontends() const;
  // Takes 10 ms or more. A UDP flow is open while its datagrams are about two seconds apart at
  // most. `now` is monotonic. Connections from before a Service had an idle time are unmarked.
  absl::StatusOr<std::vector<Open>> OpenConnections(absl::Duration now, bool unmarked_too);

 private:
  struct UdpUse {
    absl::Duration expiry;
    absl::Duration renewed;
  };

  NetlinkSocket* const socket_;
  const IpFamily family_;
  std::map<uint32_t, UdpUse> udp_;  // By conntrack ID.
};

}  // namespace skiff::network
