#include "streaming/client_hello.h"

#include <algorithm>
#include <cstdint>

#include "base/big_endian.h"

namespace skiff::streaming {
namespace {

// Takes a vector with a length of type `Length`, or as much of it as has arrived.
template <typename Length>
absl::string_view TakeHelloVector(absl::string_view* rest) {
  const size_t length = rest->size() < sizeof(Length) ? 0 : TakeBigEndian<Length>(rest);
  const absl::string_view taken = rest->substr(0, length);
  rest->remove_prefix(taken.size());
  return taken;
}

}  // namespace

bool IsHelloOfHttpsClient(absl::string_view start) {
  constexpr size_t kBytesBeforeSessionId = 5 + 4 + 2 + 32;  // Two headers, version and random.
  constexpr uint16_t kTls13SuitePrefix = 0x13;
  constexpr uint16_t kRenegotiationSignal = 0x00ff;  // RFC 5746; OpenSSL always lists it.
  constexpr uint16_t kAlpnExtension = 16;
  start.remove_prefix(std::min(start.size(), kBytesBeforeSessionId));
  TakeHelloVector<uint8_t>(&start);  // The session ID.
  for (absl::string_view suites = TakeHelloVector<uint16_t>(&start); suites.size() >= 2;) {
    const auto suite = TakeBigEndian<uint16_t>(&suites);
    if (suite >> 8 != kTls13SuitePrefix && suite != kRenegotiationSignal) return true;
  }
  TakeHelloVector<uint8_t>(&start);  // The compression methods.
  for (absl::string_view extensions = TakeHelloVector<uint16_t>(&start); extensions.size() >= 2;) {
    if (TakeBigEndian<uint16_t>(&extensions) == kAlpnExtension) return true;
    TakeHelloVector<uint16_t>(&extensions);
  }
  return false;
}

}  // namespace skiff::streaming
