#include "worker/nodes/worker_addresses.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/ip_address.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "client/remote/worker_protocol.h"
#include "network/address_watch.h"

namespace skiff::worker {
namespace {

constexpr int kDefaultApiPort = 6443;

std::string TextOfIp(const sockaddr* address, socklen_t size) {
  std::array<char, NI_MAXHOST> text{};
  getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

}  // namespace

absl::StatusOr<std::string> ServerAddressOf(const std::string& url) {
  const absl::string_view text = absl::StripSuffix(absl::StripPrefix(url, "https://"), "/");
  int port = kDefaultApiPort;
  const bool bracketed = absl::StartsWith(text, "[");
  const size_t colon = text.find(':', bracketed ? text.find(']') : 0);
  absl::string_view host = text.substr(0, colon);
  const bool valid_host =
      bracketed ? absl::ConsumePrefix(&host, "[") && absl::ConsumeSuffix(&host, "]") &&
                      Ip::Parse(host).value_or(Ip()).is_v6()
                : !host.empty() && host.find_first_of("[]") == absl::string_view::npos;
  if (!valid_host || text.find_first_of("/@?# ") != absl::string_view::npos ||
      (colon != absl::string_view::npos && !absl::SimpleAtoi(text.substr(colon + 1), &port)) ||
      port < 1 || port > 65535) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the server URL \"", url, "\" is invalid: want https://HOST:PORT with a host name or an ",
        "IP address, such as https://10.0.0.1:6443 or https://[fd00::1]:6443"));
  }
  return client::JoinHostPort(host, port);
}

absl::StatusOr<std::string> ResolveServerIp(const std::string& address, bool prefer_ipv6) {
  const std::string host = client::HostOfAddress(address);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot resolve the server name ", host, ": ", gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, freeaddrinfo);
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    if ((at->ai_family == AF_INET6) == prefer_ipv6) return TextOfIp(at->ai_addr, at->ai_addrlen);
  }
  return TextOfIp(found->ai_addr, found->ai_addrlen);
}

absl::StatusOr<std::string> LocalIpTowards(const std::string& address, const std::string& like) {
  int error = EAFNOSUPPORT;
  for (const bool prefer_ipv6 : {false, true}) {
    SKIFF_ASSIGN_OR_RETURN(const std::string ip, ResolveServerIp(address, prefer_ipv6));
    if (!like.empty() && absl::StrContains(ip, ':') != absl::StrContains(like, ':')) continue;
    const std::optional<Ip> server = Ip::Parse(ip);
    if (!server) continue;
    sockaddr_storage storage{};
    auto* const name = reinterpret_cast<sockaddr*>(&storage);
    socklen_t size = server->ToSocketAddress(kDefaultApiPort, &storage);
    const UniqueFd probe(socket(storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    if (connect(probe.get(), name, size) == 0 && getsockname(probe.get(), name, &size) == 0) {
      return TextOfIp(name, size);
    }
    error = errno;
  }
  return absl::UnavailableError(
      absl::StrCat(ErrnoStatus(error, "cannot reach the server at " + address).message(),
                   ": check the address and this machine's routes"));
}

bool IsLocalIp(const std::string& ip) {
  const std::optional<Ip> address = Ip::Parse(ip);
  if (!address) return false;
  sockaddr_storage name{};
  const socklen_t size = address->ToSocketAddress(0, &name);
  const UniqueFd probe(socket(name.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return bind(probe.get(), reinterpret_cast<sockaddr*>(&name), size) == 0 &&
         network::MachineHasAddress(*address);
}

std::string ShortHostName() {
  std::array<char, 256> name{};
  gethostname(name.data(), name.size() - 1);
  const absl::string_view whole = name.data();
  return absl::AsciiStrToLower(whole.substr(0, whole.find('.')));
}

}  // namespace skiff::worker
