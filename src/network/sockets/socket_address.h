// Reads a socket address of either IP family.
//
// Threads: any; pure.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>

#include "base/ip_address.h"
#include "network/kernel/netlink_socket.h"

namespace skiff::network {

struct Endpoint {
  Ip address;
  uint16_t port = 0;

  static Endpoint Of(const sockaddr_storage& name) {
    if (name.ss_family == AF_INET6) {
      const auto& ipv6 = reinterpret_cast<const sockaddr_in6&>(name);
      return {Ip::FromBytes(BytesOf(ipv6.sin6_addr)), ntohs(ipv6.sin6_port)};
    }
    const auto& ipv4 = reinterpret_cast<const sockaddr_in&>(name);
    return {Ip::FromBytes(BytesOf(ipv4.sin_addr)), ntohs(ipv4.sin_port)};
  }
};

}  // namespace skiff::network
