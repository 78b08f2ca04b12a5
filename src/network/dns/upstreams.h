// The addresses of the resolvers to which queries are forwarded.
//
// Threads: one at a time. Current reads a small file at most every two seconds.
#pragma once

#include <sys/socket.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace skiff::network::dns {

struct Upstream {
  std::string text;  // As it was configured, for log messages.
  sockaddr_storage address{};
  socklen_t address_size = 0;
};

class Upstreams {
 public:
  // Uses `fixed` ("IP", "IPV4:PORT" or "[IPV6]:PORT") unless it is empty, and otherwise the name
  // servers of the file. kInvalidArgument: an entry of `fixed` is malformed.
  static absl::StatusOr<Upstreams> Make(std::string resolv_conf,
                                        const std::vector<std::string>& fixed);

  // Returns at most three resolvers, as the C library does. The list is empty if the file is
  // missing or names none. `now` is the monotonic time.
  const std::vector<Upstream>& Current(absl::Duration now);

 private:
  std::string resolv_conf_;  // Empty if the list is fixed.
  std::vector<Upstream> list_;
  absl::Duration next_read_ = -absl::InfiniteDuration();
};

}  // namespace skiff::network::dns
