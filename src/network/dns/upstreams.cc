#include "network/dns/upstreams.h"

#include <netdb.h>

#include <cstring>
#include <fstream>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace skiff::network::dns {
namespace {

constexpr size_t kMostUpstreams = 3;
constexpr absl::Duration kResolvConfInterval = absl::Seconds(2);

std::optional<Upstream> ParseUpstream(const std::string& text) {
  std::vector<std::string> parts = absl::StrSplit(text, ':');
  if (text.starts_with('[')) parts = absl::StrSplit(absl::string_view(text).substr(1), "]:");
  const bool has_port = parts.size() == 2;
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (getaddrinfo((has_port ? parts[0] : text).c_str(), has_port ? parts[1].c_str() : "53", &hints,
                  &found) != 0) {
    return std::nullopt;
  }
  Upstream upstream{.text = text, .address_size = found->ai_addrlen};
  std::memcpy(&upstream.address, found->ai_addr, found->ai_addrlen);
  freeaddrinfo(found);
  return upstream;
}

}  // namespace

absl::StatusOr<Upstreams> Upstreams::Make(std::string resolv_conf,
                                          const std::vector<std::string>& fixed) {
  Upstreams out;
  if (fixed.empty()) out.resolv_conf_ = std::move(resolv_conf);
  for (const std::string& text : fixed) {
    std::optional<Upstream> upstream = ParseUpstream(text);
    if (!upstream) {
      return absl::InvalidArgumentError(absl::StrCat("start cluster DNS: upstream \"", text,
                                                     "\" is not IP, IPV4:PORT or [IPV6]:PORT"));
    }
    if (out.list_.size() < kMostUpstreams) out.list_.push_back(*std::move(upstream));
  }
  return out;
}

const std::vector<Upstream>& Upstreams::Current(absl::Duration now) {
  if (resolv_conf_.empty() || now < next_read_) return list_;
  next_read_ = now + kResolvConfInterval;
  list_.clear();
  std::ifstream file(resolv_conf_);
  for (std::string line; list_.size() < kMostUpstreams && std::getline(file, line);) {
    const std::vector<std::string> words = absl::StrSplit(
        line.substr(0, line.find_first_of("#;")), absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.size() < 2 || words[0] != "nameserver") continue;
    if (auto upstream = ParseUpstream(words[1])) list_.push_back(*std::move(upstream));
  }
  return list_;
}

}  // namespace skiff::network::dns
