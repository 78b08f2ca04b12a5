#include "network/egress/client_hello.h"

#include <cstdint>
#include <optional>

namespace skiff::network::egress {
namespace {

constexpr size_t kLongestHello = 64 << 10;

// Takes from the front of a text. After the first short read, all is empty and ok() is false.
class TlsReader {
 public:
  explicit TlsReader(absl::string_view text) : text_(text) {}

  absl::string_view Bytes(size_t size) {
    ok_ = ok_ && size <= text_.size();
    const absl::string_view taken = ok_ ? text_.substr(0, size) : absl::string_view();
    text_.remove_prefix(ok_ ? size : text_.size());
    return taken;
  }
  size_t Number(size_t size) {
    size_t number = 0;
    for (const char byte : Bytes(size)) number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }
  absl::string_view Vector(size_t length_size) { return Bytes(Number(length_size)); }

  bool ok() const { return ok_; }
  bool empty() const { return text_.empty(); }

 private:
  absl::string_view text_;
  bool ok_ = true;
};

// Returns nothing if the body of the ClientHello is malformed.
std::optional<std::string> ServerNameOf(absl::string_view body) {
  constexpr size_t kVersionAndRandomBytes = 34;
  TlsReader hello(body);
  hello.Bytes(kVersionAndRandomBytes);
  hello.Vector(1);  // The session ID.
  hello.Vector(2);  // The cipher suites.
  hello.Vector(1);  // The compression methods.
  TlsReader extensions(hello.empty() ? "" : hello.Vector(2));
  std::string name;
  while (!extensions.empty()) {
    const size_t type = extensions.Number(2);
    TlsReader data(extensions.Vector(2));
    if (type != 0) continue;
    TlsReader list(data.Vector(2));
    if (!name.empty() || list.Number(1) != 0) return std::nullopt;
    name = std::string(list.Vector(2));
    if (name.empty() || !list.empty() || !data.empty()) return std::nullopt;
  }
  if (!hello.ok() || !hello.empty() || !extensions.ok()) return std::nullopt;
  return name;
}

}  // namespace

ClientHello ReadClientHello(absl::string_view stream) {
  using enum ClientHello::State;
  constexpr char kClientHelloType = 1;
  TlsReader records(stream.substr(0, kLongestHello));
  std::string handshake;
  while (!records.empty()) {
    if (!BeginsTls(records.Bytes(1)[0])) return {kMalformed};
    records.Bytes(2);  // The version.
    const absl::string_view fragment = records.Vector(2);
    if (!records.ok()) break;
    handshake.append(fragment.data(), fragment.size());
    if (fragment.empty() || handshake[0] != kClientHelloType) return {kMalformed};
    TlsReader message(handshake);
    message.Bytes(1);
    const absl::string_view body = message.Vector(3);
    if (!message.ok()) continue;
    const std::optional<std::string> name = ServerNameOf(body);
    if (!name || !message.empty()) return {kMalformed};
    return {kComplete, *name};
  }
  return {stream.size() < kLongestHello ? kIncomplete : kMalformed};
}

}  // namespace skiff::network::egress
