// Netlink messages and sockets over libnl (netlink(7)), for any netlink family.
//
// Threads: an object belongs to one thread at a time. Calls block on the kernel briefly.
#pragma once

#include <linux/netlink.h>

#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

struct nl_msg;
struct nl_sock;

namespace skiff::network {

template <typename T>
absl::string_view BytesOf(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

// A request under construction. Exceeding `capacity` is a broken invariant.
class NetlinkMessage {
 public:
  // `header` is the family's fixed header, such as an ifinfomsg.
  NetlinkMessage(uint16_t type, uint16_t flags, absl::string_view header, size_t capacity = 4096);

  NetlinkMessage& Put(int type, absl::string_view bytes);
  NetlinkMessage& PutString(int type, const std::string& text);
  NetlinkMessage& PutU8(int type, uint8_t value) { return Put(type, BytesOf(value)); }
  NetlinkMessage& PutU32(int type, uint32_t value) { return Put(type, BytesOf(value)); }
  // These three write in network byte order.
  NetlinkMessage& PutBe16(int type, uint16_t value);
  NetlinkMessage& PutBe32(int type, uint32_t value);
  NetlinkMessage& PutBe64(int type, uint64_t value);
  // Appends bytes that are not an attribute.
  NetlinkMessage& Append(absl::string_view bytes);
  // The attributes that `fill` puts are nested in one attribute of that type.
  NetlinkMessage& Nest(int type, absl::FunctionRef<void()> fill);

  nlmsghdr* header() const;
  absl::string_view bytes() const;
  absl::string_view payload() const { return bytes().substr(NLMSG_HDRLEN); }

 private:
  std::unique_ptr<nl_msg, void (*)(nl_msg*)> message_;
};

// A view of the attributes in a received message. Missing attributes read as empty or zero.
class NetlinkAttributes {
 public:
  explicit NetlinkAttributes(absl::string_view bytes) : bytes_(bytes) {}

  absl::string_view Get(int type) const;
  NetlinkAttributes Nested(int type) const { return NetlinkAttributes(Get(type)); }
  std::string String(int type) const;
  uint32_t U32(int type) const;
  // An unsigned number of any width in network byte order.
  uint64_t BigEndian(int type) const;
  void ForEach(absl::FunctionRef<void(const NetlinkAttributes&)> visit) const;

 private:
  absl::string_view bytes_;
};

// A received message. It is valid during the callback that gets it.
struct NetlinkReply {
  uint16_t type = 0;
  absl::string_view payload;

  template <typename Header>
  Header Fixed() const {
    Header header{};
    std::memcpy(&header, payload.data(), std::min(sizeof header, payload.size()));
    return header;
  }
  template <typename Header>
  NetlinkAttributes After() const {
    return NetlinkAttributes(payload.substr(std::min(NLMSG_ALIGN(sizeof(Header)), payload.size())));
  }
};

class NetlinkSocket {
 public:
  using Visitor = absl::FunctionRef<void(const NetlinkReply&)>;

  // Opens a socket in the calling thread's network namespace, where it stays.
  static absl::StatusOr<NetlinkSocket> Open(int family);

  // Sends a request and waits for its acknowledgement or the end of its dump. Errors start with
  // `what`. ENOENT, ENODEV, ESRCH and EADDRNOTAVAIL are kNotFound; EEXIST is kAlreadyExists.
  absl::Status Request(const NetlinkMessage& request, absl::string_view what, Visitor visit);
  absl::Status Request(const NetlinkMessage& request, absl::string_view what);
  // Sends concatenated requests in one datagram and returns the first error.
  absl::Status SendBatch(absl::string_view batch, absl::string_view what);

  // Joins multicast groups. Notifications caused by the socket `ignored_port` are dropped.
  absl::Status Subscribe(const std::vector<int>& groups, uint32_t ignored_port);
  // Visits the queued notifications without blocking. Returns false if the kernel dropped some.
  bool ReadNotifications(Visitor visit);

  int fd() const;
  uint32_t port() const;

 private:
  explicit NetlinkSocket(nl_sock* socket);
  // Reads one datagram. Returns an errno from the socket or from the first error message, or 0.
  int Receive(int flags, uint32_t sequence, Visitor visit, bool* done);

  std::unique_ptr<nl_sock, void (*)(nl_sock*)> socket_;
  uint32_t sequence_ = 0;
};

// Turns kNotFound or kAlreadyExists into OK, for requests that may be repeated.
absl::Status IgnoreMissing(const absl::Status& status);
absl::Status IgnoreExisting(const absl::Status& status);

}  // namespace skiff::network
