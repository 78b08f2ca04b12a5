#include "cluster/workers/worker_addresses.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/unique_fd.h"
#include "client/remote/worker_protocol.h"
#include "network/address_watch.h"

namespace skiff::cluster {
namespace {

constexpr int kDefaultApiPort = 6443;

std::string TextOfIp(const sockaddr_in& address) {
  std::array<char, INET_ADDRSTRLEN> text{};
  inet_ntop(AF_INET, &address.sin_addr, text.data(), text.size());
  return text.data();
}

}  // namespace

absl::StatusOr<std::string> ServerAddressOf(const std::string& url) {
  absl::string_view text = absl::StripSuffix(absl::StripPrefix(url, "https://"), "/");
  int port = kDefaultApiPort;
  const size_t colon = text.find(':');
  const absl::string_view host = text.substr(0, colon);
  if (host.empty() || text.find_first_of("/@?# []") != absl::string_view::npos ||
      (colon != absl::string_view::npos && !absl::SimpleAtoi(text.substr(colon + 1), &port)) ||
      port < 1 || port > 65535) {
    return absl::InvalidArgumentError(
        absl::StrCat("the server URL \"", url, "\" is invalid: want https://HOST:PORT with a host ",
                     "name or an IPv4 address, such as https://10.0.0.1:6443"));
  }
  return client::JoinHostPort(host, port);
}

absl::StatusOr<std::string> ResolveServerIp(const std::string& address) {
  const std::string host = client::HostOfAddress(address);
  addrinfo hints{};
  hints.ai_family = AF_INET;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot resolve the server name ", host, ": ", gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, freeaddrinfo);
  return TextOfIp(*reinterpret_cast<const sockaddr_in*>(found->ai_addr));
}

absl::StatusOr<std::string> LocalIpTowards(const std::string& address) {
  SKIFF_ASSIGN_OR_RETURN(const std::string ip, ResolveServerIp(address));
  sockaddr_in name{};
  name.sin_family = AF_INET;
  name.sin_port = htons(kDefaultApiPort);
  inet_pton(AF_INET, ip.c_str(), &name.sin_addr);
  socklen_t size = sizeof name;
  const UniqueFd probe(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (connect(probe.get(), reinterpret_cast<sockaddr*>(&name), size) != 0 ||
      getsockname(probe.get(), reinterpret_cast<sockaddr*>(&name), &size) != 0) {
    return absl::UnavailableError(
        absl::StrCat(ErrnoStatus(errno, "cannot reach the server at " + address).message(),
                     ": check the address and this machine's routes"));
  }
  return TextOfIp(name);
}

bool IsLocalIp(const std::string& ip) {
  sockaddr_in name{};
  name.sin_family = AF_INET;
  const UniqueFd probe(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return inet_pton(AF_INET, ip.c_str(), &name.sin_addr) == 1 &&
         bind(probe.get(), reinterpret_cast<sockaddr*>(&name), sizeof name) == 0 &&
         network::MachineHasAddress(ntohl(name.sin_addr.s_addr));
}

std::string ShortHostName() {
  std::array<char, 256> name{};
  gethostname(name.data(), name.size() - 1);
  const absl::string_view whole = name.data();
  return absl::AsciiStrToLower(whole.substr(0, whole.find('.')));
}

}  // namespace skiff::cluster
