#include "network/kernel/netlink_socket.h"

#include <arpa/inet.h>
#include <endian.h>
#include <linux/filter.h>
#include <netlink/attr.h>
#include <netlink/errno.h>
#include <netlink/msg.h>
#include <netlink/socket.h>
#include <sys/socket.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/close_on_fork.h"
#include "base/status.h"

namespace skiff::network {
namespace {

// The kernel never sends a larger netlink datagram.
constexpr size_t kMaxNetlinkDatagram = 32768;

absl::Status KernelError(int error, absl::string_view what) {
  const std::string text = absl::StrCat(what, ": ", strerror(error));
  switch (error) {
    case 0:
      return absl::OkStatus();
    case ENOENT:
    case ENODEV:
    case ESRCH:
    case EADDRNOTAVAIL:
      return absl::NotFoundError(text);
    case EEXIST:
      return absl::AlreadyExistsError(text);
    case EPERM:
      return absl::PermissionDeniedError(absl::StrCat(text, "; it needs CAP_NET_ADMIN"));
    case EOPNOTSUPP:
      return absl::FailedPreconditionError(absl::StrCat(text, "; run `skiff check`"));
    default:
      return ErrnoStatus(error, what);
  }
}

absl::string_view PayloadOf(const nlattr* attribute) {
  return {static_cast<const char*>(nla_data(attribute)), static_cast<size_t>(nla_len(attribute))};
}

}  // namespace

NetlinkMessage::NetlinkMessage(uint16_t type, uint16_t flags, absl::string_view header,
                               size_t capacity)
    : message_(nlmsg_alloc_size(capacity), nlmsg_free) {
  SKIFF_CHECK(message_ != nullptr);
  SKIFF_CHECK(nlmsg_put(message_.get(), 0, 0, type, 0, flags | NLM_F_REQUEST) != nullptr);
  Append(header);
}

NetlinkMessage& NetlinkMessage::Put(int type, absl::string_view bytes) {
  SKIFF_CHECK(nla_put(message_.get(), type, static_cast<int>(bytes.size()), bytes.data()) == 0);
  return *this;
}

NetlinkMessage& NetlinkMessage::PutString(int type, const std::string& text) {
  return Put(type, {text.c_str(), text.size() + 1});
}

NetlinkMessage& NetlinkMessage::PutBe16(int type, uint16_t value) {
  const uint16_t big = htobe16(value);
  return Put(type, BytesOf(big));
}

NetlinkMessage& NetlinkMessage::PutBe32(int type, uint32_t value) {
  return PutU32(type, htobe32(value));
}

NetlinkMessage& NetlinkMessage::PutBe64(int type, uint64_t value) {
  const uint64_t big = htobe64(value);
  return Put(type, BytesOf(big));
}

NetlinkMessage& NetlinkMessage::Append(absl::string_view bytes) {
  if (bytes.empty()) return *this;
  void* place = nlmsg_reserve(message_.get(), bytes.size(), NLMSG_ALIGNTO);
  SKIFF_CHECK(place != nullptr);
  std::memcpy(place, bytes.data(), bytes.size());
  return *this;
}

NetlinkMessage& NetlinkMessage::Nest(int type, absl::FunctionRef<void()> fill) {
  nlattr* nest = nla_nest_start(message_.get(), type | NLA_F_NESTED);
  SKIFF_CHECK(nest != nullptr);
  fill();
  SKIFF_CHECK(nla_nest_end(message_.get(), nest) == 0);
  return *this;
}

nlmsghdr* NetlinkMessage::header() const { return nlmsg_hdr(message_.get()); }

absl::string_view NetlinkMessage::bytes() const {
  return {reinterpret_cast<const char*>(header()), header()->nlmsg_len};
}

absl::string_view NetlinkAttributes::Get(int type) const {
  const nlattr* found = nla_find(reinterpret_cast<const nlattr*>(bytes_.data()),
                                 static_cast<int>(bytes_.size()), type);
  return found == nullptr ? absl::string_view() : PayloadOf(found);
}

std::string NetlinkAttributes::String(int type) const {
  const absl::string_view bytes = Get(type);
  return std::string(bytes.substr(0, bytes.find('\0')));
}

uint32_t NetlinkAttributes::U32(int type) const {
  const absl::string_view bytes = Get(type);
  uint32_t value = 0;
  if (bytes.size() == sizeof value) std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

uint64_t NetlinkAttributes::BigEndian(int type) const {
  uint64_t value = 0;
  for (const char byte : Get(type)) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

void NetlinkAttributes::ForEach(absl::FunctionRef<void(const NetlinkAttributes&)> visit) const {
  int left = static_cast<int>(bytes_.size());
  for (const auto* at = reinterpret_cast<const nlattr*>(bytes_.data()); nla_ok(at, left) != 0;
       at = nla_next(at, &left)) {
    visit(NetlinkAttributes(PayloadOf(at)));
  }
}

NetlinkSocket::NetlinkSocket(nl_sock* socket) : socket_(socket, nl_socket_free) {}

absl::StatusOr<NetlinkSocket> NetlinkSocket::Open(int family) {
  NetlinkSocket out(nl_socket_alloc());
  SKIFF_CHECK(out.socket_ != nullptr);
  if (const int error = nl_connect(out.socket_.get(), family); error < 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("open a netlink socket of family ", family, ": ", nl_geterror(error)));
  }
  MarkForFork(out.fd());
  // Without this, an error quotes the whole request.
  const int on = 1;
  setsockopt(out.fd(), SOL_NETLINK, NETLINK_CAP_ACK, &on, sizeof on);
  return out;
}

int NetlinkSocket::fd() const { return nl_socket_get_fd(socket_.get()); }
uint32_t NetlinkSocket::port() const { return nl_socket_get_local_port(socket_.get()); }

int NetlinkSocket::Receive(int flags, uint32_t sequence, Visitor visit, bool* done) {
  alignas(nlmsghdr) char buffer[kMaxNetlinkDatagram];
  int left = static_cast<int>(TEMP_FAILURE_RETRY(recv(fd(), buffer, sizeof buffer, flags)));
  if (left < 0) return errno;
  for (auto* at = reinterpret_cast<nlmsghdr*>(buffer); nlmsg_ok(at, left) != 0;
       at = nlmsg_next(at, &left)) {
    if (sequence != 0 && at->nlmsg_seq != sequence) continue;
    const NetlinkReply reply{
        at->nlmsg_type,
        {static_cast<const char*>(nlmsg_data(at)), static_cast<size_t>(nlmsg_datalen(at))}};
    if (reply.type == NLMSG_ERROR || reply.type == NLMSG_DONE) {
      *done = true;
      return -reply.Fixed<int>();
    }
    visit(reply);
  }
  return 0;
}

absl::Status NetlinkSocket::Request(const NetlinkMessage& request, absl::string_view what,
                                    Visitor visit) {
  if (++sequence_ == 0) ++sequence_;
  request.header()->nlmsg_seq = sequence_;
  request.header()->nlmsg_flags |= NLM_F_ACK;
  const absl::string_view bytes = request.bytes();
  if (send(fd(), bytes.data(), bytes.size(), 0) < 0) return KernelError(errno, what);
  for (bool done = false; !done;) {
    SKIFF_RETURN_IF_ERROR(KernelError(Receive(0, sequence_, visit, &done), what));
  }
  return absl::OkStatus();
}

absl::Status NetlinkSocket::Request(const NetlinkMessage& request, absl::string_view what) {
  return Request(request, what, [](const NetlinkReply&) {});
}

absl::Status NetlinkSocket::SendBatch(absl::string_view batch, absl::string_view what) {
  ssize_t sent = send(fd(), batch.data(), batch.size(), 0);
  if (sent < 0 && errno == EMSGSIZE) {
    const int size = static_cast<int>(batch.size()) + 4096;
    if (setsockopt(fd(), SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof size) != 0) {
      setsockopt(fd(), SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    }
    sent = send(fd(), batch.data(), batch.size(), 0);
  }
  if (sent < 0) return KernelError(errno, what);
  // The kernel has processed the batch within send(), so every error is queued by now.
  int first = 0;
  for (;;) {
    bool from_message = false;
    const int error = Receive(
        MSG_DONTWAIT, 0, [](const NetlinkReply&) {}, &from_message);
    if (error == EAGAIN && !from_message) break;
    if (first == 0 || first == ENOBUFS) first = error;
    if (error != 0 && error != ENOBUFS && !from_message) break;
  }
  return KernelError(first, what);
}

absl::Status NetlinkSocket::Subscribe(const std::vector<int>& groups, uint32_t ignored_port) {
  // Classic BPF loads words in network byte order.
  sock_filter code[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(nlmsghdr, nlmsg_pid)),
                        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htonl(ignored_port), 0, 1),
                        BPF_STMT(BPF_RET | BPF_K, 0), BPF_STMT(BPF_RET | BPF_K, ~0U)};
  const sock_fprog program{std::size(code), code};
  if (setsockopt(fd(), SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) != 0) {
    return KernelError(errno, "filter netlink notifications");
  }
  for (const int group : groups) {
    if (nl_socket_add_membership(socket_.get(), group) < 0) {
      return KernelError(errno, "subscribe to netlink notifications");
    }
  }
  return absl::OkStatus();
}

bool NetlinkSocket::ReadNotifications(Visitor visit) {
  bool complete = true;
  for (;;) {
    bool done = false;
    const int error = Receive(MSG_DONTWAIT, 0, visit, &done);
    if (error == ENOBUFS) {
      complete = false;
    } else if (error != 0) {
      return complete;
    }
  }
}

absl::Status IgnoreMissing(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Status IgnoreExisting(const absl::Status& status) {
  return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
}

}  // namespace skiff::network
