#include "worker/nodes/pod_network.h"

#include <cerrno>
#include <fstream>
#include <iterator>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "network/host_inspection.h"

namespace skiff::worker {
namespace {

constexpr int kFirst = 100;
constexpr int kCount = 128;
constexpr size_t kShown = 20;  // Of what the file should not hold.

// None: it is to be chosen. An empty file is what a crash leaves of a new one, before there are
// pods.
absl::StatusOr<std::optional<int>> ReadKept(const std::string& path) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    if (errno == ENOENT) return std::nullopt;
    return ErrnoStatus(errno, absl::StrCat("open ", path));
  }
  std::string text;
  for (char c; text.size() <= kShown && file.get(c);) text.push_back(c);
  if (file.bad()) return ErrnoStatus(errno, absl::StrCat("read ", path));
  if (text.empty()) return std::nullopt;
  int kept = 0;
  const bool number = text.find_first_not_of("0123456789\n") == std::string::npos &&
                      absl::SimpleAtoi(absl::StripTrailingAsciiWhitespace(text), &kept);
  if (number && kept >= kFirst && kept < kFirst + kCount) return kept;
  return absl::DataLossError(absl::StrCat(
      path, " is damaged: it holds \"", absl::CHexEscape(text.substr(0, kShown)),
      text.size() > kShown ? "..." : "", "\" where a number from ", kFirst, " to ",
      kFirst + kCount - 1,
      " should be, N of the pods' network 10.N.0.0/16: write the N that the "
      "addresses of its pods have, or, if none of them runs any more, delete the file"));
}

}  // namespace

absl::StatusOr<int> PodNetworkOf(const std::string& home, uint64_t seed) {
  const std::string path = home + "/pod-network";
  SKIFF_ASSIGN_OR_RETURN(const std::optional<int> kept, ReadKept(path));
  if (kept) return *kept;
  SKIFF_ASSIGN_OR_RETURN(const auto host, network::HostNetwork::Read(/*with_ipv6=*/false));
  // Under a route to all of 10.0.0.0/8, as VPNs add, the second pass takes a range without
  // addresses.
  for (const bool avoid_routes : {true, false}) {
    for (int i = 0; i < kCount; ++i) {
      const int chosen = kFirst + static_cast<int>((seed + static_cast<uint64_t>(i)) % kCount);
      const Subnet range{10U << 24 | static_cast<uint32_t>(chosen) << 16, 16};
      if (host.HasAddressIn(range) || (avoid_routes && !host.ForeignUseOf(range).empty())) continue;
      std::ofstream file(path);
      if (!(file << chosen << std::flush)) return ErrnoStatus(errno, absl::StrCat("write ", path));
      return chosen;
    }
  }
  return absl::ResourceExhaustedError("no network 10.N.0.0/16 is free for pods on this machine");
}

}  // namespace skiff::worker
